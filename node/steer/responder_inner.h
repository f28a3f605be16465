/* What the rooms of the responder share. Its thread only, but for the mailbox and the
 * counts. */
#ifndef GW_NODE_STEER_RESPONDER_INNER_H
#define GW_NODE_STEER_RESPONDER_INNER_H

#include "base/list.h"
#include "net/socket/listener.h"
#include "net/socket/mailbox.h"
#include "net/stream/stream.h"
#include "node/steer/damper.h"
#include "node/steer/responder.h"

#include <netinet/in.h>
#include <sys/socket.h>

/* Connections of a kind at a time: above that the oldest goes. */
#define VISITORS_MAX 128

struct visitors { /* of one port */
    struct responder *responder;
    struct listener listener;
    struct list_link all; /* struct visitor: who has waited longest first */
    unsigned count;
    uint64_t patience_ms;
    bool is_agent;
};

/* Datagrams read at once. */
#define LETTERS 32
struct letter {
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct in6_pktinfo))];
    struct sockaddr_storage from;
    char data[QUESTION_BYTES_MAX + 1]; /* one byte more tells that there was more */
};
struct letters {
    struct letter items[LETTERS];
    struct iovec parts[LETTERS];
    struct mmsghdr heads[LETTERS];
};

struct responder {
    uv_thread_t thread;
    uv_loop_t loop;
    struct mailbox inbox;
    uv_timer_t timer;
    struct visitors dns, agents;
    uv_poll_t datagrams;
    int datagrams_fd; /* -1: none */
    struct damper damper;
    struct rng rng;
    struct atlas *atlas; /* owned; NULL: not yet */
    struct chart chart;
    char line[RESPONDER_LINE + 1];
    uint8_t reply[2 + ZONE_REPLY_BYTES]; /* the size goes before it, by TCP */
    struct letters letters;
    struct responder_counts counts;
};

static inline void responder_count(_Atomic uint64_t *counter)
{
    atomic_store_explicit(counter, atomic_load_explicit(counter, memory_order_relaxed) + 1,
                          memory_order_relaxed);
}

/* responder.c: the reply's size; it stands behind the two bytes for it. */
size_t responder_answer(struct responder *responder, const struct zone_call *call);

/* datagrams.c. Takes `fd`. */
enum result datagrams_open(struct responder *responder, int fd, struct error *err);
void datagrams_close(struct responder *responder);

/* visitors.c. Takes `fd`. */
enum result visitors_open(struct visitors *visitors, struct responder *responder, int fd,
                          struct error *err);
/* Whose patience is over. */
void visitors_tick(struct visitors *visitors, uint64_t now_ms);
void visitors_close(struct visitors *visitors);

#endif
