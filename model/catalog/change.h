/* A change set: the puts and deletes of one transaction. Owns its list and
 * shares the resources. One thread. */
#ifndef GW_MODEL_CATALOG_CHANGE_H
#define GW_MODEL_CATALOG_CHANGE_H

#include "base/table.h"
#include "model/catalog/catalog.h"

#define CHANGE_ITEMS_MAX 100000
#define CHANGE_UNREAD    ((void *)UINTPTR_MAX)

enum change_action { CHANGE_CREATED, CHANGE_CHANGED, CHANGE_UNCHANGED, CHANGE_DELETED };

struct change_item {
    enum kind kind;
    struct slice name;         /* of `resource`, or in the change's arena */
    struct resource *resource; /* owned reference; NULL: a delete */
    int32_t place;             /* 1 + index in `objects`; 0: none */
    enum change_action action; /* set by change_compare() */
    /* The previous version, or NULL. An owned reference, set by change_compare(). */
    const struct resource *stored;
};

struct change {
    struct arena arena;
    struct table index;  /* key to 1 + index of the item */
    struct table failed; /* keys that failed to decode, to 1 + index in `broken`, or to
                            CHANGE_UNREAD if nothing was decoded */
    struct change_item *items; /* in the order given; each key once */
    size_t count, capacity;
    struct change_item *broken; /* items with errors; checked, but never applied */
    size_t broken_count, broken_capacity;
    struct slice message;
    bool is_merged;  /* derived from the stored object, so an absent field is removed */
    bool is_restore; /* restores an earlier version; see review.h */
};

void change_init(struct change *change);
void change_deinit(struct change *change);

/* Takes the reference, even on failure. Returns false if out of memory or if the
 * resource is broken. */
bool change_put(struct change *change, struct resource *resource, int32_t place);
/* Decodes one object of an apply, at `place`, and reports every problem. A broken object
 * is kept separately, so that catalog_check() can find its other errors. Returns the
 * resource, borrowed, or NULL if there is none or it is a duplicate. */
const struct resource *change_decode_object(struct change *change, const struct value *root,
                                            struct slice file, int32_t place,
                                            const struct change_item **ret_twin,
                                            struct diagnostics *diagnostics);
bool change_delete(struct change *change, enum kind kind, struct slice name);

/* Decodes the body of POST /v1/apply: {"objects": [...], "delete": [{kind, name}],
 * "message", "preconditions"}. The proposer handles the preconditions. Every problem is
 * reported, with its item and a path such as "objects[3].spec...". A duplicate object is
 * an error. Returns false if there was an error. */
bool change_decode(struct change *change, const struct value *body,
                   struct diagnostics *diagnostics);
/* The reverse of change_decode(). */
void change_emit(struct json_writer *writer, const struct change *change);
/* Adds a delete for each resource of `before` that matches `selector` and that the
 * change does not put. */
bool change_prune(struct change *change, const struct catalog *before,
                  struct slice selector);
/* Sets each item's action by comparing it with `before`, and stamps the resources.
 * Deleting a missing resource is an error. *ret_changed gets the number of items that
 * change something. Returns false if there was an error. */
bool change_compare(struct change *change, const struct catalog *before, uint64_t now_ms,
                    struct slice by, size_t *ret_changed, struct diagnostics *diagnostics);
/* Remembers an object that did not decode, so that no reference to it is
 * reported as missing. */
void change_note_failed(struct change *change, const struct value *root);
const struct change_item *change_find(const struct change *change, enum kind kind,
                                      struct slice name);
/* Like change_find(), but also searches the broken items. */
const struct change_item *change_given(const struct change *change, enum kind kind,
                                       struct slice name);
const char *change_action_name(enum change_action action); /* "created" */

#endif
