/* The node table is rebuilt five times a second and on every update. It is sent to the
 * responder thread only if it changed. The responder's configuration (struct steer_config)
 * is built from the catalog on the thread pool, and only when the Cluster or a Region
 * changed. */
#include "node/control/traffic/steering_internal.h"

#include "base/hash.h"
#include "base/log.h"
#include "model/formats/units.h"
#include "model/kinds/kind_cluster.h"
#include "node/control/cluster/members.h"
#include "node/control/core/hot_restart_state.h"
#include "node/control/core/node_status.h"
#include "node/control/core/ports.h"
#include "node/control/publish/publish.h"
#include "node/control/traffic/cordon.h"
#include "node/control/traffic/region.h"
#include "resilience/traffic/region.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>

#define RESOLVE_EVERY_MS 30000
#define RETRY_EVERY_MS   2000

static void steering_follow(struct control *control);

/* ---- addresses of this node ---- */

static void looked_up(struct address_lookup *lookup, const struct address *addresses,
                      size_t count, const struct error *err)
{
    struct control *control = lookup->owner;
    struct steering *steering = control->steering;
    char text[ADDRESS_TEXT_SIZE];

    steering->is_looking_up = false;
    if (count == 0) {
        log_event(LOG_DEBUG, "steering", "own name not found", LOG_STR("why", err->text),
                  LOG_MESSAGE("cannot resolve this node's advertised name"));
        return; /* keep the previous addresses */
    }
    steering_forget_addresses(&steering->own);
    for (size_t i = 0; i < count; i++) {
        const void *bytes = addresses[i].any.sa_family == AF_INET6
                                ? (const void *)&addresses[i].ip6.sin6_addr
                                : (const void *)&addresses[i].ip4.sin_addr;
        if (inet_ntop(addresses[i].any.sa_family, bytes, text, sizeof text) != NULL)
            steering_add_address(&steering->own, slice_from_string(text));
    }
}

/* Uses entry.addresses, or else the host that is advertised to peers. */
static void find_own_addresses(struct control *control, uint64_t now_ms)
{
    struct steering *steering = control->steering;
    const struct control_entry *entry = &control->options.entry;
    const struct node_entry *self = control_self(control);
    const char *advertised = control->options.peer_advertise;
    struct slice host;
    uint16_t port;

    if (entry->address_count > 0) {
        steering_forget_addresses(&steering->own);
        for (size_t i = 0; i < entry->address_count; i++)
            steering_add_address(&steering->own, entry->addresses[i]);
        return;
    }
    if (advertised == NULL || advertised[0] == '\0')
        advertised = self == NULL ? "" : self->peer;
    if (!host_port_parse(slice_from_string(advertised), false, &host, &port))
        return;
    if (address_is_numeric(slice_from_string(advertised))) {
        steering_forget_addresses(&steering->own);
        steering_add_address(&steering->own, host);
    } else if (!steering->is_looking_up && now_ms >= steering->look_up_ms) {
        struct error err = ERROR_NONE;
        steering->look_up_ms = now_ms + RESOLVE_EVERY_MS;
        steering->is_looking_up =
            address_resolve(control->loop, &steering->lookup, slice_from_string(advertised),
                            looked_up, control, &err) == GW_OK;
    }
}

/* ---- node table ---- */

static void describe_self(const struct control *control, struct node_table_node *node)
{
    const struct steering *steering = control->steering;

    node->is_heard = true;
    node->is_ready = steering->is_ready;
    node->has_dns = control->options.dns_listen != NULL;
    node->weight = (uint16_t)steering->weight;
    node->share = (uint16_t)control->options.entry.weight;
    node->ip4_count = steering->own.ip4_count;
    node->ip6_count = steering->own.ip6_count;
    memcpy(node->ip4, steering->own.ip4, sizeof node->ip4);
    memcpy(node->ip6, steering->own.ip6, sizeof node->ip6);
    node->port_count = (uint8_t)steering_ports(control, node->ports);
}

struct slice steering_peer_status(const struct control *control,
                                  const struct member_peer *peer)
{
    if (peer->status.size > 0 &&
        (node_table_is_heard(peer->connected, peer->seen_ms, control_now_ms(control)) ||
         hot_restart_state_is_peer_restarting(control, peer->id)))
        return peer->status;
    return hot_restart_state_peer_status(peer->id);
}

