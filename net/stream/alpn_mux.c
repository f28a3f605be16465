/* The ClientHello is inspected with MSG_PEEK and is not parsed. A client that offers one
 * protocol sends the extension as a fixed byte string (RFC 7301 §3.1), and the receiver of
 * the connection validates everything again. SO_RCVLOWAT keeps each fragment of a split
 * message from waking the loop. */
#include "net/stream/alpn_mux.h"

#include "base/slice.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define RECORD_HEAD 5u
#define PEEK_BYTES  4096u /* a longer ClientHello is not from a peer */

struct pending_connection {
    uv_poll_t poll;
    struct alpn_mux *alpn_mux; /* NULL: it is closed */
    struct list_link link;
    struct wheel_timer timer;
    int fd;
    bool is_wanted;
};

void alpn_mux_init(struct alpn_mux *alpn_mux, struct loop *loop, const char *protocol,
                   alpn_mux_fn known, void *owner)
{
    const size_t size = strlen(protocol);

    *alpn_mux = (struct alpn_mux){.loop = loop, .known = known, .owner = owner};
    list_init(&alpn_mux->waiting);
    if (size + 7 > sizeof alpn_mux->mark)
        return;
    /* Extension type 16, then the lengths of the extension, the list and its only name. */
    const char head[] = {0, 16, 0, (char)(size + 3), 0, (char)(size + 1), (char)size};
    memcpy(alpn_mux->mark, head, sizeof head);
    memcpy(alpn_mux->mark + sizeof head, protocol, size);
    alpn_mux->mark_size = sizeof head + size;
}

/* Whether enough bytes have arrived to decide. */
static bool look(const struct alpn_mux *alpn_mux, int fd, bool *ret_is_wanted)
{
    unsigned char bytes[PEEK_BYTES];
    ssize_t size = recv(fd, bytes, sizeof bytes, MSG_PEEK | MSG_DONTWAIT);
    size_t want = RECORD_HEAD;

    *ret_is_wanted = false;
    if (size < 0)
        return errno != EAGAIN && errno != EINTR;
    if (size == 0 || bytes[0] != 22) /* not a handshake record */
        return true;
    if ((size_t)size >= RECORD_HEAD)
        want += (size_t)bytes[3] << 8 | bytes[4];
    if (want > sizeof bytes)
        return true;
    if ((size_t)size < want) {
        int low = (int)want;
        return setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &low, sizeof low) != 0;
    }
    *ret_is_wanted = alpn_mux->mark_size > 0 &&
                     memmem(bytes, want, alpn_mux->mark, alpn_mux->mark_size) != NULL;
    return true;
}

static void hand_on(struct alpn_mux *alpn_mux, int fd, bool is_wanted)
{
    int low = 1;

    setsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &low, sizeof low);
    alpn_mux->known(alpn_mux->owner, fd, is_wanted);
}

/* Only now may another handle have the descriptor. */
static void on_closed(uv_handle_t *handle)
{
    struct pending_connection *pending = handle->data;

    list_remove(&pending->link);
    if (pending->alpn_mux == NULL)
        close(pending->fd);
    else
        hand_on(pending->alpn_mux, pending->fd, pending->is_wanted);
    free(pending);
}

static void leave(struct pending_connection *pending, bool is_wanted)
{
    if (uv_is_closing((uv_handle_t *)&pending->poll))
        return;
    pending->is_wanted = is_wanted;
    pending->alpn_mux->count--;
    loop_stop_timer(pending->alpn_mux->loop, &pending->timer);
    uv_close((uv_handle_t *)&pending->poll, on_closed);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct pending_connection *pending = poll->data;
    bool is_wanted = false;

    /* After a half-close no more bytes will arrive, and the socket stays readable. */
    if (status != 0 || (events & UV_DISCONNECT) != 0 ||
        look(pending->alpn_mux, pending->fd, &is_wanted))
        leave(pending, is_wanted);
}

static void on_late(struct wheel_timer *timer, uint64_t now_ms)
{
    (void)now_ms;
    leave(container_of(timer, struct pending_connection, timer), false);
}

static void evict(struct alpn_mux *alpn_mux)
{
    list_each (&alpn_mux->waiting, link) {
        struct pending_connection *pending =
            container_of(link, struct pending_connection, link);
        if (uv_is_closing((uv_handle_t *)&pending->poll))
            continue;
        leave(pending, false);
        return;
    }
}

void alpn_mux_take(struct alpn_mux *alpn_mux, int fd)
{
    bool is_wanted;
    struct pending_connection *pending;

    if (look(alpn_mux, fd, &is_wanted)) {
        hand_on(alpn_mux, fd, is_wanted);
        return;
    }
    if (alpn_mux->count >= ALPN_MUX_MAX)
        evict(alpn_mux);
    pending = calloc(1, sizeof *pending);
    if (pending == NULL || uv_poll_init(alpn_mux->loop->uv, &pending->poll, fd) != 0) {
        free(pending);
        close(fd);
        return;
    }
    pending->poll.data = pending;
    pending->alpn_mux = alpn_mux;
    pending->fd = fd;
    pending->timer.fire = on_late;
    list_append(&alpn_mux->waiting, &pending->link);
    alpn_mux->count++;
    loop_start_timer(alpn_mux->loop, &pending->timer, ALPN_MUX_MS);
    uv_poll_start(&pending->poll, UV_READABLE | UV_DISCONNECT, on_readable);
}

void alpn_mux_close(struct alpn_mux *alpn_mux)
{
    struct list_link *link;

    if (alpn_mux->loop == NULL)
        return;
    while ((link = list_take_first(&alpn_mux->waiting)) != NULL) {
        struct pending_connection *pending =
            container_of(link, struct pending_connection, link);
        loop_stop_timer(alpn_mux->loop, &pending->timer);
        pending->alpn_mux = NULL;
        if (!uv_is_closing((uv_handle_t *)&pending->poll))
            uv_close((uv_handle_t *)&pending->poll, on_closed);
    }
    alpn_mux->count = 0;
}
