/* DNS discovery results for Services, an input to the compiler besides the catalog. They
 * are built on the control loop and are read-only once a compile can see them. The loop and
 * the thread pool share them by an atomic reference count. */
#ifndef GW_NODE_RUNTIME_CONFIG_DISCOVERED_H
#define GW_NODE_RUNTIME_CONFIG_DISCOVERED_H

#include "base/arena.h"
#include "base/cow/cow_map.h"

#include <stdatomic.h>
#include <stdint.h>

#define DISCOVERED_HOST_SIZE 46 /* the longest address text, with its NUL */
#define DISCOVERED_KEY_SIZE  264
#define DISCOVERED_TIERS     64

struct discovered_address {
    char host[DISCOVERED_HOST_SIZE]; /* numeric; IPv6 without brackets */
    uint16_t port;                   /* from the SRV record; 0: the Service's port */
    uint16_t weight;                 /* 1–1000, to be multiplied by the Service's */
    uint8_t tier; /* by SRV priority, below DISCOVERED_TIERS; 0 is preferred */
};

struct discovered_name {
    const struct discovered_address *addresses; /* in order; none listed twice */
    size_t count;
};

struct discovered {
    atomic_uint references;
    struct cow_map names; /* by discovered_key() */
};

/* Returns one reference, or NULL when out of memory. */
struct discovered *discovered_new(void);
/* The same, with the contents of `discovered`, which it shares until either changes. */
struct discovered *discovered_clone(const struct discovered *discovered);
/* Accepts NULL. */
void discovered_unref(struct discovered *discovered);
/* Copies the addresses; none removes the name. Call it only before the table is shared.
 * False: out of memory. */
bool discovered_put(struct discovered *discovered, struct slice name, bool is_srv,
                    const struct discovered_address *addresses, size_t count);
/* Returns NULL if the name has no result. `discovered` may be NULL. */
const struct discovered_name *discovered_get(const struct discovered *discovered,
                                             struct slice name, bool is_srv);
/* The record type followed by the name. */
struct slice discovered_key(char out[DISCOVERED_KEY_SIZE], struct slice name, bool is_srv);
/* Whether two items of `names` have the same addresses. False if either is NULL. */
bool discovered_items_equal(struct cow_item *a, struct cow_item *b);
/* Returns the endpoint's name, "ADDRESS:PORT". The data is NULL when out of memory. */
struct slice discovered_text(struct arena *arena, const struct discovered_address *address,
                             uint16_t port);

#endif