static void describe_peer(const struct control *control, const struct node_entry *entry,
                          struct node_table_node *node, struct steering_load *ret_load,
                          uint64_t now_ms)
{
    const struct member_view *view = control->view;
    struct slice host, status = hot_restart_state_peer_status(entry->id);
    uint16_t port;

    node->is_heard = status.size > 0;
    node->weight = node->share = 100;
    /* The fallback for a node that does not report its client addresses. */
    if (host_port_parse(slice_from_string(entry->peer), false, &host, &port))
        steering_add_address(node, host);
    for (unsigned i = 0; view != NULL && i < view->peer_count; i++) {
        const struct member_peer *peer = &view->peers[i];
        if (peer->id != entry->id)
            continue;
        node->is_heard = node_table_is_heard(peer->connected, peer->seen_ms, now_ms) ||
                         steering_peer_status(control, peer).size > 0;
        if (peer->status.size > 0)
            status = peer->status;
    }
    steering_read(status, node, ret_load);
}

static struct headroom_limits limits_of(const struct control *control)
{
    const struct cluster_spec *cluster =
        catalog_settings(control->visible == NULL ? NULL : &control->visible->catalog);

    return (struct headroom_limits){.lag_ms = cluster->overload.loop_lag_ms,
                                    .capacity = control->options.entry.capacity};
}

/* A node in a hot restart serves its clients, but takes no relayed requests. */
static bool is_linked(const struct control *control, uint64_t id)
{
    for (unsigned i = 0; control->view != NULL && i < control->view->peer_count; i++)
        if (control->view->peers[i].id == id)
            return control->view->peers[i].connected;
    return false;
}

/* Adds all nodes except witnesses to the table. Returns whether another node in this region
 * takes traffic. */
static bool write_node_table(struct control *control, uint64_t now_ms)
{
    struct steering *steering = control->steering;
    struct node_table *node_table = &steering->next;
    const struct headroom_limits limits = limits_of(control);
    bool has_company = false;

    node_table->count = 0;
    node_table->is_stranded = steering->is_stranded;
    steering->in_flight = steering->shares = 0;
    for (size_t i = 0; i < control->nodes.count && !control->is_removed; i++) {
        const struct node_entry *entry = &control->nodes.items[i];
        bool is_self = entry->id == control->options.identity.node_id;
        struct steering_load load = {0};
        if (nodes_is_witness(entry))
            continue;
        struct node_table_node *node = &node_table->nodes[node_table->count++];
        memset(node, 0, sizeof *node); /* compared as bytes */
        node->id = entry->id;
        memcpy(node->name, entry->name, sizeof node->name);
        memcpy(node->region, entry->region, sizeof node->region);
        node->open =
            (uint8_t)(region_share_of(control, slice_from_string(node->region)) / 100);
        if (is_self) {
            describe_self(control, node);
            load.in_flight = (uint64_t)steering->headroom.in_flight;
            load.busy = headroom_busy(&steering->headroom, &limits);
        } else {
            describe_peer(control, entry, node, &load, now_ms);
        }
        relay_peers_set_load(
            control, slice_from_string(node->name),
            node->is_heard && node->is_ready && (is_self || is_linked(control, node->id)) &&
                !region_is_avoided(control, slice_from_string(node->region)),
            load.busy);
        if (!node->is_heard || !node->is_ready || node->share == 0)
            continue;
        has_company |= !is_self;
        if (strcmp(node->region, control->region) == 0) {
            steering->in_flight += (double)load.in_flight;
            steering->shares += node->share;
        }
    }
    return has_company;
}

/* Right after startup, silence from the peers does not mean that they are down. */
static bool has_settled(struct control *control, uint64_t now_ms)
{
    struct steering *steering = control->steering;
    size_t heard = 0;

    for (size_t i = 0; i < steering->next.count; i++)
        heard += steering->next.nodes[i].is_heard;
    steering->has_settled |= heard == steering->next.count ||
                             now_ms >= control->started_ms + NODE_TABLE_SILENCE_MS;
    return steering->has_settled;
}

/* ---- this node's weight ---- */

