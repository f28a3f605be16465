/* Symptoms: how the latest requests and health checks of an endpoint failed on this node.
 *
 * They are only for status reports and never affect balancing. An endpoint can fail without
 * being ejected, for example when it is the only one of its Service, so its health state
 * does not show whether it works.
 *
 * The health thread writes them; any thread may read. Times are monotonic. */
#ifndef GW_NODE_HEALTH_STATE_SYMPTOM_H
#define GW_NODE_HEALTH_STATE_SYMPTOM_H

#include "node/health_state/health_state.h"

enum symptom {
    SYMPTOM_NONE,
    SYMPTOM_CONNECT,       /* connections fail */
    SYMPTOM_TLS,           /* the TLS handshake fails */
    SYMPTOM_TIMEOUT,       /* health checks connect, and get no response */
    SYMPTOM_CHECK_REJECTED /* health checks fail otherwise; requests may still succeed */
};

/* Connection failures in a row, of checks and requests together, that make a symptom. */
#define SYMPTOM_CONNECTS 2u
/* How long a request's failure counts. Without traffic there is no way to tell whether the
 * endpoint is back. */
#define SYMPTOM_REQUEST_MS 10000u

struct symptom_rules {
    uint32_t failed_checks; /* this many in a row make a symptom */
    bool is_tls_unchecked;  /* checks connect, and only requests do the TLS handshake */
    uint64_t check_ms;      /* how long a symptom lasts after the last failed check */
};

/* Records the result of a health check. SYMPTOM_NONE: it passed. */
void symptom_record_check(struct health_slot *endpoint, enum symptom symptom,
                          uint64_t now_ms);
/* Records the outcomes of requests. Outcomes of Services and routes are ignored. */
void symptom_record_requests(const struct health_outcomes *news, uint64_t now_ms);
/* A probe of another node has found an endpoint or a Service working again. Failures of it
 * before now no longer count. */
void symptom_record_recovery(struct health_slot *slot, uint64_t now_ms);
enum symptom symptom_of(const struct health_slot *endpoint,
                        const struct symptom_rules *rules, uint64_t now_ms);

#endif
