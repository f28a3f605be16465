/* Distributes the status messages of the nodes.
 *
 * In a small cluster, every node sends its status to every other, once a second and on
 * change. So any node can report the last known state when there is no leader.
 *
 * In a large cluster, only the voters hear every node. A standby queries one voter each
 * second, taking them in turn. The query lists the statuses that the standby has, as a map
 * from node id to summary. The response has [id, age_ms, is_connected, status] for every
 * peer of the voter, with an empty status if the summary matches. So liveness and readiness
 * arrive within a second, and figures such as the load within REFRESH_ROUNDS seconds.
 *
 * A voter may be cut off from a peer that other voters hear. If its response leaves a
 * report stale, the standby queries the next voter at once, and each voter at most once a
 * round. */
#include "base/hash.h"
#include "base/unpack.h"
#include "raft/transport/peers_internal.h"

#define STATUS_EVERY_MS 1000
/* In a large cluster, the status that the owner rebuilds each second is sent when it is
 * new, which keeps the wall time in it accurate. */
#define LARGE_GAP_MS   900
#define LARGE_EVERY_MS 1500
#define QUERY_EVERY_MS 1000
#define REFRESH_ROUNDS 10
#define ENTRY_FIELDS   4
/* Statuses beyond this size wait for a later query. The rest of the frame is small. */
#define RESPONSE_STATUS_BYTES (PEER_STATUSES_BYTES / 2)

/* Whether a change of this key affects where traffic goes, and must spread at once. */
static bool is_urgent(struct slice key)
{
    static const char *const keys[] = {"ready", "halted",     "quarantined",
                                       "low",   "restarting", "drained"};

    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
        if (slice_equal(key, slice_from_string(keys[i])))
            return true;
    return false;
}

/* A hash of the urgent keys of a status. */
static uint32_t summary_of(struct slice status)
{
    struct unpack_reader reader;
    struct slice key;
    uint64_t hash = 0;
    size_t count;

    unpack_reader_init(&reader, status);
    if (status.size == 0 || !unpack_read_map(&reader, &count))
        return 0;
    for (; count > 0 && unpack_read_string(&reader, &key); count--) {
        const struct slice rest = reader.rest;

        if (!unpack_skip(&reader, NULL))
            break;
        if (is_urgent(key))
            hash =
                hash_stable_seeded(slice_sub(rest, 0, rest.size - reader.rest.size), hash);
    }
    return (uint32_t)hash;
}

/* ---- direct messages ---- */

void peers_status_send(struct peers *peers, struct peer *peer)
{
    if (peer->links[PEER_BULK] != NULL && peers->status.size > 0)
        link_send(peer->links[PEER_BULK], PEER_STATUS, slice_of("", 0),
                  buffer_slice(&peers->status));
}

static void broadcast(struct peers *peers, uint64_t now_ms)
{
    peers->status_sent_ms = now_ms;
    for (size_t i = 0; i < peers->slot_count; i++)
        if (peers->items[i].id != 0 && peers_keeps_links(peers, &peers->items[i]))
            peers_status_send(peers, &peers->items[i]);
}

void peers_status(struct peers *peers, struct slice status)
{
    const uint64_t now_ms = loop_now_ms(peers->loop);

    if (slice_equal(buffer_slice(&peers->status), status))
        return;
    const bool can_wait = peers->is_large &&
                          now_ms - peers->status_sent_ms < LARGE_GAP_MS &&
                          summary_of(status) == summary_of(buffer_slice(&peers->status));
    struct peer *leader = peers_find(peers, peers->leader);

    buffer_reset(&peers->status);
    buffer_append_slice(&peers->status, status);
    if (!can_wait)
        broadcast(peers, now_ms);
    else if (leader != NULL) /* it waits for the served revision */
        peers_status_send(peers, leader);
}

bool peers_status_store(struct peer *peer, struct slice status)
{
    if (slice_equal(buffer_slice(&peer->status), status))
        return false;
    buffer_reset(&peer->status);
    buffer_append_slice(&peer->status, status);
    peer->summary = summary_of(status);
    return true;
}

/* ---- queries ---- */

