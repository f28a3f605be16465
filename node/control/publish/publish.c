/* One compile runs at a time, on the thread pool. If several revisions arrive
 * meanwhile, only the newest is compiled next. A single change is compiled at once.
 * Consecutive compiles are separated by a pause: ten times the compile time, kept
 * between 5 and 10 ms, or twice the compile time, up to 500 ms, if that is longer. The
 * pause leaves CPU time for writes, while small changes are still served quickly. */
#include "node/control/publish/publish.h"

#include "base/log.h"
#include "base/time.h"
#include "node/control/cluster/clocks.h"
#include "node/control/core/control_internal.h"
#include "node/control/core/node_status.h"
#include "node/control/core/outgoing_secrets.h"
#include "node/control/discovery/discover.h"
#include "node/control/discovery/jwks_fetch.h"
#include "node/control/discovery/resolver.h"
#include "node/control/publish/tls_handover.h"
#include "node/policy/consumer_zones.h"
#include "node/runtime_config/lookup.h"

#include <stdio.h>
#include <stdlib.h>

#define REST_FACTOR       2
#define REST_MAX_US       500000
#define REST_SHORT_FACTOR 10
#define REST_SHORT_MIN_US 5000
#define REST_SHORT_MAX_US 10000

/* A worker usually drops the last reference of an old runtime config, and must not
 * spend time freeing megabytes. The config is mailed back here and freed on the thread
 * pool. */
struct disposal {
    struct mail mail;
    struct job job;
    struct runtime_config *runtime;
};

static void dispose_run(struct job *job)
{
    struct disposal *disposal = job->owner;
    runtime_config_dispose(disposal->runtime);
}

static void dispose_done(struct job *job)
{
    free(job->owner);
}

static void bin_delivers(struct mail *mail, void *owner)
{
    struct disposal *disposal = container_of(mail, struct disposal, mail);
    struct control *control = owner;

    job_start(&disposal->job, control->loop, dispose_run, dispose_done, disposal);
}

/* Any thread. */
static void unused(void *context, struct runtime_config *runtime)
{
    struct publish *publish = context;
    struct disposal *disposal = calloc(1, sizeof *disposal);

    if (disposal != NULL) {
        disposal->runtime = runtime;
        if (mailbox_post(&publish->bin, &disposal->mail))
            return;
        free(disposal);
    }
    runtime_config_dispose(runtime);
}

/* Whether DNS results or JWT key sets have changed since the last compile began. */
static bool has_other_names(const struct control *control)
{
    return (control->discover != NULL && publish_state(control)->discovered_version !=
                                             discover_version(control->discover)) ||
           (control->jwks_fetch != NULL && publish_state(control)->jwks_fetch_version !=
                                               jwks_fetch_version(control->jwks_fetch));
}

static bool publish_has_news(const struct control *control)
{
    return has_other_names(control) || publish_state(control)->relays.is_stale;
}

static void names_changed(void *owner)
{
    struct control *control = owner;

    /* During start-up, publish_first() waits for them. */
    if (!control->is_started)
        return;
    resolver_report(control);
    publish_start(control);
}

static bool authority_of(void *owner, struct slice name, struct buffer *out,
                         struct error *err)
{
    const struct control *control = owner;
    const struct resource *resource =
        control->visible == NULL ? NULL
                                 : catalog_get(&control->visible->catalog, KIND_JWKS, name);

    if (resource != NULL)
        return outgoing_secret(control, resource, "spec.ca", &resource->jwks->ca, out, err);
    error_set(err, GW_NOT_FOUND, "the Jwks no longer exists");
    return false;
}

static enum result publish_open(struct control *control, struct error *err)
{
    if (mailbox_open(&publish_state(control)->bin, control->loop, bin_delivers, control,
                     err) != GW_OK)
        return err->code;
    /* The mailbox outlives the rest of control, and must not keep the loop alive. */
    mailbox_unref(&publish_state(control)->bin);
    publish_state(control)->has_bin = true;
    uv_timer_init(control->loop, &publish_state(control)->rest);
    publish_state(control)->rest.data = control;
    if (discover_open(control->loop, names_changed, control, &control->discover, err) !=
        GW_OK)
        return err->code;
    control->jwks_fetch =
        jwks_fetch_open(control->loop, names_changed, authority_of, control);
    if (control->jwks_fetch == NULL)
        return error_set(err, GW_NO_MEMORY, "out of memory");
    jwks_fetch_open_cache(control->jwks_fetch, control->options.data_dir);
    tls_handover_open(control);
    file_cache_init(&publish_state(control)->files);
    return GW_OK;
}