static void take_load(struct control *control, uint64_t now_ms)
{
    struct headroom_sample sample = {.workers = control->side.workers};

    if (!control->has_side || now_ms < control->steering->headroom.at_ms + 1000)
        return;
    for (unsigned i = 0; i < control->side.workers; i++) {
        struct control_load load;
        control->side.load(control->side.owner, i, &load);
        sample.in_flight += load.in_flight;
        /* Rejected requests must not use up the capacity. Their cost shows as CPU time. The
         * two counters are not read atomically. */
        if (load.begun > load.rejected)
            sample.requests += load.begun - load.rejected;
        if (load.lag_ms > sample.lag_ms)
            sample.lag_ms = load.lag_ms;
        sample.processor_us += load.processor_us;
        if (load.buffers > sample.buffers)
            sample.buffers = load.buffers;
    }
    headroom_take(&control->steering->headroom, &sample, now_ms);
}

/* A node that becomes ready while others serve ramps up its weight. Whether others serve is
 * known only after their status has arrived. */
static void follow_readiness(struct control *control, bool has_company, uint64_t now_ms)
{
    struct steering *steering = control->steering;
    bool was_ready = steering->is_ready;

    steering->is_ready = control_is_ready(control, NULL);
    if (!steering->is_ready)
        return;
    if (!was_ready) {
        steering->ready_ms = now_ms;
        steering->has_started = steering->is_seasoned || control->nodes.count == 1;
        headroom_start(&steering->headroom, !steering->has_started, now_ms);
        if (steering->is_seasoned)
            steering->headroom.since_ms = hot_restart_state_slow_start_ms();
        steering->is_seasoned = false;
    }
    if (steering->has_started ||
        (!has_company && now_ms < steering->ready_ms + NODE_TABLE_SILENCE_MS))
        return;
    steering->has_started = true;
    headroom_start(&steering->headroom, has_company, steering->ready_ms);
}

static unsigned weigh(struct control *control, uint64_t now_ms)
{
    const struct steering *steering = control->steering;
    const struct control_entry *entry = &control->options.entry;
    struct headroom_limits limits = limits_of(control);

    if (!steering->is_ready || entry->weight == 0 || control_is_witness(control) ||
        steering->is_stranded)
        return 0;
    if (steering->is_suspect)
        return HEADROOM_LEAST;
    if (steering->shares > (double)entry->weight)
        limits.others = steering->in_flight / steering->shares * (double)entry->weight;
    return headroom_weight(&steering->headroom, &limits, now_ms);
}

/* The weight for a load balancer. DNS applies the region's share separately. */
unsigned steering_weight(const struct control *control)
{
    unsigned weight = control->steering->weight;
    uint32_t open = region_share_of(control, slice_from_string(control->region));

    return weight == 0 || open == 0 ? 0 : 1 + (weight - 1) * open / REGION_SHARE_ALL;
}

void steering_load(const struct control *control, struct load_report *ret_word)
{
    const struct steering *steering = control->steering;
    const struct headroom_limits limits = limits_of(control);

    *ret_word = (struct load_report){0};
    if (steering == NULL)
        return;
    *ret_word = (struct load_report){
        .is_ready = steering->weight > 0,
        .has_busy = true,
        .busy = headroom_busy(&steering->headroom, &limits),
        .rate = (uint64_t)(steering->headroom.per_second + 0.5),
        .capacity = limits.capacity.per_ms == 0
                        ? 0
                        : limits.capacity.count * 1000 / limits.capacity.per_ms};
}

/* Writes the HAProxy agent-check line: keywords, and a reason after '#'. "ready" cancels an
 * earlier "drain", which would otherwise outlive a restart of this node. */
static void write_line(struct control *control)
{
    struct steering *steering = control->steering;
    struct buffer why;

    if (control->is_draining || cordon_state(control)->is_on) {
        snprintf(steering->line, sizeof steering->line, "drain");
    } else if (steering->is_ready) {
        snprintf(steering->line, sizeof steering->line, "ready up %u%%",
                 steering_weight(control));
    } else {
        struct slice rest, first = SLICE("not ready");
        buffer_init(&why, 4096);
        control_is_ready(control, &why);
        rest = buffer_slice(&why);
        slice_next(&rest, '\n', &first);
        snprintf(steering->line, sizeof steering->line, "down #%.*s", SLICE_ARG(first));
        buffer_deinit(&why);
    }
}

/* ---- the configuration ---- */

static void map_run(struct job *job)
{
    struct steering *steering = ((struct control *)job->owner)->steering;

    steering->steer_config = steer_config_new(&steering->catalog_version->catalog);
}

