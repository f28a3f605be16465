/* Compiles a catalog into a runtime config: runs the steps in the compile_*.c files, and
 * compiles the Cluster's settings. Each step shares what has not changed with the
 * previous runtime config. An object that cannot be compiled ends the compile with an error
 * that names it. A setting that is stored but has no effect gets a warning. */
#include "node/runtime_config/runtime_config_internal.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define BLOCK_BYTES (16u * 1024)

void compile_warn(struct compile *compile, const char *format, ...)
{
    struct runtime_config *runtime = compile->runtime;
    char text[256];
    va_list args;

    if (compile->object == NULL && runtime->warning_count >= WARNINGS_MAX_KEPT)
        return;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    const struct slice warning =
        arena_printf(compile_arena(compile), "%.*s: %s", SLICE_ARG(compile->subject), text);
    if (compile->object != NULL) {
        struct attachment *attachment = compiled_attach(compile->object, ATTACHED_WARNING);
        if (attachment != NULL)
            attachment->text = warning;
        return;
    }
    struct slice *place =
        arena_grow(&runtime->arena, (void **)(void *)&runtime->warnings,
                   &runtime->warning_count, &runtime->warning_capacity, sizeof *place);
    if (place != NULL)
        *place = warning;
}

enum result compile_pattern(struct compile *compile, struct slice text,
                            const struct pattern **ret_pattern, struct error *err)
{
    struct pattern *pattern = NULL;
    enum result result = pattern_new(text, &pattern, err);

    if (result != GW_OK)
        return result;
    struct attachment *attachment = compiled_attach(compile->object, ATTACHED_PATTERN);
    if (attachment == NULL) {
        pattern_free(pattern);
        return error_set(err, GW_NO_MEMORY, "compile regex");
    }
    *ret_pattern = attachment->pattern = pattern;
    return GW_OK;
}

enum result compile_open(void *context, const struct resource *resource, const char *path,
                         const struct blob *blob, struct slice *ret_content,
                         struct error *err)
{
    const struct compile *compile = context;
    const struct compile_files *files = compile->options->files;

    if (blob->form == BLOB_INLINE) {
        *ret_content = blob->value;
        return GW_OK;
    }
    return files == NULL
               ? error_set(err, GW_NOT_FOUND, "this node cannot read files")
               : files->open(files->owner, resource, path, blob, ret_content, err);
}

enum result compile_slot(struct compile *compile, struct slice key,
                         struct health_slot **ret_slot, struct error *err)
{
    struct runtime_config *runtime = compile->runtime;
    struct health_slot **place =
        arena_grow(&runtime->arena, (void **)(void *)&runtime->slots, &runtime->slot_count,
                   &runtime->slot_capacity, sizeof(struct health_slot *));

    if (place == NULL || key.data == NULL)
        return error_set(err, GW_NO_MEMORY, "allocate a health state slot");
    *place = health_slot_ref(runtime->health_state, key);
    if (*place == NULL) {
        runtime->slot_count--;
        return error_set(err, GW_NO_MEMORY, "allocate a health state slot");
    }
    *ret_slot = *place;
    return GW_OK;
}

/* Copies the names that start with `kind`, without that prefix: "query.token" becomes
 * "token". An empty `kind` copies all names. */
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

static bool compile_access_log(struct runtime_config *runtime,
                               const struct cluster_access_log *log)
{
    struct runtime_config_settings *settings = &runtime->settings;
    struct arena *arena = &runtime->arena;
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
    struct runtime_config *runtime = compile->runtime;
    const struct compile_options *options = compile->options;
    const struct cluster_spec *cluster = catalog_cluster(compile->catalog);

    runtime->revision = options->revision;
    runtime->node_name = arena_copy(&runtime->arena, options->node_name);
    runtime->node_region = arena_copy(&runtime->arena, options->node_region);
    runtime->node_zone = arena_copy(&runtime->arena, options->node_zone);
    if (runtime->node_zone.data == NULL)
        return error_set(err, GW_NO_MEMORY, "compile");
    runtime->settings = (struct runtime_config_settings){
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
        runtime->settings = (struct runtime_config_settings){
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
        runtime->settings.traces = true;
        runtime->settings.trace_honours = otlp->parent == PARENT_HONOUR;
        runtime->settings.trace_sample = otlp->sample;
    }
    const struct cluster_verdicts *verdicts = &catalog_settings(compile->catalog)->verdicts;
    runtime->settings.vote_rate = verdicts->node_rate;
    runtime->settings.verdict_rate = verdicts->rate;
    runtime->settings.verdict_burst = policy_ms((uint64_t)verdicts->burst);
    const struct cluster_spec *settings = catalog_settings(compile->catalog);
    runtime->settings.never_ban = cidr_set_build(&runtime->arena, settings->never_ban.items,
                                                 settings->never_ban.count);
    if (runtime->settings.never_ban == NULL)
        return error_set(err, GW_NO_MEMORY, "compile neverBan");
    if (!compile_quotas(compile))
        return error_set(err, GW_NO_MEMORY, "compile quotas");
    if (cluster != NULL && !compile_access_log(runtime, &cluster->telemetry.access_log))
        return error_set(err, GW_NO_MEMORY, "compile the access log");
    return GW_OK;
}

enum result runtime_config_compile(const struct catalog *catalog,
                                   const struct compile_options *options,
                                   struct runtime_config **ret_runtime, struct error *err)
{
    struct runtime_config *runtime = calloc(1, sizeof *runtime);
    struct compile compile = {runtime, catalog, options, options->previous,
                              .subject = SLICE("Cluster")};
    enum result result;

    if (runtime == NULL)
        return error_set(err, GW_NO_MEMORY, "compile revision %llu",
                         (unsigned long long)options->revision);
    atomic_init(&runtime->references, 1);
    arena_init(&runtime->arena, BLOCK_BYTES, 0);
    catalog_clone(catalog, &runtime->catalog);
    arena_init(&compile.scratch, BLOCK_BYTES, 0);
    runtime->health_state = options->health_state;
    runtime->tls = options->tls;
    if (options->tls != NULL && options->tls->dial_version != NULL)
        runtime->dial_version = options->tls->dial_version(options->tls->owner, catalog);
    result = compile_frame(&compile, err);
    if (result == GW_OK)
        result = compile_services(&compile, err);
    if (result == GW_OK)
        result = compile_listeners(&compile, err);
    if (result == GW_OK)
        result = compile_consumers(&compile, err);
    if (result == GW_OK)
        result = compile_key_sets(&compile, err);
    if (result == GW_OK)
        result = compile_routes(&compile, err);
    if (result == GW_OK)
        result = compile_services_finish(&compile, err);
    if (result == GW_OK)
        result = compile_relay(&compile, err);
    arena_deinit(&compile.scratch);
    cow_map_deinit(&compile.touched_services);
    cow_map_deinit(&compile.health_settings);
    if (result != GW_OK) {
        runtime_config_dispose(runtime);
        return error_wrap(err, "compile revision %llu",
                          (unsigned long long)options->revision);
    }
    runtime->on_unused = options->on_unused;
    runtime->context = options->context;
    *ret_runtime = runtime;
    return GW_OK;
}
