/* Finds peers that are not at their recorded address.
 *
 * A hint is an address to try once before the recorded one. Hints come from probes of
 * `peer.seeds`, from probes that arrive here, and from the address lists that connected
 * peers send. A hint proves nothing: every link is verified by the peer's certificate. Once
 * there is a leader, each node records its own address (node/control/core/node_status.c).
 */
#include "raft/transport/peers.h"

#include "base/unpack.h"
#include "raft/transport/peers_internal.h"

#include <stdio.h>

#define SEARCH_EVERY_MS 1000
#define SEEDS_EVERY_MS  2000

static bool is_missing(const struct peer *peer)
{
    return peer->links[PEER_CONSENSUS] == NULL || peer->links[PEER_BULK] == NULL;
}

void peers_hint(struct peer *peer, struct slice address)
{
    if (peer == NULL || !is_missing(peer) || address.size >= PEER_ADDRESS_SIZE ||
        slice_equal(address, slice_from_string(peer->address)))
        return;
    for (int class = 0; class < 2; class ++)
        snprintf(peer->hints[class], PEER_ADDRESS_SIZE, "%.*s", SLICE_ARG(address));
}

void peers_seeds(struct peers *peers, const struct slice *seeds, size_t count)
{
    peers->seed_count = count < PEER_SEEDS_MAX ? count : PEER_SEEDS_MAX;
    for (size_t i = 0; i < peers->seed_count; i++)
        snprintf(peers->seeds[i], PEER_ADDRESS_SIZE, "%.*s", SLICE_ARG(seeds[i]));
}

enum result peers_take_addresses(struct peers *peers, struct slice body)
{
    struct unpack_reader reader;
    size_t count;

    unpack_reader_init(&reader, body);
    if (!unpack_read_map(&reader, &count))
        return GW_MALFORMED;
    for (; count > 0; count--) {
        struct slice address;
        uint64_t id;

        if (!unpack_read_u64(&reader, &id) || !unpack_read_string(&reader, &address))
            return GW_MALFORMED;
        peers_hint(peers_find(peers, id), address);
    }
    return GW_OK;
}

/* Sends the addresses that the connected peers advertise to each of them. Without this, two
 * nodes that moved could both reach a third and never each other. In a large cluster, the
 * list has only peers that are not at their recorded address, so it is usually empty. */
static void share_addresses(struct peers *peers)
{
    struct link *links[PEER_MAX], *listed[CLUSTER_SMALL_MAX];
    struct buffer body;
    size_t count = 0, listed_count = 0;

    for (size_t i = 0; i < peers->slot_count; i++) {
        const struct peer *peer = &peers->items[i];
        struct link *link = peer->links[PEER_BULK];

        if (peer->id == 0 || link == NULL || !peers_keeps_links(peers, peer))
            continue;
        links[count++] = link;
        if (listed_count < CLUSTER_SMALL_MAX && /* more may not fit the frame */
            (!peers->is_large || strcmp(link->theirs.address, peer->address) != 0))
            listed[listed_count++] = link;
    }
    if (count < 2 || listed_count == 0)
        return;
    buffer_init(&body, PEER_ADDRESSES_BYTES);
    pack_map(&body, (uint32_t)listed_count);
    for (size_t i = 0; i < listed_count; i++) {
        pack_u64(&body, listed[i]->peer_id);
        pack_text(&body, slice_from_string(listed[i]->theirs.address));
    }
    for (size_t i = 0; i < count && !body.failed; i++)
        if (links[i]->theirs.instance != 0)
            link_send(links[i], PEER_ADDRESSES, slice_of("", 0), buffer_slice(&body));
    buffer_deinit(&body);
}

static bool misses_a_peer(const struct peers *peers)
{
    for (size_t i = 0; i < peers->slot_count; i++)
        if (peers->items[i].id != 0 && peers->items[i].is_known &&
            peers_keeps_links(peers, &peers->items[i]) && is_missing(&peers->items[i]))
            return true;
    return false;
}

/* An older version takes a probe for a new consensus link and closes the one in use. Any
 * seed may lead to that peer. */
static bool is_linked_to_older_version(const struct peers *peers)
{
    for (size_t i = 0; i < peers->slot_count; i++) {
        const struct link *link = peers->items[i].links[PEER_CONSENSUS];

        if (peers->items[i].id != 0 && link != NULL && link->theirs.instance == 0)
            return true;
    }
    return false;
}

void peers_search(struct peers *peers, uint64_t now_ms)
{
    if (now_ms - peers->searched_ms < SEARCH_EVERY_MS)
        return;
    peers->searched_ms = now_ms;
    share_addresses(peers);
    if (now_ms - peers->seeds_probed_ms < SEEDS_EVERY_MS || !misses_a_peer(peers) ||
        is_linked_to_older_version(peers))
        return;
    peers->seeds_probed_ms = now_ms;
    for (size_t i = 0; i < peers->seed_count; i++)
        if (strcmp(peers->seeds[i], peers->ours.address) != 0)
            peers_probe(peers, 0, peers->seeds[i]);
}
