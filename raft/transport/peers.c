/* Manages the peer connections; peers_frame.c handles their frames. Peers are found by a
 * linear search, because there are at most PEER_MAX and a frame costs far more. */
#include "raft/transport/peers.h"

#include "base/hash.h"
#include "base/log.h"
#include "base/time.h"
#include "raft/transport/peers_internal.h"

#include <unistd.h>

#define UNIDENTIFIED_MAX 128
#define BACKOFF_FIRST_MS 50
#define FAILURE_SHOWN_MS 10000 /* covers several redials */
#define HIGHER_WAITS_MS  300
#define FRESH_MS         1000
#define LOG_REPEAT_MS    60000

struct peer *peers_find(struct peers *peers, uint64_t id)
{
    for (size_t i = 0; i < peers->slot_count; i++) {
        if (peers->items[i].id == id && id != 0)
            return &peers->items[i];
    }
    return NULL;
}

static struct peer *peer_make(struct peers *peers, uint64_t id)
{
    struct peer *peer = peers_find(peers, id);

    if (peer != NULL)
        return peer;
    for (size_t i = 0; i < PEER_MAX; i++) {
        peer = &peers->items[i];
        if (peer->id != 0)
            continue;
        if (i >= peers->slot_count)
            peers->slot_count = i + 1;
        memset(peer, 0, sizeof *peer);
        buffer_init(&peer->status, PEER_STATUS_BYTES);
        peer->id = id;
        for (int class = 0; class < 2; class ++) {
            peer->backoff_ms[class] = BACKOFF_FIRST_MS;
            peer->redial_ms[class] =
                loop_now_ms(peers->loop) + (peers->ours.id < id ? 0 : HIGHER_WAITS_MS);
        }
        return peer;
    }
    return NULL;
}

bool peer_is_connected(const struct peer *peer)
{
    return peer->links[PEER_CONSENSUS] != NULL;
}

uint64_t peer_seen_ms(const struct peer *peer)
{
    uint64_t seen_ms = peer->seen_ms;

    for (int class = 0; class < 2; class ++) {
        const struct link *link = peer->links[class];
        if (link != NULL && link->heard_ms > seen_ms)
            seen_ms = link->heard_ms;
    }
    return seen_ms;
}

static uint64_t dialler(const struct link *link)
{
    return link->is_dialled ? link->ours.id : link->theirs.id;
}

/* Whether `standing` is kept when `link` arrives. A silent one is not: its peer
 * has most likely restarted and knows nothing of it. */
static bool prefers_existing(const struct link *standing, const struct link *link,
                             uint64_t now_ms)
{
    return dialler(standing) < dialler(link) && now_ms - standing->heard_ms < FRESH_MS;
}

/* Call before closing the link. A removed node may have missed the commit of its removal,
 * and no longer receives the log. A version that does not know the frame closes the link,
 * which happens anyway. */
static void send_removed(struct link *link)
{
    link_send(link, PEER_REMOVED, slice_of("", 0), slice_of("", 0));
}

static unsigned cuts_of(const struct peers *peers, uint64_t id)
{
    return fault_cuts_of(peers->cuts, peers->cut_count, id, time_monotonic_ms());
}

bool peers_is_clone(const struct peers *peers)
{
    return loop_now_ms(peers->loop) < peers->clone_until_ms;
}

/* Keeps all links to one process, if several use the peer's identity (raft/rules/clones.h).
 */
static enum result admit_instance(struct peers *peers, struct peer *peer, struct link *link,
                                  struct error *err)
{
    const struct clones_hello hello = {
        .instance = link->theirs.instance,
        .is_at_recorded_address =
            link->is_dialled && strcmp(link->address, peer->address) == 0,
        .has_link = peer->links[PEER_CONSENSUS] != NULL || peer->links[PEER_BULK] != NULL,
        .heard_ms = peer_seen_ms(peer)};
    const enum clones_decision decision =
        clones_decide(&peer->clones, &hello, loop_now_ms(peers->loop));

    for (int class = 0; decision == CLONES_REPLACE && class < 2; class ++)
        if (peer->links[class] != NULL)
            link_close(peer->links[class], GW_CLOSED,
                       "another process took over the peer's identity");
    if (decision == CLONES_SAME || decision == CLONES_REPLACE)
        return GW_OK;
    if (!peer->clones.is_at_recorded_address)
        peers_probe(peers, peer->id, peer->address);
    if (decision == CLONES_WAIT)
        return error_set(err, GW_CONFLICT, "the previous process is still connected");
    memcpy(peer->clone_address, link->theirs.address, sizeof peer->clone_address);
    link_send(link, PEER_CLONE, slice_of("", 0), slice_of("", 0));
    return error_set(err, GW_FORBIDDEN,
                     "the process at '%s' is a clone of node '%s', which is running; next: "
                     "stop the copy",
                     link->theirs.address, link->theirs.name);
}

