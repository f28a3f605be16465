/* Watches with the same position and filter share a reference-counted block, so a change is
 * read only once while all of them keep up. A client gets one piece at a time, and the next
 * when it has read that. */
#include "node/control/config/watch.h"

#include "base/log.h"
#include "model/catalog/resource.h"
#include "node/control/config/config_api_types.h"
#include "node/control/config/history_emit.h"
#include "node/control/config/watch_events.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PIECE_BYTES (64u << 10)

/* A history filter that owns its name, because it outlives the request. */
struct watch_filter {
    enum kind kind; /* KIND_NONE: any */
    char name[RESOURCE_NAME_MAX];
    size_t name_size; /* 0: any name */
};

struct block { /* shared by watches; used only on the loop once it has been read */
    struct job job;
    struct control *control;
    struct watch_filter filter;
    uint64_t since, until;
    struct buffer text;
    struct error err;
    unsigned references;
};

struct watch {
    struct list_link link;
    struct control *control;
    struct http_server_request *call;
    struct watch_filter filter;
    bool is_stale;
    uint64_t told;       /* all revisions up to this one are sent or in `block` */
    struct block *block; /* being sent; NULL: none */
    size_t sent;         /* bytes of `block` */
    size_t queued;       /* bytes, at the last check */
    uint64_t moved_ms, spoke_ms;
};

static void watches_init(struct watches *watches)
{
    *watches = (struct watches){0};
    list_init(&watches->list);
}

static void start_next_read(struct control *control);

static void block_unref(struct block *block)
{
    if (block == NULL || --block->references > 0)
        return;
    watch_state(block->control)->bytes -= block->text.size;
    buffer_deinit(&block->text);
    free(block);
}

/* Ends the response properly, so that a client that is still reading reconnects. */
static void end(struct watch *watch)
{
    struct http_server_request *request = watch->call;

    request->context = NULL;
    request->on_drain = NULL;
    request->on_gone = NULL;
    list_remove(&watch->link);
    watch_state(watch->control)->count--;
    block_unref(watch->block);
    free(watch);
    http_server_reply_end(request);
}

static void on_gone(struct http_server_request *request)
{
    struct watch *watch = request->context;
    struct control *control = watch->control;

    end(watch);
    start_next_read(control);
}

/* False: the client disconnected and the watch was freed. */
static bool send_text(struct watch *watch, struct slice text)
{
    enum result result = http_server_reply_write(watch->call, text);

    if (result != GW_OK && result != GW_LIMIT) {
        end(watch);
        return false;
    }
    watch->spoke_ms = control_now_ms(watch->control);
    return true;
}

static bool send_id(struct watch *watch, const char *comment)
{
    struct buffer text;

    buffer_init(&text, 256);
    buffer_printf(&text, ": %s\nid: %llu\n\n", comment, (unsigned long long)watch->told);
    bool is_there = send_text(watch, buffer_slice(&text));
    buffer_deinit(&text);
    return is_there;
}

/* Sends as much of the block as the client's output queue allows. */
static void pump(struct watch *watch)
{
    while (watch->block != NULL) {
        struct slice rest = slice_from(buffer_slice(&watch->block->text), watch->sent);
        struct slice piece = slice_sub(rest, 0, PIECE_BYTES);
        if (http_server_reply_queued(watch->call) >= PIECE_BYTES)
            return; /* until it drains */
        if (piece.size > 0 && !send_text(watch, piece))
            return;
        watch->sent += piece.size;
        if (piece.size == rest.size) {
            watch->told = watch->block->until;
            block_unref(watch->block);
            watch->block = NULL;
            watch->sent = 0;
        }
    }
}

static void on_drain(struct http_server_request *request)
{
    struct watch *watch = request->context;
    struct control *control = watch->control;

    watch->moved_ms = control_now_ms(control);
    pump(watch);
    start_next_read(control);
}

/* ---- reading ---- */

static struct slice filter_name(const struct watch_filter *filter)
{
    return (struct slice){.data = filter->name, .size = filter->name_size};
}

static void block_run(struct job *job)
{
    struct block *block = job->owner;

    watch_events_read(block->control->env, block->filter.kind, filter_name(&block->filter),
                      block->since, &block->text, &block->until, &block->err);
}

static bool waits_for(const struct watch *watch, const struct block *block)
{
    return watch->block == NULL && watch->filter.kind == block->filter.kind &&
           slice_equal(filter_name(&watch->filter), filter_name(&block->filter)) &&
           watch->told == block->since;
}

/* The next changes are compacted or unreadable. The client reconnects and gets the error in
 * that response. */
static void fail(struct watch *watch, const struct error *err)
{
    struct watches *watches = watch_state(watch->control);

    if (err->code == GW_COMPACTED)
        watches->compacted++;
    else
        log_event(LOG_ERROR, "watch", "changes unreadable", LOG_STR("why", err->text),
                  LOG_MESSAGE("cannot read changes from the history; closing the watch"));
    end(watch);
}

