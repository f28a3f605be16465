/* A Treiber stack. The loop takes the whole stack and reverses it, which preserves each
 * sender's order.
 *
 * A sender may have pushed its mail and be about to signal the wakeup just as the loop
 * closes it. Senders are therefore counted, and closing waits the few instructions that
 * they need. This costs two atomic additions per post, on a cache line that the senders
 * share. */
#include "net/socket/mailbox.h"

#include "base/list.h"

#include <sched.h>

static struct mail closed_mark;

static void deliver_all(struct mailbox *mailbox, struct mail *newest)
{
    struct mail *oldest = NULL;

    while (newest != NULL) {
        struct mail *next = newest->next;
        newest->next = oldest;
        oldest = newest;
        newest = next;
    }
    while (oldest != NULL) {
        struct mail *mail = oldest;
        oldest = mail->next; /* read first: the receiver may free it */
        mail->next = NULL;
        mailbox->deliver(mail, mailbox->owner);
    }
}

static void on_wakeup(struct wakeup *wakeup)
{
    struct mailbox *mailbox = container_of(wakeup, struct mailbox, wakeup);

    if (mailbox->is_open)
        deliver_all(mailbox,
                    atomic_exchange_explicit(&mailbox->head, NULL, memory_order_acq_rel));
}

enum result mailbox_open(struct mailbox *mailbox, uv_loop_t *loop, mailbox_fn deliver,
                         void *owner, struct error *err)
{
    if (wakeup_open(&mailbox->wakeup, loop, on_wakeup, err) != GW_OK)
        return error_wrap(err, "open a mailbox");
    atomic_init(&mailbox->head, NULL);
    atomic_init(&mailbox->sender_count, 0);
    mailbox->deliver = deliver;
    mailbox->closed = NULL;
    mailbox->owner = owner;
    mailbox->is_open = true;
    return GW_OK;
}

void mailbox_unref(struct mailbox *mailbox)
{
    uv_unref((uv_handle_t *)&mailbox->wakeup.poll);
}

bool mailbox_post(struct mailbox *mailbox, struct mail *mail)
{
    atomic_fetch_add(&mailbox->sender_count, 1);
    struct mail *head = atomic_load(&mailbox->head);
    do {
        if (head == &closed_mark) {
            atomic_fetch_sub(&mailbox->sender_count, 1);
            return false;
        }
        mail->next = head;
    } while (!atomic_compare_exchange_weak(&mailbox->head, &head, mail));
    /* If the mailbox was not empty, a wakeup is already pending. */
    if (head == NULL)
        wakeup_signal(&mailbox->wakeup);
    atomic_fetch_sub(&mailbox->sender_count, 1);
    return true;
}

static void on_closed(struct wakeup *wakeup)
{
    struct mailbox *mailbox = container_of(wakeup, struct mailbox, wakeup);

    if (mailbox->closed != NULL)
        mailbox->closed(mailbox, mailbox->owner);
}

void mailbox_close(struct mailbox *mailbox, mailbox_close_cb closed)
{
    if (mailbox == NULL || !mailbox->is_open)
        return;
    mailbox->is_open = false;
    mailbox->closed = closed;
    struct mail *rest = atomic_exchange(&mailbox->head, &closed_mark);
    while (atomic_load(&mailbox->sender_count) != 0)
        sched_yield();
    wakeup_close(&mailbox->wakeup, on_closed);
    deliver_all(mailbox, rest);
}
