/* Starts the Raft member, posts calls to it and responds to the peer messages that it
 * delivers (control_internal.h). */
#include "node/control/core/control_internal.h"

#include <stdlib.h>

enum result control_start_member(struct control *control, struct error *err)
{
    struct member_stale_peer formers[PEER_MAX];
    const struct node_entry *self = control_self(control);
    const char *advertise = control->options.peer_advertise;

    if ((advertise == NULL || advertise[0] == '\0') && self != NULL)
        advertise = self->peer;
    struct member_options options = {.id = control->options.identity.node_id,
                                     .cluster_id = control->options.identity.cluster_id,
                                     .name = control->options.identity.name,
                                     .peer_listen = control->options.peer_listen,
                                     .peer_advertise = advertise,
                                     .data_dir = control->options.data_dir,
                                     .epoch = control->epoch.number,
                                     .format = control->nodes.format,
                                     .lineage = control->epoch.lineage,
                                     .env = control->env,
                                     .seeds = control->options.peer_seeds,
                                     .seed_count = control->options.peer_seed_count,
                                     .formers = formers,
                                     .former_count =
                                         nodes_stale_peers(control->env, formers, PEER_MAX),
                                     .commands = control->options.commands,
                                     .command_count = control->options.command_count,
                                     .is_disk_low = control->is_disk_low,
                                     .life = control->member_life,
                                     .control = &control->mailbox};
    control_module_each (module) {
        if (module->configure_member != NULL && err->code == GW_OK)
            module->configure_member(control, &options, err);
    }
    if (err->code == GW_OK)
        member_open(&options, &control->member, err);
    tls_context_unref(options.server);
    tls_context_unref(options.client);
    if (err->code != GW_OK)
        return err->code;
    if (control->nodes.count != 0)
        nodes_configure_member(&control->nodes, control->member);
    CONTROL_NOTIFY(on_member_open, control);
    if (member_start(control->member, err) == GW_OK && control->is_health_up)
        control->health.member(control->health.owner, control->member,
                               control->member_life);
    return err->code;
}

bool control_rejects_call(struct control *control, struct member_request *call)
{
    for (const struct control_module *module = control_modules.last; module != NULL;
         module = module->previous)
        if (module->rejects_call != NULL && module->rejects_call(control, call))
            return true;
    return false;
}

bool control_call(struct control *control, enum member_request_type type,
                  struct slice payload, uint64_t to, uint64_t timeout_ms,
                  control_call_fn done, void *owner)
{
    struct control_call *call;

    if (control->member == NULL || (call = calloc(1, sizeof *call)) == NULL)
        return false;
    member_request_init(&call->member, type, &control->mailbox);
    call->control = control;
    call->done = done;
    call->owner = owner;
    call->member.to = to;
    call->member.timeout_ms = timeout_ms;
    if (!buffer_append_slice(&call->member.payload, payload)) {
        control_call_free(call);
        return false;
    }
    if (!control_rejects_call(control, &call->member))
        member_post(control->member, &call->member);
    return true;
}

void control_call_free(struct control_call *call)
{
    if (call == NULL)
        return;
    member_request_deinit(&call->member);
    free(call);
}

void control_respond(struct control *control, struct member_forwarded *forwarded,
                     struct slice reply)
{
    if (control->member != NULL && forwarded->life == control->member_life) {
        member_reply(control->member, forwarded, reply);
        return;
    }
    buffer_deinit(&forwarded->payload);
    free(forwarded);
}

void control_respond_index(struct control *control, struct member_forwarded *forwarded,
                           enum result result, uint64_t index)
{
    struct buffer out;

    buffer_init(&out, 64);
    pack_array(&out, 2);
    pack_u64(&out, (uint64_t)result);
    pack_u64(&out, index);
    control_respond(control, forwarded, buffer_slice(&out));
    buffer_deinit(&out);
}

void control_respond_call(struct control_call *call)
{
    control_respond_index(call->control, call->owner, call->member.result,
                          call->member.index);
    control_call_free(call);
}
