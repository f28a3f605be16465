/* Endpoints by DNS: which names the configuration has, when each is asked for, and what
 * was answered last. Who asks, and whose answer counts, is resolver.h's.
 *
 * A name is asked for again when its answer's time to live is over, within minTtl and
 * maxTtl. An answer replaces the one before; a failure never does, nor does an answer
 * without addresses: names vanish by mistake more often than on purpose. A set that is the
 * same in another order is the same. Of SRV records those of the best priority count
 * whose targets have any address.
 *
 * Bounded: DISCOVER_ADDRESSES_MAX addresses per name, and DISCOVER_BURST_MAX
 * lookups started in DISCOVER_BURST_MS. Loop's thread. */
#ifndef GW_NODE_CONTROL_DISCOVERY_DISCOVER_H
#define GW_NODE_CONTROL_DISCOVERY_DISCOVER_H

#include "model/catalog/catalog.h"
#include "node/control/discovery/dns_lookup_round.h"
#include "node/control/discovery/dns_select.h"
#include "node/runtime_config/discovered.h"

#define DISCOVER_BURST_MAX 16
#define DISCOVER_BURST_MS  10
/* So long a configuration with new names waits for their first answers. */
#define DISCOVER_HOLD_MS 1000
/* So long without a word of a leader, and each node asks for itself. */
#define DISCOVER_ALONE_MS 3000

struct discover;

struct discover_counts {
    uint64_t lookups[DISCOVER_RESULTS];
    uint64_t changes;           /* of a set */
    uint64_t addresses_dropped; /* over the limit */
    size_t names, endpoints;
    size_t alone;   /* names that stand for what this node found, and nobody agreed on */
    uint64_t index; /* of the newest entry about any of them */
    size_t names_refused;       /* of the present configuration, for lack of memory */
    size_t unrecorded;          /* names whose first answer waits to be recorded */
    size_t truncated;           /* names whose last answer had too many addresses */
    const char *truncated_name; /* the least of them; borrowed until discover_follow() */
};

extern const char *const discover_result_names[DISCOVER_RESULTS];

/* A set has changed, or what is waited for is there: compile. Or the others have to be told
 * what was found. */
typedef void (*discover_fn)(void *owner);

enum result discover_open(uv_loop_t *loop, discover_fn changed, void *owner,
                          struct discover **ret_discover, struct error *err);
/* Whether a name may be left without addresses. Stored format 6 has no empty record. */
void discover_allow_empty(struct discover *discover, bool is_allowed);
/* The names of this catalog are wanted, no others; NULL: none. */
void discover_follow(struct discover *discover, const struct catalog *catalog);
/* Nothing to wait for: every name has an answer or has had its time. */
bool discover_is_settled(struct discover *discover);
/* What is known; shared. NULL: out of memory. */
struct discovered *discover_known(struct discover *discover);
/* Rises with every change of what is known. */
uint64_t discover_version(const struct discover *discover);
const struct discover_counts *discover_counts(struct discover *discover);

/* At first it is DISCOVER_ALONE. */
enum discover_role discover_role(const struct discover *discover);
void discover_turn(struct discover *discover, enum discover_role role);
/* Asks for each name what is agreed on: index of the entry, 0: nothing. */
typedef uint64_t (*discover_agreed_fn)(void *owner, struct slice name, bool is_srv,
                                       struct discover_set *ret_set);
void discover_agree(struct discover *discover, discover_agreed_fn agreed, void *owner);
/* Now and then: what was kept may have had its time. */
void discover_look(struct discover *discover);
/* What was found and is not agreed yet. Stop by returning false. */
typedef bool (*discover_news_fn)(void *owner, struct slice name, bool is_srv,
                                 const struct discover_set *set);
void discover_each_news(struct discover *discover, discover_news_fn news, void *owner);
/* Name servers have not answered of late, for a reason that may be this node's. */
bool discover_ails(const struct discover *discover);
/* Its memory goes with its handles: the loop must turn once more. NULL is fine. */
void discover_close(struct discover *discover);

#endif
