/* Returns memory to the system after the start and after large changes.
 *
 * A large change is parsed, validated and compiled with many times the memory that its
 * result needs. glibc keeps the freed pages between the surviving objects, and the pages of
 * the database that were read stay mapped. Trimming locks each of malloc's arenas in turn,
 * so it runs on the pool, and only once the changes have stopped. */
#include "node/control/core/control_internal.h"
#include "node/control/storage/trim_schedule.h"

#include <malloc.h>

struct memory_trim {
    struct job job;
    struct catalog_version *seen; /* shared; NULL: none yet */
    struct trim_schedule schedule;
    bool is_running;
};

static struct memory_trim *memory_trim(const struct control *control);

static bool count_change(void *context, const struct resource *before,
                         const struct resource *after)
{
    size_t *count = context;

    (void)before;
    (void)after;
    return ++*count < TRIM_CHANGED_OBJECTS_MIN;
}

static void on_catalog(struct control *control)
{
    struct memory_trim *trim = memory_trim(control);
    size_t count = 0;

    if (control->visible == NULL)
        return;
    const struct catalog *before = trim->seen == NULL ? NULL : &trim->seen->catalog;
    const struct catalog *after = &control->visible->catalog;
    /* A new index counts as a change of all objects: it replaces that of the review. */
    if (before != NULL && !before->is_indexed && after->is_indexed)
        before = NULL;
    for (int kind = 0; kind < KIND_COUNT; kind++)
        catalog_diff(before, after, (enum kind)kind, count_change, &count);
    catalog_version_unref(trim->seen);
    trim->seen = catalog_version_ref(control->visible);
    trim_schedule_add_changes(&trim->schedule, count, control_now_ms(control));
}

static void trim_run(struct job *job)
{
    struct control *control = job->owner;

#ifdef __GLIBC__
    malloc_trim(0);
#endif
    env_release_pages(control->env);
}

static void trim_done(struct job *job)
{
    memory_trim(job->owner)->is_running = false;
}

static void on_tick(struct control *control, uint64_t now_ms)
{
    struct memory_trim *trim = memory_trim(control);
    const bool is_compiling = control->has_side && control->visible != NULL &&
                              control->served_revision < control->visible->catalog.revision;

    if (trim->is_running || control->is_ending ||
        !trim_schedule_take_due(&trim->schedule, is_compiling, now_ms))
        return;
    trim->is_running = true;
    arena_free_cache(); /* a large request has filled that of the control thread */
    job_start(&trim->job, control->loop, trim_run, trim_done, control);
}

static void on_close(struct control *control)
{
    catalog_version_unref(memory_trim(control)->seen);
    memory_trim(control)->seen = NULL;
}

static struct control_module memory_trim_module = {
    .name = "memory_trim",
    .state_size = sizeof(struct memory_trim),
    .on_started = on_catalog,
    .on_catalog = on_catalog,
    .tick = on_tick,
    .close = on_close,
};
CONTROL_MODULE(memory_trim_module);

static struct memory_trim *memory_trim(const struct control *control)
{
    return control_module_state(control, &memory_trim_module);
}
