/* Frames on established peer connections: dispatches those that arrive and sends Raft
 * messages, forwarded requests and their responses. peers.c manages the connections. */
#include "raft/replica/wire_acked.h"
#include "raft/transport/peers_internal.h"

#define JOINS_PER_SECOND 10

static bool read_id(struct slice *body, uint64_t *ret_id)
{
    uint64_t id = 0;

    if (body->size < 8)
        return false;
    for (int i = 0; i < 8; i++)
        id = id << 8 | (uint8_t)body->data[i];
    *ret_id = id;
    *body = slice_from(*body, 8);
    return true;
}

static void write_id(uint64_t id, char out[8])
{
    for (int i = 0; i < 8; i++)
        out[i] = (char)(id >> (56 - 8 * i));
}

/* Handles a joining node's only frame. Rate-limited, because any host that reaches the port
 * can send one. */
static enum result take_join(struct peers *peers, struct link *link, struct slice body)
{
    uint64_t now_ms = loop_now_ms(peers->loop);

    if (now_ms - peers->join_refilled_ms >= 1000) {
        peers->join_tokens = JOINS_PER_SECOND;
        peers->join_refilled_ms = now_ms;
    }
    if (peers->join_tokens == 0) {
        peers->counters.links_refused++;
        link_close(link, GW_LIMIT, "too many join requests");
        return GW_CLOSED;
    }
    peers->join_tokens--;
    peers->counters.joins++;
    link->peer_id = ++peers->join_next;
    peers->events->on_join(peers->owner, link->peer_id, body);
    return GW_OK;
}

enum result peers_on_frame(struct link *link, uint8_t type, struct slice body, void *owner)
{
    struct peers *peers = owner;
    uint64_t id;

    peers->counters.frames_in++;
    peers->counters.bytes_in += FRAME_HEAD_SIZE + body.size;
    if (link->is_join) {
        if (type == PEER_JOIN && link->peer_id == 0)
            return take_join(peers, link, body);
        return GW_MALFORMED;
    }
    struct peer *peer = peers_find(peers, link->peer_id);
    if (peer == NULL || peer->links[link->ours.class] != link)
        return GW_CLOSED;

    if (type == PEER_RAFT || type == PEER_FORWARD)
        peer->used_until_ms = loop_now_ms(peers->loop) + LINK_UNUSED_MS;
    switch ((enum peer_frame)type) {
    case PEER_RAFT:
        if (peers_is_clone(peers))
            return GW_OK;
        peers->is_removed = false; /* Raft traffic shows that this node is still a member */
        return peers->events->on_message(peers->owner, peer->id, body);
    case PEER_FORWARD:
        if (!read_id(&body, &id))
            return GW_MALFORMED;
        peers->counters.forwards_in++;
        peers->events->on_forward(peers->owner, peer->id, id, body);
        return GW_OK;
    case PEER_REPLY:
        if (!read_id(&body, &id))
            return GW_MALFORMED;
        peers->events->on_reply(peers->owner, peer->id, id, body);
        return GW_OK;
    case PEER_STATUS:
        if (peers_status_store(peer, body))
            peers->events->on_status(peers->owner, peer->id);
        return GW_OK;
    case PEER_STATUS_QUERY:
        return peers_status_respond(peers, link, body);
    case PEER_STATUSES:
        return peers_status_take(peers, peer->id, body);
    case PEER_REMOVED:
        peers->is_removed = true;
        peer->backoff_ms[link->ours.class] =
            BACKOFF_MAX_MS; /* reconnecting is not urgent */
        return GW_CLOSED;
    case PEER_CLONE:
        peers->clone_until_ms = loop_now_ms(peers->loop) + CLONES_REPORT_MS;
        peer->backoff_ms[link->ours.class] = BACKOFF_MAX_MS;
        return GW_CLOSED;
    case PEER_ADDRESSES:
        return peers_take_addresses(peers, body);
    case PEER_HELLO:
    case PEER_PING:
    case PEER_JOIN:
        break;
    }
    return GW_MALFORMED;
}

static enum result send_on(struct peers *peers, struct link *link, enum peer_frame type,
                           struct slice head, struct slice body)
{
    enum result result = link == NULL ? GW_UNREACHABLE : link_send(link, type, head, body);

    if (result == GW_OK) {
        peers->counters.frames_out++;
        peers->counters.bytes_out += FRAME_HEAD_SIZE + head.size + body.size;
    } else if (result == GW_LIMIT) {
        peers->counters.dropped_over_limit++;
    }
    return result;
}

void peers_send(struct peers *peers, uint64_t to, struct slice message, bool bulk)
{
    struct peer *peer = peers_find(peers, to);

    if (peer == NULL || peers_is_clone(peers) ||
        (peer->clones.instance == 0 && wire_is_acked(message)))
        return;
    const struct link *consensus = peer->links[PEER_CONSENSUS];
    size_t waiting = consensus == NULL ? 0 : link_queued_bytes(consensus);
    enum peer_class class = link_class_for(message.size, bulk, waiting);
    send_on(peers, peer->links[class], PEER_RAFT, slice_of("", 0), message);
}

enum result peers_forward(struct peers *peers, uint64_t to, uint64_t id,
                          struct slice payload)
{
    struct peer *peer = peers_find(peers, to);
    char head[8];

    if (peer == NULL)
        return GW_UNREACHABLE;
    peer->wanted_until_ms = loop_now_ms(peers->loop) + LINK_UNUSED_MS;
    peer->used_until_ms = peer->wanted_until_ms;
    if (peer->links[PEER_BULK] == NULL)
        return GW_UNREACHABLE;
    write_id(id, head);
    peers->counters.forwards_out++;
    return send_on(peers, peer->links[PEER_BULK], PEER_FORWARD, slice_of(head, sizeof head),
                   payload);
}

void peers_reply(struct peers *peers, uint64_t to, uint64_t id, struct slice payload)
{
    struct peer *peer = peers_find(peers, to);
    char head[8];

    write_id(id, head);
    if (peer != NULL)
        send_on(peers, peer->links[PEER_BULK], PEER_REPLY, slice_of(head, sizeof head),
                payload);
}

void peers_join_reply(struct peers *peers, uint64_t id, struct slice answer)
{
    list_each (&peers->strangers, item) {
        struct link *link = container_of(item, struct link, member_link);
        if (link->is_join && link->peer_id == id) {
            send_on(peers, link, PEER_JOIN, slice_of("", 0), answer);
            return;
        }
    }
}