static void publish_rest_ends(struct control *control)
{
    discover_close(control->discover);
    control->discover = NULL;
    jwks_fetch_close(control->jwks_fetch);
    if (publish_state(control)->rest.data != NULL)
        uv_close((uv_handle_t *)&publish_state(control)->rest, NULL);
    publish_state(control)->rest.data = NULL;
}

static struct secret_keys keys_of(const struct control *control)
{
    return (struct secret_keys){control->key, control->other_key, control->has_other_key};
}

/* Runs on the loop, because the inputs must not change during a compile on the pool.
 * main keeps the binds from before a SIGHUP valid. */
static struct compile_options options_for(struct control *control, uint64_t revision)
{
    struct publish *publish = publish_state(control);
    const struct secret_keys keys = keys_of(control);

    tls_contexts_begin(publish->maker, &keys);
    file_cache_begin(&publish->files, &keys);
    publish->jwks_fetch_version = jwks_fetch_version(control->jwks_fetch);
    memcpy(publish->region, control->region, sizeof publish->region);
    memcpy(publish->zone, control->zone, sizeof publish->zone);
    relay_peers_take(control);
    return (struct compile_options){.revision = revision,
                                    .previous = publish->current,
                                    .node_name =
                                        slice_from_string(control->options.identity.name),
                                    .node_region = slice_from_string(publish->region),
                                    .node_zone = slice_from_string(publish->zone),
                                    .is_witness = control_is_witness(control),
                                    .no_quorum_ms = control_lag_ms(control),
                                    .health_state = control->health_state,
                                    .discovered = publish->discovered,
                                    .compile_filters = control->side.compile_filters,
                                    .overrides = control->options.binds,
                                    .override_count = control->options.bind_count,
                                    .gateways = publish->relays.gateways,
                                    .gateway_count = publish->relays.count,
                                    .tls = &publish->maker->hooks,
                                    .files = &publish->files.hooks,
                                    .keys = jwks_fetch_lend(control->jwks_fetch),
                                    .on_unused = unused,
                                    .context = publish};
}

/* A witness serves no traffic, so it resolves no names. */
static void follow_names(struct control *control)
{
    struct publish *publish = publish_state(control);
    const struct catalog *catalog = &control->visible->catalog;

    if (control->discover == NULL ||
        (publish->has_followed && publish->followed_revision == catalog->revision))
        return;
    publish->has_followed = true;
    publish->followed_revision = catalog->revision;
    discover_follow(control->discover, control_is_witness(control) ? NULL : catalog);
    resolver_read(control);
    jwks_fetch_follow(control->jwks_fetch, control_is_witness(control) ? NULL : catalog);
}

static bool is_waiting_for_names(struct control *control)
{
    return (control->discover != NULL && !discover_is_settled(control->discover)) ||
           !jwks_fetch_are_settled(control->jwks_fetch);
}

/* Takes the current results for the next compile. Out of memory, it keeps the old
 * ones. */
static void take_names(struct control *control)
{
    struct publish *publish = publish_state(control);
    struct discovered *known;

    if (control->discover == NULL ||
        (publish->discovered != NULL && !has_other_names(control) &&
         publish->discovered_revision == publish->followed_revision))
        return;
    known = discover_known(control->discover);
    if (known == NULL)
        return;
    discovered_unref(publish->discovered);
    publish->discovered = known;
    publish->discovered_version = discover_version(control->discover);
    publish->discovered_revision = publish->followed_revision;
}

