/* The state of a worker, grouped by feature. The groups are embedded, so that reaching one
 * costs no pointer load. Everything belongs to the worker's thread, except the inbox and
 * the atomic fields. */
#ifndef GW_NODE_PROXY_WORKER_WORKER_INTERNAL_H
#define GW_NODE_PROXY_WORKER_WORKER_INTERNAL_H

#include "base/rng.h"
#include "http/h1_write.h"
#include "net/socket/loop.h"
#include "node/balance/retry_throttle.h"
#include "node/policy/ban_set.h"
#include "node/policy/limits/chain_table.h"
#include "node/policy/limits/shared_counters.h"
#include "node/proxy/io/backpressure.h"
#include "node/proxy/io/buffer_pool.h"
#include "node/proxy/io/conn_tls.h"
#include "node/proxy/io/deadline.h"
#include "node/proxy/io/h2_memory.h"
#include "node/proxy/io/head_reader.h"
#include "node/proxy/worker/fd_limit.h"
#include "node/proxy/worker/headroom.h"
#include "node/proxy/worker/limit_report.h"
#include "node/proxy/worker/memory_limit.h"
#include "node/proxy/worker/overload.h"
#include "node/proxy/worker/revocation.h"
#include "node/proxy/worker/stall_detect.h"
#include "node/proxy/worker/worker.h"
#include "node/proxy/worker/worker_metrics.h"

#include <stdatomic.h>

struct access_log;
struct recent_errors;
struct client;
struct exchange;
struct filter_worker;
struct upstream_h2_stream;
struct upstream_h2;
struct h2_session;
struct h2_stream;
struct upstream_conn;
struct worker_config;
struct spans;

/* The buffer for rewritten headers: a Listener's largest limit, plus what the gateway adds.
 */
#define WORKER_HEAD_BYTES ((size_t)128 << 10)
#define WORKER_SWEEP_MS   1000u

/* Figures for worker_load(). The worker writes them, and any thread may read them. */
struct worker_published {
    _Atomic uint64_t turned_ms; /* when the loop last turned */
    _Atomic uint64_t in_flight, begun, rejected, lag_ms, buffers, responded, failed;
};

/* See upstream/service_cache.h. */
struct worker_service_cache {
    struct worker_config_service **by_number; /* of the newest config; NULL: not cached */
    uint32_t capacity;
    uint32_t size;            /* of `entries`: Services plus their endpoints */
    struct list_link entries; /* those of `by_number`, the least recently used first */
    struct list_link retired; /* entries of older configs that are still pinned */
    struct metric_cell *evictions;
    bool has_evicted;
};

/* See upstream/connection_pool.h. */
struct worker_pool_state {
    struct chain_table endpoints;     /* key -> struct endpoint */
    struct table services;            /* name -> struct service_live */
    struct list_link with_idle;       /* endpoints that hold idle connections */
    struct list_link unused;          /* endpoints without a reference */
    struct list_link unused_services; /* likewise */
    struct upstream_conn *free_conns;
    struct worker_service_cache service_cache;
    uint64_t generation; /* of the last worker config that was created */
};

/* Requests that wait for a slot or a connection. See forward/bulkhead_queue.h. */
struct worker_queues {
    struct table route_bulkheads;    /* route -> struct route_bulkhead (worker_config.c) */
    struct list_link ready;          /* exchanges that have waited and may go on */
    struct list_link bulkheads;      /* those at which requests of this worker wait */
    struct list_link for_connection; /* exchanges, see forward/endpoint_wait.h */
    struct list_link slot_holders;   /* exchanges that fair_share.c counts, oldest first */
    uint64_t preempt_from_ms;        /* they are not scanned again before this */
};

/* HTTP/2 towards clients. See downstream/h2_session.h. */
struct worker_h2_server {
    struct list_link flushes; /* sessions with something to send */
    nghttp2_session_callbacks *callbacks;
    nghttp2_option *option;
    struct h2_session *free_sessions;
    struct h2_stream *free_streams;
    char *out; /* frames being gathered; NULL before the first session */
    size_t out_size;
};

/* HTTP/2 towards endpoints. See upstream/upstream_h2.h. */
struct worker_h2_client {
    struct list_link conns;
    struct list_link flushes; /* connections with something to send */
    struct list_link pending; /* streams with an event to deliver */
    nghttp2_session_callbacks *callbacks;
    nghttp2_option *option;
    struct upstream_h2 *free_conns;
    struct upstream_h2_stream *free_streams;
    struct upstream_h2_stream *ended_streams; /* not reusable yet */
    char *out; /* frames being gathered; NULL before the first connection */
};

/* See exchange/tracing.h. */
struct worker_tracing {
    struct spans *spans; /* borrowed; NULL: none are exported */
    struct buffer span;  /* the one that is being written */
    struct metric_cell *dropped;
    uint32_t untrusted_left; /* traces that untrusted clients may still start this second */
};

