/* Writes of resources through the admin API: passes each request to the proposer and builds
 * the response. Apply, PUT, PATCH and DELETE return the same object. */
#include "node/control/config/apply.h"

#include "base/log.h"
#include "model/catalog/selector.h"
#include "model/formats/units.h"
#include "node/control/cluster/members.h"
#include "node/control/config/config_api_types.h"
#include "node/control/config/propagation_wait.h"
#include "node/control/config/proposer_env.h"
#include "node/control/config/rollback.h"
#include "node/control/config/write.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"
#include "node/control/publish/listener_status.h"

#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>

struct applied_log {
    /* Writes that were acknowledged in this loop iteration and are not logged yet. */
    char actor[256];
    uint64_t writes, objects;
    uint64_t since, revision; /* of the first and the last write */
    uv_prepare_t flush;       /* active while there are such writes */
};

static struct applied_log *applied_log(const struct control *control);

/* ---- response ---- */

/* A repeated request gets its result from the client session. Its actions are derived from
 * the revisions of the objects that it names. */
static const char *action_by_revision(const struct control *control,
                                      const struct change_item *item, uint64_t revision)
{
    const struct resource *resource =
        catalog_get(&control->visible->catalog, item->kind, item->name);

    if (item->resource == NULL && resource == NULL)
        return change_action_name(CHANGE_DELETED);
    if (resource == NULL || resource->mod_revision != revision)
        return change_action_name(CHANGE_UNCHANGED);
    return change_action_name(resource->create_revision == revision ? CHANGE_CREATED
                                                                    : CHANGE_CHANGED);
}

static void emit_objects(struct json_writer *writer, const struct control *control,
                         const struct write *write)
{
    json_write_key(writer, "objects");
    json_write_array(writer);
    for (size_t i = 0; i < write->change.count; i++) {
        const struct change_item *item = &write->change.items[i];
        json_write_object(writer);
        json_write_key(writer, "kind");
        json_write_cstring(writer, kind_name(item->kind));
        json_write_key(writer, "name");
        json_write_string(writer, item->name);
        json_write_key(writer, "action");
        json_write_cstring(writer, write->is_session_known
                                       ? action_by_revision(control, item, write->revision)
                                       : change_action_name(item->action));
        json_write_object_end(writer);
    }
    json_write_array_end(writer);
}

static void emit_nodes(struct json_writer *writer, const struct control *control)
{
    struct member_list list;

    members_gather(control, &list);
    json_write_key(writer, "nodes");
    json_write_array(writer);
    for (size_t i = 0; i < list.count; i++) {
        json_write_object(writer);
        json_write_key(writer, "name");
        json_write_cstring(writer,
                           list.lines[i].node == NULL ? "" : list.lines[i].node->name);
        json_write_key(writer, "revision");
        if (list.lines[i].has_status)
            json_write_u64_string(writer, list.lines[i].served);
        else
            json_write_null(writer);
        json_write_object_end(writer);
    }
    json_write_array_end(writer);
}

static void reply_applied(struct request *request)
{
    const struct write *write = request->write;
    struct json_writer writer;

    json_writer_init(&writer, &request->out, false);
    json_write_object(&writer);
    json_write_key(&writer, "revision");
    json_write_u64_string(&writer, write->revision);
    json_write_key(&writer, "dryRun");
    json_write_bool(&writer, write->dry_run);
    json_write_key(&writer, "changed");
    json_write_bool(&writer, write->changed_count != 0 || write->is_session_known);
    emit_objects(&writer, request->control, write);
    emit_nodes(&writer, request->control);
    listener_status_emit_failed(&writer, request, &write->change);
    json_write_key(&writer, "warnings");
    diagnostics_emit(&write->diagnostics, &writer, true);
    json_write_object_end(&writer);
    if (request->out.failed) {
        request_fail(request, GW_NO_MEMORY, "write the response");
        return;
    }
    request->revision = write->revision;
    if (write->type == WRITE_PUT || write->type == WRITE_PATCH) {
        /* A repeated request returns the ETag of its own write, because another client may
         * have changed the object since. */
        uint64_t etag = write->changed_count != 0 || write->is_session_known
                            ? write->revision
                            : write->mod_revision;
        if (!write->dry_run)
            snprintf(request->etag, sizeof request->etag, "%llu", (unsigned long long)etag);
    }
    request_reply(request, 200, buffer_slice(&request->out));
}

