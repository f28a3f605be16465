/* /v1/explain/requests/ID: what this node answered a request that failed, and why: the
 * fields of its line in the access log. */
#include "node/control/api/admin.h"

/* "eu-1-5d0c2a11-7f": who gave the id, if it is one of ours and not our own. */
static const struct node_entry *maker_of(const struct control *control, struct slice id)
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

void explain_request(struct request *request)
{
    const struct control *control = request->control;
    struct slice id = request->parts[3];

    if (control->has_side && control->side.recall(control->side.owner, id, &request->out)) {
        request_reply(request, 200, buffer_slice(&request->out));
        return;
    }
    const struct node_entry *maker = maker_of(control, id);
    if (maker != NULL)
        request_fail(request, GW_NOT_FOUND,
                     "request '%.*s' was answered by node '%s': ask that one",
                     SLICE_ARG(id), maker->name);
    else
        request_fail(request, GW_NOT_FOUND,
                     "this node does not know request '%.*s': it keeps its last 10,000 "
                     "answers of 4xx and 5xx",
                     SLICE_ARG(id));
}