static void map_done(struct job *job)
{
    struct control *control = job->owner;
    struct steering *steering = control->steering;

    steering->is_mapping = false;
    catalog_version_unref(steering->catalog_version);
    steering->catalog_version = NULL;
    if (steering->steer_config == NULL)
        log_event(
            LOG_ERROR, "steering", "DNS answers as configured before: out of memory",
            LOG_MESSAGE("out of memory; DNS steering keeps its previous configuration"));
    else if (steering->responder == NULL)
        steer_config_free(steering->steer_config);
    else
        responder_set_steer_config(steering->responder, steering->steer_config);
    steering->steer_config = NULL;
    if (steering->map_again && !control->is_ending)
        steering_follow(control);
}

/* Changes whenever the Cluster, or a Region, does. */
static uint64_t fingerprint(const struct catalog *catalog)
{
    const struct resource *resource;
    uint64_t sum = 1 + catalog_count(catalog, KIND_REGION);

    catalog_each(catalog, KIND_CLUSTER, resource) sum +=
        hash_stable_seeded(resource->key, resource->mod_revision);
    catalog_each(catalog, KIND_REGION, resource) sum +=
        hash_stable_seeded(resource->key, resource->mod_revision);
    return sum;
}

/* Call it when a new configuration is visible. */
static void steering_follow(struct control *control)
{
    struct steering *steering = control->steering;

    if (steering == NULL || steering->responder == NULL || control->visible == NULL ||
        control->options.dns_listen == NULL)
        return;
    steering->map_again = steering->is_mapping;
    if (steering->is_mapping)
        return;
    uint64_t now = fingerprint(&control->visible->catalog);
    if (now == steering->followed)
        return;
    steering->followed = now;
    steering->is_mapping = true;
    steering->catalog_version = catalog_version_ref(control->visible);
    job_start(&steering->job, control->loop, map_run, map_done, control);
}

/* ---- responder lifecycle ---- */

static enum result open_socket(void *owner, enum responder_socket socket, int *ret_fd,
                               struct error *err)
{
    static const enum port_kind kinds[] = {[RESPONDER_DNS_UDP] = PORT_DNS_UDP,
                                           [RESPONDER_DNS_TCP] = PORT_DNS_TCP,
                                           [RESPONDER_AGENT] = PORT_AGENT};
    const struct control *control = owner;

    return ports_open(&control->options, kinds[socket], ret_fd, err);
}

static void close_ports(void)
{
    ports_close(PORT_DNS_UDP);
    ports_close(PORT_DNS_TCP);
    ports_close(PORT_AGENT);
}

/* After a hot restart queries are waiting, so the first answer must already be right. */
static enum result open_responder(struct control *control, struct error *err)
{
    struct steering *steering = control->steering;
    const bool needs_steer_config = !control->is_started &&
                                    hot_restart_state_is_resumed() &&
                                    control->options.dns_listen != NULL;
    const struct responder_options options = {
        .dns_listen = control->options.dns_listen,
        .agent_listen = control->options.agent_listen,
        .open_socket = open_socket,
        .owner = control,
        .line = steering->line,
        .node_table = steering->has_settled ? &steering->next : NULL,
        .steer_config =
            needs_steer_config ? steer_config_new(&control->visible->catalog) : NULL};

    if (responder_open(&options, &steering->responder, err) != GW_OK) {
        close_ports();
        return err->code;
    }
    steering->followed = 0;
    steering->told_line[0] = '\0'; /* the new responder has no line yet */
    steering_follow(control);
    return GW_OK;
}

static bool wants_responder(const struct control *control)
{
    return (control->options.dns_listen != NULL || control->options.agent_listen != NULL) &&
           !control_is_witness(control);
}

/* A node can become a witness, or stop being one, while it runs. */
static void follow_role(struct control *control, uint64_t now_ms)
{
    struct steering *steering = control->steering;
    struct error err = ERROR_NONE;

    if (steering->responder != NULL && !wants_responder(control)) {
        responder_close(steering->responder);
        steering->responder = NULL;
        close_ports();
    } else if (steering->responder == NULL && wants_responder(control) &&
               now_ms >= steering->retry_ms) {
        steering->retry_ms = now_ms + RETRY_EVERY_MS;
        bool is_open = open_responder(control, &err) == GW_OK;
        if (!is_open && !steering->has_complained)
            log_event(LOG_ERROR, "steering", "no answers yet", LOG_STR("why", err.text),
                      LOG_MESSAGE("cannot open the steering ports; retrying"));
        steering->has_complained = !is_open;
    }
}

