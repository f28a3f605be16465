/* Fault injection in the admin API. A fault that could have no effect (an unknown name, a
 * field of another kind) is rejected, because it would appear to work. */
#include "base/time.h"
#include "model/formats/units.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/drill/drill_api_types.h"
#include "node/control/drill/faults.h"
#include "node/control/publish/publish.h"
#include "raft/fsm/system.h"

static const struct body_fields fault_form = {
    .fields = {{"kind", BODY_FIELD_TEXT, .is_required = true,
                .values = "link store upstream"},
               {"node", BODY_FIELD_TEXT, "The node on which the fault is injected."},
               {"peer", BODY_FIELD_TEXT, "For link: the other node (default: all)."},
               {"direction", BODY_FIELD_TEXT, "For link.", .values = "in out both"},
               {"delay", BODY_FIELD_TEXT,
                "For store: the delay of each batch, 10s at most."},
               {"service", BODY_FIELD_TEXT, "For upstream."},
               {"endpoint", BODY_FIELD_TEXT, "For upstream (default: all)."},
               {"for", BODY_FIELD_TEXT, "The duration, 10m at most.", .is_required = true},
               {"reason", BODY_FIELD_TEXT}},
    .refusal = GW_INVALID};

static void emit_node(struct json_writer *writer, const struct control *control,
                      const char *key, uint64_t id)
{
    const struct node_entry *node = nodes_by_id(&control->nodes, id);

    json_write_key(writer, key);
    if (node != NULL)
        json_write_cstring(writer, node->name);
    else if (id != 0)
        json_write_u64_string(writer, id);
    else
        json_write_null(writer);
}

static void emit_duration(struct json_writer *writer, const char *key, uint64_t ms)
{
    char text[UNIT_TEXT_SIZE];

    json_write_key(writer, key);
    duration_print(ms, text);
    if (ms != 0)
        json_write_cstring(writer, text);
    else
        json_write_null(writer);
}

struct listing {
    struct json_writer writer;
    const struct control *control;
};

static bool emit_fault(void *owner, struct slice key, const struct record *record)
{
    static const char *const directions[] = {"", "in", "out", "both"};
    struct listing *listing = owner;
    struct json_writer *writer = &listing->writer;
    struct fault_record fault;
    char at[TIME_TEXT_SIZE];

    if (!fault_record_unpack(record->value, &fault))
        return true;
    time_format(fault.at_ms, at);
    json_write_object(writer);
    json_write_text(writer, "id", slice_from(key, FAULT_PREFIX.size));
    json_write_key(writer, "kind");
    json_write_cstring(writer, fault_kind_name(fault.kind));
    emit_node(writer, listing->control, "node", fault.node);
    emit_node(writer, listing->control, "peer", fault.peer);
    json_write_text(writer, "direction",
                    slice_from_string(directions[fault.directions & 3]));
    emit_duration(writer, "delay", fault.delay_ms);
    json_write_text(writer, "service", fault.service);
    json_write_text(writer, "endpoint", fault.endpoint);
    emit_duration(writer, "for", fault.for_ms);
    json_write_key(writer, "at");
    json_write_cstring(writer, at);
    json_write_text(writer, "by", fault.actor);
    json_write_text(writer, "reason", fault.reason);
    json_write_object_end(writer);
    return true;
}

static void list(struct request *request)
{
    struct listing listing = {.control = request->control};
    struct txn *txn;

    enum result result = env_begin_read(request->control->env, &txn);
    if (result != GW_OK) {
        request_fail(request, result, "read the faults: %s", result_text(result));
        return;
    }
    request_begin(request, &listing.writer, request->control->visible->catalog.revision);
    json_write_key(&listing.writer, "items");
    json_write_array(&listing.writer);
    record_walk(txn, FAULT_PREFIX, emit_fault, &listing);
    json_write_array_end(&listing.writer);
    json_write_object_end(&listing.writer);
    txn_abort(txn);
    request_reply(request, 200, buffer_slice(&request->out));
}

static void faults_list(struct request *request)
{
    request_linearize(request, list);
}

/* Returns the error text, or NULL if the duration is valid. */
static const char *read_duration(const struct value *body, const char *key, uint64_t max_ms,
                                 uint64_t *ret_ms)
{
    struct slice text = value_text(body, key);

    if (text.size == 0)
        return NULL;
    return duration_parse(text, ret_ms) && *ret_ms != 0 && *ret_ms <= max_ms
               ? NULL
               : "is not a valid duration within that limit";
}