static enum result end_probe(struct peers *peers, struct peer *peer, struct link *link,
                             struct error *err)
{
    if (link->is_dialled && strcmp(link->address, peer->address) == 0)
        admit_instance(peers, peer, link, err); /* never refused at this address */
    peers_hint(peer,
               slice_from_string(link->is_dialled ? link->address : link->theirs.address));
    return error_set(err, GW_CLOSED, "the probe is complete");
}

static enum result on_hello(struct link *link, const struct hello *hello, void *owner,
                            struct error *err)
{
    struct peers *peers = owner;
    struct peer *peer = peers_find(peers, hello->id);
    enum peer_class class = hello->class;

    if (peers->has_nodes && (peer == NULL || !peer->is_known) &&
        hello->id <= peers->nodes_visible) {
        peers->counters.links_refused++;
        send_removed(link);
        return error_set(err, GW_FORBIDDEN, "node %llu was removed from the cluster",
                         (unsigned long long)hello->id);
    }
    if (cuts_of(peers, hello->id) != 0)
        return error_set(err, GW_CLOSED, "cut by a fault point");
    if (peer == NULL)
        peer = peer_make(peers, hello->id);
    if (peer == NULL)
        return error_set(err, GW_LIMIT, "more than %d peers", PEER_MAX);

    if (link->ours.is_probe || hello->is_probe)
        return end_probe(peers, peer, link, err);
    if (admit_instance(peers, peer, link, err) != GW_OK)
        return err->code;

    struct link *standing = peer->links[class];
    if (standing != NULL && !standing->is_closing &&
        prefers_existing(standing, link, loop_now_ms(peers->loop)))
        return error_set(err, GW_CONFLICT, "a connection to this peer already exists");
    if (standing != NULL)
        link_close(standing, GW_CLOSED, "replaced by a newer connection");

    if (peer->dialling[class] == link)
        peer->dialling[class] = NULL;
    list_remove(&link->member_link);
    if (!link->is_dialled)
        peers->unidentified_count--;
    peer->links[class] = link;
    peer->handshake_failure_until_ms = 0;
    peer->backoff_ms[class] = BACKOFF_FIRST_MS;
    if (peer->address[0] == '\0' && hello->address[0] != '\0')
        memcpy(peer->address, hello->address, sizeof peer->address);
    peers->counters.links_opened++;
    log_event(LOG_DEBUG, "peers", "link open", LOG_U64("peer", peer->id),
              LOG_U64("class", class), LOG_MESSAGE("a peer connection was established"));
    if (class == PEER_BULK)
        peers_status_send(peers, peer);
    peers->events->on_link(peers->owner, peer->id, class, true);
    return GW_OK;
}

static void schedule_redial(struct peers *peers, struct peer *peer, int class)
{
    uint32_t backoff = peer->backoff_ms[class];

    peer->redial_ms[class] =
        loop_now_ms(peers->loop) + backoff / 2 + rng_below(&peers->rng, backoff / 2 + 1);
    if (peers->ours.id > peer->id)
        peer->redial_ms[class] += HIGHER_WAITS_MS;
    peer->backoff_ms[class] = backoff * 2 > BACKOFF_MAX_MS ? BACKOFF_MAX_MS : backoff * 2;
}

/* Rate limit for the log: each distinct message is logged at most once a minute. */
static bool is_news(struct peers *peers, const struct error *why)
{
    uint64_t hash = hash_stable(slice_from_string(why->text));
    uint64_t now_ms = loop_now_ms(peers->loop);
    size_t oldest = 0;

    for (size_t i = 0; i < PEERS_LOGGED_MAX; i++) {
        if (peers->told[i].hash == hash && now_ms - peers->told[i].at_ms < LOG_REPEAT_MS &&
            peers->told[i].at_ms != 0)
            return false;
        if (peers->told[i].at_ms < peers->told[oldest].at_ms)
            oldest = i;
    }
    peers->told[oldest].hash = hash;
    peers->told[oldest].at_ms = now_ms;
    return true;
}

