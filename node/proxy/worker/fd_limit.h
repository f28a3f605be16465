/* How many sockets the workers may have open together: the descriptors that the process may
 * have (RLIMIT_NOFILE), less a reserve for the log, peers, checks and the admin API.
 *
 * Near the limit, connections without a call make way, the oldest first: clients that owe a
 * head; idle ones to endpoints; clients that rest; last those who have just come and said
 * nothing yet. (nginx's reusable connections, with an order of kinds.) Where all are at
 * work, new clients are refused. A second reserve is for connections to endpoints alone.
 * The worker's thread only. */
#ifndef GW_NODE_PROXY_WORKER_FD_LIMIT_H
#define GW_NODE_PROXY_WORKER_FD_LIMIT_H

#include "node/observe/metrics.h"

/* Each reserve is a quarter, and no more than this. */
#define FD_LIMIT_RESERVE 1024u
/* A connection that has had a call is kept for at least so long without another. */
#define FD_LIMIT_REST_MS 1000u

struct worker;

struct fd_limit {
    uint64_t descriptors;  /* of the process; 0: not known, and so no limit */
    uint64_t node_limit;   /* of all workers; 0: none */
    uint64_t full;         /* with so many open on the node, no client is accepted */
    uint64_t published;    /* this worker's part of the ledger's count */
    uint64_t next_call_ms; /* the other workers are not woken again before this */
    uint64_t next_look_ms; /* too few could go: nobody is looked for until then */
    struct metric_cell *open, *limit, *denied;
};

void fd_limit_init(struct worker *worker, struct metrics *metrics, uint64_t descriptors);
/* Call it when the number of workers or Listeners changes. */
void fd_limit_update(struct worker *worker);
/* Adds this worker's changes to the node's count, and returns that count. */
uint64_t fd_limit_publish(struct worker *worker);
/* Closes connections if the node has too many. Called once per turn of the loop. */
void fd_limit_settle(struct worker *worker);
/* Withdraws this worker's count when it ends. */
void fd_limit_deinit(struct worker *worker);
/* For the metrics; once a second. */
void fd_limit_sweep(struct worker *worker);
/* Whether there is room for a client, after making some. That closes others: not for
 * whoever walks the worker's clients or is called by one. */
bool fd_limit_make_room(struct worker *worker);

#endif