static unsigned directions_of(struct slice text)
{
    if (text.size == 0 || slice_equal(text, SLICE("both")))
        return FAULT_IN | FAULT_OUT;
    return slice_equal(text, SLICE("in"))    ? FAULT_IN
           : slice_equal(text, SLICE("out")) ? FAULT_OUT
                                             : 0;
}

/* False: the request has already been failed. */
static bool read_node(struct request *request, const struct value *body, const char *key,
                      uint64_t *ret_id)
{
    struct slice name = value_text(body, key);
    const struct node_entry *node = nodes_by_name(&request->control->nodes, name);

    if (name.size != 0 && node == NULL) {
        request_fail(request, GW_NOT_FOUND,
                     "%s: there is no node '%.*s'; next: gwctl cluster members", key,
                     SLICE_ARG(name));
        return false;
    }
    *ret_id = node == NULL ? 0 : node->id;
    return true;
}

/* Checks the required fields of each kind. Returns the error text, or NULL. */
static const char *check_fields(const struct fault_record *fault)
{
    if (fault->kind == 0)
        return "kind: expected link, store or upstream";
    if (fault->for_ms == 0)
        return "for: expected a duration of at most 10m";
    if (fault->kind != FAULT_UPSTREAM && fault->node == 0)
        return "node: expected the node on which to inject the fault";
    if (fault->kind == FAULT_LINK && fault->directions == 0)
        return "direction: expected in, out or both";
    if (fault->kind == FAULT_LINK && fault->peer == fault->node)
        return "peer: must differ from 'node'";
    if (fault->kind == FAULT_STORE && fault->delay_ms == 0)
        return "delay: expected the delay of each write, at most 10s";
    if (fault->kind == FAULT_UPSTREAM && fault->service.size == 0)
        return "service: expected the service whose endpoints should stop responding";
    if (fault->kind != FAULT_LINK && fault->peer != 0)
        return "peer: allowed only for kind link";
    if (fault->kind != FAULT_STORE && fault->delay_ms != 0)
        return "delay: allowed only for kind store";
    if (fault->kind != FAULT_UPSTREAM && (fault->service.size | fault->endpoint.size) != 0)
        return "service, endpoint: allowed only for kind upstream";
    if (fault->service.size >= FAULT_NAME_SIZE || fault->endpoint.size >= FAULT_NAME_SIZE)
        return "service, endpoint: the name is too long";
    if (fault->reason.size > FAULT_REASON_LIMIT)
        return "reason: expected at most 200 bytes";
    return NULL;
}

/* A fault on an unknown name would have no effect, but would appear to work. */
static const char *unknown_target(const struct control *control,
                                  const struct fault_record *fault)
{
    const struct runtime_config *runtime = publish_state(control)->current;
    const struct target_service *service =
        runtime == NULL ? NULL : runtime_config_service(runtime, fault->service);

    if (fault->kind != FAULT_UPSTREAM)
        return NULL;
    if (service == NULL)
        return "service: there is no service with this name; next: gwctl get services";
    for (uint32_t i = 0; i < service->endpoint_count; i++) {
        if (fault->endpoint.size == 0 ||
            slice_equal(service->endpoints[i].name, fault->endpoint))
            return NULL;
    }
    return "endpoint: the service has no endpoint with this name; next: gwctl describe "
           "service";
}

/* False: the request has already been failed. */
static bool read_request(struct request *request, struct fault_record *fault)
{
    const struct value *body = request_form(request, &fault_form);
    const char *wrong;

    if (body == NULL)
        return false;
    fault->kind = fault_kind_of(value_text(body, "kind"));
    fault->service = value_text(body, "service");
    fault->endpoint = value_text(body, "endpoint");
    fault->reason = value_text(body, "reason");
    if (fault->kind == FAULT_LINK)
        fault->directions = directions_of(value_text(body, "direction"));
    if ((wrong = read_duration(body, "for", FAULT_FOR_MAX_MS, &fault->for_ms)) != NULL ||
        (wrong = read_duration(body, "delay", FAULT_DELAY_MAX_MS, &fault->delay_ms)) !=
            NULL) {
        request_fail(request, GW_INVALID, "for (10m at most) or delay (10s at most) %s",
                     wrong);
        return false;
    }
    if (!read_node(request, body, "node", &fault->node) ||
        !read_node(request, body, "peer", &fault->peer))
        return false;
    wrong = check_fields(fault);
    if (wrong == NULL)
        wrong = unknown_target(request->control, fault);
    if (wrong != NULL)
        request_fail(request, GW_INVALID, "%s", wrong);
    return wrong == NULL;
}

