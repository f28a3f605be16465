/* Reads newly visible entries into the catalog, and notifies the proposer, waiting
 * readers and the compiler.
 *
 * Entries that do not change the configuration only advance the index of the current
 * catalog version, so verdicts and ticks never cause a read of the records. A few
 * changes are read on the loop, which is faster than a round trip to the thread pool.
 * Many changes are read on the pool. */
#include "base/log.h"
#include "node/control/core/request.h"

struct catalog_source {
    struct job reader;
    struct catalog_version *read; /* the result of the job */
    struct error read_err;
    bool is_reading, read_again, read_index;
};

static struct catalog_source *catalog_source(const struct control *control);

static void catalog_source_refresh(struct control *control);

static void notify_catalog(struct control *control)
{
    CONTROL_NOTIFY(on_catalog_advanced, control);
    request_visible(control);
}

static void read_run(struct job *job)
{
    struct control *control = job->owner;

    catalog_version_read(
        control->env, control->visible, catalog_source(control)->read_index,
        &catalog_source(control)->read, &catalog_source(control)->read_err);
}

static void take_read(struct control *control)
{
    if (catalog_source(control)->read != NULL) {
        catalog_version_unref(control->visible);
        control->visible = catalog_source(control)->read;
        catalog_source(control)->read = NULL;
        CONTROL_NOTIFY(on_catalog, control);
        notify_catalog(control);
    } else {
        /* The previous version keeps serving; the next change tries again. */
        log_event(LOG_ERROR, "control", "catalog unreadable",
                  LOG_STR("why", catalog_source(control)->read_err.text),
                  LOG_MESSAGE("could not read the configuration from the store; the "
                              "previous one stays in use"));
    }
}

static void read_done(struct job *job)
{
    struct control *control = job->owner;

    catalog_source(control)->is_reading = false;
    take_read(control);
    if (catalog_source(control)->read_again && !control->is_ending)
        catalog_source_refresh(control);
}

static void catalog_source_refresh(struct control *control)
{
    struct catalog_version *visible = control->visible;

    bool wants_index = control_is_leader(control);

    if (visible != NULL && visible->catalog.revision >= control->visible_revision &&
        (visible->catalog.is_indexed || !wants_index)) {
        if (visible->applied < control->visible_index)
            visible->applied = control->visible_index;
        notify_catalog(control);
        return;
    }
    if (catalog_source(control)->is_reading) {
        catalog_source(control)->read_again = true;
        return;
    }
    catalog_source(control)->read_again = false;
    catalog_source(control)->read_err = ERROR_NONE;
    if (catalog_version_read_few(control->env, visible, wants_index,
                                 &catalog_source(control)->read,
                                 &catalog_source(control)->read_err) != GW_LIMIT) {
        take_read(control);
        return;
    }
    catalog_source(control)->is_reading = true;
    catalog_source(control)->read_index = wants_index;
    catalog_source(control)->read_err = ERROR_NONE;
    job_start(&catalog_source(control)->reader, control->loop, read_run, read_done,
              control);
}

static void on_view(struct control *control, const struct member_view *old)
{
    const bool was_leader = old != NULL && old->replica.state == REPLICA_LEADER;

    if (control_is_leader(control) && !was_leader)
        catalog_source_refresh(control); /* a leader needs an indexed catalog */
}

static void on_close(struct control *control)
{
    catalog_version_unref(catalog_source(control)->read);
    catalog_source(control)->read = NULL;
}

static struct control_module catalog_source_module = {
    .name = "catalog_source",
    .order = ORDER_CATALOG_SOURCE,
    .state_size = sizeof(struct catalog_source),
    .on_view = on_view,
    .on_commit = catalog_source_refresh,
    .close = on_close,
};
CONTROL_MODULE(catalog_source_module);

static struct catalog_source *catalog_source(const struct control *control)
{
    return control_module_state(control, &catalog_source_module);
}
