/* There can be hundreds of thousands of objects, so an arena's first block has exactly the
 * expected size, and later blocks are small. A simple Route needs no arena at all. */
#include "node/runtime_config/objects/compiled.h"

#include "model/catalog/resource.h"
#include "node/runtime_config/router/pattern.h"

#include <stdlib.h>

#define BLOCK_BYTES 256u

void *compiled_new(enum compiled_type type, struct slice key,
                   const struct resource *resource, size_t size, size_t extra_bytes)
{
    const bool is_key_borrowed = resource != NULL && key.data == resource->name.data;
    struct compiled *object = calloc(1, size + (is_key_borrowed ? 0 : key.size + 1));
    struct arena *arena = malloc(sizeof *arena);

    if (arena != NULL)
        arena_init(arena, BLOCK_BYTES, 0);
    if (object == NULL || arena == NULL ||
        (extra_bytes > 0 && !arena_reserve(arena, extra_bytes))) {
        free(object);
        free(arena);
        return NULL;
    }
    if (!is_key_borrowed)
        key.data = memcpy((char *)object + size, key.data, key.size);
    cow_item_init(&object->item, key, compiled_free);
    object->arena = arena;
    object->resource = resource == NULL ? NULL : resource_ref(resource);
    object->type = (uint8_t)type;
    return object;
}

static void free_arena(struct compiled *object)
{
    arena_deinit(object->arena);
    free(object->arena);
    object->arena = NULL;
}

void compiled_finish(struct compiled *object)
{
    if (object->arena->used == 0)
        free_arena(object);
}

void compiled_free(struct cow_item *item)
{
    struct compiled *object = compiled_of(item);

    for (struct attachment *at = object->attachments; at != NULL; at = at->next) {
        if (at->type == ATTACHED_OBJECT)
            compiled_unref(at->object);
        else if (at->type == ATTACHED_RESOURCE)
            resource_unref(at->resource);
        else if (at->type == ATTACHED_PATTERN)
            pattern_free(at->pattern);
    }
    resource_unref(object->resource);
    free_arena(object);
    free(object);
}

void compiled_unref(struct compiled *object)
{
    if (object != NULL)
        cow_item_unref(&object->item);
}

struct attachment *compiled_attach(struct compiled *object, enum attachment_type type)
{
    struct attachment *attachment = object->attachments == NULL
                                        ? &object->first_attachment
                                        : arena_alloc(object->arena, sizeof *attachment);

    if (attachment == NULL)
        return NULL;
    *attachment = (struct attachment){.next = object->attachments, .type = (uint8_t)type};
    object->attachments = attachment;
    return attachment;
}

bool compiled_hold_object(struct compiled *object, struct compiled *other)
{
    struct attachment *at;

    for (at = object->attachments; at != NULL; at = at->next)
        if (at->type == ATTACHED_OBJECT && at->object == other)
            return true;
    at = compiled_attach(object, ATTACHED_OBJECT);
    if (at != NULL)
        at->object = compiled_of(cow_item_ref(&other->item));
    return at != NULL;
}

bool compiled_hold_resource(struct compiled *object, const struct resource *resource)
{
    struct attachment *at;

    for (at = object->attachments; at != NULL; at = at->next)
        if (at->type == ATTACHED_RESOURCE && at->resource == resource)
            return true;
    at = compiled_attach(object, ATTACHED_RESOURCE);
    if (at != NULL)
        at->resource = resource_ref(resource);
    return at != NULL;
}
