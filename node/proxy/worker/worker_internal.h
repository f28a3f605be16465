/* What the rooms of one worker share. All of it belongs to the worker's thread,
 * but the inbox and what is atomic. */
#ifndef GW_NODE_PROXY_WORKER_WORKER_INTERNAL_H
#define GW_NODE_PROXY_WORKER_WORKER_INTERNAL_H

#include "base/rng.h"
#include "http/h1_write.h"
#include "net/socket/loop.h"
#include "node/balance/retry_throttle.h"
#include "node/policy/ban_set.h"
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
#include "node/proxy/worker/pause.h"
#include "node/proxy/worker/revocation.h"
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

/* Room for a head written anew: the largest limit of a listener and what we add. */
#define CORE_HEAD_BYTES ((size_t)128 << 10)
#define CORE_SWEEP_MS   1000u

enum drain_phase { DRAIN_NONE, DRAIN_ANNOUNCED, DRAIN_CLOSED, DRAIN_DONE };

struct worker {
    /* Any thread. */
    struct mailbox inbox;
    _Atomic uint64_t turned_ms;
    _Atomic uint64_t load_in_flight, load_begun, load_turned_away, load_lag_ms,
        load_buffers;                            /* struct worker_load */
    _Atomic uint64_t load_answered, load_failed; /* the same */

    unsigned number;
    unsigned count; /* of workers on the node, as of the last publish */
    _Atomic unsigned next_count;
    struct mailbox *control; /* borrowed */
    char node_name[64];
    uv_thread_t thread;
    uv_loop_t uv;
    uv_prepare_t prepare;
    struct loop loop;
    struct rng rng;
    struct buffer_pool blocks;
    struct memory_limit budget;
    struct fd_limit sockets;
    struct backpressure backpressure;
    struct overload overload;
    struct pause pause;
    struct headroom headroom;
    struct conn_limit_place *free_conn_limit_places;
    struct io_batch flows;
    struct metric_cell *slow_lane;
    struct conn_tls_state tls;        /* what flows in TLS share */
    struct head_reader_head *request; /* scratch of parsers */
    struct head_reader_head *response;
    char *head; /* CORE_HEAD_BYTES: heads are written here */
    struct worker_metrics counts;
    struct health_state *health_state; /* borrowed; NULL before the first configuration */
    struct health_state_shard
        *outcomes;                 /* what came of calls, for health; NULL: no memory */
    struct access_log *access_log; /* borrowed; NULL: none */
    struct recent_errors *recall;  /* the same */
    struct metric_cell *log_written, *log_lost;
    struct spans *spans; /* borrowed; NULL: none */
    struct buffer span;  /* one that is being written */
    struct metric_cell *spans_dropped;
    uint32_t trace_wishes; /* of strangers, left for this second (tracing.c) */
    struct http_date date;
    uint64_t wall_offset_ms; /* wall time less the loop's; set again by every sweep */
    char id_prefix[80];
    size_t id_prefix_size;
    uint64_t id_counter;

    struct table endpoints;     /* key -> struct endpoint */
    struct table services;      /* name -> struct service_live */
    struct table route_gates;   /* route -> struct route_gate (worker_config.c) */
    struct list_link with_idle; /* endpoints that hold idle connections */
    struct list_link unused;    /* endpoints no snapshot names */
    struct list_link unused_services;
    struct worker_config *serving; /* the newest; NULL before the first */
    struct list_link
        through_gates; /* exchanges that waited and may go on (bulkhead_queue.c) */
    struct list_link lined_gates;  /* where some wait for places of the node */
    struct list_link slot_holders; /* exchanges that fair_share.c counts, oldest first */
    uint64_t preempt_from_ms;      /* it does not look at them again before this */
    struct list_link
        placeless;          /* exchanges that wait for a connection (endpoint_limit.c) */
    struct zone_waiter ear; /* others gave such places back */
    atomic_bool is_called;  /* written by them */
    struct list_link acceptors;
    struct list_link clients;
    struct list_link detached_uploads; /* struct exchange, see upload.h */
    unsigned client_count, exchange_count;
    unsigned guest_count;     /* of those, relayed here by other gateways */
    unsigned surplus_count;   /* likewise, given to others for want of time */
    uint64_t surplus_from_ms; /* they had no room: not before */
    uint64_t exchanges_begun, exchanges_turned_away;
    uint64_t worst_lag_ms,
        swept_ms; /* of the loop, since the last sweep; and when that was */
    struct client *free_clients;
    struct exchange *free_exchanges;
    struct hedge *free_hedges;
    uint64_t joined;               /* snapshots so far (endpoint_drain.c) */
    uint64_t retire_ms;            /* when an endpoint's time is over; 0: none's */
    struct filter_worker *filters; /* the filters' own state (exchange/filter.h); owned */
    unsigned filter_count;
    unsigned background_count; /* subrequests that no exchange waits for */
    struct upstream_conn *free_outlets;
    struct banned *banned;                   /* shares; NULL: nobody is */
    struct shared_counters *shared_counters; /* what all workers count together; borrowed */
    struct shared_counters
        *own_shared_counters; /* where there is nobody to share with; owned */
    struct h2_memory h2_memory;
    struct list_link h2_flushes; /* sessions with something to send */
    nghttp2_session_callbacks *h2_callbacks;
    nghttp2_option *h2_option;
    struct h2_session *free_h2_sessions;
    struct h2_stream *free_h2_streams;
    char *h2_out; /* frames being gathered; NULL before the first session */
    size_t h2_out_size;
    struct list_link h2_outlets;          /* all connections of HTTP/2 to endpoints */
    struct list_link upstream_h2_flushes; /* of these, with something to write */
    struct list_link h2_news;             /* calls whose users are to be told something */
    struct upstream_h2 *free_h2_outlets;
    struct upstream_h2_stream *free_h2_calls, *over_h2_calls;
    nghttp2_session_callbacks *h2_up_callbacks;
    nghttp2_option *h2_up_option;
    char *h2_up_out;    /* frames being gathered; NULL before the first connection */
    uint64_t allocated; /* objects made by malloc so far: stands still once warm */
    struct wheel_timer sweep;

    enum drain_phase drain;
    _Atomic bool is_on_leave; /* control writes it */
    bool is_handed_over;      /* of drain: others accept from its sockets */
    uint32_t drain_wait_ms;
    struct wheel_timer drain_timer;
    uint64_t drain_until_ms;
    bool is_stopping;
    struct limit_report limit_report;
    struct retry_throttle retry_throttle;
    struct revocation revocation;
};

static inline uint64_t core_now_ms(const struct worker *worker)
{
    return uv_now(&worker->uv);
}
static inline uint64_t core_wall_ms(const struct worker *worker)
{
    return uv_now(&worker->uv) + worker->wall_offset_ms;
}
/* `ms` from now; 0: never. */
static inline uint64_t core_after(const struct worker *worker, uint64_t ms)
{
    return ms == 0 ? UINT64_MAX : uv_now(&worker->uv) + ms;
}

/* This worker's part, rounded up, of an internal bound that need not be exact. */
static inline uint64_t worker_share(const struct worker *worker, uint64_t limit)
{
    return worker->count == 1 ? limit : (limit + worker->count - 1) / worker->count;
}

#endif
