/* The thread that answers: questions of DNS by UDP and TCP, and load balancers that ask how
 * much this node is fit for (HAProxy's agent-check).
 *
 * Nobody waits for it: what it answers from comes as mail, and it goes on with the last it
 * got. A flood of questions costs the workers little, as the thread stands back behind
 * them; what it cannot read in time the kernel drops. */
#ifndef GW_NODE_STEER_RESPONDER_H
#define GW_NODE_STEER_RESPONDER_H

#include "base/error.h"
#include "node/steer/zone.h"

#include <stdatomic.h>

#define RESPONDER_LINE 80

/* Written by its thread, read by anybody. */
struct responder_counts {
    _Atomic uint64_t answers[2][ZONE_RESULTS]; /* by UDP, by TCP */
    _Atomic uint64_t limited;                  /* questions left without an answer */
    _Atomic uint64_t shortened;                /* sent to TCP instead */
    _Atomic uint64_t unsent;                   /* the socket had no room */
    _Atomic uint64_t connections, evicted;     /* evicted: for newer ones */
    _Atomic uint64_t agent_checks;
};

struct responder;

enum responder_socket { RESPONDER_DNS_UDP, RESPONDER_DNS_TCP, RESPONDER_AGENT };

struct responder_options {
    const char *dns_listen, *agent_listen; /* "127.0.0.1:53"; NULL or empty: none */
    /* Provides the socket for one of those addresses. NULL: the responder binds it. */
    enum result (*open_socket)(void *owner, enum responder_socket socket, int *ret_fd,
                               struct error *err);
    void *owner;
    /* For the first answers; each may be NULL. The atlas is taken, also on failure. */
    struct steer_config *steer_config;
    const struct chart *chart;
    const char *line;
};

/* Opens the sockets and starts the thread. Until it has an atlas and a chart it tells
 * resolvers to ask another server. */
enum result responder_open(const struct responder_options *options,
                           struct responder **ret_responder, struct error *err);
/* Closes them and ends the thread. NULL is fine. */
void responder_close(struct responder *responder);

/* Any thread. Takes the atlas, also on failure: false, out of memory. */
bool responder_set_steer_config(struct responder *responder,
                                struct steer_config *steer_config);
/* Any thread. Both are copied; `line` is what agent-check answers, without its end. */
bool responder_set_chart(struct responder *responder, const struct chart *chart,
                         const char *line);
const struct responder_counts *responder_counts(const struct responder *responder);

#endif
