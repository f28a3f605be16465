/* /v1/explain/requests/ID: returns the access log fields of a request that failed on
 * this node, which show the response and its reason. */
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"

/* Returns the node that generated an ID such as "eu-1-5d0c2a11-7f", if it is another
 * member. */
static const struct node_entry *origin_node_of(const struct control *control,
                                               struct slice id)
{
    for (size_t i = 0; i < control->nodes.count; i++) {
        const struct node_entry *entry = &control->nodes.items[i];
        struct slice name = slice_from_string(entry->name);
        if (entry->id != control->options.identity.node_id && slice_starts_with(id, name) &&
            id.size > name.size + 10 && id.data[name.size] == '-' &&
            id.data[name.size + 9] == '-')
            return entry;
    }
    return NULL;
}

static void explain_request(struct request *request)
{
    const struct control *control = request->control;
    struct slice id = request->parts[3];

    if (control->has_side &&
        control->side.recent_errors(control->side.owner, id, &request->out)) {
        request_reply(request, 200, buffer_slice(&request->out));
        return;
    }
    const struct node_entry *maker = origin_node_of(control, id);
    if (maker != NULL)
        request_fail(request, GW_NOT_FOUND,
                     "request '%.*s' was handled by node '%s': query that node",
                     SLICE_ARG(id), maker->name);
    else
        request_fail(request, GW_NOT_FOUND,
                     "this node does not know request '%.*s': it keeps its last 10,000 "
                     "responses with status 4xx or 5xx",
                     SLICE_ARG(id));
}

/* ---- admin routes ---- */

/* clang-format off */
static PARAMETER(param_request_id, "id", .help = "The x-request-id of a failed request.");

static const struct api_type api_request_record = {
    .name = "RequestRecord",
    .help = "The fields of the request's access log line."};

static const struct admin_route admin_routes[] = {
    {"GET", "v1/explain/requests/*", LEAST_VIEWER, explain_request,
     "getFailedRequest", "Get the record of a failed request.",
     .path_parameter = &param_request_id,
     .responses = {{200, &api_request_record}}},
    {0},
};
/* clang-format on */

static struct control_module explain_request_module = {
    .name = "explain_request",
    .routes = admin_routes,
};
CONTROL_MODULE(explain_request_module);
