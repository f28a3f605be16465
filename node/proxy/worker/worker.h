/* A worker: an event loop on its own thread that serves traffic. It owns its listening
 * sockets (SO_REUSEPORT), client and upstream connections, timer wheel, random number
 * generator and metrics shard. Once it is warm, an ordinary request takes no lock and
 * allocates nothing. It never accesses Raft or the store. It communicates with the control
 * thread through mailboxes. */
#ifndef GW_NODE_PROXY_WORKER_WORKER_H
#define GW_NODE_PROXY_WORKER_WORKER_H

#include "net/socket/mailbox.h"
#include "node/observe/metrics.h"
#include "node/runtime_config/runtime_config.h"

struct access_log;
struct ban_set;
struct io_ring;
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
        *shared_counters;          /* one per node; NULL: the worker creates its own */
    struct access_log *access_log; /* has a writer of this number; NULL: none */
    struct recent_errors *recent_errors; /* borrowed; NULL: errors are not recorded */
    struct spans *spans;                 /* borrowed; NULL: spans are not exported */
    struct slice node_name;              /* copied; in request ids */
    uint64_t descriptors;  /* the process's limit, mostly for sockets; 0: none */
    uint64_t memory_bytes; /* the node's limit, partly for buffers; 0: none */
    uint64_t (*memory_used_bytes)(void); /* called on any thread; NULL: not known */
    struct io_ring *ring;  /* taken, also if the start fails; NULL: io_uring is not used */
    void (*confine)(void); /* the first call on the worker's thread; may be NULL */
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

/* For worker_publish, which is thread-safe and takes one reference of the runtime config.
 * The newest revision wins. Connections stay open across a publish.
 *
 * `sockets` are the listening sockets that this worker accepts from, grouped by Listener
 * name. An `fd` of -1 keeps the Listener's current sockets. If the worker already has a
 * socket with that `id`, it keeps it and closes the new descriptor. A socket that is no
 * longer listed, or whose Listener was removed, is closed after its queue has been
 * accepted. */
struct worker_socket {
    char listener[64];
    int fd;
    uint64_t id; /* 0: matches no other socket */
};
void worker_publish(struct worker *worker, struct runtime_config *runtime,
                    const struct worker_socket *sockets, size_t socket_count);
/* Thread-safe. Takes the descriptor of another gateway's connection, which starts with
 * TLS. */
void worker_relay(struct worker *worker, int fd);
/* While it is on, each response ends its connection (`Connection: close`, GOAWAY). */
void worker_leave(struct worker *worker, bool is_on);
/* Thread-safe. Turns keep-alive off, finishes the requests in flight and closes the
 * listeners after `delay_ms`. Sends WORKER_DRAINED when idle, or after `wait_ms`. */
void worker_drain(struct worker *worker, uint32_t delay_ms, uint32_t wait_ms);
/* The same if others accept from its sockets. It closes them at once, and is drained as
 * soon as its last client is gone, even within the delay. */
void worker_hand_over(struct worker *worker, uint32_t delay_ms, uint32_t wait_ms);
/* Thread-safe. Sets the banned addresses and adds a reference to them; NULL: none. */
void worker_ban(struct worker *worker, struct ban_set *banned);
/* Thread-safe. Sets the number of workers that share the node's limits, from the next
 * publish on. */
void worker_count_set(struct worker *worker, unsigned count);
/* Thread-safe. The time since the loop last turned, for /livez. */
uint64_t worker_turned_ms(const struct worker *worker);
/* A worker's load. worker_load is thread-safe. */
struct worker_load {
    uint64_t in_flight;    /* requests and proxied TCP connections */
    uint64_t begun;        /* since it started */
    uint64_t rejected;     /* of those, rejected with a 4xx before any Service */
    uint64_t responded;    /* HTTP requests completed since it started */
    uint64_t failed;       /* of those, 5xx or aborted */
    uint64_t lag_ms;       /* the loop's highest lag in the last second */
    uint64_t processor_us; /* the thread's CPU time */
    unsigned buffers;      /* usage, in percent of the level at which shedding begins */
};
void worker_load(const struct worker *worker, struct worker_load *ret_load);

#endif
