/* A compiled object that revisions share: a Route, an effective policy, a policy section or
 * a file. It owns an arena, and has attachments: what it holds a reference of, and what it
 * adds to the runtime config as a whole (route_index.h).
 *
 * The compiling thread writes an object until it is complete. After that, any thread may
 * read it and drop a reference. */
#ifndef GW_NODE_RUNTIME_CONFIG_OBJECTS_COMPILED_H
#define GW_NODE_RUNTIME_CONFIG_OBJECTS_COMPILED_H

#include "base/arena.h"
#include "base/cow/cow_item.h"
#include "base/list.h"

struct pattern;
struct resource;
struct unreadable;

enum compiled_type {
    COMPILED_ROUTE,
    COMPILED_POLICY,
    COMPILED_SECTION,
    COMPILED_FILE,
    COMPILED_OTHER /* the plans of Listeners, or the filter chains */
};

enum attachment_type {
    ATTACHED_OBJECT,   /* a reference */
    ATTACHED_RESOURCE, /* a reference */
    ATTACHED_PATTERN,  /* owned */
    ATTACHED_NOTE,
    ATTACHED_WARNING,
    ATTACHED_UNREADABLE
};

struct attachment {
    struct attachment *next;
    uint8_t type; /* enum attachment_type */
    uint8_t note; /* enum policy_note */
    union {
        struct compiled *object;
        const struct resource *resource;
        struct pattern *pattern;
        struct slice text; /* of a note or a warning */
        const struct unreadable *unreadable;
    };
};

struct compiled {
    struct cow_item item;
    struct arena *arena; /* owned; NULL: see compiled_finish() */
    const struct resource
        *resource; /* a reference, so the object may borrow from it; or NULL */
    struct attachment *attachments;     /* newest first */
    struct attachment first_attachment; /* storage: most objects have exactly one */
    uint8_t type;                       /* enum compiled_type */
};

/* An effective policy, a section or a file: compiled once for all that use it. */
struct compiled_shared {
    struct compiled base;
    const void *value;
};

static inline struct compiled *compiled_of(struct cow_item *item)
{
    return item == NULL ? NULL : container_of(item, struct compiled, item);
}

static inline const void *compiled_value(const struct compiled *object)
{
    return ((const struct compiled_shared *)(const void *)object)->value;
}

/* Returns a zeroed structure of `size` bytes that starts with a struct compiled, with one
 * reference. It copies `key`, unless that is the name of `resource`. The first block of its
 * arena has `extra_bytes`, if that is not 0. NULL: out of memory. */
void *compiled_new(enum compiled_type type, struct slice key,
                   const struct resource *resource, size_t size, size_t extra_bytes);
/* Frees the arena if it is empty. Nothing may be added to the object afterwards. */
void compiled_finish(struct compiled *object);
/* The `free` of its item, for types that replace that hook to release more. */
void compiled_free(struct cow_item *item);
void compiled_unref(struct compiled *object);

/* Returns the new attachment, for the caller to fill in. NULL: out of memory. */
struct attachment *compiled_attach(struct compiled *object, enum attachment_type type);
/* Both add a reference, unless the object already has one. False: out of memory. */
bool compiled_hold_object(struct compiled *object, struct compiled *other);
bool compiled_hold_resource(struct compiled *object, const struct resource *resource);

#endif