static void warn_unknown_binds(struct control *control, struct runtime_config *runtime)
{
    for (size_t i = 0; i < control->options.bind_count; i++) {
        struct slice name = control->options.binds[i].listener;
        if (runtime_config_listener_named(runtime, name) == NULL &&
            control->visible != NULL &&
            catalog_get(&control->visible->catalog, KIND_LISTENER, name) == NULL)
            log_event(
                LOG_WARN, "control", "override of an unknown listener",
                LOG_SLICE("listener", name),
                LOG_MESSAGE(
                    "gwd.yaml overrides the address of a Listener that does not exist"));
    }
}

static void adopt(struct control *control, struct runtime_config *runtime)
{
    struct publish *publish = publish_state(control);

    /* A compile for new DNS results repeats the same warnings; a changed file may add
     * one. */
    bool is_other =
        publish->current == NULL ||
        runtime_config_warning_count(runtime) >
            runtime_config_warning_count(publish->current) ||
        runtime_config_revision(publish->current) != runtime_config_revision(runtime);
    runtime_config_unref(publish->current);
    publish->current = runtime; /* takes the reference */
    publish->failure[0] = '\0';
    publish->tls_problem_count =
        tls_contexts_problems(publish->maker, publish->tls_problems, TLS_PROBLEMS_MAX);
    log_event(LOG_DEBUG, "control", "publishing",
              LOG_U64("revision", runtime_config_revision(runtime)),
              LOG_U64("routes", runtime_config_route_count(runtime)),
              LOG_MESSAGE("publishing a configuration revision to the workers"));
    for (uint32_t i = 0; is_other && i < runtime_config_warning_count(runtime); i++)
        log_event(LOG_WARN, "control", "configuration",
                  LOG_SLICE("what", runtime_config_warning_at(runtime, i)),
                  LOG_MESSAGE("the configuration has a warning"));
    if (control->is_health_up)
        control->health.publish(control->health.owner, runtime_config_ref(runtime));
    listeners_hand_over(control, runtime);
}

static void compile_run(struct job *job)
{
    struct control *control = job->owner;
    struct publish *publish = publish_state(control);

    runtime_config_compile(&publish->compiling->catalog, &publish->options, &publish->fresh,
                           &publish->err);
}

static uint64_t clamp(uint64_t value, uint64_t low, uint64_t high)
{
    return value < low ? low : value > high ? high : value;
}

static uint64_t pause_for(uint64_t took_us)
{
    uint64_t rest =
        clamp(took_us * REST_SHORT_FACTOR, REST_SHORT_MIN_US, REST_SHORT_MAX_US);

    return clamp(took_us * REST_FACTOR, rest, REST_MAX_US);
}

static void start_file_check(struct control *control);

static void compile_done(struct job *job)
{
    struct control *control = job->owner;
    struct publish *publish = publish_state(control);
    uint64_t revision = publish->compiling->catalog.revision;
    uint64_t now_us = time_monotonic_us();

    publish->rest_until_us = now_us + pause_for(now_us - publish->began_us);
    catalog_version_unref(publish->compiling);
    publish->compiling = NULL;
    if (publish->fresh != NULL && control->is_ending) {
        runtime_config_unref(publish->fresh);
        publish->fresh = NULL;
    } else if (publish->fresh != NULL) {
        struct runtime_config *fresh = publish->fresh;
        bool is_other =
            publish->current == NULL ||
            runtime_config_revision(publish->current) != runtime_config_revision(fresh);
        publish->fresh = NULL;
        adopt(control, fresh);
        if (is_other)
            warn_unknown_binds(control, fresh);
    } else {
        publish->failures++;
        snprintf(publish->failure, sizeof publish->failure, "%.255s", publish->err.text);
        log_event(LOG_ERROR, "control", "configuration does not compile",
                  LOG_U64("revision", revision), LOG_STR("why", publish->err.text),
                  LOG_MESSAGE("could not compile the configuration"));
    }
    if (publish->is_look_due && !control->is_ending)
        start_file_check(control);
    if (publish->has_wanted && !control->is_ending)
        publish_start(control);
}

static void start(struct control *control)
{
    struct publish *publish = publish_state(control);

    if (publish->compiling != NULL || publish->is_looking) {
        publish->has_wanted = true;
        return;
    }
    publish->has_wanted = false;
    publish->err = ERROR_NONE;
    publish->began_us = time_monotonic_us();
    publish->compiling = catalog_version_ref(control->visible);
    take_names(control);
    publish->options = options_for(control, control->visible->catalog.revision);
    job_start(&publish->job, control->loop, compile_run, compile_done, control);
}

