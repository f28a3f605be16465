/* The limits that a node reached recently, for `gwctl doctor` and the process log.
 *
 * One table of fixed size, shared by the workers and the control thread and guarded by a
 * mutex. Workers batch their reports (node/proxy/worker/limit_report.h). Time is an
 * argument. */
#ifndef GW_NODE_POLICY_LIMITS_LIMIT_HITS_H
#define GW_NODE_POLICY_LIMITS_LIMIT_HITS_H

#include "base/slice.h"

#include <pthread.h>

#define LIMIT_HITS_MAX       128u
#define LIMIT_HITS_NAME_SIZE 64u
/* A limit that was not reached for this long is no longer reported. */
#define LIMIT_HITS_RECENT_MS 60000u
/* The least time between two log lines about one limit of one object. */
#define LIMIT_HITS_LOG_MS 10000u

enum limit_level {
    LIMIT_LEVEL_ROUTINE, /* expected in normal operation: debug log only */
    LIMIT_LEVEL_DRAIN,   /* follows from an operator's action: log only */
    LIMIT_LEVEL_NOTICE,  /* a client was too slow or sent too much */
    LIMIT_LEVEL_WARNING  /* well-behaved clients may have been rejected */
};

/* X(name, word in the log, kind of object, setting, level). Nodes send each other the
 * position of an entry, so add new ones at the end. */
#define LIMIT_KINDS(X)                                                                     \
    X(CONNECTIONS, "connections", "listener", "limits.connections", WARNING)               \
    X(ADDRESS_CONNECTIONS, "address_connections", "listener", "limits.addressConnections", \
      WARNING)                                                                             \
    X(ADDRESS_HANDSHAKES, "address_handshakes", "listener", "limits.addressHandshakes",    \
      WARNING)                                                                             \
    X(HEADER_TIMEOUT, "header_timeout", "listener", "limits.headerTimeout", NOTICE)        \
    X(BODY_RATE, "body_rate", "listener", "limits.bodyRate", NOTICE)                       \
    X(WRITE_STALL, "write_stall", "listener", "limits.writeStall", NOTICE)                 \
    X(IDLE, "idle", "listener", "limits.idle", ROUTINE)                                    \
    X(HEADER_SIZE, "header_too_large", "listener",                                         \
      "limits.headerBytes or limits.headerCount", NOTICE)                                  \
    X(TARGET_SIZE, "target_too_long", "listener", "limits.targetBytes", NOTICE)            \
    X(H2_RESETS, "http2_resets", "listener", "http2.resets", WARNING)                      \
    X(H2_CONTROL, "http2_control_frames", "listener", "http2.controlFrames", WARNING)      \
    X(H2_STREAMS, "http2_streams", "listener", "http2.streams", NOTICE)                    \
    X(H2_HEAD, "http2_head", "listener", "limits.headerBytes", NOTICE)                     \
    X(LISTENER_DRAIN, "drain", "listener", "drain", DRAIN)                                 \
    X(BODY_SIZE, "body_too_large", "route", "bodyBytes of the Route or the Listener",      \
      NOTICE)                                                                              \
    X(RATE, "rate_limited", "route", "rateLimit", NOTICE)                                  \
    X(IN_FLIGHT, "in_flight_limit", "route", "inFlight.max", NOTICE)                       \
    X(ROUTE_BULKHEAD, "bulkhead", "route", "bulkhead.inFlight", WARNING)                   \
    X(SERVICE_BULKHEAD, "bulkhead", "service", "bulkhead.inFlight", WARNING)               \
    X(CONCURRENCY, "concurrency_limit", "service", "concurrency.max", WARNING)             \
    X(POOL_CONNECTIONS, "pool_connections", "service", "pool.connections", WARNING)        \
    X(ENDPOINT_IN_FLIGHT, "endpoint_in_flight", "service", "pool.endpointInFlight",        \
      WARNING)                                                                             \
    X(SERVICE_DRAIN, "drain", "service", "drain", DRAIN)                                   \
    X(MEMORY, "memory", "node", "overload.bufferMemory of the Cluster", WARNING)           \
    X(PASSWORD_QUEUE, "password_queue", "node", "the cost of the password hashes",         \
      WARNING)                                                                             \
    X(SOCKETS, "sockets", "node", "the open-file limit (ulimit -Hn)", WARNING)             \
    X(SHED, "shed", "node", "overload.loopLag of the Cluster, or the capacity", WARNING)   \
    X(NODE_DRAIN, "drain", "node", "drain.wait in gwd.yaml", DRAIN)                        \
    X(PINNED, "pinned_connections", "listener",                                            \
      "idle NTLM or Negotiate connections of one client", NOTICE)

enum limit_kind {
#define X(name, word, object, setting, level) LIMIT_KIND_##name,
    LIMIT_KINDS(X)
#undef X
        LIMIT_KIND_COUNT
};

struct limit_description {
    const char *word, *object, *setting;
    enum limit_level level;
};

struct limit_hit {
    enum limit_kind kind;
    char name[LIMIT_HITS_NAME_SIZE]; /* of the object */
    uint64_t count;                  /* since first_ms; 0: the entry is unused */
    uint64_t first_ms, last_ms, logged_ms;
};

struct limit_hits {
    pthread_mutex_t lock;
    struct limit_hit entries[LIMIT_HITS_MAX];
};

const struct limit_description *limit_hits_describe(enum limit_kind kind);

void limit_hits_init(struct limit_hits *hits);
void limit_hits_deinit(struct limit_hits *hits);
/* Adds `count` hits, and writes a log line unless one was written recently. If the table
 * is full, the least recent entry is replaced once its next log line would be due. */
void limit_hits_add(struct limit_hits *hits, enum limit_kind kind, const char *name,
                    uint64_t count, uint64_t now_ms);
/* Calls `visit`, under the lock, for each recent entry that `doctor` reports. */
void limit_hits_each_recent(struct limit_hits *hits, uint64_t now_ms,
                            void (*visit)(void *owner, const struct limit_hit *hit),
                            void *owner);

#endif
