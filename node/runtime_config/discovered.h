/* What DNS says of the names that Services have: what a compile takes beside the catalog.
 *
 * Made on control's loop, never changed once a compile may see it, shared by an atomic
 * count between the loop and the pool. */
#ifndef GW_NODE_RUNTIME_CONFIG_DISCOVERED_H
#define GW_NODE_RUNTIME_CONFIG_DISCOVERED_H

#include "base/arena.h"
#include "base/table.h"

#include <stdatomic.h>
#include <stdint.h>

#define DISCOVERED_HOST_SIZE 46 /* the longest address in words, with its end */
#define DISCOVERED_TIERS     64

struct discovered_address {
    char host[DISCOVERED_HOST_SIZE]; /* numeric; IPv6 without brackets */
    uint16_t port;                   /* of the SRV record; 0: as the Service says */
    uint16_t weight;                 /* 1–1000, to be multiplied by the Service's */
    uint8_t tier; /* by SRV priority, below DISCOVERED_TIERS: 0 is called first */
};

struct discovered_name {
    const struct discovered_address *addresses; /* in order; none listed twice */
    size_t count;
};

struct discovered {
    atomic_uint references;
    struct arena arena;
    struct table names;
};

/* One reference. NULL: out of memory. */
struct discovered *discovered_new(void);
struct discovered *discovered_ref(struct discovered *discovered);
/* NULL is fine. */
void discovered_unref(struct discovered *discovered);
/* Before anybody else has a reference. Copies. False: out of memory. */
bool discovered_put(struct discovered *discovered, struct slice name, bool is_srv,
                    const struct discovered_address *addresses, size_t count);
/* NULL: nothing is known of it. `discovered` may be NULL. */
const struct discovered_name *discovered_get(const struct discovered *discovered,
                                             struct slice name, bool is_srv);
/* "ADDRESS:PORT", as its endpoint is called; data NULL: out of memory. */
struct slice discovered_text(struct arena *arena, const struct discovered_address *address,
                             uint16_t port);

#endif
