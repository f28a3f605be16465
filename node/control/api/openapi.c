/* /openapi.json (OpenAPI 3.0), generated from the routes of all modules. */
#include "node/control/api/openapi_schemas.h"
#include "node/control/config/config_api_types.h"
#include "node/control/core/admin_routes.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"

#include <ctype.h>
#include <stdio.h>

static const char info[] =
    "{\"title\":\"Quorumgate admin API\",\"version\":\"" CONTROL_VERSION "\","
    "\"description\":\"Every node serves every operation, and forwards writes to the "
    "leader. On the admin port, a client authenticates with a token or a TLS client "
    "certificate. The UNIX socket needs neither. x-least-role is the lowest role that may "
    "call an operation.\"}";

static const char security_schemes[] =
    "{\"token\":{\"type\":\"http\",\"scheme\":\"bearer\","
    "\"description\":\"A token of an Admin resource.\"}}";

static const char problem_response[] =
    "{\"problem\":{\"description\":\"An error. 400 or 422: an invalid request. 401: "
    "missing or wrong credentials. 403: the role is too low. 404: no such object. 409 or "
    "412: a conflict or a failed precondition. 410: the revision is no longer kept. 429: "
    "too many requests. 503: no quorum, or the node cannot take the request.\","
    "\"content\":{\"application/problem+json\":"
    "{\"schema\":{\"$ref\":\"#/components/schemas/Problem\"}}}}}";

static void emit_parameter(struct emit *emit, const struct query_parameter *parameter,
                           const char *location)
{
    static const char *const types[] = {
        [QUERY_TEXT] = "string", [QUERY_NUMBER] = "integer", [QUERY_FLAG] = "boolean"};

    emit_object(emit);
    openapi_emit_string(emit, "name", parameter->name);
    openapi_emit_string(emit, "in", location);
    openapi_emit_flag(emit, "required", strcmp(location, "path") == 0);
    openapi_emit_string(emit, "description", parameter->help);
    emit_key(emit, "schema");
    emit_object(emit);
    openapi_emit_string(emit, "type", types[parameter->type]);
    openapi_emit_enum(emit, parameter->values);
    emit_object_end(emit);
    emit_object_end(emit);
}

static void emit_content(struct emit *emit, const struct api_type *type)
{
    emit_key(emit, "content");
    emit_object(emit);
    emit_key(emit, type->media_type != NULL ? type->media_type : "application/json");
    emit_object(emit);
    emit_key(emit, "schema");
    openapi_emit_body_schema(emit, type);
    emit_object_end(emit);
    emit_object_end(emit);
}

static void emit_header(struct emit *emit, const char *name, const char *help)
{
    emit_key(emit, name);
    emit_object(emit);
    openapi_emit_string(emit, "description", help);
    emit_key(emit, "schema");
    emit_raw(emit, SLICE("{\"type\":\"string\"}"));
    emit_object_end(emit);
}

static void emit_response(struct emit *emit, const struct admin_route *route,
                          const struct admin_response *response)
{
    char status[12];

    snprintf(status, sizeof status, "%u", response->status);
    emit_key(emit, status);
    emit_object(emit);
    openapi_emit_string(emit, "description", response->type->help);
    emit_key(emit, "headers");
    emit_object(emit);
    if (response->type != &api_event_stream)
        emit_header(emit, "gw-revision", "The revision of the configuration.");
    if (response->type == &api_resource || route->body == &api_resource ||
        route->body == &api_merge_patch)
        emit_header(emit, "ETag", "The object's revision, for If-Match.");
    if (response->type == &api_apply_result)
        emit_header(emit, "gw-laggards",
                    "The nodes that did not serve the change in time.");
    emit_object_end(emit);
    emit_content(emit, response->type);
    emit_object_end(emit);
}