/* Whether the error deserves a warning in the log. */
static bool is_worth_logging(const struct error *why)
{
    return why->code == GW_FORBIDDEN || why->code == GW_FOREIGN || why->code == GW_NEWER ||
           why->code == GW_MALFORMED || why->code == GW_UNAUTHORISED;
}

static void on_closed(struct link *link, const struct error *why, void *owner)
{
    struct peers *peers = owner;
    struct peer *peer = link->is_join ? NULL : peers_find(peers, link->peer_id);
    int class = link->ours.class;

    peers->link_count--;
    if (list_is_linked(&link->member_link)) {
        list_remove(&link->member_link);
        if (!link->is_dialled)
            peers->unidentified_count--;
    }
    /* An accepted connection that never identified itself: its TLS failed, or it was
     * silent. */
    bool is_unidentified = !link->is_dialled && link->theirs.id == 0;
    if (why->code == GW_MALFORMED)
        peers->counters.malformed++;
    else if (is_worth_logging(why) || (is_unidentified && why->code != GW_CLOSED))
        peers->counters.links_refused++;
    if (is_worth_logging(why) && is_news(peers, why))
        log_event(LOG_WARN, "peers", "link refused", LOG_U64("peer", link->peer_id),
                  LOG_STR("why", why->text), LOG_MESSAGE("a peer connection was rejected"));
    if (peer == NULL)
        return;
    if (peer->dialling[class] == link) {
        peer->dialling[class] = NULL;
        schedule_redial(peers, peer, class);
        if (why->code == GW_UNAUTHORISED) {
            snprintf(peer->handshake_failure, sizeof peer->handshake_failure, "%.*s",
                     PEER_FAILURE_SIZE - 1, why->text);
            peer->handshake_failure_until_ms = loop_now_ms(peers->loop) + FAILURE_SHOWN_MS;
        }
    }
    if (peer->links[class] == link) {
        peer->links[class] = NULL;
        if (link->heard_ms > peer->seen_ms)
            peer->seen_ms = link->heard_ms;
        schedule_redial(peers, peer, class);
        log_event(LOG_INFO, "peers", "link closed", LOG_U64("peer", peer->id),
                  LOG_U64("class", class), LOG_STR("why", why->text),
                  LOG_MESSAGE("a peer connection was closed"));
        if (!peers->is_closing)
            peers->events->on_link(peers->owner, peer->id, (enum peer_class) class, false);
    }
}

static const struct link_events link_events = {
    .on_hello = on_hello,
    .on_frame = peers_on_frame,
    .on_closed = on_closed,
};

/* Closing takes a loop iteration or two, so some links may be closing already.
 */
static void evict_unidentified(struct peers *peers)
{
    list_each (&peers->strangers, item) {
        struct link *link = container_of(item, struct link, member_link);
        if (link->is_closing)
            continue;
        peers->counters.links_refused++;
        link_close(link, GW_LIMIT, "too many connections without a hello");
        return;
    }
}

static void accept_unidentified(struct peers *peers, int fd)
{
    struct link *link;
    struct error err = ERROR_NONE;

    /* Evict the oldest, because a real peer sends its hello at once. */
    if (peers->unidentified_count >= UNIDENTIFIED_MAX)
        evict_unidentified(peers);
    if (peers->unidentified_count >= 2 * UNIDENTIFIED_MAX) {
        peers->counters.links_refused++;
        close(fd);
        return;
    }
    if (link_accept(peers->loop, fd, peers->server, &peers->ours, &link_events, peers,
                    &link, &err) != GW_OK)
        return;
    peers->link_count++;
    peers->unidentified_count++;
    list_append(&peers->strangers, &link->member_link);
}

static void accept_waiting(struct peers *peers)
{
    int fd;

    while ((!peers->is_large || peers->accept_count < PEERS_HANDSHAKES_PER_TICK) &&
           (fd = accept_queue_take(&peers->accepted, loop_now_ms(peers->loop))) >= 0) {
        peers->accept_count++;
        accept_unidentified(peers, fd);
    }
}

static void on_known(void *owner, int fd, bool is_relay)
{
    struct peers *peers = owner;

    if (is_relay) {
        peers->events->on_relay(peers->owner, fd);
        return;
    }
    accept_queue_add(&peers->accepted, fd, loop_now_ms(peers->loop));
    accept_waiting(peers);
}

static void on_accepted(struct listener *listener, int fd, void *owner)
{
    struct peers *peers = owner;

    (void)listener;
    if (peers->events->on_relay == NULL)
        on_known(peers, fd, false);
    else
        alpn_mux_take(&peers->alpn_mux, fd);
}