static void created(struct control_call *call)
{
    struct request *request = call->owner;
    struct json_writer writer;

    if (call->member.result == GW_OK) {
        json_writer_init(&writer, &request->out, false);
        json_write_object(&writer);
        json_write_key(&writer, "id");
        json_write_string(&writer, request->selector);
        json_write_object_end(&writer);
        request_reply(request, 201, buffer_slice(&request->out));
    } else {
        request_fail_call(request, call);
    }
    control_call_free(call);
}

static void create(struct request *request)
{
    struct control *control = request->control;
    struct fault_record fault = {.at_ms = time_wall_ms(), .actor = request->actor};
    struct buffer value, command;
    char id[FAULT_ID_SIZE];
    struct txn *txn;
    size_t count = 0;

    if (!read_request(request, &fault))
        return;
    if (env_begin_read(control->env, &txn) == GW_OK) {
        record_count(txn, FAULT_PREFIX, &count);
        txn_abort(txn);
    }
    if (count >= FAULTS_MAX) {
        request_fail(request, GW_CONFLICT,
                     "there are %zu faults already; delete one, or wait until one expires",
                     count);
        return;
    }
    fault_id(id, fault.at_ms, &control->rng);
    struct slice key = arena_printf(&request->arena, "%.*s%s", SLICE_ARG(FAULT_PREFIX), id);
    request->selector = slice_from(key, FAULT_PREFIX.size);
    const struct command_header header = {.wall_ms = fault.at_ms,
                                          .actor = request_audit(request)};
    buffer_init(&value, 8192);
    buffer_init(&command, 16384);
    fault_record_pack(&value, &fault);
    const struct system_item item = {.key = key, .value = buffer_slice(&value)};
    if (value.failed || !system_encode(&command, &header, &item, 1) ||
        !control_call(control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0, created,
                      request))
        request_fail(request, GW_NO_MEMORY, "create the fault");
    buffer_deinit(&value);
    buffer_deinit(&command);
}

static void faults_create(struct request *request)
{
    request_at_leader(request, create);
}

static void delete (struct request *request)
{
    struct slice key = arena_printf(&request->arena, "%.*s%.*s", SLICE_ARG(FAULT_PREFIX),
                                    SLICE_ARG(request->parts[3]));
    struct record record = {0};
    struct txn *txn;

    enum result result = env_begin_read(request->control->env, &txn);
    if (result == GW_OK) {
        result = record_get(txn, key, &record);
        txn_abort(txn);
    }
    if (result == GW_NOT_FOUND)
        request_fail(request, GW_NOT_FOUND, "there is no fault '%.*s'",
                     SLICE_ARG(request->parts[3]));
    else if (result != GW_OK)
        request_fail(request, result, "read the faults: %s", result_text(result));
    else if (!faults_propose_delete(request->control, key, record.mod_revision,
                                    request_audit(request), request_removed, request))
        request_fail(request, GW_NO_MEMORY, "remove the fault");
}

static void faults_delete(struct request *request)
{
    request_at_leader(request, delete);
}

/* ---- admin routes ---- */

/* clang-format off */
static PARAMETER(param_fault_id, "id");

static FORM_TYPE(api_fault_request, "FaultRequest", fault_form);

static TYPE(api_fault, "Fault", NULL,
     STRING("id"),
     STRING("kind"),
     STRING("node", NULLABLE),
     STRING("peer", NULLABLE),
     STRING("direction", NULLABLE),
     STRING("delay", NULLABLE),
     STRING("service", NULLABLE),
     STRING("endpoint", NULLABLE),
     STRING("for", NULLABLE),
     TIME("at"),
     STRING("by", NULLABLE),
     STRING("reason", NULLABLE));

static TYPE(api_fault_list, "FaultList", "The injected faults.", INCLUDE(api_stamp),
     OBJECTS(api_fault, "items"));

static const struct admin_route admin_routes[] = {
    {"GET", "v1/cluster/faults", LEAST_VIEWER, faults_list,
     "listFaults", "List the injected faults.",
     QUERY(&param_consistency),
     .responses = {{200, &api_fault_list}}},
    {"POST", "v1/cluster/faults", LEAST_ADMIN, faults_create,
     "createFault", "Inject a fault.",
     .body = &api_fault_request, .responses = {{201, &api_created}}},
    {"DELETE", "v1/cluster/faults/*", LEAST_ADMIN, faults_delete,
     "deleteFault", "End an injected fault.",
     .path_parameter = &param_fault_id,
     .responses = {{200, &api_empty}}},
    {0},
};
/* clang-format on */

static struct control_module faults_api_module = {
    .name = "faults_api",
    .routes = admin_routes,
};
CONTROL_MODULE(faults_api_module);
