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

static void emit_parameter(struct json_writer *writer,
                           const struct query_parameter *parameter, const char *location)
{
    static const char *const types[] = {
        [QUERY_TEXT] = "string", [QUERY_NUMBER] = "integer", [QUERY_FLAG] = "boolean"};

    json_write_object(writer);
    openapi_emit_string(writer, "name", parameter->name);
    openapi_emit_string(writer, "in", location);
    openapi_emit_flag(writer, "required", strcmp(location, "path") == 0);
    openapi_emit_string(writer, "description", parameter->help);
    json_write_key(writer, "schema");
    json_write_object(writer);
    openapi_emit_string(writer, "type", types[parameter->type]);
    openapi_emit_enum(writer, parameter->values);
    json_write_object_end(writer);
    json_write_object_end(writer);
}

static void emit_content(struct json_writer *writer, const struct api_type *type)
{
    json_write_key(writer, "content");
    json_write_object(writer);
    json_write_key(writer,
                   type->media_type != NULL ? type->media_type : "application/json");
    json_write_object(writer);
    json_write_key(writer, "schema");
    openapi_emit_body_schema(writer, type);
    json_write_object_end(writer);
    json_write_object_end(writer);
}

static void emit_header(struct json_writer *writer, const char *name, const char *help)
{
    json_write_key(writer, name);
    json_write_object(writer);
    openapi_emit_string(writer, "description", help);
    json_write_key(writer, "schema");
    json_write_raw(writer, SLICE("{\"type\":\"string\"}"));
    json_write_object_end(writer);
}

static void emit_response(struct json_writer *writer, const struct admin_route *route,
                          const struct admin_response *response)
{
    char status[12];

    snprintf(status, sizeof status, "%u", response->status);
    json_write_key(writer, status);
    json_write_object(writer);
    openapi_emit_string(writer, "description", response->type->help);
    json_write_key(writer, "headers");
    json_write_object(writer);
    if (response->type != &api_event_stream)
        emit_header(writer, "gw-revision", "The revision of the configuration.");
    if (response->type == &api_resource || route->body == &api_resource ||
        route->body == &api_merge_patch)
        emit_header(writer, "ETag", "The object's revision, for If-Match.");
    if (response->type == &api_apply_result)
        emit_header(writer, "gw-laggards",
                    "The nodes that did not serve the change in time.");
    json_write_object_end(writer);
    emit_content(writer, response->type);
    json_write_object_end(writer);
}

static void emit_operation(struct json_writer *writer, const struct admin_route *route)
{
    char method[8] = "";

    for (size_t i = 0; route->method[i] != '\0' && i < sizeof method - 1; i++)
        method[i] = (char)tolower((unsigned char)route->method[i]);
    json_write_key(writer, method);
    json_write_object(writer);
    openapi_emit_string(writer, "operationId", route->id);
    openapi_emit_string(writer, "summary", route->summary);
    openapi_emit_string(writer, "x-least-role", admin_route_role(route));
    json_write_key(writer, "parameters");
    json_write_array(writer);
    for (size_t i = 0; route->query != NULL && route->query[i] != NULL; i++)
        emit_parameter(writer, route->query[i], "query");
    for (size_t i = 0; route->headers != NULL && route->headers[i] != NULL; i++)
        emit_parameter(writer, route->headers[i], "header");
    json_write_array_end(writer);
    if (route->body != NULL) {
        json_write_key(writer, "requestBody");
        json_write_object(writer);
        openapi_emit_flag(writer, "required",
                          route->body->form == NULL || !route->body->form->may_be_missing);
        emit_content(writer, route->body);
        json_write_object_end(writer);
    }
    json_write_key(writer, "responses");
    json_write_object(writer);
    for (size_t i = 0; i < ADMIN_RESPONSES_MAX && route->responses[i].type != NULL; i++)
        emit_response(writer, route, &route->responses[i]);
    json_write_key(writer, "default");
    json_write_raw(writer, SLICE("{\"$ref\":\"#/components/responses/problem\"}"));
    json_write_object_end(writer);
    json_write_object_end(writer);
}

/* Opens the path's object, and writes its parameters. */
static void begin_path(struct json_writer *writer, const struct admin_route *route)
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
    json_write_key_slice(writer, buffer_slice(&key));
    writer->buffer->failed |= key.failed;
    buffer_deinit(&key);
    json_write_object(writer);
    json_write_key(writer, "parameters");
    json_write_array(writer);
    for (size_t i = 0; i < count; i++)
        emit_parameter(writer, parameters[i], "path");
    json_write_array_end(writer);
}

/* Writes the path with all its methods, if `first` is the first route with that path. */
static void emit_path(struct json_writer *writer, const struct admin_route *first)
{
    bool is_open = false;

    admin_route_each (route) {
        if (strcmp(route->path, first->path) != 0)
            continue;
        if (route == first)
            begin_path(writer, route);
        else if (!is_open)
            return;
        is_open = true;
        emit_operation(writer, route);
    }
    json_write_object_end(writer);
}

static void openapi_get(struct request *request)
{
    struct json_writer writer;

    json_writer_init(&writer, &request->out, false);
    json_write_object(&writer);
    openapi_emit_string(&writer, "openapi", "3.0.3");
    json_write_key(&writer, "info");
    json_write_raw(&writer, slice_from_string(info));
    json_write_key(&writer, "security");
    json_write_raw(&writer, SLICE("[{\"token\":[]}]"));
    json_write_key(&writer, "paths");
    json_write_object(&writer);
    admin_route_each (route)
        emit_path(&writer, route);
    json_write_object_end(&writer);
    json_write_key(&writer, "components");
    json_write_object(&writer);
    json_write_key(&writer, "securitySchemes");
    json_write_raw(&writer, slice_from_string(security_schemes));
    json_write_key(&writer, "responses");
    json_write_raw(&writer, slice_from_string(problem_response));
    json_write_key(&writer, "schemas");
    openapi_emit_schemas(&writer);
    json_write_object_end(&writer);
    json_write_object_end(&writer);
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
