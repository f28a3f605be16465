/* The steering fields of the status message that each node sends every second. */
#include "node/control/traffic/steering_internal.h"

#include "base/unpack.h"
#include "model/formats/units.h"
#include "node/control/core/hot_restart_state.h"
#include "node/control/publish/listeners.h"
#include "node/control/publish/publish.h"

#include <arpa/inet.h>
#include <stdio.h>

void steering_add_address(struct node_table_node *node, struct slice text)
{
    char copy[64];
    uint8_t bytes[16];

    snprintf(copy, sizeof copy, "%.*s", SLICE_ARG(text));
    if (text.size >= sizeof copy)
        return;
    if (inet_pton(AF_INET, copy, bytes) == 1) {
        if (node->ip4_count < NODE_TABLE_ADDRESSES)
            memcpy(node->ip4[node->ip4_count++], bytes, 4);
    } else if (inet_pton(AF_INET6, copy, bytes) == 1) {
        if (node->ip6_count < NODE_TABLE_ADDRESSES)
            memcpy(node->ip6[node->ip6_count++], bytes, 16);
    }
}

void steering_forget_addresses(struct node_table_node *node)
{
    node->ip4_count = node->ip6_count = 0;
    memset(node->ip4, 0, sizeof node->ip4); /* node tables are compared as bytes */
    memset(node->ip6, 0, sizeof node->ip6);
}

unsigned steering_ports(const struct control *control, struct node_table_port *ports)
{
    unsigned count = 0;

    for (size_t i = 0; i < publish_state(control)->listener_count; i++) {
        const struct listener_entry *entry = &publish_state(control)->listeners[i];
        struct slice host;
        uint16_t port;
        if (entry->state != LISTENER_OPEN || count == NODE_TABLE_PORTS ||
            entry->age_rank >= NODE_TABLE_PORTS ||
            !host_port_parse(slice_from_string(entry->bind), true, &host, &port) ||
            port == 0)
            continue;
        memcpy(ports[count].listener, entry->name, sizeof ports[count].listener);
        ports[count++].port = port;
    }
    return count;
}

static void steering_pack(struct control *control, struct buffer *status)
{
    const struct steering *steering = control->steering;
    const struct node_table_node *own = &steering->own;
    struct node_table_port ports[NODE_TABLE_PORTS];
    char text[ADDRESS_TEXT_SIZE];
    struct load_report load;

    steering_load(control, &load);
    pack_text(status, SLICE("restarting"));
    pack_bool(status, hot_restart_state_is_under_way(control));
    pack_text(status, SLICE("busy"));
    pack_u64(status, load.busy);
    pack_text(status, SLICE("rate"));
    pack_u64(status, load.rate);
    pack_text(status, SLICE("capacity"));
    pack_u64(status, load.capacity);
    pack_text(status, SLICE("weight"));
    pack_u64(status, steering->weight);
    pack_text(status, SLICE("share"));
    pack_u64(status, (uint64_t)control->options.entry.weight);
    pack_text(status, SLICE("flight"));
    pack_u64(status, (uint64_t)steering->headroom.in_flight);
    pack_text(status, SLICE("dns"));
    pack_bool(status, steering->responder != NULL && control->options.dns_listen != NULL);
    pack_text(status, SLICE("entry"));
    pack_array(status, own->ip4_count + own->ip6_count);
    for (unsigned i = 0; i < own->ip4_count; i++)
        pack_text(status,
                  slice_from_string(inet_ntop(AF_INET, own->ip4[i], text, sizeof text)));
    for (unsigned i = 0; i < own->ip6_count; i++)
        pack_text(status,
                  slice_from_string(inet_ntop(AF_INET6, own->ip6[i], text, sizeof text)));
    unsigned count = steering_ports(control, ports);
    pack_text(status, SLICE("ports"));
    pack_array(status, 2 * count);
    for (unsigned i = 0; i < count; i++) {
        pack_text(status, slice_from_string(ports[i].listener));
        pack_u64(status, ports[i].port);
    }
}

static bool read_addresses(struct unpack_reader *reader, struct node_table_node *node)
{
    size_t count;
    struct slice text;

    if (!unpack_read_array(reader, &count))
        return false;
    steering_forget_addresses(node);
    for (; count > 0; count--) {
        if (!unpack_read_string(reader, &text))
            return false;
        steering_add_address(node, text);
    }
    return true;
}

static bool read_ports(struct unpack_reader *reader, struct node_table_node *node)
{
    size_t count;
    struct slice listener;
    uint64_t port;

    if (!unpack_read_array(reader, &count))
        return false;
    for (; count > 1; count -= 2) {
        if (!unpack_read_string(reader, &listener) || !unpack_read_u64(reader, &port))
            return false;
        if (node->port_count == NODE_TABLE_PORTS || port > UINT16_MAX || listener.size > 63)
            continue;
        struct node_table_port *out = &node->ports[node->port_count++];
        snprintf(out->listener, sizeof out->listener, "%.*s", SLICE_ARG(listener));
        out->port = (uint16_t)port;
    }
    return count == 0;
}

void steering_read(struct slice status, struct node_table_node *node,
                   struct steering_load *ret_load)
{
    struct unpack_reader reader;
    size_t count;
    uint64_t weight = node->weight, share = node->share;
    bool ok = true;

    unpack_reader_init(&reader, status);
    if (status.size == 0 || !unpack_read_map(&reader, &count))
        return;
    for (size_t i = 0; ok && i < count; i++) {
        struct slice key;
        if (!unpack_read_string(&reader, &key))
            break;
        if (slice_equal(key, SLICE("ready")))
            ok = unpack_read_bool(&reader, &node->is_ready);
        else if (slice_equal(key, SLICE("weight")))
            ok = unpack_read_u64(&reader, &weight);
        else if (slice_equal(key, SLICE("share")))
            ok = unpack_read_u64(&reader, &share);
        else if (slice_equal(key, SLICE("flight")))
            ok = unpack_read_u64(&reader, &ret_load->in_flight);
        else if (slice_equal(key, SLICE("busy")))
            ok = unpack_read_u64(&reader, &ret_load->busy);
        else if (slice_equal(key, SLICE("dns")))
            ok = unpack_read_bool(&reader, &node->has_dns);
        else if (slice_equal(key, SLICE("entry")))
            ok = read_addresses(&reader, node);
        else if (slice_equal(key, SLICE("ports")))
            ok = read_ports(&reader, node);
        else
            ok = unpack_skip(&reader, NULL);
    }
    node->weight = (uint16_t)(weight > 100 ? 100 : weight);
    node->share = (uint16_t)(share > 1000 ? 1000 : share);
}

static struct control_module steering_status_module = {
    .name = "steering_status",
    .pack_status = steering_pack,
    .status_keys = 10,
};
CONTROL_MODULE(steering_status_module);