enum result peers_open(struct peers *peers, struct loop *loop, int fd,
                       struct tls_context *server, struct tls_context *client,
                       const struct hello *ours, const struct peers_events *events,
                       void *owner, struct error *err)
{
    memset(peers, 0, sizeof *peers);
    peers->loop = loop;
    peers->server = tls_context_ref(server);
    peers->client = tls_context_ref(client);
    peers->ours = *ours;
    peers->events = events;
    peers->owner = owner;
    rng_init_random(&peers->rng);
    list_init(&peers->strangers);
    buffer_init(&peers->status, PEER_STATUS_BYTES);
    alpn_mux_init(&peers->alpn_mux, loop, TLS_RELAY, on_known, peers);
    return listener_open(&peers->listener, loop->uv, fd, on_accepted, peers, err);
}

void peers_close(struct peers *peers)
{
    peers->is_closing = true;
    listener_close(&peers->listener, NULL);
    alpn_mux_close(&peers->alpn_mux);
    accept_queue_clear(&peers->accepted);
    list_each (&peers->strangers, link)
        link_close(container_of(link, struct link, member_link), GW_CLOSED,
                   "this node is shutting down");
    for (size_t i = 0; i < peers->slot_count; i++) {
        for (int class = 0; class < 2; class ++) {
            if (peers->items[i].links[class] != NULL)
                link_close(peers->items[i].links[class], GW_CLOSED,
                           "this node is shutting down");
            if (peers->items[i].dialling[class] != NULL)
                link_close(peers->items[i].dialling[class], GW_CLOSED,
                           "this node is shutting down");
        }
    }
}

bool peers_is_closed(const struct peers *peers)
{
    return peers->link_count == 0;
}

void peers_deinit(struct peers *peers)
{
    for (size_t i = 0; i < peers->slot_count; i++) {
        if (peers->items[i].id != 0)
            buffer_deinit(&peers->items[i].status);
    }
    buffer_deinit(&peers->status);
    tls_context_unref(peers->server);
    tls_context_unref(peers->client);
}

static void dial(struct peers *peers, struct peer *peer, int class)
{
    struct hello ours = peers->ours;
    struct error err = ERROR_NONE;
    struct link *link;

    ours.class = (enum peer_class) class;
    const char *address =
        peer->hints[class][0] != '\0' ? peer->hints[class] : peer->address;
    enum result result = link_dial(peers->loop, slice_from_string(address), peer->id,
                                   peers->client, &ours, &link_events, peers, &link, &err);
    peer->hints[class][0] = '\0';
    if (result != GW_OK) {
        schedule_redial(peers, peer, class);
        return;
    }
    peers->link_count++;
    peer->dialling[class] = link;
}

static void dial_once(struct peers *peers, uint64_t id, const char *address, bool is_probe)
{
    struct hello ours = peers->ours;
    struct error err = ERROR_NONE;
    struct link *link;

    if (peers->is_closing)
        return;
    ours.class = PEER_CONSENSUS;
    ours.is_probe = is_probe;
    if (link_dial(peers->loop, slice_from_string(address), id, peers->client, &ours,
                  &link_events, peers, &link, &err) != GW_OK)
        return;
    peers->link_count++;
    list_append(&peers->strangers, &link->member_link);
}

void peers_greet(struct peers *peers, uint64_t id, const char *address)
{
    dial_once(peers, id, address, false);
}

void peers_probe(struct peers *peers, uint64_t id, const char *address)
{
    dial_once(peers, id, address, true);
}

/* Whether the peer was removed from the cluster and has no links left. */
static bool is_forgotten(const struct peers *peers, const struct peer *peer)
{
    return peers->has_nodes && !peer->is_known && peer->id <= peers->nodes_visible &&
           peer->links[0] == NULL && peer->links[1] == NULL && peer->dialling[0] == NULL &&
           peer->dialling[1] == NULL;
}

static bool may_dial(struct peers *peers, const struct peer *peer)
{
    if (!peers->is_large || peer->is_voter)
        return true;
    if (peers->dial_count == PEERS_HANDSHAKES_PER_TICK)
        return false;
    peers->dial_count++;
    peers->first_slot = (size_t)(peer - peers->items);
    return true;
}

/* Only the node that dialled a link closes it as unused. If the peer still needs the link,
 * because it knows other voters, it dials one of its own, and that one stays. */
