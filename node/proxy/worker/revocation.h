/* Revocation: ends the tunnels, requests and connections whose access has been withdrawn.
 *
 * A change of the configuration or of the bans, or the expiry of an API key that is in use,
 * starts a scan of the worker's client connections. The scan runs in short slices between
 * other work. It is in downstream/revocation_scan.c. The worker's thread only. */
#ifndef GW_NODE_PROXY_WORKER_REVOCATION_H
#define GW_NODE_PROXY_WORKER_REVOCATION_H

#include "base/arena.h"
#include "net/socket/loop.h"

struct metric_cell;
struct worker;

/* X(name, word in the logs and in gw_revocations_total) */
#define REVOCATION_CAUSES(X)                        \
    X(NONE, "")                                     \
    X(CONSUMER_DISABLED, "consumer_disabled")       \
    X(CREDENTIAL, "credential_revoked")             \
    X(PASSWORD_UNCHECKED, "password_unchecked")     \
    X(SIGNING_KEY, "signing_key_removed")           \
    X(CLIENT_CA, "client_ca_removed")               \
    X(CERTIFICATE_REQUIRED, "certificate_required") \
    X(BANNED, "banned")                             \
    X(ADDRESS_DENIED, "address_denied")             \
    X(FORBIDDEN, "forbidden")

enum revocation_cause {
#define X(name, word) REVOCATION_##name,
    REVOCATION_CAUSES(X)
#undef X
        REVOCATION_CAUSE_COUNT
};

enum revocation_target {
    REVOCATION_OF_REQUEST,
    REVOCATION_OF_TUNNEL,
    REVOCATION_OF_CONNECTION,
    REVOCATION_TARGET_COUNT
};

/* Of a request or a connection that has lost its access. */
struct revocation_mark {
    uint64_t due_ms; /* when it is ended, by the loop's clock */
    uint8_t cause;   /* enum revocation_cause; REVOCATION_NONE: it has access */
};

/* A worker's state. Times are by the loop's clock; UINT64_MAX: never. */
struct revocation {
    struct wheel_timer timer;
    struct list_link *next;  /* of worker->clients, in the running scan; NULL: none runs */
    uint64_t changed_ms;     /* of the first change that no scan has begun for */
    uint64_t since_ms;       /* of the change that the running scan is for */
    uint64_t rested_ms;      /* a change starts no scan before this */
    uint64_t due_ms;         /* the earliest of all marks */
    uint64_t expiry_wall_ms; /* the earliest of the API keys in use, by the wall clock */
    struct arena scratch;
    struct metric_cell *ended[REVOCATION_TARGET_COUNT][REVOCATION_CAUSE_COUNT];
};

/* Sets the timer for the next scan, if one is due. */
void revocation_schedule(struct worker *worker);
/* Schedules a scan. It never runs inside this call. */
void revocation_request_scan(struct worker *worker);
/* Once a second: notices expired API keys. */
void revocation_sweep(struct worker *worker);

/* Before a connection leaves worker->clients. */
static inline void revocation_forget(struct revocation *revocation,
                                     const struct list_link *client)
{
    if (revocation->next == client)
        revocation->next = client->next;
}

static inline void revocation_note_expiry(struct revocation *revocation, uint64_t wall_ms)
{
    if (wall_ms < revocation->expiry_wall_ms)
        revocation->expiry_wall_ms = wall_ms;
}

/* Whether the mark of a connection forbids further requests on it. A ban does not: each
 * request gets its own 403. */
static inline bool revocation_closes(const struct revocation_mark *mark)
{
    return mark->cause != REVOCATION_NONE && mark->cause != REVOCATION_BANNED;
}

struct slice revocation_name(enum revocation_cause cause);

#endif
