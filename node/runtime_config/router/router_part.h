/* The reference-counted parts that a router is made of. Routers share parts, and a shared
 * part never changes. A change copies the parts on the way to what it changes, and then
 * writes to those copies. Any thread. */
#ifndef GW_NODE_RUNTIME_CONFIG_ROUTER_ROUTER_PART_H
#define GW_NODE_RUNTIME_CONFIG_ROUTER_ROUTER_PART_H

#include "node/runtime_config/router/router.h"

#include <stdatomic.h>

enum router_part_type {
    PART_ROUTER,
    PART_HOST_PAGE,
    PART_RADIX_NODE,
    PART_LIST,
    PART_INDEX
};

struct router_part {
    _Atomic uint32_t references;
    uint32_t type : 3; /* enum router_part_type */
    uint32_t size_bytes : 29;
};

/* A route as it is listed under one host. The search can often decide on it without
 * reading the route. */
struct candidate {
    const struct router_route *route;
    union {
        const struct plan *plans;
        struct candidate_list *child; /* in a branch of a list */
    };
    uint32_t methods;
    int16_t priority;
    uint8_t path_type;
    bool is_conditional : 1;
    bool is_respelled : 1; /* the route's path, or this host */
};

/* A B+ tree of candidates in the order of precedence (candidate_list.h). */
struct candidate_list {
    struct router_part part;
    uint32_t count;
    bool is_branch; /* each item is a child, with a copy of that child's last candidate */
    struct candidate items[];
};

/* What a radix node holds, by the tree that it is in. A set is a list or an index. */
enum {
    HOST_PATHS = 0,   /* the tree of exact and prefix paths */
    HOST_REGEXES = 1, /* a set */
    /* A node of a path has a set for ROUTE_PATH_EXACT and one for ROUTE_PATH_PREFIX. */
    KEY_ROUTES = 0, /* in an index: a list */
};

/* A node of a radix tree (radix.h). */
struct radix_node {
    struct router_part part;
    uint32_t label_size; /* without the byte that leads here */
    uint16_t child_count;
    bool has_only; /* `only` is in use instead of `values` */
    union {
        struct candidate
            only; /* the single route of a path, without a further cache miss */
        struct {
            void *values[2];
            uint32_t count;   /* in an index: the uses of the key */
            int16_t priority; /* of a host: none of its routes has a higher one */
        };
    };
    char text[]; /* the label, the first byte of each child, and the aligned children */
};

enum index_tree { INDEX_PATH_STARTS, INDEX_PATH_INFIXES, INDEX_FIELDS, INDEX_TREES };

/* Many routes of one path, or the many regex routes of a host (route_index.h). */
struct route_index {
    struct router_part part;
    struct candidate_list *all;
    struct candidate_list *unkeyed; /* the routes that are in no tree */
    struct radix_node *trees[INDEX_TREES];
    uint64_t header_sizes; /* a bit for the size of each header name, modulo 64 */
    bool has_query_keys;
};

#define HOST_PAGE_SLOTS 256u

/* A hash table of hosts is a page of pages, so it never has to grow. A slot of the lower
 * page is a radix tree of the hosts with that hash, usually of one. The names come from the
 * configuration, so a client cannot flood a slot. */
struct host_page {
    struct router_part part;
    uint32_t count; /* of slots that are not NULL */
    void *slots[HOST_PAGE_SLOTS];
};

struct router {
    struct router_part part;
    struct host_page *exact, *wildcards; /* NULL: none */
    struct radix_node *any;              /* a tree with only the empty name */
    uint32_t wildcard_labels;            /* no wildcard has more */
};

/* Returns a zeroed part with one reference, or NULL when out of memory. */
void *router_part_new(enum router_part_type type, size_t size_bytes);
/* Both accept NULL. */
void *router_part_ref(const void *part);
void router_part_unref(const void *part);
/* Takes a reference of each part that `part` points to. */
void router_part_ref_children(void *part);
/* Returns a part that the caller may write to: `part` itself if the caller has the only
 * reference, or else a copy that replaces that reference. NULL: out of memory, and the
 * caller keeps its reference. */
void *router_part_unshare(void *part);
/* Copies a part and all below it into the arena. NULL: out of memory. */
void *router_part_copy_to(struct arena *arena, const void *part);

#endif
