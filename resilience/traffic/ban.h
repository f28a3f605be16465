/* The rule for temporary bans of client addresses: when the nodes' evidence is sufficient.
 *
 * A node that sees `after` failures from a client within the window bans it locally for
 * `local_ms` and reports it to the leader. Reports from two nodes make the ban
 * cluster-wide; if only one node serves traffic, its report is enough. So a single faulty
 * node, or one that sees a client behind a shared address, cannot ban it everywhere.
 *
 * Pure functions. The leader collects reports in struct ban_reports, and the state machine
 * checks the evidence in the entry again. */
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
    uint64_t local_ms; /* duration of the local ban */
    uint64_t for_ms;   /* duration of the cluster-wide ban */
    bool is_throttle;  /* only a 429, on routes whose anomaly section enables it */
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
/* Whether one range contains the other. */
bool ban_meets(const struct cidr *a, const struct cidr *b);

struct ban_pending {
    struct ban_case about;
    char why[BAN_WHY_SIZE];
    uint64_t heard_ms;
};

/* The leader's table of reports. When it is full, a new case evicts the one least recently
 * reported. */
struct ban_reports {
    struct ban_pending items[BAN_BENCH];
    uint32_t count;
    uint64_t forgotten;
};

/* Adds one node's report: the first element of `about->evidence`. */
void ban_hear(struct ban_reports *bench, const struct ban_case *about, struct slice why,
              uint64_t now_ms);
/* Removes and returns up to `max` cases with sufficient evidence. Drops expired ones. */
size_t ban_take(struct ban_reports *bench, const uint64_t *nodes, size_t node_count,
                uint64_t now_ms, struct ban_pending *out, size_t max);

#endif