static void block_done(struct job *job)
{
    struct block *block = job->owner;
    struct control *control = block->control;
    struct list_link waiting, *link;

    watch_state(control)->is_reading = false;
    watch_state(control)->bytes += block->text.size;
    bool has_moved = block->until > block->since;
    list_init(&waiting);
    list_each (&watch_state(control)->list, item) {
        if (waits_for(container_of(item, struct watch, link), block)) {
            list_remove(item);
            list_append(&waiting, item);
        }
    }
    while ((link = list_take_first(&waiting)) != NULL) {
        struct watch *watch = container_of(link, struct watch, link);
        list_append(&watch_state(control)->list,
                    link); /* after the watches that have waited longer */
        if (block->err.code != GW_OK) {
            fail(watch, &block->err);
            continue;
        }
        if (!control->is_still_authorized(control, watch->call)) {
            end(watch);
            continue;
        }
        watch->block = block;
        block->references++;
        pump(watch);
    }
    /* The analyser does not see that this reference kept it. */
    block_unref(block); /* NOLINT(clang-analyzer-unix.Malloc) */
    if (has_moved)      /* otherwise the same range would be read again at once */
        start_next_read(control);
}

static struct watch *next_to_read(struct control *control)
{
    list_each (&watch_state(control)->list, link) {
        struct watch *watch = container_of(link, struct watch, link);
        if (watch->block == NULL && watch->told < control->visible_revision)
            return watch;
    }
    return NULL;
}

/* Starts a read for the first watch that is behind, if the memory limit allows. */
static void start_next_read(struct control *control)
{
    struct watches *watches = watch_state(control);
    struct watch *watch = next_to_read(control);

    if (watch == NULL || watches->is_reading || control->is_ending ||
        watches->bytes >= WATCH_BYTES_MAX)
        return;
    struct block *block = calloc(1, sizeof *block);
    if (block == NULL)
        return; /* retried on the next update */
    block->control = control;
    block->filter = watch->filter;
    block->since = watch->told;
    block->references = 1;
    buffer_init(&block->text, 0);
    watches->is_reading = true;
    job_start(&block->job, control->loop, block_run, block_done, block);
}

/* A newer revision is visible. */
static void watch_visible(struct control *control)
{
    start_next_read(control);
}

/* ---- timers ---- */

/* Whether a watch on this node would miss changes or report wrong ones. */
static bool is_unreliable(const struct watch *watch)
{
    const struct control *control = watch->control;

    return control->is_draining || control->is_halted || control->is_removed ||
           (!watch->is_stale && (control->divergence.is_quarantined ||
                                 control_lag_ms(control) > WATCH_LEADERLESS_MS));
}

static void tick_one(struct watch *watch, uint64_t now_ms)
{
    size_t queued = http_server_reply_queued(watch->call);

    if (queued == 0 || queued < watch->queued)
        watch->moved_ms = now_ms;
    watch->queued = queued;
    if (now_ms - watch->moved_ms > WATCH_STALL_MS) {
        watch_state(watch->control)->cut++;
        log_event(LOG_WARN, "watch", "watch cut",
                  LOG_STR("why", "its client takes nothing"), LOG_U64("told", watch->told),
                  LOG_MESSAGE("closed a watch because its client stopped reading"));
        end(watch);
    } else if (is_unreliable(watch) ||
               !watch->control->is_still_authorized(watch->control, watch->call)) {
        end(watch);
    } else if (watch->block == NULL && now_ms - watch->spoke_ms >= WATCH_ALIVE_MS) {
        send_id(watch, "alive");
    }
}

/* Runs every second. Closes stalled watches and sends keep-alive comments. Ends all watches
 * if the node is shutting down, has halted or was removed. Also ends a watch whose client
 * is no longer authorized and, unless it accepts stale reads, one on a node that is
 * quarantined or has lost the leader. */
static void watch_tick(struct control *control, uint64_t now_ms)
{
    struct list_link all, *link;

    list_init(&all);
    while ((link = list_take_first(&watch_state(control)->list)) != NULL)
        list_append(&all, link);
    while ((link = list_take_first(&all)) != NULL) {
        list_append(&watch_state(control)->list, link);
        tick_one(container_of(link, struct watch, link), now_ms);
    }
    start_next_read(control);
}

/* ---- opening a watch ---- */

/* False: the request has already been failed. */
static bool check_reach(struct request *request, uint64_t since)
{
    uint64_t oldest = 0;
    bool reaches = true;
    struct txn *txn;

    enum result result = env_begin_read(request->control->env, &txn);
    if (result == GW_OK)
        result = rewind_reaches(txn, since, &reaches, &oldest);
    txn_abort(txn);
    if (result != GW_OK)
        request_fail(request, result, "read the history: %s", result_text(result));
    else if (!reaches)
        request_fail(request, GW_COMPACTED,
                     "revision %llu is older than the history, which begins at %llu: list "
                     "the resources, then watch from the revision of that list",
                     (unsigned long long)since, (unsigned long long)oldest);
    return result == GW_OK && reaches;
}

