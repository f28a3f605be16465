/* Bans: addresses that are shut out for a while, and when what nodes saw suffices for one.
 *
 * A node that has seen `after` failures of a client within the window keeps it out for
 * `local_ms` by itself, and tells the leader. Two nodes that say so of the same client make
 * it a matter of the whole cluster; where only one serves, its word is enough. So no node
 * that errs, or that sees a client behind somebody else's address, shuts him out
 * everywhere.
 *
 * Pure functions: the leader's bench gathers what it hears, the state machine looks at the
 * evidence in the entry once more. */
#ifndef GW_RESILIENCE_TRAFFIC_BAN_H
#define GW_RESILIENCE_TRAFFIC_BAN_H

#include "model/formats/types.h"

#define BAN_WITNESSES  4   /* nodes that a ban names */
#define BAN_WHY_SIZE   256 /* "Policy/partners", or an operator's reason, with the NUL */
#define BAN_BENCH      1024
#define BAN_FOR_MAX_MS 2592000000 /* 30 days */

struct ban_rules {
    uint64_t after; /* failures … */
    uint64_t window_ms;
    uint64_t local_ms; /* at the node, meanwhile */
    uint64_t for_ms;   /* everywhere */
    bool is_throttle;  /* no more than 429, on routes whose anomaly section says so */
};

struct ban_evidence {
    uint64_t node, count;
    uint64_t seen_ms; /* log time */
};

/* What is known of one client. */
struct ban_case {
    struct cidr client;
    struct ban_rules rules;
    struct ban_evidence evidence[BAN_WITNESSES];
    uint32_t evidence_count;
};

/* `nodes`: ids of those that serve. */
bool ban_has_evidence(const struct ban_case *about, const uint64_t *nodes, size_t count,
                      uint64_t now_ms);
/* One contains the other. */
bool ban_meets(const struct cidr *a, const struct cidr *b);

struct ban_pending {
    struct ban_case about;
    char why[BAN_WHY_SIZE];
    uint64_t heard_ms;
};

/* The leader's. What comes when it is full takes the place of what was heard longest ago.
 */
struct ban_bench {
    struct ban_pending items[BAN_BENCH];
    uint32_t count;
    uint64_t forgotten;
};

/* One node's word: the first of `about->evidence`. */
void ban_hear(struct ban_bench *bench, const struct ban_case *about, struct slice why,
              uint64_t now_ms);
/* Takes those that are borne out, `max` at most; drops what is too old to count. */
size_t ban_take(struct ban_bench *bench, const uint64_t *nodes, size_t node_count,
                uint64_t now_ms, struct ban_pending *out, size_t max);

#endif