static bool is_heard_voter(const struct peer *peer, uint64_t now_ms)
{
    return peer->id != 0 && peer->is_voter && peer->links[PEER_BULK] != NULL &&
           now_ms - peer->links[PEER_BULK]->heard_ms < 2 * LINK_PING_MS;
}

static struct peer *next_voter(struct peers *peers, uint64_t now_ms)
{
    struct peer *voters[PEER_MAX];
    size_t count = 0;

    for (size_t i = 0; i < peers->slot_count; i++)
        if (is_heard_voter(&peers->items[i], now_ms))
            voters[count++] = &peers->items[i];
    if (peers->query_retries >= count)
        return NULL;
    /* The offset spreads the standbys over the voters. */
    const uint64_t offset = hash_stable_seeded(SLICE("voter"), peers->ours.id) >> 1;
    return voters[(offset + peers->query_round + peers->query_retries) % count];
}

static bool is_up_to_date(const struct peers *peers, size_t slot)
{
    const struct peer *peer = &peers->items[slot];

    return peer->id != 0 && peer->status.size > 0 &&
           (peer->is_voter || (slot + peers->query_round) % REFRESH_ROUNDS != 0);
}

static void send_query(struct peers *peers, struct peer *voter)
{
    struct buffer body;
    size_t count = 0;

    for (size_t i = 0; i < peers->slot_count; i++)
        count += is_up_to_date(peers, i);
    buffer_init(&body, 0);
    pack_map(&body, count);
    for (size_t i = 0; i < peers->slot_count; i++) {
        if (!is_up_to_date(peers, i))
            continue;
        pack_u64(&body, peers->items[i].id);
        pack_u64(&body, peers->items[i].summary);
    }
    if (!body.failed)
        link_send(voter->links[PEER_BULK], PEER_STATUS_QUERY, slice_of("", 0),
                  buffer_slice(&body));
    buffer_deinit(&body);
}

static void start_round(struct peers *peers, uint64_t now_ms)
{
    peers->query_round++;
    peers->query_retries = 0;
    struct peer *voter = next_voter(peers, now_ms);

    if (voter == NULL)
        return;
    peers->queried_ms = now_ms;
    send_query(peers, voter);
}

/* Whether a voter has reported the peer as connected, and that report has not expired. The
 * time until the next query is not silence of the peer. */
static bool has_live_report(const struct peer *peer, uint64_t now_ms)
{
    return peer->is_reported_connected &&
           now_ms - peer->reported_seen_ms < QUERY_EVERY_MS + LINK_SILENCE_MS;
}

/* A voter hears a connected peer every LINK_PING_MS. So a report that is a round old after
 * a response was not renewed by it. */
static bool has_stale_report(const struct peers *peers, uint64_t now_ms)
{
    for (size_t i = 0; i < peers->slot_count; i++) {
        const struct peer *peer = &peers->items[i];

        if (peer->id != 0 && !peers_keeps_links(peers, peer) &&
            has_live_report(peer, now_ms) &&
            now_ms - peer->reported_seen_ms >= QUERY_EVERY_MS)
            return true;
    }
    return false;
}

static void query_next_voter(struct peers *peers, uint64_t now_ms)
{
    peers->query_retries++;
    struct peer *voter = next_voter(peers, now_ms);

    if (voter != NULL)
        send_query(peers, voter);
}

static bool is_reported(const struct peer *peer)
{
    return peer->id != 0 && peer_seen_ms(peer) != 0;
}

static void pack_statuses(struct peers *peers, const bool *is_current, struct buffer *out)
{
    const uint64_t now_ms = loop_now_ms(peers->loop);
    size_t count = 0;

    for (size_t i = 0; i < peers->slot_count; i++)
        count += is_reported(&peers->items[i]);
    pack_array(out, count);
    /* A random start gives every status its turn if not all fit. */
    const size_t first = rng_below(&peers->rng, peers->slot_count);
    for (size_t i = 0; i < peers->slot_count; i++) {
        const size_t slot = (first + i) % peers->slot_count;
        const struct peer *peer = &peers->items[slot];

        if (!is_reported(peer))
            continue;
        const bool is_sent =
            !is_current[slot] && peer->status.size > 0 && out->size < RESPONSE_STATUS_BYTES;
        pack_array(out, ENTRY_FIELDS);
        pack_u64(out, peer->id);
        pack_u64(out, now_ms - peer_seen_ms(peer));
        pack_bool(out, peer_is_connected(peer));
        pack_bytes(out, is_sent ? buffer_slice(&peer->status) : SLICE(""));
    }
}

