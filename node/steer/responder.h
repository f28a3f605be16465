/* The responder thread: serves DNS over UDP and TCP, and reports this node's weight to load
 * balancers (HAProxy's agent-check).
 *
 * No thread waits for it. Its data arrives through a mailbox, and it keeps using the last
 * that it received. A flood of queries costs the workers little, because the thread has a
 * lower priority. The kernel drops what it cannot read in time. */
#ifndef GW_NODE_STEER_RESPONDER_H
#define GW_NODE_STEER_RESPONDER_H

#include "base/error.h"
#include "node/steer/zone.h"

#include <stdatomic.h>

#define RESPONDER_LINE 80

/* Written by the responder thread; any thread may read them. */
struct responder_counts {
    _Atomic uint64_t answers[2][ZONE_RESULTS]; /* by UDP, by TCP */
    _Atomic uint64_t limited;                  /* queries dropped by the rate limit */
    _Atomic uint64_t shortened;                /* truncated, to force a retry over TCP */
    _Atomic uint64_t unsent;                   /* the socket buffer was full */
    _Atomic uint64_t connections, evicted;     /* evicted: closed to admit newer ones */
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
    /* The initial data; each may be NULL. Takes `steer_config`, also on failure. */
    struct steer_config *steer_config;
    const struct node_table *node_table;
    const char *line;
};

/* Opens the sockets and starts the thread. Until it has a configuration and a node table,
 * it responds with SERVFAIL, so that resolvers try another server. */
enum result responder_open(const struct responder_options *options,
                           struct responder **ret_responder, struct error *err);
/* Closes the sockets and stops the thread. Accepts NULL. */
void responder_close(struct responder *responder);

/* Any thread. Takes `steer_config`, also on failure. False: out of memory. */
bool responder_set_steer_config(struct responder *responder,
                                struct steer_config *steer_config);
/* Any thread. Copies both. `line` is the agent-check response, without its newline. */
bool responder_set_node_table(struct responder *responder,
                              const struct node_table *node_table, const char *line);
const struct responder_counts *responder_counts(const struct responder *responder);

#endif
