/* A Service's breaker settings as plain numbers.
 *
 * They are derived from the configuration, carried by the entry that opens a breaker and
 * kept in its record. The state machine thus uses the same numbers on every node, whichever
 * configuration the node is serving. Pure; any thread. */
#ifndef GW_RESILIENCE_BREAKER_RULES_H
#define GW_RESILIENCE_BREAKER_RULES_H

#include "base/unpack.h"
#include "model/kinds/kind_cluster.h"
#include "model/kinds/kind_service.h"

#define RULES_STEPS_MAX     16 /* of a ramp; a longer one is cut, but keeps its last step */
#define RULES_SERIES_FORMAT 7  /* the stored format that has probe series */
#define RULES_ROUTE_FORMAT  7  /* the stored format that has breakers of routes */

/* What only a node's own trip rules need (resilience/breaker/trip.h). It is neither packed
 * nor compared by rules_equal(). All zero: the user has set every threshold. */
struct trip_rules {
    bool has_default_ratio; /* neither failureRatio nor minRequests is set */
    bool has_default_run;   /* neither consecutive nor failures is set */
};

struct breaker_rules {
    uint64_t revision; /* of the configuration they are from */
    bool is_enabled;   /* false: only operators change its state */
    bool is_shared;    /* false: each node decides alone (breaker.scope: node) */
    uint32_t window_ms, min_requests, consecutive;
    uint32_t ratio; /* shares are in 1/10,000, as in model/formats/types.h */
    uint32_t open_base_ms, open_max_ms;
    uint32_t jitter;
    uint32_t decay_ms;         /* time with successes that undoes one doubling */
    uint32_t probes;           /* successes in a row */
    uint32_t probe_timeout_ms; /* of a check; a real request has its own */
    uint32_t step_count, steps[RULES_STEPS_MAX]; /* share of requests let through */
    uint32_t step_ms, step_requests, step_extend;
    uint32_t endpoints;   /* of the Service, in all regions */
    uint32_t ejected_max; /* share of them that may be taken out by evidence of requests */
    uint32_t evidence_ms; /* a bad vote expires after this */
    uint32_t confirm_ms;  /* after this, it counts only if its node's check fails */
    uint32_t local_eject_ms; /* how long a local ejection lasts */
    uint32_t client_share;   /* of failures, that one client may account for */

    /* From RULES_SERIES_FORMAT on. All are 0 in the rules of an older format. */
    uint32_t has_series;  /* 1: a lease covers a series of probes
                             (resilience/breaker/probe_series.h) */
    uint32_t probes_down; /* replaces `probes` if connections or checks failed */
    uint32_t is_open_set; /* 1: the user has set breaker.open.base */

    struct trip_rules trip;
};

/* `service` must have its defaults applied (service_effective). */
void rules_of_service(struct breaker_rules *ret_rules, const struct service_spec *service,
                      const struct cluster_verdicts *verdicts, size_t endpoints,
                      uint64_t revision);
/* Removes what a cluster of that stored format cannot read. Must be called on rules that go
 * into a log entry. */
void rules_limit_to_format(struct breaker_rules *rules, uint64_t format);
/* Whether the rules have a value that only RULES_SERIES_FORMAT can store. */
bool rules_are_extended(const struct breaker_rules *rules);
/* Equal but for the revision. */
bool rules_equal(const struct breaker_rules *a, const struct breaker_rules *b);
/* The highest n for which open_base_ms × 2ⁿ still makes a difference. */
uint32_t rules_level_max(const struct breaker_rules *rules);
/* How long a breaker of this level stays open: base × 2ⁿ, at most open_max_ms, ± jitter.
 * The jitter is a hash of key and index, so it is the same on every node. */
uint64_t rules_open_ms(const struct breaker_rules *rules, uint32_t level, struct slice key,
                       uint64_t index);

void rules_pack(struct buffer *out, const struct breaker_rules *rules);
bool rules_unpack(struct unpack_reader *in, struct breaker_rules *ret_rules);

#endif
