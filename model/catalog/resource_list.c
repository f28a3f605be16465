/* Flattens documents that hold several resources. */
#include "model/catalog/resource_list.h"

#include "model/schema/schema_internal.h"

static void drop_extension_keys(struct value *map)
{
    struct value *entry = map->first;

    map->first = map->last = NULL;
    map->count = 0;
    for (struct value *next; entry != NULL; entry = next) {
        next = entry->next;
        if (!slice_starts_with(entry->key, SLICE("x-")) &&
            !slice_equal(entry->key, SLICE("$schema")))
            value_append(map, entry);
    }
}

/* "List", or a name such as "RouteList". */
static bool is_list_kind(const struct value *kind)
{
    return kind != NULL && slice_ends_with(kind->text, SLICE("List"));
}

static bool is_list_map(const struct value *map)
{
    return is_list_kind(value_get(map, "kind")) ||
           (value_get(map, "items") != NULL && value_get(map, "spec") == NULL);
}

static bool check_list_map(const struct value *map, struct slice file,
                           struct diagnostics *diagnostics)
{
    const struct value *items = value_get(map, "items");
    const size_t errors = diagnostics->errors;

    for (const struct value *entry = map->first; entry != NULL; entry = entry->next) {
        const struct problem place = {.file = file,
                                      .line = entry->key_line,
                                      .column = entry->key_column,
                                      .width = (uint32_t)entry->key.size};
        /* With --prune, the resources of the other pages would be deleted. */
        if (slice_equal(entry->key, SLICE("continue")))
            diagnostics_add(
                diagnostics, &place, "partial_list",
                "this is one page of a longer list: use gwctl export, or remove "
                "'continue' to apply only these items");
        else if (slice_equal(entry->key, SLICE("kind")) && !is_list_kind(entry))
            diagnostics_add(diagnostics, &place, "unknown_kind",
                            "kind '%.*s' cannot have 'items': expected kind: List",
                            SLICE_ARG(slice_sub(entry->text, 0, 80)));
        else if (!has_word("apiVersion kind metadata items revision stale", entry->key))
            diagnostics_add(diagnostics, &place, "unknown_field",
                            "unknown field '%.*s' in a List: its resources go in 'items'",
                            SLICE_ARG(slice_sub(entry->key, 0, 80)));
    }
    if (diagnostics->errors == errors && (items == NULL || items->type != VALUE_LIST))
        diagnostics_add(
            diagnostics,
            &(struct problem){.file = file, .line = map->line, .column = map->column},
            "bad_type", "a List needs 'items', a list of resources");
    return diagnostics->errors == errors;
}

bool resource_list_flatten(struct value *list, struct value *document, struct slice file,
                           struct diagnostics *diagnostics)
{
    if (document->type == VALUE_MAP) {
        drop_extension_keys(document);
        if (is_list_map(document))
            return check_list_map(document, file, diagnostics) &&
                   resource_list_flatten(list, value_get(document, "items"), file,
                                         diagnostics);
    }
    if (document->type != VALUE_LIST) {
        value_append(list, document);
        return true;
    }
    bool ok = true;
    for (struct value *item = document->first, *next; item != NULL; item = next) {
        next = item->next;
        ok = resource_list_flatten(list, item, file, diagnostics) && ok;
    }
    return ok;
}

struct value *resource_list_to_apply_body(struct arena *arena, struct value *body,
                                          struct diagnostics *diagnostics)
{
    if (body->type != VALUE_LIST &&
        (value_get(body, "objects") != NULL ||
         (value_get(body, "kind") == NULL && value_get(body, "items") == NULL)))
        return body;
    struct value *map = value_new(arena, VALUE_MAP), *list = value_new(arena, VALUE_LIST);
    if (map == NULL || list == NULL) {
        diagnostics_add(diagnostics, NULL, "no_memory", "out of memory");
        return NULL;
    }
    value_set(map, SLICE("objects"), list);
    return resource_list_flatten(list, body, SLICE(""), diagnostics) ? map : NULL;
}