static void applied_flush(struct control *control)
{
    struct applied_log *applied = applied_log(control);

    if (applied->writes == 1)
        log_event(LOG_INFO, "control", "configuration applied",
                  LOG_U64("revision", applied->revision), LOG_STR("actor", applied->actor),
                  LOG_U64("objects", applied->objects),
                  LOG_MESSAGE("a configuration change was applied"));
    else if (applied->writes > 1)
        log_event(LOG_INFO, "control", "configuration applied",
                  LOG_U64("revision", applied->revision), LOG_STR("actor", applied->actor),
                  LOG_U64("objects", applied->objects), LOG_U64("since", applied->since),
                  LOG_U64("writes", applied->writes),
                  LOG_MESSAGE("several configuration changes were applied"));
    applied->writes = applied->objects = 0;
}

static void on_prepare(uv_prepare_t *prepare)
{
    struct control *control = prepare->data;

    uv_prepare_stop(prepare);
    applied_flush(control);
}

/* Writes of one actor that complete in the same loop iteration share one log line, because
 * a line costs as much as a response. The history records each write separately. */
static void note_applied(struct control *control, const struct request *request)
{
    struct applied_log *applied = applied_log(control);
    const struct write *write = request->write;

    if (applied->writes > 0 &&
        !slice_equal(slice_from_string(applied->actor), request->actor))
        applied_flush(control);
    if (applied->writes == 0) {
        snprintf(applied->actor, sizeof applied->actor, "%.*s", SLICE_ARG(request->actor));
        applied->since = write->revision;
        if (!control->is_ending)
            uv_prepare_start(&applied_log(control)->flush, on_prepare);
    }
    applied->writes++;
    applied->objects += write->changed_count;
    applied->revision = write->revision;
}

static void written(struct request *request)
{
    struct write *write = request->write;

    request->control->writes_total++;
    if (write->changed_count != 0 && !write->dry_run)
        note_applied(request->control, request);
    if (write->dry_run)
        reply_applied(request);
    else
        propagation_wait_start(request, write->revision, reply_applied);
}

/* ---- results from the proposer ---- */

static void begin(struct request *request);

static void give_up(struct request *request)
{
    write_deinit(request->write);
    free(request->write);
    request->write = NULL;
}

/* Whether the change should be computed again because its base revision is outdated. */
static bool may_recompute(struct request *request)
{
    struct slice text;

    return request->again != NULL && request_left_ms(request) > 100 &&
           !request_query(request, "ifRevision", &text);
}

static void fail_detail(struct request *request, const struct write *write)
{
    struct command_detail detail;
    struct error err = write->err;

    if (write->is_restore && write->result == GW_TOO_LARGE) {
        rollback_fail_too_large(request);
        return;
    }
    if (command_detail_unpack(buffer_slice(&write->detail), &detail)) {
        if (detail.text.size != 0)
            error_set(&err, write->result, "%.*s", SLICE_ARG(detail.text));
        request->changed = detail.keys;
        request->changed_count = detail.key_listed;
    }
    request->diagnostics =
        write->result == GW_INVALID ? &request->write->diagnostics : NULL;
    request_fail_error(request, &err);
}

static void write_done(struct write *write)
{
    struct request *request = write->owner;

    switch (write->result) {
    case GW_OK:
        written(request);
        return;
    case GW_NOT_LEADER: /* certainly not applied */
    case GW_CLOSED:
        give_up(request);
        request_try_again(request, request->again != NULL ? request->again : begin);
        return;
    case GW_AGAIN:
    case GW_CONFLICT:
        if (!may_recompute(request)) {
            fail_detail(request, write);
            return;
        }
        give_up(request);
        request_try_again(request, request->again);
        return;
    case GW_NO_QUORUM:
        request_fail_no_quorum(request);
        return;
    case GW_UNKNOWN_OUTCOME:
    case GW_TIMEOUT:
        request_fail(request, GW_UNKNOWN_OUTCOME,
                     "the change was proposed but not confirmed in time; it may have been "
                     "made: repeat it with the same Idempotency-Key");
        return;
    default:
        fail_detail(request, write);
    }
}

/* ---- submitting to the proposer ---- */