void steering_update(struct control *control)
{
    struct steering *steering = control->steering;
    uint64_t now_ms = control_now_ms(control);

    if (steering == NULL || control->is_ending)
        return;
    follow_role(control, now_ms);
    find_own_addresses(control, now_ms);
    take_load(control, now_ms);
    steering_penalty(control, now_ms);
    follow_readiness(control, write_node_table(control, now_ms), now_ms);
    steering->weight = weigh(control, now_ms);
    for (size_t i = 0; i < steering->next.count; i++)
        if (steering->next.nodes[i].id == control->options.identity.node_id)
            describe_self(control, &steering->next.nodes[i]);
    write_line(control);
    if (steering->responder == NULL)
        return;
    if (!has_settled(control, now_ms))
        steering->next.count = 0; /* until then, leave queries to other servers */
    bool is_same = slice_equal(slice_of(&steering->next, node_table_size(&steering->next)),
                               slice_of(&steering->published,
                                        node_table_size(&steering->published))) &&
                   strcmp(steering->line, steering->told_line) == 0;
    if (is_same ||
        !responder_set_node_table(steering->responder, &steering->next, steering->line))
        return;
    memcpy(&steering->published, &steering->next, node_table_size(&steering->next));
    memcpy(steering->told_line, steering->line, sizeof steering->told_line);
}

/* Opens the ports that gwd.yaml names. `is_seasoned`: the node already carries its load,
 * because only its binary or its control plane was restarted. */
static enum result steering_open(struct control *control, bool is_seasoned,
                                 struct error *err)
{
    struct steering *steering = calloc(1, sizeof *steering);

    if (steering == NULL)
        return error_set(err, GW_NO_MEMORY, "start entry steering");
    control->steering = steering;
    steering->is_seasoned = is_seasoned;
    steering->lookup.owner = control;
    hot_restart_state_resume();
    steering->has_settled = hot_restart_state_knows_peers();
    steering->retry_ms = UINT64_MAX; /* the first update only prepares the responses */
    steering_update(control);
    steering->retry_ms = 0;
    if (!wants_responder(control))
        close_ports();
    else if (open_responder(control, err) != GW_OK)
        return err->code;
    steering_update(control);
    return GW_OK;
}

/* Closes the ports. steering_free() follows when the loop is idle. */
static void steering_close(struct control *control)
{
    struct steering *steering = control->steering;

    if (steering == NULL)
        return;
    responder_close(steering->responder);
    steering->responder = NULL;
    if (steering->is_looking_up)
        address_resolve_cancel(&steering->lookup);
}

static void steering_free(struct control *control)
{
    free(control->steering);
    control->steering = NULL;
}

struct steering_counts steering_counts(const struct control *control)
{
    const struct steering *steering = control->steering;
    struct steering_counts counts = {0};

    if (steering->responder == NULL)
        return counts;
    counts.responder = responder_counts(steering->responder);
    counts.nodes = (unsigned)steering->next.count;
    for (size_t i = 0; i < steering->next.count; i++)
        counts.healthy +=
            steering->next.nodes[i].is_heard && steering->next.nodes[i].is_ready;
    return counts;
}

static enum result on_start(struct control *control, struct error *err)
{
    const struct publish *publish = publish_state(control);

    return steering_open(control, publish->listener_count > 0 && publish->serves_last, err);
}

static void on_tick(struct control *control, uint64_t now_ms)
{
    (void)now_ms;
    steering_update(control);
}

static void on_hand_over(struct control *control)
{
    hot_restart_state_save(control, control->steering->headroom.since_ms,
                           steering_peer_status);
}

static void module_describe_self(const struct control *control, struct member_line *line)
{
    steering_load(control, &line->load);
}

static struct control_module steering_module = {
    .name = "steering",
    .order = ORDER_STEERING,
    .start = on_start,
    .tick = on_tick,
    .after_view = steering_update,
    .on_catalog = steering_follow,
    .on_reload = steering_update,
    .on_drain = steering_update,
    .on_hand_over = on_hand_over,
    .describe_self = module_describe_self,
    .stop = steering_close,
    .close = steering_free,
};
CONTROL_MODULE(steering_module);
