/* A change of the nodes causes a compile. That is acceptable because such changes are
 * rare. */
#include "node/control/publish/relay_peers.h"

#include "base/log.h"
#include "net/tls/tls_server.h"
#include "net/tls/tls_upstream.h"
#include "node/control/core/control_internal.h"
#include "node/control/publish/publish.h"
#include "node/steer/headroom.h"

#include <stdio.h>

static bool is_gateway(const struct control *control, const struct node_entry *node)
{
    return node->id != control->options.identity.node_id && !nodes_is_witness(node) &&
           node->peer[0] != '\0';
}

/* Compares the fields that a compile uses. */
static bool is_same(const struct node_entry *a, const struct node_entry *b)
{
    return a->id == b->id && strcmp(a->name, b->name) == 0 &&
           strcmp(a->region, b->region) == 0 && strcmp(a->peer, b->peer) == 0;
}

static bool has_changed(const struct control *control)
{
    const struct relay_peers *relays = &publish_state(control)->relays;
    size_t count = 0;

    for (size_t i = 0; i < control->nodes.count; i++) {
        const struct node_entry *node = &control->nodes.items[i];
        if (!is_gateway(control, node))
            continue;
        if (count == relays->count || !is_same(node, &relays->nodes[count]))
            return true;
        count++;
    }
    return count != relays->count;
}

void relay_peers_follow(struct control *control)
{
    if (!has_changed(control))
        return;
    publish_state(control)->relays.is_stale = true;
    if (control->is_started)
        publish_start(control);
}

void relay_peers_set_tls(struct control *control, struct tls_server *serve,
                         struct tls_upstream *dial)
{
    struct relay_peers *relays = &publish_state(control)->relays;

    tls_server_unref(relays->serve);
    tls_upstream_unref(relays->dial);
    relays->serve = serve;
    relays->dial = dial;
    relays->is_stale = true;
    if (control->is_started)
        publish_start(control);
}

void relay_peers_take(struct control *control)
{
    struct relay_peers *relays = &publish_state(control)->relays;
    struct tls_contexts *maker = publish_state(control)->maker;

    relays->is_stale = false;
    relays->count = 0;
    for (size_t i = 0; i < control->nodes.count; i++) {
        if (!is_gateway(control, &control->nodes.items[i]))
            continue;
        struct node_entry *node = &relays->nodes[relays->count];
        *node = control->nodes.items[i];
        relays->gateways[relays->count++] =
            (struct relay_gateway){.id = node->id,
                                   .name = slice_from_string(node->name),
                                   .region = slice_from_string(node->region),
                                   .address = slice_from_string(node->peer)};
    }
    tls_server_unref(maker->relay_serve);
    tls_upstream_unref(maker->relay_dial);
    maker->relay_serve = tls_server_ref(relays->serve);
    maker->relay_dial = tls_upstream_ref(relays->dial);
}

void relay_peers_set_load(struct control *control, struct slice node, bool is_there,
                          uint64_t busy)
{
    char key[80];
    int size = snprintf(key, sizeof key, "@%.*s", SLICE_ARG(node));
    struct health_slot *slot =
        health_slot_find(control->health_state, slice_of(key, (size_t)size));
    uint32_t room = !is_there                   ? 0
                    : busy >= HEADROOM_BUSY_ALL ? 1 /* lowest priority, but still usable */
                                                : HEADROOM_BUSY_ALL - (uint32_t)busy;

    if (slot != NULL)
        health_slot_publish(slot, &(struct health_decision){.share = room});
    health_slot_unref(control->health_state, slot);
}

void relay_peers_close(struct control *control)
{
    struct relay_peers *relays = &publish_state(control)->relays;

    tls_server_unref(relays->serve);
    tls_upstream_unref(relays->dial);
    relays->serve = NULL;
    relays->dial = NULL;
}
