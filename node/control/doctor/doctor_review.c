/* Findings for stored objects that fail the review (model/review/review.h).
 *
 * A small configuration is reviewed when findings are collected. A large one is reviewed on
 * the pool after each change, with pauses that keep the cost near 2% of a core, so its
 * findings can lag behind. */
#include "base/time.h"
#include "model/review/review.h"
#include "node/control/doctor/findings.h"
#include "node/control/doctor/findings_state.h"

#include <stdio.h>
#include <stdlib.h>

#define INLINE_OBJECTS_MAX 1000
#define PAUSE_FACTOR       50

struct review_pass {
    struct job job;
    struct control *control;
    struct catalog_version *catalog_version;
    struct findings *findings;
    uint64_t took_ms;
};

static void add_problem(struct findings *findings, const struct resource *resource,
                        const struct problem *problem)
{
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
static struct findings *review_catalog(const struct catalog *stored)
{
    struct findings *findings = calloc(1, sizeof *findings);
    const struct resource *resource;
    struct catalog catalog;

    catalog_clone(stored, &catalog);
    if (findings == NULL || !catalog_index(&catalog)) {
        catalog_deinit(&catalog);
        free(findings);
        return NULL;
    }
    for (int kind = 0; kind < KIND_COUNT; kind++)
        catalog_each(&catalog, kind, resource)
        {
            struct diagnostics diagnostics;
            diagnostics_init(&diagnostics);
            review_stored(&catalog, resource, &diagnostics);
            for (size_t i = 0; i < diagnostics.count; i++)
                add_problem(findings, resource, &diagnostics.items[i]);
            diagnostics_deinit(&diagnostics);
        }
    catalog_deinit(&catalog);
    return findings;
}

static bool is_small(const struct catalog *catalog)
{
    size_t count = 0;

    for (int kind = 0; kind < KIND_COUNT; kind++)
        count += catalog_count(catalog, kind);
    return count <= INLINE_OBJECTS_MAX;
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
}

static void pass_run(struct job *job)
{
    struct review_pass *pass = job->owner;
    const uint64_t began_ms = time_monotonic_ms();

    pass->findings = review_catalog(&pass->catalog_version->catalog);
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

    if (state->is_running || !is_due(control) || is_small(&control->visible->catalog) ||
        time_monotonic_ms() < state->next_ms)
        return;
    struct review_pass *pass = calloc(1, sizeof *pass);
    if (pass == NULL)
        return;
    pass->control = control;
    pass->catalog_version = catalog_version_ref(control->visible);
    state->is_running = true;
    job_start(&pass->job, control->loop, pass_run, pass_done, pass);
}

void doctor_check_review(struct findings *findings)
{
    struct control *control = findings->control;
    struct review_state *state = &findings_state(control)->review;

    if (is_due(control) && is_small(&control->visible->catalog))
        keep(state, review_catalog(&control->visible->catalog),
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