static void emit_operation(struct emit *emit, const struct admin_route *route)
{
    char method[8] = "";

    for (size_t i = 0; route->method[i] != '\0' && i < sizeof method - 1; i++)
        method[i] = (char)tolower((unsigned char)route->method[i]);
    emit_key(emit, method);
    emit_object(emit);
    openapi_emit_string(emit, "operationId", route->id);
    openapi_emit_string(emit, "summary", route->summary);
    openapi_emit_string(emit, "x-least-role", admin_route_role(route));
    emit_key(emit, "parameters");
    emit_array(emit);
    for (size_t i = 0; route->query != NULL && route->query[i] != NULL; i++)
        emit_parameter(emit, route->query[i], "query");
    for (size_t i = 0; route->headers != NULL && route->headers[i] != NULL; i++)
        emit_parameter(emit, route->headers[i], "header");
    emit_array_end(emit);
    if (route->body != NULL) {
        emit_key(emit, "requestBody");
        emit_object(emit);
        openapi_emit_flag(emit, "required",
                          route->body->form == NULL || !route->body->form->may_be_missing);
        emit_content(emit, route->body);
        emit_object_end(emit);
    }
    emit_key(emit, "responses");
    emit_object(emit);
    for (size_t i = 0; i < ADMIN_RESPONSES_MAX && route->responses[i].type != NULL; i++)
        emit_response(emit, route, &route->responses[i]);
    emit_key(emit, "default");
    emit_raw(emit, SLICE("{\"$ref\":\"#/components/responses/problem\"}"));
    emit_object_end(emit);
    emit_object_end(emit);
}

/* Opens the path's object, and writes its parameters. */
static void begin_path(struct emit *emit, const struct admin_route *route)
{
    static const struct query_parameter name = {"name"};
    const struct query_parameter *parameters[REQUEST_PATH_PARTS];
    struct slice rest = slice_from_string(route->path), part;
    struct buffer key;
    size_t count = 0;

    buffer_init(&key, 0);
    while (slice_next(&rest, '/', &part)) {
        if (slice_equal(part, SLICE("*")) && count < REQUEST_PATH_PARTS) {
            parameters[count] =
                count == 0 && route->path_parameter != NULL ? route->path_parameter : &name;
            buffer_printf(&key, "/{%s}", parameters[count++]->name);
        } else {
            buffer_printf(&key, "/%.*s", SLICE_ARG(part));
        }
    }
    emit_key_slice(emit, buffer_slice(&key));
    emit->buffer->failed |= key.failed;
    buffer_deinit(&key);
    emit_object(emit);
    emit_key(emit, "parameters");
    emit_array(emit);
    for (size_t i = 0; i < count; i++)
        emit_parameter(emit, parameters[i], "path");
    emit_array_end(emit);
}

/* Writes the path with all its methods, if `first` is the first route with that path. */
static void emit_path(struct emit *emit, const struct admin_route *first)
{
    bool is_open = false;

    admin_route_each (route) {
        if (strcmp(route->path, first->path) != 0)
            continue;
        if (route == first)
            begin_path(emit, route);
        else if (!is_open)
            return;
        is_open = true;
        emit_operation(emit, route);
    }
    emit_object_end(emit);
}

static void openapi_get(struct request *request)
{
    struct emit emit;

    emit_init(&emit, &request->out, false);
    emit_object(&emit);
    openapi_emit_string(&emit, "openapi", "3.0.3");
    emit_key(&emit, "info");
    emit_raw(&emit, slice_from_string(info));
    emit_key(&emit, "security");
    emit_raw(&emit, SLICE("[{\"token\":[]}]"));
    emit_key(&emit, "paths");
    emit_object(&emit);
    admin_route_each (route)
        emit_path(&emit, route);
    emit_object_end(&emit);
    emit_key(&emit, "components");
    emit_object(&emit);
    emit_key(&emit, "securitySchemes");
    emit_raw(&emit, slice_from_string(security_schemes));
    emit_key(&emit, "responses");
    emit_raw(&emit, slice_from_string(problem_response));
    emit_key(&emit, "schemas");
    openapi_emit_schemas(&emit);
    emit_object_end(&emit);
    emit_object_end(&emit);
    if (request->out.failed)
        request_fail(request, GW_NO_MEMORY, "write the OpenAPI document");
    else
        request_reply(request, 200, buffer_slice(&request->out));
}

/* ---- admin routes ---- */

/* clang-format off */
static const struct api_type api_openapi = {.name = "OpenApiDocument", .help = "This document."};

static const struct admin_route admin_routes[] = {
    {"GET", "openapi.json", LEAST_VIEWER, openapi_get,
     "getOpenApi", "Get this document.",
     .responses = {{200, &api_openapi}}},
    {0},
};
/* clang-format on */

static struct control_module openapi_module = {
    .name = "openapi",
    .routes = admin_routes,
};
CONTROL_MODULE(openapi_module);