enum result peers_status_respond(struct peers *peers, struct link *link, struct slice query)
{
    bool is_current[PEER_MAX] = {false};
    struct unpack_reader reader;
    struct buffer body;
    size_t count;

    unpack_reader_init(&reader, query);
    if (!unpack_read_map(&reader, &count) || count > PEER_MAX)
        return GW_MALFORMED;
    for (; count > 0; count--) {
        uint64_t id, summary;

        if (!unpack_read_u64(&reader, &id) || !unpack_read_u64(&reader, &summary))
            return GW_MALFORMED;
        const struct peer *peer = peers_find(peers, id);
        if (peer != NULL)
            is_current[peer - peers->items] = peer->summary == summary;
    }
    if (link_queued_bytes(link) > LINK_QUEUE_BYTES) {
        peers->counters.dropped_over_limit++;
        return GW_OK;
    }
    buffer_init(&body, PEER_STATUSES_BYTES);
    pack_statuses(peers, is_current, &body);
    if (!body.failed)
        link_send(link, PEER_STATUSES, slice_of("", 0), buffer_slice(&body));
    buffer_deinit(&body);
    return GW_OK;
}

enum result peers_status_take(struct peers *peers, uint64_t from, struct slice body)
{
    const uint64_t now_ms = loop_now_ms(peers->loop);
    struct unpack in = unpack_init(body);

    for (uint32_t count = unpack_array_max(&in, PEER_MAX); count > 0; count--) {
        unpack_array(&in, ENTRY_FIELDS);
        struct peer *peer = peers_find(peers, unpack_u64(&in));
        const uint64_t age_ms = unpack_u64(&in);
        const bool is_connected = unpack_bool(&in);
        const struct slice status = unpack_bytes(&in, PEER_STATUS_BYTES);

        if (in.failed)
            break;
        /* A voter that has lost a peer does not override one that heard it later. */
        if (peer == NULL || peers_keeps_links(peers, peer) || age_ms >= now_ms ||
            now_ms - age_ms + LINK_PING_MS < peer->reported_seen_ms)
            continue;
        if (now_ms - age_ms > peer->reported_seen_ms)
            peer->reported_seen_ms = now_ms - age_ms;
        peer->is_reported_connected = is_connected;
        if (status.size > 0)
            peers_status_store(peer, status);
    }
    if (!unpack_done(&in))
        return GW_MALFORMED;
    if (has_stale_report(peers, now_ms))
        query_next_voter(peers, now_ms);
    peers->events->on_status(peers->owner, from);
    return GW_OK;
}

struct peer_liveness peers_liveness(const struct peers *peers, const struct peer *peer)
{
    struct peer_liveness liveness = {.is_connected = peer_is_connected(peer),
                                     .is_indirect = !peers_keeps_links(peers, peer),
                                     .seen_ms = peer_seen_ms(peer)};

    /* After a promotion, or when the cluster becomes small, the links take time to open.
     * The last report counts until then, or until it expires. */
    if (!liveness.is_indirect && liveness.is_connected)
        return liveness;
    const uint64_t now_ms = loop_now_ms(peers->loop);
    uint64_t seen_ms = peer->reported_seen_ms;
    if (peer->is_reported_connected)
        seen_ms = seen_ms + QUERY_EVERY_MS < now_ms ? seen_ms + QUERY_EVERY_MS : now_ms;
    if (has_live_report(peer, now_ms))
        liveness.is_connected = liveness.is_indirect = true;
    if (seen_ms > liveness.seen_ms)
        liveness.seen_ms = seen_ms;
    return liveness;
}

void peers_status_tick(struct peers *peers, uint64_t now_ms)
{
    if (now_ms - peers->status_sent_ms >=
        (peers->is_large ? LARGE_EVERY_MS : STATUS_EVERY_MS))
        broadcast(peers, now_ms);
    if (peers->is_large && !peers->is_voter && now_ms - peers->queried_ms >= QUERY_EVERY_MS)
        start_round(peers, now_ms);
}