/* Reads the starting revision. False: the request has already been failed. */
static bool read_since(struct request *request, uint64_t *since)
{
    const uint64_t now = request->control->visible_revision;
    struct slice text = http_server_request_field(request->call, SLICE("last-event-id"));
    const char *what = "Last-Event-ID";

    *since = now;
    if (text.size == 0) {
        what = "since";
        if (!request_query(request, what, &text))
            return true;
    }
    if (!slice_parse_u64(text, since)) {
        request_fail(request, GW_MALFORMED, "invalid %s '%.*s': expected a revision", what,
                     SLICE_ARG(text));
        return false;
    }
    if (*since > now && !request->is_stale) { /* a stale read waits for the revision */
        request_fail(request, GW_NOT_FOUND,
                     "there is no revision %llu yet: the newest is %llu",
                     (unsigned long long)*since, (unsigned long long)now);
        return false;
    }
    return check_reach(request, *since);
}

/* Reads ?kind and ?name. False: the request has already been failed. */
static bool read_filter(struct request *request, struct watch_filter *ret_filter)
{
    struct history_filter filter;

    if (!history_filter_read(request, &filter))
        return false;
    if (filter.name.size > RESOURCE_NAME_MAX) {
        request_fail(request, GW_MALFORMED,
                     "invalid name '%.*s': expected at most %d characters",
                     SLICE_ARG(filter.name), RESOURCE_NAME_MAX);
        return false;
    }
    *ret_filter = (struct watch_filter){.kind = filter.kind, .name_size = filter.name.size};
    if (filter.name.size > 0)
        memcpy(ret_filter->name, filter.name.data, filter.name.size);
    return true;
}

static bool has_room(struct request *request)
{
    struct watches *watches = watch_state(request->control);

    if (request->control->is_draining) {
        request_fail(request, GW_CLOSED,
                     "this node is shutting down: watch on another node");
        return false;
    }
    if (watches->count < WATCH_MAX)
        return true;
    watches->refused++;
    request_fail(
        request, GW_LIMIT,
        "this node has reached its limit of %u open watches: watch on another node",
        WATCH_MAX);
    return false;
}

static void begin(struct request *request)
{
    struct control *control = request->control;
    struct watch_filter filter;
    char revision[24];
    uint64_t since;

    if (!has_room(request) || !read_filter(request, &filter) ||
        !read_since(request, &since))
        return;
    struct watch *watch = calloc(1, sizeof *watch);
    if (watch == NULL) {
        request_fail(request, GW_NO_MEMORY, "watch");
        return;
    }
    watch->control = control;
    watch->filter = filter;
    watch->is_stale = request->is_stale;
    watch->told = since;
    watch->moved_ms = control_now_ms(control);
    list_append(&watch_state(control)->list, &watch->link);
    watch_state(control)->count++;
    watch_state(control)->begun++;
    struct http_server_request *call = watch->call = request_detach(request);
    call->context = watch;
    call->on_gone = on_gone;
    call->on_drain = on_drain;
    snprintf(revision, sizeof revision, "%llu", (unsigned long long)since);
    const struct http_field fields[] = {{SLICE("content-type"), SLICE("text/event-stream")},
                                        {SLICE("gw-revision"), slice_from_string(revision)},
                                        {SLICE("cache-control"), SLICE("no-store")}};
    http_server_reply_begin(call, 200, fields, sizeof fields / sizeof fields[0]);
    if (call->is_head)
        end(watch);
    else if (send_id(watch, "watching"))
        start_next_read(control);
}

static void watch_get(struct request *request)
{
    if (request->call == NULL) {
        request_fail(request, GW_MALFORMED, "a watch cannot be forwarded");
        return;
    }
    request_linearize(request, begin);
}

static enum result on_open(struct control *control, struct error *err)
{
    (void)err;
    watches_init(watch_state(control));
    return GW_OK;
}

/* ---- admin routes ---- */

/* clang-format off */
static PARAMETER(param_since_revision, "since", QUERY_TEXT,
          "Start after this revision (default: the newest).");
static PARAMETER(param_last_event_id, "Last-Event-ID", QUERY_TEXT,
          "Resume after this revision. It overrides since.");

static const struct admin_route admin_routes[] = {
    {"GET", "v1/watch", LEAST_VIEWER, watch_get,
     "watch", "Stream the changes of resources.",
     QUERY(&param_consistency, &param_kind, &param_name, &param_since_revision),
     HEADERS(&param_last_event_id),
     .responses = {{200, &api_event_stream}}},
    {0},
};
/* clang-format on */

static struct control_module watch_module = {
    .name = "watch",
    .order = ORDER_WATCH,
    .state_size = sizeof(struct watches),
    .routes = admin_routes,
    .open = on_open,
    .tick_1s = watch_tick,
    .on_commit = watch_visible,
};
CONTROL_MODULE(watch_module);

struct watches *watch_state(const struct control *control)
{
    return control_module_state(control, &watch_module);
}
