/* Compiles a catalog into a snapshot: runs the steps in the compile_*.c files, and compiles
 * the Cluster's settings.
 *
 * Everything goes into one arena, so that a snapshot is freed at once. An object that
 * cannot be compiled ends the compile with an error that names it. A setting that is stored
 * but has no effect gets a warning. */
#include "node/snapshot/snapshot_private.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define BLOCK_BYTES (256u * 1024)

void compile_warn(struct compile *compile, const char *format, ...)
{
    struct snapshot *snapshot = compile->snapshot;
    char text[256];
    va_list args;

    if (snapshot->warning_count >= WARNINGS_MAX_KEPT)
        return;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    struct slice *place =
        arena_grow(&snapshot->arena, (void **)(void *)&snapshot->warnings,
                   &snapshot->warning_count, &snapshot->warning_capacity, sizeof *place);
    if (place != NULL)
        *place =
            arena_printf(&snapshot->arena, "%.*s: %s", SLICE_ARG(compile->subject), text);
}

enum result compile_pattern(struct compile *compile, struct slice text,
                            const struct pattern **ret_pattern, struct error *err)
{
    struct snapshot *snapshot = compile->snapshot;
    struct pattern *pattern = NULL;
    enum result result = pattern_new(text, &pattern, err);

    if (result != GW_OK)
        return result;
    struct pattern **place = arena_grow(
        &snapshot->arena, (void **)(void *)&snapshot->patterns, &snapshot->pattern_count,
        &snapshot->pattern_capacity, sizeof(struct pattern *));
    if (place == NULL) {
        pattern_free(pattern);
        return error_set(err, GW_NO_MEMORY, "compile regex");
    }
    *place = pattern;
    *ret_pattern = pattern;
    return GW_OK;
}

enum result compile_slot(struct compile *compile, struct slice key,
                         struct board_slot **ret_slot, struct error *err)
{
    struct snapshot *snapshot = compile->snapshot;
    struct board_slot **place = arena_grow(
        &snapshot->arena, (void **)(void *)&snapshot->slots, &snapshot->slot_count,
        &snapshot->slot_capacity, sizeof(struct board_slot *));

    if (place == NULL || key.data == NULL)
        return error_set(err, GW_NO_MEMORY, "take a slot of the board");
    *place = board_slot_ref(snapshot->board, key);
    if (*place == NULL) {
        snapshot->slot_count--;
        return error_set(err, GW_NO_MEMORY, "take a slot of the board");
    }
    *ret_slot = *place;
    return GW_OK;
}

/* Those of a kind, "query.token" without its kind; of all names when that is empty. */
static bool compile_names(struct arena *arena, const struct slice *names, size_t count,
                          struct slice kind, struct access_names *ret_names)
{
    struct slice *items = arena_zalloc(arena, (count + 1) * sizeof *items);
    if (items == NULL)
        return false;
    ret_names->items = items;
    for (size_t i = 0; i < count; i++) {
        if (!slice_starts_with(names[i], kind))
            continue;
        struct slice copy = arena_copy(arena, slice_from(names[i], kind.size));
        if (copy.data == NULL)
            return false;
        items[ret_names->count++] = copy;
    }
    return true;
}

static bool compile_access_log(struct snapshot *snapshot,
                               const struct cluster_access_log *log)
{
    struct snapshot_settings *settings = &snapshot->settings;
    struct arena *arena = &snapshot->arena;
    const struct slice *redact = log->redact.items;
    size_t count = log->redact.count;

    settings->access_log_json = log->format == ACCESS_JSON;
    if (log->to == ACCESS_FILE)
        settings->access_log_file = arena_copy(arena, log->file);
    return compile_names(arena, log->headers.items, log->headers.count, SLICE(""),
                         &settings->log_headers) &&
           compile_names(arena, redact, count, SLICE("query."),
                         &settings->log_hidden_query) &&
           compile_names(arena, redact, count, SLICE("header."),
                         &settings->log_hidden_headers) &&
           compile_names(arena, redact, count, SLICE("cookie."),
                         &settings->log_hidden_cookies);
}

static enum result compile_frame(struct compile *compile, struct error *err)
{
    struct snapshot *snapshot = compile->snapshot;
    const struct compile_options *options = compile->options;
    const struct cluster_spec *cluster = catalog_cluster(compile->catalog);

