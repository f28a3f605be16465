/* GET /v1/jwks lists the token issuers and the keys that this node has. POST
 * /v1/jwks/NAME/refresh fetches the keys now. Each node fetches for itself. */
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"
#include "node/control/discovery/jwks_fetch.h"
#include "node/control/events/events.h"

static void jwks_list(struct request *request)
{
    struct control *control = request->control;
    const struct resource *resource;
    struct json_writer writer;

    request_begin_own(request, &writer);
    json_write_key(&writer, "node");
    json_write_cstring(&writer, control->options.identity.name);
    json_write_key(&writer, "items");
    json_write_array(&writer);
    if (control->visible != NULL)
        catalog_each(&control->visible->catalog, KIND_JWKS, resource)
        {
            jwks_fetch_emit(control->jwks_fetch, resource, &writer);
        }
    json_write_array_end(&writer);
    json_write_object_end(&writer);
    request_reply(request, 200, buffer_slice(&request->out));
}

static void jwks_refresh(struct request *request)
{
    struct control *control = request->control;
    struct slice name = request->parts[2];
    const struct resource *resource =
        control->visible == NULL ? NULL
                                 : catalog_get(&control->visible->catalog, KIND_JWKS, name);

    if (resource == NULL) {
        request_fail(request, GW_NOT_FOUND, "Jwks/%.*s does not exist", SLICE_ARG(name));
    } else if (!jwks_fetch_refresh(control->jwks_fetch, name)) {
        request_fail(request, GW_INVALID,
                     "the keys of Jwks/%.*s are inline: there is nothing to fetch",
                     SLICE_ARG(name));
    } else {
        events_record_request(request);
        request_reply_changed(request, true);
    }
}

/* ---- admin routes ---- */

/* clang-format off */
static TYPE(api_jwks, "JwksStatus", NULL,
     STRING("name"),
     STRING("issuer", NULLABLE),
     STRING("state", HELP("own, none, stale or fresh.")),
     INTEGER("fetchedMs", NULLABLE, HELP("The time since the last successful fetch.")),
     TIME("fetchedAt", NULLABLE),
     STRING("why", NULLABLE, HELP("Why the last fetch failed.")),
     STRING("keys", LIST, HELP("The key IDs.")));

static TYPE(api_jwks_list, "JwksStatusList", "The key sets that this node has.",
     INCLUDE(api_stamp),
     STRING("node"),
     OBJECTS(api_jwks, "items"));

static const struct admin_route admin_routes[] = {
    {"GET", "v1/jwks", LEAST_VIEWER, jwks_list,
     "listJwks", "List the state of the key sets.",
     .responses = {{200, &api_jwks_list}}},
    {"POST", "v1/jwks/*/refresh", LEAST_OPERATOR, jwks_refresh,
     "refreshJwks", "Fetch a key set again.",
     .is_safe = true,
     .responses = {{200, &api_changed}}},
    {0},
};
/* clang-format on */

static struct control_module jwks_api_module = {
    .name = "jwks_api",
    .routes = admin_routes,
};
CONTROL_MODULE(jwks_api_module);