enum drain_phase { DRAIN_NONE, DRAIN_ANNOUNCED, DRAIN_CLOSED, DRAIN_DONE };

/* See downstream/drain.h. */
struct worker_drain {
    enum drain_phase phase;
    bool is_handed_over; /* others accept from its sockets */
    uint32_t wait_ms;
    struct wheel_timer timer;
};

struct worker {
    /* Used by other threads. */
    struct mailbox inbox;
    struct worker_published published;
    _Atomic unsigned next_count; /* `count` from the next publish on */
    _Atomic bool is_on_leave;    /* see worker_leave() */
    struct zone_waiter waker;    /* other workers wake this one through it */
    atomic_bool is_woken;        /* one has done so */

    /* The thread and its loop. */
    unsigned number;
    unsigned count;          /* of workers on the node, as of the last publish */
    struct mailbox *control; /* borrowed */
    char node_name[64];
    uv_thread_t thread;
    void (*confine)(void); /* of worker_options */
    uv_loop_t uv;
    uv_prepare_t prepare;
    struct loop loop;
    struct rng rng;
    struct stall_detect stalls;
    struct wheel_timer sweep;
    uint64_t swept_ms;       /* when the last sweep ran */
    uint64_t worst_lag_ms;   /* of the loop, since then */
    uint64_t wall_offset_ms; /* wall time minus the loop's time; set by every sweep */
    struct worker_drain drain;
    bool is_stopping;

    /* The configuration, and state of the whole node. */
    struct worker_config *worker_config;         /* the newest; NULL before the first */
    struct health_state *health_state;           /* borrowed; NULL before the first, too */
    struct health_state_shard *outcomes;         /* of attempts; NULL: out of memory */
    struct ban_set *banned;                      /* shared; NULL: no client is banned */
    struct shared_counters *shared_counters;     /* of all workers; borrowed */
    struct shared_counters *own_shared_counters; /* owned, if worker_start() got none */

    /* I/O and buffers. */
    struct buffer_pool blocks;
    struct io_batch io;
    struct conn_tls_state tls;
    struct h2_memory h2_memory;
    struct head_reader_head *request, *response; /* scratch space of the parsers */
    char *head; /* scratch space of WORKER_HEAD_BYTES for writing headers */
    struct http_date date;

    /* Limits and overload. */
    struct memory_limit memory_limit;
    struct fd_limit fd_limit;
    struct backpressure backpressure;
    struct overload overload;
    struct headroom headroom;

    /* Clients. */
    struct list_link acceptors;
    struct list_link clients;
    unsigned client_count;
    struct client *free_clients;
    struct conn_limit_slot *free_conn_limit_slots;
    struct worker_h2_server h2_server;

    /* Requests. */
    unsigned exchange_count;
    unsigned relayed_in_count; /* of those, the ones that other gateways relay here */
    unsigned surplus_count;    /* and the ones that are relayed instead of being shed */
    unsigned background_count; /* subrequests that no exchange waits for */
    uint64_t surplus_from_ms;  /* other gateways were full: none is relayed before this */
    uint64_t exchanges_begun, exchanges_turned_away;
    struct exchange *free_exchanges;
    struct hedge *free_hedges;
    struct list_link detached_uploads; /* struct exchange, see forward/upload.h */
    struct filter_worker *filters;     /* the filters' state (exchange/filter.h); owned */
    unsigned filter_count;
    struct worker_queues queues;
    char id_prefix[80]; /* see request_id.h */
    size_t id_prefix_size;
    uint64_t id_counter;

    /* Upstreams. */
    struct worker_pool_state pool;
    struct worker_h2_client h2_client;

    /* Metrics, logs and traces. */
    struct worker_metrics counts;
    struct metric_cell *slow_lane;
    uint64_t allocated; /* objects allocated so far; constant once the worker is warm */
    struct access_log *access_log;       /* borrowed; NULL: none */
    struct recent_errors *recent_errors; /* borrowed; NULL: none */
    struct metric_cell *log_written, *log_lost;
    struct worker_tracing tracing;

    /* Large or rarely used, and so kept last. */
    struct limit_report limit_report;
    struct retry_throttle retry_throttle;
    struct revocation revocation;
};

static inline uint64_t worker_now_ms(const struct worker *worker)
{
    return uv_now(&worker->uv);
}
static inline uint64_t worker_wall_ms(const struct worker *worker)
{
    return uv_now(&worker->uv) + worker->wall_offset_ms;
}
/* `ms` from now; 0: never. */
static inline uint64_t worker_deadline_after(const struct worker *worker, uint64_t ms)
{
    return ms == 0 ? UINT64_MAX : uv_now(&worker->uv) + ms;
}

/* This worker's part, rounded up, of an internal bound that need not be exact. */
static inline uint64_t worker_share(const struct worker *worker, uint64_t limit)
{
    return worker->count == 1 ? limit : (limit + worker->count - 1) / worker->count;
}

#endif
