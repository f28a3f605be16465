/* Findings for stored objects that fail the review (model/review/review.h).
 *
 * A small configuration is reviewed in full when findings are collected. In a large one,
 * the changed objects are reviewed on the pool, with pauses that keep the cost near 2% of a
 * core. A full pass follows a change only after FULL_DELAY_MS for each object, which keeps
 * its cost near 0.2% at every size. */
#include "base/time.h"
#include "node/control/doctor/findings.h"
#include "node/control/doctor/findings_state.h"

#include <stdio.h>
#include <stdlib.h>

#define INLINE_OBJECTS_MAX 1000
#define PAUSE_FACTOR       50
#define FULL_DELAY_MS      2

struct review_pass {
    struct job job;
    struct control *control;
    struct catalog_version *catalog_version;
    struct findings *findings;
    struct stored_review *stored;
    uint64_t took_ms;
    bool is_full;
};

static void add_problem(void *context, const struct resource *resource,
                        const struct problem *problem)
{
    struct findings *findings = context;
    char object[RESOURCE_KEY_MAX], next[sizeof findings->items[0].next];

    snprintf(object, sizeof object, "%.*s", SLICE_ARG(resource->key));
    snprintf(next, sizeof next, "%.*s%sgwctl edit %s %.*s", SLICE_ARG(problem->hint),
             problem->hint.size > 0 ? "; " : "", kind_key(resource->kind),
             SLICE_ARG(resource->name));
    const struct slice text = slice_from(problem->message, problem->object.size);
    findings_add(findings, SEVERITY_WARNING,
                 problem->is_warning ? "config_suspect" : "config_invalid", object, next,
                 "%.*s", SLICE_ARG(slice_trim(slice_from(text, text.data[0] == ':'))));
}

/* Any thread. NULL: out of memory. */
static struct findings *review_catalog(struct stored_review *stored,
                                       const struct catalog *catalog, bool is_full)
{
    struct findings *findings = calloc(1, sizeof *findings);

    if (findings != NULL &&
        stored_review_update(stored, catalog, is_full, add_problem, findings))
        return findings;
    free(findings);
    return NULL;
}

static size_t count_objects(const struct catalog *catalog)
{
    size_t count = 0;

    for (int kind = 0; kind < KIND_COUNT; kind++)
        count += catalog_count(catalog, kind);
    return count;
}

static bool is_small(const struct catalog *catalog)
{
    return count_objects(catalog) <= INLINE_OBJECTS_MAX;
}

static bool is_due(const struct control *control)
{
    const struct review_state *state = &findings_state(control)->review;

    return control->visible != NULL &&
           (state->findings == NULL ||
            state->revision != control->visible->catalog.revision);
}

static void keep(struct review_state *state, struct findings *findings, uint64_t revision)
{
    free(state->findings);
    state->findings = findings;
    state->revision = revision;
    if (state->stored.is_complete)
        state->partial_since_ms = 0;
    else if (state->partial_since_ms == 0)
        state->partial_since_ms = time_monotonic_ms();
}

static void pass_run(struct job *job)
{
    struct review_pass *pass = job->owner;
    const uint64_t began_ms = time_monotonic_ms();

    pass->findings =
        review_catalog(pass->stored, &pass->catalog_version->catalog, pass->is_full);
    pass->took_ms = time_monotonic_ms() - began_ms;
}

static void pass_done(struct job *job)
{
    struct review_pass *pass = job->owner;
    struct review_state *state = &findings_state(pass->control)->review;

    keep(state, pass->findings, pass->catalog_version->catalog.revision);
    state->is_running = false;
    state->next_ms = time_monotonic_ms() + pass->took_ms * PAUSE_FACTOR;
    catalog_version_unref(pass->catalog_version);
    free(pass);
}

/* Starts the review of a large configuration when one is due. Call it on every tick. */
static void doctor_review_tick(struct control *control)
{
    struct review_state *state = &findings_state(control)->review;
    const uint64_t now_ms = time_monotonic_ms();

    if (state->is_running || control->visible == NULL)
        return;
    const struct catalog *catalog = &control->visible->catalog;
    const bool may_start = now_ms >= state->next_ms;
    const bool is_full =
        may_start && state->partial_since_ms != 0 &&
        now_ms >= state->partial_since_ms + count_objects(catalog) * FULL_DELAY_MS;
    /* A node that has become the leader does not wait to free the review's own index. */
    const bool is_wanted = (may_start && is_due(control)) ||
                           stored_review_duplicates_index(&state->stored, catalog);
    if (!is_full && (!is_wanted || is_small(catalog)))
        return;
    struct review_pass *pass = calloc(1, sizeof *pass);
    if (pass == NULL)
        return;
    pass->control = control;
    pass->stored = &state->stored;
    pass->is_full = is_full;
    pass->catalog_version = catalog_version_ref(control->visible);
    state->is_running = true;
    job_start(&pass->job, control->loop, pass_run, pass_done, pass);
}

void doctor_check_review(struct findings *findings)
{
    struct control *control = findings->control;
    struct review_state *state = &findings_state(control)->review;

    if (!state->is_running && is_due(control) && is_small(&control->visible->catalog))
        keep(state, review_catalog(&state->stored, &control->visible->catalog, true),
             control->visible->catalog.revision);
    if (state->findings != NULL)
        findings_merge(findings, state->findings);
}

static void on_tick(struct control *control, uint64_t now_ms)
{
    (void)now_ms;
    doctor_review_tick(control);
}

static struct control_module doctor_review_module = {
    .name = "doctor_review",
    .order = ORDER_DOCTOR_REVIEW,
    .tick = on_tick,
};
CONTROL_MODULE(doctor_review_module);
