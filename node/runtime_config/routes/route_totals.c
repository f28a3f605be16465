/* The settings and reports that depend on all Routes together, read from the index. The
 * cost grows with the number of distinct header names, and not with the number of Routes.
 */
#include "node/runtime_config/runtime_config_internal.h"

#include <stdlib.h>

/* ---- names ---- */

struct name_collector {
    const struct access_names *configured;
    struct slice *items;
    uint32_t count;
};

static bool collect_name(void *context, struct cow_item *entry)
{
    struct name_collector *collector = context;

    for (uint32_t i = 0; i < collector->configured->count; i++)
        if (slice_equal(collector->configured->items[i], entry->key))
            return true;
    collector->items[collector->count++] = entry->key;
    return true;
}

static bool add_names(struct runtime_config *runtime, enum policy_note note,
                      struct access_names *names)
{
    const struct cow_map *noted = &runtime->routes.index.entries[INDEX_NOTES + note];
    struct slice *items =
        arena_alloc(&runtime->arena, (names->count + noted->count) * sizeof *items);
    struct name_collector collector = {names, items, names->count};

    if (items == NULL)
        return false;
    for (uint32_t i = 0; i < names->count; i++)
        items[i] = names->items[i];
    cow_map_each(noted, collect_name, &collector);
    *names = (struct access_names){items, collector.count};
    return true;
}

/* ---- warnings and unreadable files ---- */

struct reports {
    uint8_t type; /* enum attachment_type */
    const struct attachment *items[WARNINGS_MAX_KEPT];
    size_t count, limit;
};

static bool collect_reports(void *context, struct cow_item *item)
{
    struct reports *reports = context;

    for (const struct attachment *at = compiled_of(item)->attachments;
         at != NULL && reports->count < reports->limit; at = at->next)
        if (at->type == reports->type)
            reports->items[reports->count++] = at;
    return reports->count < reports->limit;
}

static int compare_reports(const void *a, const void *b)
{
    const struct attachment *left = *(const struct attachment *const *)a;
    const struct attachment *right = *(const struct attachment *const *)b;

    if (left->type == ATTACHED_WARNING)
        return slice_compare(left->text, right->text);
    const int order = slice_compare(left->unreadable->object, right->unreadable->object);
    return order != 0 ? order
                      : slice_compare(left->unreadable->cause, right->unreadable->cause);
}

static void find_reports(const struct runtime_config *runtime, unsigned kind,
                         struct reports *reports)
{
    cow_map_each(route_index_users(&runtime->routes.index, kind, SLICE("")),
                 collect_reports, reports);
    qsort(reports->items, reports->count, sizeof(struct attachment *), compare_reports);
}

static bool add_reports(struct runtime_config *runtime)
{
    struct reports warnings = {.type = ATTACHED_WARNING,
                               .limit = WARNINGS_MAX_KEPT - runtime->warning_count};
    struct reports unreadable = {.type = ATTACHED_UNREADABLE,
                                 .limit = UNREADABLE_MAX - runtime->unreadable_count};

    find_reports(runtime, INDEX_UNREADABLE, &unreadable);
    for (size_t i = 0; i < unreadable.count; i++)
        runtime->unreadable[runtime->unreadable_count++] = *unreadable.items[i]->unreadable;
    find_reports(runtime, INDEX_WARNINGS, &warnings);
    for (size_t i = 0; i < warnings.count; i++) {
        struct slice *place =
            arena_grow(&runtime->arena, (void **)(void *)&runtime->warnings,
                       &runtime->warning_count, &runtime->warning_capacity, sizeof *place);
        if (place == NULL)
            return false;
        *place = warnings.items[i]->text;
    }
    return true;
}

/* All `auth` sections that name a Service count as one use. */
static bool count_auth_service(void *compile, struct cow_item *before,
                               struct cow_item *after)
{
    if (before != NULL && after != NULL)
        return true;
    return after != NULL ? compile_service_use(compile, after->key, SERVICE_USE_AUTH, 1)
                         : compile_service_use(compile, before->key, SERVICE_USE_AUTH, -1);
}

bool route_totals_compile(struct compile *compile)
{
    struct runtime_config *runtime = compile->runtime;
    struct runtime_config_settings *settings = &runtime->settings;
    const struct cow_map *entries = runtime->routes.index.entries;

    settings->watches_routes = entries[INDEX_WATCHED].count > 0;
    settings->access_log_by_route = entries[INDEX_SAMPLED].count > 0;
    runtime->shares_rates = entries[INDEX_NOTES + NOTE_SHARED_RATE].count > 0;
    /* Only the gateway may write an identity header, so the client's own is removed on
     * every route, even on routes without authentication. */
    if (!add_names(runtime, NOTE_IDENTITY_HEADER, &settings->identity_headers) ||
        !add_names(runtime, NOTE_SECRET_HEADER, &settings->log_hidden_headers) ||
        !add_names(runtime, NOTE_SECRET_QUERY, &settings->log_hidden_query))
        return false;
    for (uint32_t i = 0; i < settings->identity_headers.count; i++)
        settings->identity_sizes |= (uint64_t)1
                                    << settings->identity_headers.items[i].size % 64;
    const unsigned kind = INDEX_NOTES + NOTE_AUTH_SERVICE;
    return cow_map_diff(&compile->routes->previous->index.entries[kind], &entries[kind],
                        count_auth_service, compile) &&
           add_reports(runtime);
}
