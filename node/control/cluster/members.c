/* The node records list the members, the Raft configuration lists the voters, and the
 * links and status messages show which members are reachable. */
#include "node/control/cluster/members.h"

#include "base/unpack.h"
#include "node/control/core/node_status.h"
#include "node/control/core/request.h"

#define SEEN_MS                                                              \
    3000 /* a peer seen this recently is reachable, even while it reconnects \
          */

static const struct member_peer *peer_of(const struct member_view *view, uint64_t id)
{
    for (unsigned i = 0; view != NULL && i < view->peer_count; i++) {
        if (view->peers[i].id == id)
            return &view->peers[i];
    }
    return NULL;
}

static const struct replica_server *server_of(const struct member_view *view, uint64_t id)
{
    for (unsigned i = 0; view != NULL && i < view->replica.server_count; i++) {
        if (view->replica.servers[i].id == id)
            return &view->replica.servers[i];
    }
    return NULL;
}

static bool read_digest(struct unpack_reader *reader, struct member_line *line)
{
    struct slice text;

    if (!unpack_read_string(reader, &text))
        return false;
    line->has_digest = slice_parse_hex(text, &line->digest);
    return true;
}

static bool read_hears(struct unpack_reader *reader, struct member_line *line)
{
    const struct slice rest = reader->rest;

    if (!unpack_skip(reader, NULL))
        return false;
    line->hears = slice_sub(rest, 0, rest.size - reader->rest.size);
    return true;
}

/* Reads the numbers in a peer's status message. Unknown keys are skipped. */
static bool read_status(struct slice blob, struct member_line *line)
{
    struct unpack_reader reader;
    size_t count;
    uint64_t weight;

    unpack_reader_init(&reader, blob);
    if (blob.size == 0 || !unpack_read_map(&reader, &count))
        return false;
    for (size_t i = 0; i < count; i++) {
        struct slice key;
        bool ok;
        if (!unpack_read_string(&reader, &key))
            return false;
        if (slice_equal(key, SLICE("served")))
            ok = unpack_read_u64(&reader, &line->served);
        else if (slice_equal(key, SLICE("visible")))
            ok = unpack_read_u64(&reader, &line->visible);
        else if (slice_equal(key, SLICE("halted")))
            ok = unpack_read_bool(&reader, &line->is_halted);
        else if (slice_equal(key, SLICE("digest")))
            ok = read_digest(&reader, line);
        else if (slice_equal(key, SLICE("quarantined")))
            ok = unpack_read_bool(&reader, &line->is_quarantined);
        else if (slice_equal(key, SLICE("low")))
            ok = unpack_read_bool(&reader, &line->is_low);
        else if (slice_equal(key, SLICE("resolver")))
            ok = unpack_read_u64(&reader, &line->resolver);
        else if (slice_equal(key, SLICE("answered")))
            ok = unpack_read_u64(&reader, &line->responded);
        else if (slice_equal(key, SLICE("failed")))
            ok = unpack_read_u64(&reader, &line->failed);
        else if (slice_equal(key, SLICE("probes")))
            ok = unpack_read_u64(&reader, &line->probes);
        else if (slice_equal(key, SLICE("hears")))
            ok = read_hears(&reader, line);
        else if (slice_equal(key, SLICE("weight"))) {
            ok = unpack_read_u64(&reader, &weight);
            line->load.is_ready = weight > 0;
        } else if (slice_equal(key, SLICE("busy")))
            ok = line->load.has_busy = unpack_read_u64(&reader, &line->load.busy);
        else if (slice_equal(key, SLICE("rate")))
            ok = unpack_read_u64(&reader, &line->load.rate);
        else if (slice_equal(key, SLICE("capacity")))
            ok = unpack_read_u64(&reader, &line->load.capacity);
        else
            ok = unpack_skip(&reader, NULL);
        if (!ok)
            return false;
    }
    return true;
}

static const char *role_of(const struct replica_server *server,
                           const struct node_entry *node)
{
    if (server == NULL || server->role == REPLICA_SPARE)
        return "standby"; /* not in the Raft configuration yet */
    if (server->role == REPLICA_STANDBY)
        return "standby";
    return node != NULL && nodes_is_witness(node) ? "witness" : "voter";
}

static void fill(const struct control *control, uint64_t id, const struct node_entry *node,
                 struct member_line *line)
{
    const struct member_view *view = control->view;
    const struct replica_server *server = server_of(view, id);

    *line = (struct member_line){.id = id};
    line->node = node;
    line->role = role_of(server, node);
    line->is_voter = server != NULL && server->role == REPLICA_VOTER;
    if (id == control->options.identity.node_id) {
        line->is_reachable = line->has_status = line->was_seen = true;
        line->served = control->is_serving ? control->served_revision : 0;
        line->visible = control->visible_index;
        line->is_halted = control->is_halted;
        line->is_low = control->is_disk_low;
        line->is_quarantined = control->divergence.is_quarantined;
        CONTROL_NOTIFY(describe_self, control, line);
        node_status_count(control, &line->responded, &line->failed, &line->probes);
    } else {
        const struct member_peer *peer = peer_of(view, id);
        uint64_t now_ms = control_now_ms(control);
        if (peer != NULL && peer->seen_ms != 0) {
            line->was_seen = true;
            line->seen_ms = now_ms > peer->seen_ms ? now_ms - peer->seen_ms : 0;
        }
        line->is_reachable = peer != NULL && peer->connected && line->seen_ms < SEEN_MS;
        line->is_indirect = peer != NULL && peer->is_indirect;
        line->has_status = peer != NULL && read_status(peer->status, line);
    }
    member_problems_fill(control, line);
    line->state = !line->is_reachable             ? "unreachable"
                  : line->is_halted               ? "halted"
                  : id == control_leader(control) ? "leader"
                                                  : "follower";
}