static void on_pause_over(uv_timer_t *timer)
{
    struct control *control = timer->data;

    publish_state(control)->is_resting = false;
    publish_start(control);
}

void publish_start(struct control *control)
{
    struct publish *publish = publish_state(control);

    if (control->visible == NULL || !control->has_side)
        return;
    /* A diverged state is not served. The previous one stays until the quarantine
     * ends. */
    if (control->divergence.is_quarantined)
        return;
    follow_names(control);
    if (is_waiting_for_names(control))
        return; /* names_changed() starts the compile */
    if (publish->compiling == NULL && publish->current != NULL && !publish->has_wanted &&
        !publish_has_news(control) &&
        runtime_config_revision(publish->current) >= control->visible->catalog.revision)
        return;
    uint64_t now_us = time_monotonic_us();
    if (publish->is_resting || now_us < publish->rest_until_us) {
        publish->skipped++;
        if (publish->is_resting)
            return;
        publish->is_resting = true;
        uv_timer_start(&publish->rest, on_pause_over,
                       (publish->rest_until_us - now_us + 999) / 1000, 0);
        return;
    }
    start(control);
}

/* Compiles again when this node's lag has crossed a Consumer's failClosedAfter, in either
 * direction. During a compile, the next tick decides. */
static void publish_alone(struct control *control)
{
    const struct publish *publish = publish_state(control);

    if (publish->current == NULL)
        return;
    const struct consumers *consumers = lookup_consumers(publish->current);
    if (publish->compiling == NULL &&
        !consumers_are_valid_for(consumers, control_lag_ms(control)))
        publish_again(control);
}

void publish_again(struct control *control)
{
    if (control->visible == NULL || !control->has_side)
        return;
    follow_names(control);
    if (is_waiting_for_names(control))
        publish_state(control)->has_wanted = true;
    else
        start(control);
}

/* Compiles on the loop, during start-up. */
static enum result publish_first(struct control *control, struct error *err)
{
    struct compile_options options;
    struct runtime_config *runtime;

    /* Nothing else runs this loop yet. DNS names and JWT issuers that do not respond
     * delay the start by a second. */
    follow_names(control);
    while (is_waiting_for_names(control))
        uv_run(control->loop, UV_RUN_ONCE);
    take_names(control);
    options = options_for(control, control->visible->catalog.revision);

    if (runtime_config_compile(&control->visible->catalog, &options, &runtime, err) !=
        GW_OK)
        return error_wrap(err, "compile revision %llu",
                          (unsigned long long)control->visible->catalog.revision);
    adopt(control, runtime);
    warn_unknown_binds(control, runtime);
    return GW_OK;
}

/* --- files ---------------------------------------------------------------- */

static void file_check_run(struct job *job)
{
    struct publish *publish = publish_state(job->owner);
    const bool has_stale_file = file_cache_is_stale(&publish->files);

    publish->is_stale = tls_contexts_is_stale(publish->maker) || has_stale_file;
}

static void file_check_done(struct job *job)
{
    struct control *control = job->owner;

    publish_state(control)->is_looking = false;
    if (control->is_ending || control->is_draining)
        return;
    publish_state(control)->has_wanted |= publish_state(control)->is_stale;
    if (publish_state(control)->has_wanted)
        publish_start(control);
}

/* The file check and compiles exclude each other, because both read the caches. */
static void start_file_check(struct control *control)
{
    struct publish *publish = publish_state(control);

    publish->is_look_due = publish->compiling != NULL;
    if (publish->is_look_due || publish->is_looking || control->is_draining)
        return;
    tls_contexts_correct_clock(publish->maker, clocks_correction_ms(control));
    if (!tls_contexts_may_be_stale(publish->maker) &&
        !file_cache_has_files(&publish->files))
        return;
    publish->is_looking = true;
    job_start(&publish->look, control->loop, file_check_run, file_check_done, control);
}

