/* How many sockets a worker may have open: its part of the descriptors that the process may
 * have (RLIMIT_NOFILE), less a reserve for the log, peers, checks and the admin API. So no
 * number of clients cuts a node off from its cluster or its operator.
 *
 * Near the limit, connections without a call make way, the oldest first: those that have
 * never sent a whole head or drip one, then those that have rested for a second. (nginx's
 * reusable connections, without their order of kinds.) Where all are at work, new clients
 * are told 503. A second reserve is for connections to endpoints alone. The worker's
 * thread only. */
#ifndef GW_NODE_PROXY_SOCKETS_H
#define GW_NODE_PROXY_SOCKETS_H

#include "node/observe/metrics.h"

/* Each reserve is a quarter, and no more than this. */
#define SOCKETS_RESERVE 1024u
/* Who has had a call keeps his connection for at least so long without another. */
#define SOCKETS_REST_MS 1000u

struct worker;

struct sockets {
    uint64_t descriptors;  /* of the process; 0: not known, and so no limit */
    uint64_t full;         /* with so many open no client is let in */
    uint64_t next_look_ms; /* too few could go: nobody is looked for until then */
    struct metric_cell *open, *limit, *denied;
};

void sockets_init(struct worker *worker, struct metrics *metrics, uint64_t descriptors);
/* To the number of workers. */
void sockets_update(struct worker *worker);
/* For the metrics; once a second. */
void sockets_sweep(struct worker *worker);
/* Whether there is room for a client, after making some. That closes others: not for
 * whoever walks the worker's clients or is called by one. */
bool sockets_make_room(struct worker *worker);

#endif
