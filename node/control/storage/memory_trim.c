/* Returns memory to the system after the start and after large changes.
 *
 * A large change is parsed, validated and compiled with many times the memory that its
 * result needs. glibc keeps the freed pages between the surviving objects, and the pages of
 * the database that were read stay mapped. Trimming locks each of malloc's arenas in turn,
 * so it runs on the pool, and only once the changes have stopped. */
#include "node/control/core/control_internal.h"

#include <malloc.h>

#define CHANGED_OBJECTS_MIN 2000
#define QUIET_MS            400
#define POSTPONED_MAX_MS    10000
/* The previous runtime config and catalog may outlive the first trim. */
#define REPEAT_AFTER_MS 5000

struct memory_trim {
    struct job job;
    struct catalog_version *seen; /* shared; NULL: none yet */
    size_t changed_count;         /* objects, since the last trim */
    uint64_t due_ms;              /* 0: no trim is planned */
    uint64_t latest_ms;           /* further changes do not postpone it beyond this */
    bool is_running, is_repeat;
};

static struct memory_trim *memory_trim(const struct control *control);

static bool count_change(void *context, const struct resource *before,
                         const struct resource *after)
{
    struct memory_trim *trim = context;

    (void)before;
    (void)after;
    return ++trim->changed_count < CHANGED_OBJECTS_MIN;
}

static void on_catalog(struct control *control)
{
    struct memory_trim *trim = memory_trim(control);
    const uint64_t now_ms = control_now_ms(control);

    if (control->visible == NULL)
        return;
    for (int kind = 0; kind < KIND_COUNT; kind++)
        catalog_diff(trim->seen == NULL ? NULL : &trim->seen->catalog,
                     &control->visible->catalog, (enum kind)kind, count_change, trim);
    catalog_version_unref(trim->seen);
    trim->seen = catalog_version_ref(control->visible);
    if (trim->changed_count < CHANGED_OBJECTS_MIN)
        return;
    trim->changed_count = 0;
    if (trim->due_ms == 0 || trim->is_repeat)
        trim->latest_ms = now_ms + POSTPONED_MAX_MS;
    trim->due_ms =
        now_ms + QUIET_MS < trim->latest_ms ? now_ms + QUIET_MS : trim->latest_ms;
    trim->is_repeat = false;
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

    if (trim->due_ms == 0 || now_ms < trim->due_ms || trim->is_running ||
        control->is_ending || (is_compiling && now_ms < trim->latest_ms))
        return;
    trim->due_ms = trim->is_repeat ? 0 : now_ms + REPEAT_AFTER_MS;
    trim->is_repeat = !trim->is_repeat;
    trim->is_running = true;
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