/* Fills `ids` with the peers that this node reaches, and returns their number. */
static unsigned members_heard(const struct control *control, uint64_t ids[PEER_MAX])
{
    const struct member_view *view = control->view;
    uint64_t now_ms = control_now_ms(control);
    unsigned count = 0;

    for (unsigned i = 0; view != NULL && i < view->peer_count; i++) {
        const struct member_peer *peer = &view->peers[i];
        if (peer->connected && !peer->is_indirect && peer->seen_ms != 0 &&
            now_ms < peer->seen_ms + SEEN_MS)
            ids[count++] = peer->id;
    }
    return count;
}

void members_gather(const struct control *control, struct member_list *ret_list)
{
    struct member_list *list = ret_list;
    const struct member_view *view = control->view;
    uint64_t furthest = 0;

    list->count = list->voters = list->have = list->reachable = 0;
    for (size_t i = 0; i < control->nodes.count; i++)
        fill(control, control->nodes.items[i].id, &control->nodes.items[i],
             &list->lines[list->count++]);
    /* Raft may know servers whose record is not visible here (yet, or any more). */
    for (unsigned i = 0; view != NULL && i < view->replica.server_count; i++) {
        uint64_t id = view->replica.servers[i].id;
        if (nodes_by_id(&control->nodes, id) == NULL && list->count < PEER_MAX)
            fill(control, id, NULL, &list->lines[list->count++]);
    }

    bool ails = control->divergence.is_split || control->is_map_full;
    for (size_t i = 0; i < list->count; i++) {
        const struct member_line *line = &list->lines[i];
        if (line->has_status && line->visible > furthest)
            furthest = line->visible;
        list->reachable += line->is_reachable;
        ails |= line->problem != MEMBER_PROBLEM_NONE;
        ails |=
            line->is_reachable && (line->is_halted || line->is_low || line->is_quarantined);
        if (!line->is_voter)
            continue;
        list->voters++;
        list->have += line->is_available;
    }
    for (size_t i = 0; i < list->count; i++) {
        struct member_line *line = &list->lines[i];
        const struct replica_server *server = server_of(view, line->id);
        /* The index in an indirect status is too old to compare. */
        line->lag = line->is_indirect ? 0 : furthest - line->visible;
        /* The leader's own data is newer than a status that is a second old. */
        if (control_is_leader(control) && server != NULL && server->match != 0)
            line->lag =
                view->replica.last > server->match ? view->replica.last - server->match : 0;
    }
    bool quorum = control_leader(control) != 0 && list->have >= list->voters / 2 + 1;
    list->health = !quorum                                 ? "no-quorum"
                   : list->reachable < list->count || ails ? "degraded"
                                                           : "ok";
}

struct member_set members_heard_by(const struct member_list *list,
                                   const struct member_line *line)
{
    struct member_set heard = {0};
    struct unpack_reader reader;
    size_t count;
    uint64_t id;

    unpack_reader_init(&reader, line->hears);
    if (line->hears.size == 0 || !unpack_read_array(&reader, &count))
        return heard;
    for (; count > 0 && unpack_read_u64(&reader, &id); count--)
        for (size_t i = 0; i < list->count; i++)
            if (list->lines[i].id == id)
                member_set_add(&heard, i);
    return heard;
}

void members_emit(struct json_writer *writer, const struct member_list *list)
{
    json_write_array(writer);
    for (size_t i = 0; i < list->count; i++) {
        const struct member_line *line = &list->lines[i];
        const struct node_entry *node = line->node;
        json_write_object(writer);
        json_write_key(writer, "id");
        json_write_u64_string(writer, line->id);
        json_write_key(writer, "name");
        json_write_cstring(writer, node == NULL ? "" : node->name);
        json_write_key(writer, "region");
        json_write_cstring(writer, node == NULL ? "" : node->region);
        json_write_key(writer, "zone");
        json_write_cstring(writer, node == NULL ? "" : node->zone);
        json_write_key(writer, "role");
        json_write_cstring(writer, line->role);
        json_write_key(writer, "state");
        json_write_cstring(writer, line->state);
        if (line->problem != MEMBER_PROBLEM_NONE) {
            json_write_key(writer, "problem");
            json_write_cstring(writer, member_problem_name(line->problem));
        }
        json_write_key(writer, "revision");
        if (line->has_status)
            json_write_u64_string(writer, line->served);
        else
            json_write_null(writer);
        json_write_key(writer, "lag");
        if (line->has_status)
            json_write_u64(writer, line->lag);
        else
            json_write_null(writer);
        json_write_key(writer, "lastSeenMs");
        if (line->was_seen)
            json_write_u64(writer, line->seen_ms);
        else
            json_write_null(writer);
        json_write_key(writer, "peer");
        json_write_cstring(writer, node == NULL ? "" : node->peer);
        json_write_key(writer, "admin");
        json_write_cstring(writer, node == NULL ? "" : node->admin);
        json_write_key(writer, "version");
        json_write_cstring(writer, node == NULL ? "" : node->version);
        json_write_object_end(writer);
    }
    json_write_array_end(writer);
}

static void pack_status(struct control *control, struct buffer *status)
{
    uint64_t ids[PEER_MAX];
    const unsigned count = members_heard(control, ids);

    pack_text(status, SLICE("hears"));
    pack_array(status, count);
    for (unsigned i = 0; i < count; i++)
        pack_u64(status, ids[i]);
}

static struct control_module members_module = {
    .name = "members",
    .pack_status = pack_status,
    .status_keys = 1,
};
CONTROL_MODULE(members_module);