static void maintain_links(struct peers *peers, struct peer *peer, uint64_t now_ms)
{
    const bool is_kept = peers_keeps_links(peers, peer);
    const unsigned cuts = cuts_of(peers, peer->id);

    if (is_kept)
        peer->used_until_ms = now_ms + LINK_UNUSED_MS;
    for (int class = 0; class < 2; class ++) {
        struct link *link = peer->links[class];
        const bool is_wanted =
            is_kept || (class == PEER_BULK && now_ms < peer->wanted_until_ms);

        if (link != NULL) {
            link->mutes = cuts;
            if (link->is_dialled && now_ms >= peer->used_until_ms)
                link_close(link, GW_CLOSED, "the connection is not in use");
        } else if (is_wanted && cuts == 0 && peer->dialling[class] == NULL &&
                   peer->address[0] != '\0' && now_ms >= peer->redial_ms[class] &&
                   may_dial(peers, peer)) {
            dial(peers, peer, class);
        }
    }
}

void peers_tick(struct peers *peers, uint64_t now_ms)
{
    if (peers->is_closing)
        return;
    peers->dial_count = peers->accept_count = 0;
    accept_waiting(peers);
    for (size_t i = 0, first = peers->first_slot; i < peers->slot_count; i++) {
        struct peer *peer = &peers->items[(first + i) % peers->slot_count];
        if (peer->id == 0 || peer->id == peers->ours.id)
            continue;
        if (is_forgotten(peers, peer)) {
            buffer_deinit(&peer->status);
            peer->id = 0;
            continue;
        }
        maintain_links(peers, peer, now_ms);
    }
    peers_status_tick(peers, now_ms);
    peers_search(peers, now_ms);
}

void peers_cut(struct peers *peers, const struct fault_cut *cuts, size_t count)
{
    memcpy(peers->cuts, cuts, count * sizeof *cuts);
    peers->cut_count = count;
    peers_tick(peers, loop_now_ms(peers->loop));
}

void peers_roles(struct peers *peers, const struct replica_view *view)
{
    peers->leader = view->leader;
    peers->is_voter = view->leader == peers->ours.id;
    for (size_t i = 0; i < peers->slot_count; i++)
        peers->items[i].is_voter = peers->items[i].id == view->leader;
    for (unsigned i = 0; i < view->server_count; i++) {
        if (view->servers[i].role != REPLICA_VOTER)
            continue;
        struct peer *peer = peers_find(peers, view->servers[i].id);
        if (peer != NULL)
            peer->is_voter = true;
        peers->is_voter |= view->servers[i].id == peers->ours.id;
    }
}

void peers_credentials(struct peers *peers, struct tls_context *server,
                       struct tls_context *client)
{
    if (peers->is_closing)
        return;
    tls_context_unref(peers->server);
    tls_context_unref(peers->client);
    peers->server = tls_context_ref(server);
    peers->client = tls_context_ref(client);
}

static void forget(struct peers *peers, struct peer *peer)
{
    for (int class = 0; class < 2; class ++) {
        if (peer->links[class] != NULL) {
            send_removed(peer->links[class]);
            link_close(peer->links[class], GW_FORBIDDEN, "the node was removed");
        }
        if (peer->dialling[class] != NULL)
            link_close(peer->dialling[class], GW_FORBIDDEN, "the node was removed");
    }
    peer->address[0] = '\0';
    (void)peers;
}

void peers_nodes(struct peers *peers, const struct member_node *nodes, size_t count,
                 uint64_t visible)
{
    for (size_t i = 0; i < peers->slot_count; i++)
        peers->items[i].is_known = false;
    for (size_t i = 0; i < count; i++) {
        if (nodes[i].id == peers->ours.id)
            continue;
        struct peer *peer = peer_make(peers, nodes[i].id);
        if (peer == NULL)
            continue;
        peer->is_known = true;
        if (strcmp(peer->address, nodes[i].address) != 0) {
            memcpy(peer->address, nodes[i].address, sizeof peer->address);
            peer->redial_ms[0] = peer->redial_ms[1] = 0;
        }
    }
    peers->has_nodes = count > 0;
    peers->is_large = count > CLUSTER_SMALL_MAX;
    peers->nodes_visible = visible;
    for (size_t i = 0; i < peers->slot_count; i++) {
        struct peer *peer = &peers->items[i];
        if (peer->id != 0 && !peer->is_known && peer->id <= visible && peers->has_nodes)
            forget(peers, peer);
    }
    peers_tick(peers, loop_now_ms(peers->loop));
}
