/* Loads resources as documents and edits copies of them. */
#include "cli/config/draft.h"

#include "cli/core/pages.h"

#include <stdlib.h>

static struct value *checked(struct value *value)
{
    if (value == NULL)
        exit(fail(GW_NO_MEMORY, NULL, "out of memory"));
    return value;
}

void draft_init(struct draft *draft)
{
    *draft = (struct draft){.edited = NULL};
    arena_init(&draft->arena, 0, 0);
    draft->edited = draft_new(draft, VALUE_LIST);
}

void draft_deinit(struct draft *draft)
{
    if (draft != NULL)
        arena_deinit(&draft->arena);
}

struct value *draft_first(const struct value *parent)
{
    return parent == NULL ? NULL : parent->first;
}

struct slice draft_name(const struct value *document)
{
    return value_text(value_get(document, "metadata"), "name");
}

struct value *draft_spec(const struct value *document)
{
    return value_get(document, "spec");
}

static struct value *find_text(const struct value *list, struct slice text)
{
    draft_each (list, item)
        if (slice_equal(item->text, text))
            return item;
    return NULL;
}

bool draft_contains(const struct value *list, struct slice text)
{
    return find_text(list, text) != NULL;
}

struct value *draft_new(struct draft *draft, enum value_type type)
{
    return checked(value_new(&draft->arena, type));
}

struct value *draft_copy(struct draft *draft, const struct value *value)
{
    return pages_copy(&draft->arena, value);
}

struct value *draft_child(struct draft *draft, struct value *map, const char *key,
                          enum value_type type)
{
    struct value *child = value_get(map, key);

    if (child == NULL || child->type != type) {
        child = draft_new(draft, type);
        value_set(map, slice_from_string(key), child);
    }
    return child;
}

void draft_set_text(struct draft *draft, struct value *map, const char *key,
                    struct slice text)
{
    value_set(map, slice_from_string(key),
              checked(value_scalar(&draft->arena, text, true)));
}

void draft_add_text(struct draft *draft, struct value *map, const char *key,
                    struct slice text)
{
    struct value *list = draft_child(draft, map, key, VALUE_LIST);

    if (!draft_contains(list, text))
        value_append(list, checked(value_scalar(&draft->arena, text, true)));
}

void draft_remove(struct value *parent, struct value *child)
{
    struct value *previous = NULL;

    if (child == NULL)
        return;
    for (struct value *at = parent->first; at != child; at = at->next)
        previous = at;
    *(previous == NULL ? &parent->first : &previous->next) = child->next;
    if (parent->last == child)
        parent->last = previous;
    parent->count--;
}

bool draft_remove_text(struct value *map, const char *key, struct slice text)
{
    struct value *list = value_get(map, key);
    struct value *item = find_text(list, text);

    if (item == NULL)
        return false;
    draft_remove(list, item);
    if (list->count == 0)
        draft_remove(map, list);
    return true;
}

int draft_load(struct draft *draft, const struct invocation *invocation, enum kind kind)
{
    struct admin_reply response;
    const int exit_code = pages_collect(
        invocation, &(struct pages_query){.kind = kind, .view = "export"}, &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    draft->stored[kind] = draft_copy(draft, value_get(response.root, "items"));
    if (draft->revision.size == 0)
        draft->revision = draft_copy(draft, value_get(response.root, "revision"))->text;
    admin_reply_free(&response);
    return EXIT_OK;
}

static struct value *find_document(const struct value *list, enum kind kind,
                                   struct slice name)
{
    draft_each (list, document)
        if (slice_equal(draft_name(document), name) &&
            kind_by_name(value_text(document, "kind")) == kind)
            return document;
    return NULL;
}

struct value *draft_stored(const struct draft *draft, enum kind kind, struct slice name)
{
    return find_document(draft->stored[kind], kind, name);
}

struct value *draft_result(const struct draft *draft, enum kind kind, struct slice name)
{
    struct value *edited = find_document(draft->edited, kind, name);

    return edited != NULL ? edited : draft_stored(draft, kind, name);
}

struct value *draft_edit(struct draft *draft, enum kind kind, struct slice name)
{
    const struct value *stored = draft_stored(draft, kind, name);
    struct value *document = find_document(draft->edited, kind, name);

    if (document != NULL)
        return draft_spec(document);
    if (stored != NULL) {
        document = draft_copy(draft, stored);
    } else {
        document = draft_new(draft, VALUE_MAP);
        draft_set_text(draft, document, "apiVersion", SLICE(GW_API_VERSION));
        draft_set_text(draft, document, "kind", slice_from_string(kind_name(kind)));
        draft_set_text(draft, draft_child(draft, document, "metadata", VALUE_MAP), "name",
                       name);
    }
    value_append(draft->edited, document);
    return draft_child(draft, document, "spec", VALUE_MAP);
}

void draft_emit_undo(const struct draft *draft, const struct value *actions,
                     struct json_writer *writer)
{
    json_write_key(writer, "objects");
    json_write_array(writer);
    draft_each (actions, action) {
        const enum kind kind = kind_by_name(value_text(action, "kind"));
        const struct value *stored =
            kind == KIND_NONE ? NULL
                              : draft_stored(draft, kind, value_text(action, "name"));
        if (stored != NULL && slice_equal(value_text(action, "action"), SLICE("changed")))
            value_emit(writer, stored);
    }
    json_write_array_end(writer);
    json_write_key(writer, "delete");
    json_write_array(writer);
    draft_each (actions, action) {
        if (!slice_equal(value_text(action, "action"), SLICE("created")))
            continue;
        json_write_object(writer);
        json_write_text(writer, "kind", value_text(action, "kind"));
        json_write_text(writer, "name", value_text(action, "name"));
        json_write_object_end(writer);
    }
    json_write_array_end(writer);
}
