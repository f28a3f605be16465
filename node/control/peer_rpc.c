#include "node/control/peer_rpc.h"

#include "node/control/core/control_internal.h"

void peer_rpc_dispatch(struct control *control, struct member_forwarded *forwarded)
{
    const struct slice payload = buffer_slice(&forwarded->payload);
    const struct peer_handler *handler =
        payload.size == 0
            ? NULL
            : module_registry_peer_handler(&control_modules, (uint8_t)payload.data[0]);

    if (handler == NULL || control->member == NULL || control->is_ending ||
        (forwarded->from == 0 && !handler->accepts_non_members))
        control_respond_index(control, forwarded, GW_MALFORMED, 0);
    else
        handler->handle(control, forwarded);
}
