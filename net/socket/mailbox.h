/* A message queue to an event loop: any thread posts, and the loop's thread delivers.
 *
 * It is a lock-free stack that the loop takes as a whole and reverses. A sender wakes the
 * loop only if the stack was empty. Each sender's messages arrive in order. Every accepted
 * message is delivered, even if the mailbox is then closed. The caller owns the mailbox's
 * memory, which must outlive all senders. */
#ifndef GW_NET_SOCKET_MAILBOX_H
#define GW_NET_SOCKET_MAILBOX_H

#include "net/socket/wakeup.h"

/* Embedded in the message; the receiver uses container_of. */
struct mail {
    struct mail *next;
};

struct mailbox;
/* On the loop's thread. Ownership of the mail moves to the receiver. */
typedef void (*mailbox_fn)(struct mail *mail, void *owner);
typedef void (*mailbox_close_cb)(struct mailbox *mailbox, void *owner);

struct mailbox {
    struct wakeup wakeup;
    _Atomic(struct mail *) head;   /* newest first; the closed mark once closed */
    _Atomic unsigned sender_count; /* inside mailbox_post */
    mailbox_fn deliver;
    mailbox_close_cb closed;
    void *owner;
    bool is_open; /* loop's thread only */
};

/* Loop's thread, before any post. */
enum result mailbox_open(struct mailbox *mailbox, uv_loop_t *loop, mailbox_fn deliver,
                         void *owner, struct error *err);
/* Keeps the mailbox from holding the loop alive. */
void mailbox_unref(struct mailbox *mailbox);
/* Any thread. Takes the mail. After close it returns false, and the caller keeps the
 * mail. */
bool mailbox_post(struct mailbox *mailbox, struct mail *mail);
/* Loop's thread. Delivers all posted mail before it returns. `closed` (may be NULL) runs
 * once the handle is closed. The memory must stay valid while any thread may still post. If
 * the mailbox is not open, nothing happens and `closed` does not run. */
void mailbox_close(struct mailbox *mailbox, mailbox_close_cb closed);

#endif
