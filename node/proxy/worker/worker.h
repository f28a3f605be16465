/* A worker: an event loop on a thread of its own, with all it needs to serve:
 * its listening sockets (SO_REUSEPORT), client and upstream connections, timer
 * wheel, rng, metrics shard. It takes no lock and allocates nothing per request
 * once warm; it never sees Raft or the store.
 *
 * Control talks to it by mail; it answers by mail. */
#ifndef GW_NODE_PROXY_WORKER_WORKER_H
#define GW_NODE_PROXY_WORKER_WORKER_H

#include "net/socket/mailbox.h"
#include "node/observe/metrics.h"
#include "node/runtime_config/runtime_config.h"

struct access_log;
struct banned;
struct recent_errors;
struct shared_counters;
struct spans;
struct worker;

struct worker_options {
    unsigned number;
    unsigned count;          /* of workers on this node; 0 means 1 */
    struct metrics *metrics; /* shared registry; the worker writes its shard */
    struct mailbox *control; /* gets struct worker_mail */
    struct shared_counters
        *shared_counters;          /* the same for all of a node; NULL: one of its own */
    struct access_log *access_log; /* has a writer of this number; NULL: none */
    struct recent_errors *recall;  /* borrowed; NULL: failed answers are forgotten */
    struct spans *spans;           /* borrowed; NULL: traces are not told of */
    struct slice node_name;        /* copied; in request ids */
    uint64_t descriptors;  /* that the process may have: sockets get most; 0: no limit */
    uint64_t memory_bytes; /* that the node may use: buffers get a share; 0: no limit */
    uint64_t (*memory_used_bytes)(void); /* of it; any thread. NULL: not known */
};

enum worker_mail_type { WORKER_SERVES, WORKER_DRAINED };
struct worker_mail { /* to control; freed by free() */
    struct mail mail;
    enum worker_mail_type type;
    unsigned worker;
    uint64_t revision; /* SERVES: new exchanges are served from this revision */
};

enum result worker_start(const struct worker_options *options, struct worker **ret_worker,
                         struct error *err);
/* Ends the thread at once: connections are closed. */
void worker_stop(struct worker *worker);

/* Thread-safe. Takes one reference of the snapshot; newest wins. Listening sockets: those
 * that this worker shall accept from, by listener name, all of a listener together; -1:
 * keeps what it has. One that it has already by that id is kept, and the descriptor closed;
 * one that is not named any more, or whose listener went away, is closed after accepting
 * what its queue still holds. Connections stay open over a publish. */
struct worker_socket {
    char listener[64];
    int fd;
    uint64_t id; /* 0: like no other */
};
void worker_publish(struct worker *worker, struct runtime_config *runtime,
                    const struct worker_socket *sockets, size_t socket_count);
/* Thread-safe, takes the descriptor: another gateway's connection, which speaks TLS first.
 */
void worker_relay(struct worker *worker, int fd);
/* While it is on, each answer ends its connection (`Connection: close`, GOAWAY). */
void worker_leave(struct worker *worker, bool is_on);
/* Thread-safe: stop keep-alive (Connection: close), finish what is in flight, close
 * listeners after `delay_ms`, say WORKER_DRAINED when idle or after `wait_ms`. */
void worker_drain(struct worker *worker, uint32_t delay_ms, uint32_t wait_ms);
/* The same, where others accept from its sockets: it closes them at once, and is drained
 * as soon as its last client is gone, also within the delay. */
void worker_hand_over(struct worker *worker, uint32_t delay_ms, uint32_t wait_ms);
/* Thread-safe, shares: who is shut out from now on; NULL: nobody. */
void worker_ban(struct worker *worker, struct banned *banned);
/* Thread-safe: from its next publish on it has this part of the node's limits. */
void worker_count_set(struct worker *worker, unsigned count);
/* Thread-safe, relaxed: for /livez: how long ago the loop last turned. */
uint64_t worker_turned_ms(const struct worker *worker);
/* The same: what it has to do. */
struct worker_load {
    uint64_t in_flight;    /* requests, and connections of bytes */
    uint64_t begun;        /* since it started */
    uint64_t turned_away;  /* of those, with a 4xx of our own, before any Service */
    uint64_t answered;     /* likewise, of HTTP */
    uint64_t failed;       /* of those: 5xx, or cut short */
    uint64_t lag_ms;       /* how late its loop was, at worst, in the last second */
    uint64_t processor_us; /* that its thread took since it started */
    unsigned buffers;      /* percent of what they may hold before calls are shed */
};
void worker_load(const struct worker *worker, struct worker_load *ret_load);

#endif