/* Parses the quoted revision in If-Match, such as "4182". */
static bool parse_etag(struct slice text, uint64_t *ret_revision)
{
    text = slice_trim(text);
    if (text.size < 3 || text.data[0] != '"' || text.data[text.size - 1] != '"')
        return false;
    return slice_parse_u64(slice_sub(text, 1, text.size - 2), ret_revision);
}

static bool read_conditions(struct request *request, struct write *write)
{
    struct slice text;

    if (request->if_match.size != 0) {
        write->has_if_match = true;
        if (!parse_etag(request->if_match, &write->if_match)) {
            request_fail(request, GW_MALFORMED,
                         "invalid If-Match: expected one quoted ETag from a GET response, "
                         "such as \"4182\"");
            return false;
        }
    }
    if (request->if_none_match.size != 0) {
        if (!slice_equal(slice_trim(request->if_none_match), SLICE("*"))) {
            request_fail(request, GW_MALFORMED,
                         "invalid If-None-Match: expected * in a write");
            return false;
        }
        write->if_none_match = true;
    }
    write->has_if_revision = request_query(request, "ifRevision", &text);
    if (write->has_if_revision && !slice_parse_u64(text, &write->if_revision)) {
        request_fail(request, GW_MALFORMED,
                     "invalid ifRevision '%.*s': expected a revision", SLICE_ARG(text));
        return false;
    }
    if (request_query(request, "message", &text)) {
        write->message = text;
        if (text.size > HISTORY_MESSAGE) {
            request_fail(request, GW_INVALID, "message has %zu bytes: the limit is %d",
                         text.size, HISTORY_MESSAGE);
            return false;
        }
    }
    if (write->type == WRITE_APPLY && request_query(request, "prune", &text)) {
        struct error err = ERROR_NONE;
        if (slice_equal_nocase(text, SLICE("true")))
            error_set(&err, GW_MALFORMED,
                      "expected a label selector, as in prune=team=apps");
        if (err.code != GW_OK || selector_check(text, &err) != GW_OK) {
            request_fail(request, GW_MALFORMED, "query parameter 'prune': %s", err.text);
            return false;
        }
        write->has_prune = true;
        write->prune = text;
        write->is_from_format_6_gwctl = request->is_from_format_6_gwctl;
    }
    return true;
}

static void client_of(struct request *request, struct write *write)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];

    if (request->idempotency_key.size == 0)
        return;
    SHA256((const unsigned char *)request->idempotency_key.data,
           request->idempotency_key.size, digest);
    memcpy(write->client, digest, sizeof write->client);
    write->has_client = true;
}

static void submit(struct request *request, enum write_type type, struct slice body,
                   const uint64_t *only_at, bool is_exact)
{
    struct write *write = calloc(1, sizeof *write);

    if (write == NULL) {
        request_fail(request, GW_NO_MEMORY, "accept the write");
        return;
    }
    write_init(write);
    request->write = write;
    request->deinit_write = write_deinit;
    write->type = type;
    write->body = body;
    if (only_at != NULL) {
        write->has_only_at = is_exact;
        write->only_at = *only_at;
    }
    write->dry_run = request_flag(request, "dryRun");
    write->is_strict = request_flag(request, "strict");
    write->is_restore = only_at != NULL;
    write->actor = request->actor;
    write->rights = &request->rights;
    write->audit = request_audit(request);
    write->owner = request;
    write->done = write_done;
    client_of(request, write);
    if (!read_conditions(request, write))
        return;
    if (only_at != NULL && !is_exact &&
        (!write->has_if_revision || write->if_revision > *only_at)) {
        write->has_if_revision = true;
        write->if_revision = *only_at;
    }
    write->needs_visible = write->has_only_at;
    if (type != WRITE_APPLY) {
        write->kind = kind_by_name(request->parts[2]);
        write->name = request->parts[3];
        if (write->kind == KIND_NONE) {
            const char *nearest = kind_suggest(request->parts[2]);
            request_fail(request, GW_NOT_FOUND, "there is no kind '%.*s'%s%s%s",
                         SLICE_ARG(request->parts[2]),
                         nearest == NULL ? "" : " (did you mean '",
                         nearest == NULL ? "" : nearest, nearest == NULL ? "" : "'?)");
            return;
        }
    }
    proposer_submit(proposer_of(request->control), write);
}