static void publish_close(struct control *control)
{
    runtime_config_unref(publish_state(control)->current);
    publish_state(control)->current = NULL;
    runtime_config_unref(publish_state(control)->fresh);
    publish_state(control)->fresh = NULL;
    discovered_unref(publish_state(control)->discovered);
    publish_state(control)->discovered = NULL;
    tls_handover_close(control);
    file_cache_deinit(&publish_state(control)->files);
    jwks_fetch_free(control->jwks_fetch);
    control->jwks_fetch = NULL;
    relay_peers_close(control);
}

void control_worker_serves(struct control *control, unsigned worker, uint64_t revision)
{
    struct publish *publish = publish_state(control);
    uint64_t served = UINT64_MAX;

    if (worker >= control->side.workers || worker >= CONTROL_WORKERS_MAX)
        return;
    publish->worker_served[worker] = revision;
    publish->worker_has[worker] = true;
    for (unsigned i = 0; i < control->side.workers; i++) {
        if (!publish->worker_has[i])
            return;
        if (publish->worker_served[i] < served)
            served = publish->worker_served[i];
    }
    if (control->is_serving && served == control->served_revision)
        return;
    control->served_revision = served;
    control->is_serving = true;
    log_event(LOG_INFO, "control", "serving", LOG_U64("revision", served),
              LOG_MESSAGE("all workers serve this revision"));
    control_status_send(control);
    CONTROL_NOTIFY(on_served, control);
}

static void serve_first(struct control *control)
{
    struct error err = ERROR_NONE;

    if (control->has_side && publish_first(control, &err) != GW_OK) {
        /* Not fatal: the next revision may compile, and this node is needed to commit
         * it. */
        log_event(LOG_ERROR, "control", "configuration does not compile",
                  LOG_STR("why", err.text),
                  LOG_MESSAGE("could not compile the configuration"));
        snprintf(publish_state(control)->failure, sizeof publish_state(control)->failure,
                 "%.255s", err.text);
    }
}

static enum result on_prepare(struct control *control, struct error *err)
{
    struct publish *publish = publish_state(control);

    publish->serves_last = publish->are_workers_new;
    if (!publish->serves_last) {
        serve_first(control);
        return GW_OK;
    }
    const struct secret_keys keys = keys_of(control);
    tls_contexts_begin(publish->maker, &keys);
    return tls_handover_check(control, err);
}

static void on_take_over(struct control *control)
{
    if (publish_state(control)->serves_last)
        serve_first(control);
}

static void on_tick_1s(struct control *control, uint64_t now_ms)
{
    (void)now_ms;
    publish_alone(control);
}

static void on_tick_2s(struct control *control, uint64_t now_ms)
{
    (void)now_ms;
    start_file_check(control);
}

static void on_nodes_changed(struct control *control, const struct nodes_change *change)
{
    if (change->has_witness_role_changed)
        publish_state(control)->has_followed = false; /* a witness resolves no names */
    if (change->has_moved || change->has_witness_role_changed)
        publish_again(control);
    relay_peers_follow(control);
}

static void on_reload(struct control *control)
{
    tls_contexts_check_all(publish_state(control)->maker);
    consumer_zones_invalidate();
    publish_again(control);
}

static void on_deinit(struct control *control)
{
    struct publish *publish = publish_state(control);

    if (publish->has_bin) {
        mailbox_close(&publish->bin, NULL);
        uv_run(control->loop, UV_RUN_DEFAULT);
    }
    control_forget_listeners(control);
    free(publish->listeners);
    tls_handover_deinit(control);
}

static struct control_module publish_module = {
    .name = "publish",
    .order = ORDER_PUBLISH,
    .state_size = sizeof(struct publish),
    .open = publish_open,
    .prepare = on_prepare,
    .take_over = on_take_over,
    .on_started = publish_start,
    .tick_1s = on_tick_1s,
    .tick_2s = on_tick_2s,
    .on_nodes_changed = on_nodes_changed,
    .on_catalog = publish_start,
    .on_quarantine_end = publish_start,
    .on_reload = on_reload,
    .on_member_closed = publish_rest_ends,
    .close = publish_close,
    .deinit = on_deinit,
};
CONTROL_MODULE(publish_module);

struct publish *publish_state(const struct control *control)
{
    return control_module_state(control, &publish_module);
}
