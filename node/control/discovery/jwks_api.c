/* GET /v1/jwks: who signs tokens, and which of his keys this node has. POST
 * /v1/jwks/NAME/refresh: has it fetch them now. Each node fetches for itself. */
#include "node/control/api/admin.h"
#include "node/control/events/events.h"

void jwks_list(struct request *request)
{
    struct control *control = request->control;
    const struct resource *resource;
    struct emit emit;

    request_begin_own(request, &emit);
    emit_key(&emit, "node");
    emit_cstring(&emit, control->options.identity.name);
    emit_key(&emit, "items");
    emit_array(&emit);
    if (control->visible != NULL)
        catalog_each(&control->visible->catalog, KIND_JWKS, resource)
        {
            jwks_fetch_emit(control->jwks_fetch, resource, &emit);
        }
    emit_array_end(&emit);
    emit_object_end(&emit);
    request_reply(request, 200, buffer_slice(&request->out));
}

void jwks_refresh(struct request *request)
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
                     "the keys of Jwks/%.*s stand in it: nothing is fetched",
                     SLICE_ARG(name));
    } else {
        events_tell_request(request);
        request_reply_changed(request, true);
    }
}