static void begin(struct request *request)
{
    enum write_type type = slice_equal(request->method, SLICE("POST"))    ? WRITE_APPLY
                           : slice_equal(request->method, SLICE("PUT"))   ? WRITE_PUT
                           : slice_equal(request->method, SLICE("PATCH")) ? WRITE_PATCH
                                                                          : WRITE_DELETE;

    submit(request, type, request->body, NULL, false);
}

void apply_at_revision(struct request *request, struct slice body, uint64_t revision,
                       bool is_exact, request_fn again)
{
    request->again = again;
    submit(request, WRITE_APPLY, body, &revision, is_exact);
}

static void apply_post(struct request *request)
{
    if (propagation_wait_read(request))
        request_at_leader(request, begin);
}

static void apply_put(struct request *request)
{
    if (propagation_wait_read(request))
        request_at_leader(request, begin);
}

static void apply_patch(struct request *request)
{
    if (propagation_wait_read(request))
        request_at_leader(request, begin);
}

static void apply_delete(struct request *request)
{
    if (propagation_wait_read(request))
        request_at_leader(request, begin);
}

static enum result on_open(struct control *control, struct error *err)
{
    (void)err;
    uv_prepare_init(control->loop, &applied_log(control)->flush);
    applied_log(control)->flush.data = control;
    return GW_OK;
}

static void on_stop(struct control *control)
{
    uv_close((uv_handle_t *)&applied_log(control)->flush, NULL);
}

/* ---- admin routes ---- */

/* clang-format off */
static PARAMETER(param_if_match, "If-Match", QUERY_TEXT,
          "Fail with 412 unless the object has this ETag.");
static PARAMETER(param_if_none_match, "If-None-Match", QUERY_TEXT,
          "With *, fail with 412 if the object exists.");

static TYPE(api_precondition, "Precondition", NULL,
     INCLUDE(api_reference),
     STRING("revision",
            HELP("The object's metadata.revision, or 0 if it must not exist.")));

static TYPE(api_apply_request, "ApplyRequest", "One transaction.",
     OBJECTS(api_resource, "objects", OPTIONAL, HELP("The objects to create or replace.")),
     OBJECTS(api_reference, "delete", OPTIONAL),
     OBJECTS(api_precondition, "preconditions", OPTIONAL),
     STRING("message", OPTIONAL, HELP("The reason for the change, for the history.")));

static const struct admin_route admin_routes[] = {
    {"POST", "v1/apply", LEAST_OPERATOR, apply_post,
     "apply", "Create, replace and delete resources in one transaction.",
     QUERY(WRITE_QUERY, &param_prune),
     HEADERS(&param_idempotency_key),
     .body = &api_apply_request, .responses = {{200, &api_apply_result}}},
    {"PUT", "v1/resources/*/*", LEAST_OPERATOR, apply_put,
     "putResource", "Create or replace a resource.",
     .path_parameter = &param_resource_kind,
     QUERY(WRITE_QUERY),
     HEADERS(&param_idempotency_key, &param_if_match, &param_if_none_match),
     .body = &api_resource, .responses = {{200, &api_apply_result}}},
    {"PATCH", "v1/resources/*/*", LEAST_OPERATOR, apply_patch,
     "patchResource", "Change a resource with a merge patch.",
     .path_parameter = &param_resource_kind,
     QUERY(WRITE_QUERY),
     HEADERS(&param_idempotency_key, &param_if_match, &param_if_none_match),
     .body = &api_merge_patch, .responses = {{200, &api_apply_result}}},
    {"DELETE", "v1/resources/*/*", LEAST_OPERATOR, apply_delete,
     "deleteResource", "Delete a resource.",
     .path_parameter = &param_resource_kind,
     QUERY(WRITE_QUERY),
     HEADERS(&param_idempotency_key, &param_if_match, &param_if_none_match),
     .responses = {{200, &api_apply_result}}},
    {0},
};
/* clang-format on */

static struct control_module apply_module = {
    .name = "apply",
    .state_size = sizeof(struct applied_log),
    .routes = admin_routes,
    .open = on_open,
    .stop = on_stop,
    .close = applied_flush,
};
CONTROL_MODULE(apply_module);

static struct applied_log *applied_log(const struct control *control)
{
    return control_module_state(control, &apply_module);
}
