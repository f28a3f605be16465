/* DNS service discovery: tracks the configured names, schedules their lookups and keeps the
 * last results. resolver.h decides which node resolves and whose result is used.
 *
 * A name is looked up again when its TTL expires, clamped to minTtl and maxTtl. A result
 * replaces the previous one. A failure or a result without addresses does not, because
 * names vanish by mistake more often than on purpose. The exception is an SRV record with
 * the target ".", which empties the set (see discover_allow_empty()). The order of
 * addresses is ignored. Among SRV records, the best priority whose targets have an address
 * is used.
 *
 * Limits: DISCOVER_ADDRESSES_MAX addresses per name, and DISCOVER_BURST_MAX lookups started
 * in DISCOVER_BURST_MS. Control thread only. */
#ifndef GW_NODE_CONTROL_DISCOVERY_DISCOVER_H
#define GW_NODE_CONTROL_DISCOVERY_DISCOVER_H

#include "model/catalog/catalog.h"
#include "node/control/discovery/dns_lookup_round.h"
#include "node/control/discovery/dns_select.h"
#include "node/runtime_config/discovered.h"

#define DISCOVER_BURST_MAX 16
#define DISCOVER_BURST_MS  10
/* How long a configuration with new names waits for their first results. */
#define DISCOVER_HOLD_MS 1000
/* After this long without contact with a leader, each node resolves for itself. */
#define DISCOVER_ALONE_MS 3000

struct discover;

struct discover_counts {
    uint64_t lookups[DISCOVER_RESULTS];
    uint64_t changes;           /* of any address set */
    uint64_t addresses_dropped; /* over the limit */
    size_t names, endpoints;
    size_t alone;         /* names served from a local result that is not replicated */
    uint64_t index;       /* of the newest entry about any of them */
    size_t names_refused; /* of the present configuration, for lack of memory */
    size_t unrecorded;    /* names whose first answer waits to be recorded */
    size_t truncated;     /* names whose last answer had too many addresses */
    const char
        *truncated_name; /* the first of them by name; borrowed until discover_follow() */
};

extern const char *const discover_result_names[DISCOVER_RESULTS];

/* Called when a compile is needed, because a set changed or awaited results arrived, or
 * when results must be reported to the leader. */
typedef void (*discover_fn)(void *owner);

enum result discover_open(uv_loop_t *loop, discover_fn changed, void *owner,
                          struct discover **ret_discover, struct error *err);
/* Whether a name may be left without addresses. Stored format 6 has no empty record. */
void discover_allow_empty(struct discover *discover, bool is_allowed);
/* Tracks exactly the names of this catalog. NULL: none. */
void discover_follow(struct discover *discover, const struct catalog *catalog);
/* Whether every name has a result or has timed out. */
bool discover_is_settled(struct discover *discover);
/* Returns a shared reference to the current results. NULL: out of memory. */
struct discovered *discover_known(struct discover *discover);
/* Increases whenever the results change. */
uint64_t discover_version(const struct discover *discover);
/* Increases whenever a name is no longer tracked. */
uint64_t discover_names_removed(const struct discover *discover);
const struct discover_counts *discover_counts(struct discover *discover);

/* The initial role is DISCOVER_ALONE. */
enum discover_role discover_role(const struct discover *discover);
void discover_turn(struct discover *discover, enum discover_role role);
/* Reads the replicated set of a name. Returns the index of its entry, or 0 if there is
 * none. */
typedef uint64_t (*discover_agreed_fn)(void *owner, struct slice name, bool is_srv,
                                       struct discover_set *ret_set);
void discover_agree(struct discover *discover, discover_agreed_fn agreed, void *owner);
/* The same for the names that were added since either was last called. */
void discover_agree_new(struct discover *discover, discover_agreed_fn agreed, void *owner);
/* Call it periodically to expire local results. */
void discover_update(struct discover *discover);
/* Visits the results that are not replicated yet. Return false to stop. */
typedef bool (*discover_unrecorded_fn)(void *owner, struct slice name, bool is_srv,
                                       const struct discover_set *set);
void discover_each_unrecorded(struct discover *discover, discover_unrecorded_fn news,
                              void *owner);
/* Whether lookups have failed recently for a reason that may be local to this node. */
bool discover_is_failing(const struct discover *discover);
/* The memory is freed when the handles close, so the loop must run once more. Accepts
 * NULL. */
void discover_close(struct discover *discover);

#endif