    snapshot->revision = options->revision;
    snapshot->node_name = arena_copy(&snapshot->arena, options->node_name);
    snapshot->node_region = arena_copy(&snapshot->arena, options->node_region);
    snapshot->node_zone = arena_copy(&snapshot->arena, options->node_zone);
    if (snapshot->node_zone.data == NULL)
        return error_set(err, GW_NO_MEMORY, "compile");
    snapshot->settings = (struct snapshot_settings){
        .reason_header = true,
        .endpoint_label = true,
        .max_series = 50000,
        .buffer_memory = GW_SHARE_ALL / 4,
        .keep_alive_off = GW_SHARE_ALL / 100 * 92,
        .reject = GW_SHARE_ALL / 100 * 95,
        .loop_lag_ms = 250,
        .access_log = true,
        .access_log_json = true,
        .access_log_sample = GW_SHARE_ALL,
        .access_log_errors = GW_SHARE_ALL,
    };
    if (cluster != NULL)
        snapshot->settings = (struct snapshot_settings){
            .reason_header = cluster->reason_header,
            .endpoint_label = cluster->telemetry.metrics.endpoint_label,
            .max_series = (size_t)cluster->telemetry.metrics.max_series,
            .buffer_memory = cluster->overload.buffer_memory,
            .keep_alive_off = cluster->overload.keep_alive_off,
            .reject = cluster->overload.reject,
            .loop_lag_ms = policy_ms(cluster->overload.loop_lag_ms),
            .access_log = cluster->telemetry.access_log.enabled,
            .access_log_sample = cluster->telemetry.access_log.sample,
            .access_log_errors = cluster->telemetry.access_log.errors,
        };
    const struct cluster_otlp *otlp = cluster == NULL ? NULL : cluster->telemetry.otlp;
    if (otlp != NULL && otlp->endpoint.size > 0) {
        snapshot->settings.traces = true;
        snapshot->settings.trace_honours = otlp->parent == PARENT_HONOUR;
        snapshot->settings.trace_sample = otlp->sample;
    }
    const struct cluster_verdicts *verdicts = &catalog_settings(compile->catalog)->verdicts;
    snapshot->settings.vote_rate = verdicts->node_rate;
    snapshot->settings.verdict_rate = verdicts->rate;
    snapshot->settings.verdict_burst = policy_ms((uint64_t)verdicts->burst);
    if (!compile_quotas(compile))
        return error_set(err, GW_NO_MEMORY, "compile quotas");
    if (cluster != NULL && !compile_access_log(snapshot, &cluster->telemetry.access_log))
        return error_set(err, GW_NO_MEMORY, "compile the access log");
    return GW_OK;
}

enum result snapshot_compile(const struct catalog *catalog,
                             const struct compile_options *options,
                             struct snapshot **ret_snapshot, struct error *err)
{
    struct snapshot *snapshot = calloc(1, sizeof *snapshot);
    struct compile compile = {snapshot, catalog, options, .subject = SLICE("Cluster")};
    enum result result;

    if (snapshot == NULL)
        return error_set(err, GW_NO_MEMORY, "compile revision %llu",
                         (unsigned long long)options->revision);
    atomic_init(&snapshot->references, 1);
    arena_init(&snapshot->arena, BLOCK_BYTES, 0);
    arena_init(&compile.scratch, BLOCK_BYTES, 0);
    table_init(&compile.addresses);
    table_init(&compile.secrets);
    snapshot->board = options->board;
    snapshot->tls = options->tls;
    result = compile_frame(&compile, err);
    if (result == GW_OK)
        result = compile_services(&compile, err);
    if (result == GW_OK)
        result = compile_listeners(&compile, err);
    if (result == GW_OK)
        result = compile_consumers(&compile, err);
    snapshot->consumers = compile.consumers;
    if (result == GW_OK)
        result = compile_key_sets(&compile, err);
    if (result == GW_OK)
        result = compile_routes(&compile, err);
    if (result == GW_OK)
        result = compile_locality(&compile, err);
    if (result == GW_OK)
        result = compile_spared(&compile, err);
    if (result == GW_OK)
        result = compile_relay(&compile, err);
    arena_deinit(&compile.scratch);
    table_deinit(&compile.addresses);
    table_deinit(&compile.secrets);
    if (result != GW_OK) {
        snapshot_dispose(snapshot);
        return error_wrap(err, "compile revision %llu",
                          (unsigned long long)options->revision);
    }
    snapshot->on_unused = options->on_unused;
    snapshot->context = options->context;
    *ret_snapshot = snapshot;
    return GW_OK;
}
