/* The reverse index of a runtime config's Routes and policies: for each subject, such as a
 * Policy's name or an identity header, the compiled objects that use it. It tells a compile
 * what a change affects, and what all objects add up to. A subject without users is absent.
 *
 * The index is copy-on-write. The compiling thread changes the new version; any thread may
 * read a complete one. */
#ifndef GW_NODE_RUNTIME_CONFIG_OBJECTS_ROUTE_INDEX_H
#define GW_NODE_RUNTIME_CONFIG_OBJECTS_ROUTE_INDEX_H

#include "base/cow/cow_map.h"
#include "node/policy/policy.h"
#include "node/runtime_config/objects/compiled.h"

enum route_index_kind {
    /* by name; the users are Routes */
    INDEX_POLICY,
    INDEX_SERVICE,
    INDEX_LISTENER,
    /* by the key of the entry's `object` */
    INDEX_SHARED,
    INDEX_FILE,
    /* under the empty key */
    INDEX_WARNINGS,
    INDEX_UNREADABLE,
    INDEX_WATCHED, /* Routes with anomaly detection */
    INDEX_SAMPLED, /* Routes with their own sample of the access log */
    INDEX_DECODED, /* Routes that match an escaped reserved character */
    /* by the note's name; add an enum policy_note */
    INDEX_NOTES,
    INDEX_KIND_COUNT = INDEX_NOTES + NOTE_COUNT
};

struct route_index_entry {
    struct cow_item item;
    uint64_t generation;     /* of the only index that may change this entry in place */
    struct cow_map users;    /* struct compiled */
    size_t unlisted_count;   /* further users: see route_index_link() */
    struct compiled *object; /* a reference; NULL: the subject is a name */
    char key[];
};

struct route_index {
    struct cow_map entries[INDEX_KIND_COUNT];
    uint64_t generation;
};

static inline struct route_index_entry *route_index_entry_of(struct cow_item *item)
{
    return item == NULL ? NULL : container_of(item, struct route_index_entry, item);
}

void route_index_share(const struct route_index *index, struct route_index *ret_copy);
void route_index_deinit(struct route_index *index);

/* Both borrow from the index. An absent subject has no object and an empty map. */
struct compiled *route_index_object(const struct route_index *index, unsigned kind,
                                    struct slice key);
const struct cow_map *route_index_users(const struct route_index *index, unsigned kind,
                                        struct slice key);

/* Adds a user of a name, or removes it. Repeating either has no effect. False: out of
 * memory. */
bool route_index_set_user(struct route_index *index, unsigned kind, struct slice key,
                          struct compiled *user, bool is_user);
/* Adds an object's attachments to the index, or removes them.
 * A shared object enters the index with its first user and leaves with its last. Its users
 * are listed if it depends on a file, and else only counted, so each must be added and
 * removed exactly once. False: out of memory. */
bool route_index_link(struct route_index *index, struct compiled *object, bool is_linked);

#endif
