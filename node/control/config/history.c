/* GET /v1/history: past changes with their time, author and message, newest first. ?kind
 * and ?name filter them; ?limit and ?before select the page. */
#include "base/time.h"
#include "node/control/config/config_api_types.h"
#include "node/control/config/history_emit.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"
#include "store/rewind.h"

#include <stdlib.h>

#define LIMIT_DEFAULT 100

struct listing {
    struct job job;
    struct request *request;
    struct history_filter filter;
    uint64_t limit, before, until;
    struct error err;
};

static void list_entries(struct listing *listing, struct txn *txn,
                         struct json_writer *writer, uint64_t *ret_next)
{
    struct cursor *cursor = NULL;
    uint64_t told = 0;
    enum result result = cursor_open_last(txn, ENV_HISTORY, &cursor);

    *ret_next = 0;
    for (; result == GW_OK; result = cursor_previous(cursor)) {
        uint64_t revision = cursor_index(cursor);
        if (revision > listing->until ||
            (listing->before != 0 && revision >= listing->before) ||
            !history_matches(&listing->filter, cursor_value(cursor)))
            continue;
        if (told++ == listing->limit) {
            *ret_next = revision + 1;
            break;
        }
        history_emit(writer, revision, &listing->filter, cursor_value(cursor));
    }
    cursor_close(cursor);
}

/* Runs on the thread pool. */
static void list_run(struct job *job)
{
    struct listing *listing = job->owner;
    struct request *request = listing->request;
    uint64_t oldest = 0, next = 0;
    bool reaches;
    struct txn *txn;
    struct json_writer writer;

    enum result result = env_begin_read(request->control->env, &txn);
    if (result == GW_OK)
        result = rewind_reaches(txn, 0, &reaches, &oldest);
    if (result != GW_OK) {
        error_set(&listing->err, result, "read the history: %s", result_text(result));
        txn_abort(txn);
        return;
    }
    request_begin(request, &writer, listing->until);
    json_write_key(&writer, "oldest");
    json_write_u64_string(&writer, oldest);
    json_write_key(&writer, "items");
    json_write_array(&writer);
    list_entries(listing, txn, &writer, &next);
    json_write_array_end(&writer);
    json_write_key(&writer, "before");
    if (next != 0)
        json_write_u64_string(&writer, next);
    else
        json_write_null(&writer);
    json_write_object_end(&writer);
    txn_abort(txn);
}

static void list_done(struct job *job)
{
    struct listing *listing = job->owner;
    struct request *request = listing->request;
    struct error err = listing->err;

    free(listing);
    if (err.code != GW_OK)
        request_fail_error(request, &err);
    else if (request->out.failed)
        request_fail(request, GW_NO_MEMORY, "write the history");
    else
        request_reply(request, 200, buffer_slice(&request->out));
}

static bool read_number(struct request *request, const char *key, uint64_t *number)
{
    struct slice text;

    if (!request_query(request, key, &text) || slice_parse_u64(text, number))
        return true;
    request_fail(request, GW_MALFORMED, "invalid %s '%.*s': expected a number", key,
                 SLICE_ARG(text));
    return false;
}

static void list(struct request *request)
{
    struct listing *listing = calloc(1, sizeof *listing);

    if (listing == NULL) {
        request_fail(request, GW_NO_MEMORY, "write the history");
        return;
    }
    listing->request = request;
    listing->limit = LIMIT_DEFAULT;
    listing->until = request->control->visible->catalog.revision;
    if (!history_filter_read(request, &listing->filter) ||
        !read_number(request, "limit", &listing->limit) ||
        !read_number(request, "before", &listing->before)) {
        free(listing);
        return;
    }
    if (listing->limit == 0 || listing->limit > HISTORY_LISTED)
        listing->limit = HISTORY_LISTED;
    job_start(&listing->job, request->control->loop, list_run, list_done, listing);
}

static void history_list(struct request *request)
{
    request_linearize(request, list);
}

/* ---- admin routes ---- */

/* clang-format off */
static PARAMETER(param_history_limit, "limit", QUERY_NUMBER,
          "The most revisions to return (default: 100).");
static PARAMETER(param_before, "before", QUERY_TEXT, "Only revisions before this one.");

static TYPE(api_history_entry, "HistoryEntry", NULL,
     STRING("revision"),
     TIME("at"),
     STRING("by"),
     STRING("message"),
     INTEGER("changeCount",
            HELP("All changes of the revision, including those not listed.")),
     OBJECTS(api_object_change, "changes"));

static TYPE(api_history, "History", "Revisions, newest first.",
     INCLUDE(api_stamp),
     STRING("oldest", HELP("The oldest revision that can be read.")),
     OBJECTS(api_history_entry, "items"),
     STRING("before", NULLABLE,
            HELP("Pass it to get the next page. null on the last page.")));

static const struct admin_route admin_routes[] = {
    {"GET", "v1/history", LEAST_VIEWER, history_list,
     "listHistory", "List past revisions.",
     QUERY(&param_consistency, &param_kind, &param_name, &param_history_limit, &param_before),
     .responses = {{200, &api_history}}},
    {0},
};
/* clang-format on */

static struct control_module history_module = {
    .name = "history",
    .routes = admin_routes,
};
CONTROL_MODULE(history_module);
