/* A peer that reorders or repeats its own frames. TLS prevents replay by anyone else, so
 * this is a member with a valid certificate. Node 1 listens, and node 2 is a bare link. */
#include "raft/transport/peers.h"

#include "base/unpack.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "tests/unit/net/fixture.h"

static struct cast cast;
static uv_loop_t uv;
static struct loop loop;
static struct peers peers;      /* node 1 */
static struct link *visitor;    /* node 2 */
static bool is_closed, is_said; /* the visitor's link; its hello was answered */
static bool is_first_closed;    /* one that the visitor had before */
static char where[ADDRESS_TEXT_SIZE];
static struct hello theirs;
static EVP_PKEY *key;
static X509 *certificate;

/* What node 1 made of it. */
static size_t messages, statuses, forwards, joins;
/* What node 2 was told. */
static size_t removals, status_responses, status_response_size;
static size_t queries[5]; /* by the id of the node that received them */

/* ---- node 1's owner ---- */

static enum result on_message(void *owner, uint64_t from, struct slice message)
{
    (void)owner;
    assert_int_equal(from, 2);
    assert_true(slice_equal(message, SLICE("message")));
    messages++;
    return GW_OK;
}

static void on_forward(void *owner, uint64_t from, uint64_t id, struct slice payload)
{
    (void)owner, (void)from, (void)id, (void)payload;
    forwards++;
}

static void on_reply(void *owner, uint64_t from, uint64_t id, struct slice payload)
{
    (void)owner, (void)from, (void)id, (void)payload;
}

static void on_status(void *owner, uint64_t from)
{
    (void)owner, (void)from;
    statuses++;
}

static void on_join(void *owner, uint64_t id, struct slice request)
{
    (void)owner, (void)id, (void)request;
    joins++;
}

static void on_link(void *owner, uint64_t peer, enum peer_class class, bool up)
{
    (void)owner, (void)peer, (void)class, (void)up;
}

static const struct peers_events events = {on_message, on_forward, on_reply,
                                           on_status,  on_join,    on_link};

/* ---- node 2 ---- */

static enum result on_hello(struct link *link, const struct hello *hello, void *owner,
                            struct error *err)
{
    (void)link, (void)hello, (void)owner, (void)err;
    is_said = true;
    return GW_OK;
}

static enum result on_frame(struct link *link, uint8_t type, struct slice body, void *owner)
{
    (void)owner;
    queries[link->ours.id] += type == PEER_STATUS_QUERY;
    removals += type == PEER_REMOVED;
    if (type == PEER_STATUSES) {
        status_responses++;
        status_response_size = body.size;
    }
    return GW_OK;
}

static void on_closed(struct link *link, const struct error *why, void *owner)
{
    (void)why, (void)owner;
    if (link != visitor) {
        is_first_closed = true;
        return;
    }
    visitor = NULL;
    is_closed = true;
}

static const struct link_events visitor_events = {on_hello, on_frame, on_closed};

static struct hello hello_of(uint64_t id)
{
    struct hello hello = {
        .protocol = PEER_PROTOCOL, .format = 2, .stored = 2, .epoch = 1, .id = id};

    memcpy(hello.cluster_id, cast.cluster_id, sizeof hello.cluster_id);
    snprintf(hello.name, sizeof hello.name, "node-%u", (unsigned)id);
    return hello;
}

static struct tls_self self_of(X509 *own, EVP_PKEY *own_key)
{
    return (struct tls_self){
        .certificate = own, .key = own_key, .ca = cast.ca, .cluster_id = cast.cluster_id};
}

static int set_up(void **state)
{
    struct tls_context *server, *client;
    struct tls_self self = self_of(cast.node, cast.node_key);
    struct hello ours = hello_of(1);
    struct error err;

    (void)state;
    messages = statuses = forwards = joins = removals = status_responses = 0;
    is_closed = is_said = is_first_closed = false;
    memset(queries, 0, sizeof queries);
    theirs = hello_of(2);
    uv_loop_init(&uv);
    assert_int_equal(loop_open(&loop, &uv, &err), GW_OK);
    assert_int_equal(tls_context_peer_server(&self, &server, &err), GW_OK);
    assert_int_equal(tls_context_peer_client(&self, &client, &err), GW_OK);
    assert_int_equal(peers_open(&peers, &loop, cast_listen(where), server, client, &ours,
                                &events, NULL, &err),
                     GW_OK);
    tls_context_unref(server);
    tls_context_unref(client);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    if (visitor != NULL)
        link_close(visitor, GW_CLOSED, "the test is over");
    peers_close(&peers);
    cast_until(&uv, visitor == NULL && peers_is_closed(&peers));
    loop_close(&loop, NULL, NULL);
    while (uv_loop_close(&uv) != 0)
        uv_run(&uv, UV_RUN_ONCE);
    peers_deinit(&peers);
    return 0;
}

/* Dials as node 2, through TLS; the link says its hello by itself. */
static void dial(enum peer_class class)
{
    struct tls_self self = self_of(certificate, key);
    struct tls_context *tls;
    struct error err;

    theirs.class = class;
    is_closed = is_said = false;
    assert_int_equal(tls_context_peer_client(&self, &tls, &err), GW_OK);
    assert_int_equal(link_dial(&loop, slice_from_string(where), 1, tls, &theirs,
                               &visitor_events, NULL, &visitor, &err),
                     GW_OK);
    tls_context_unref(tls);
}

static void open_link(enum peer_class class)
{
    dial(class);
    cast_until(&uv, is_said);
}

static void say(enum peer_frame type, struct slice body)
{
    assert_int_equal(link_send(visitor, type, slice_of("", 0), body), GW_OK);
}

static void say_hello_again(void)
{
    struct buffer body;

    buffer_init(&body, 4096);
    assert_true(hello_encode(&theirs, &body));
    say(PEER_HELLO, buffer_slice(&body));
    buffer_deinit(&body);
}

static bool is_linked(void)
{
    struct peer *peer = peers_find(&peers, 2);

    return peer != NULL &&
           (peer->links[PEER_CONSENSUS] != NULL || peer->links[PEER_BULK] != NULL);
}

/* ---- scenarios ---- */

static void a_second_hello_ends_the_link(void **state)
{
    (void)state;
    for (int class = 0; class < 2; class ++) {
        uint64_t before = peers.counters.malformed;
        open_link((enum peer_class) class);
        say_hello_again();
        cast_until(&uv, is_closed && !is_linked());
        assert_int_equal(peers.counters.malformed, before + 1);
    }
}

static void what_follows_a_second_hello_is_not_heard(void **state)
{
    (void)state;
    open_link(PEER_CONSENSUS);
    say(PEER_RAFT, SLICE("message"));
    say_hello_again();
    say(PEER_STATUS, SLICE("status"));
    say(PEER_RAFT, SLICE("message"));
    cast_until(&uv, is_closed && !is_linked());
    assert_int_equal(messages, 1);
    assert_int_equal(statuses, 0);
    assert_int_equal(peers.counters.malformed, 1);
}

static void on_raw_open(struct stream *stream, void *owner)
{
    (void)stream, (void)owner;
    is_said = true;
}

static void on_raw_data(struct stream *stream, struct slice data, void *owner)
{
    (void)stream, (void)data, (void)owner;
}

static void on_raw_end(struct stream *stream, void *owner)
{
    (void)stream, (void)owner;
    is_closed = true;
}

static void on_raw_error(struct stream *stream, const struct error *err, void *owner)
{
    (void)stream, (void)err, (void)owner;
    is_closed = true;
}

static void on_raw_closed(void *owner)
{
    *(bool *)owner = true;
}

static const struct stream_events raw_events = {.on_open = on_raw_open,
                                                .on_data = on_raw_data,
                                                .on_end = on_raw_end,
                                                .on_error = on_raw_error};

/* The rest of an older link's frames, without the hello that they came after. */
static void frames_of_an_older_link_are_nothing_on_a_new_one(void **state)
{
    struct tls_self self = self_of(certificate, key);
    struct tls_expect expect = {.kind = IDENTITY_NODE, .node_id = 1};
    struct stream_options options = {.expect = &expect};
    struct frame_writer writer;
    struct stream *stream;
    bool is_gone = false;
    struct error err;

    (void)state;
    assert_int_equal(tls_context_peer_client(&self, &options.tls, &err), GW_OK);
    assert_int_equal(stream_connect(&uv, slice_from_string(where), &options, &raw_events,
                                    &is_gone, &stream, &err),
                     GW_OK);
    tls_context_unref(options.tls);
    cast_until(&uv, is_said);
    frame_writer_init(&writer, stream, 0);
    buffer_append_slice(frame_begin(&writer, PEER_RAFT), SLICE("message"));
    assert_int_equal(frame_end(&writer), GW_OK);
    cast_until(&uv, is_closed && peers.link_count == 0);
    assert_int_equal(messages, 0);
    assert_null(peers_find(&peers, 2));
    assert_int_equal(peers.counters.malformed, 1);
    stream_close(stream, on_raw_closed);
    cast_until(&uv, is_gone);
    frame_writer_deinit(&writer);
}

/* A status is what it was; a message is Raft's to bear, which takes any of them any
 * number of times (replica_receive_test.c; the simulator doubles them all the time). */
static void what_is_said_twice_is_as_good_as_once(void **state)
{
    (void)state;
    open_link(PEER_CONSENSUS);
    for (int i = 0; i < 2; i++) {
        say(PEER_STATUS, SLICE("status"));
        say(PEER_RAFT, SLICE("message"));
    }
    cast_until(&uv, messages == 2);
    assert_int_equal(statuses, 1);
    assert_true(is_linked());
    assert_false(is_closed);
    assert_int_equal(peers.counters.malformed, 0);
}

/* The whole of it again, on a link of its own: that one takes the place of the first. */
static void a_link_once_more_leaves_one(void **state)
{
    (void)state;
    open_link(PEER_CONSENSUS);
    struct link *first = visitor;
    open_link(PEER_CONSENSUS);
    assert_ptr_not_equal(first, visitor);
    say(PEER_RAFT, SLICE("message"));
    cast_until(&uv, messages == 1 && is_first_closed && peers.link_count == 1);
    assert_true(is_linked());
    assert_false(is_closed);
}

/* A forward of the bulk link, on the one for consensus. */
static void a_frame_on_the_other_link_ends_it(void **state)
{
    (void)state;
    open_link(PEER_CONSENSUS);
    say(PEER_FORWARD, SLICE("12345678payload"));
    cast_until(&uv, is_closed && !is_linked());
    assert_int_equal(forwards, 0);
    assert_int_equal(peers.counters.malformed, 1);
}

/* A joiner has one frame: its answer is all there is after it. */
static void a_join_is_asked_for_once(void **state)
{
    struct tls_context *tls;
    struct error err;
    uint8_t pin[CERTIFICATE_SHA256_SIZE];

    (void)state;
    certificate_sha256(cast.ca, pin);
    assert_int_equal(tls_context_join_client(pin, &tls, &err), GW_OK);
    assert_int_equal(link_dial(&loop, slice_from_string(where), 1, tls, &theirs,
                               &visitor_events, NULL, &visitor, &err),
                     GW_OK);
    tls_context_unref(tls);
    cast_until(&uv, visitor->is_join);
    say(PEER_JOIN, SLICE("request"));
    cast_until(&uv, joins == 1);
    say(PEER_JOIN, SLICE("request"));
    cast_until(&uv, is_closed);
    assert_int_equal(joins, 1);
    assert_int_equal(peers.counters.malformed, 1);
}

/* The entry that removes it may never be committed where it is: its links are cut as soon
 * as the others know. */
static void a_removed_peer_is_notified(void **state)
{
    static const struct member_node both[] = {{.id = 1}, {.id = 2}};
    (void)state;
    peers_nodes(&peers, both, 2, 5);
    open_link(PEER_CONSENSUS);
    cast_until(&uv, is_linked());
    peers_nodes(&peers, both, 1, 6);
    cast_until(&uv, is_closed && !is_linked());
    assert_int_equal(removals, 1);
    for (int class = 0; class < 2; class ++) { /* it was away, or starts again */
        dial((enum peer_class) class);
        cast_until(&uv, is_closed);
        assert_int_equal(removals, 2 + class);
    }
    assert_false(is_linked());
}

static void a_removal_notice_holds_until_a_raft_message_arrives(void **state)
{
    (void)state;
    for (int class = 0; class < 2; class ++) {
        open_link((enum peer_class) class);
        say(PEER_REMOVED, SLICE(""));
        cast_until(&uv, is_closed && !is_linked());
        assert_true(peers.is_removed);
        open_link((enum peer_class) class);
        say(PEER_RAFT, SLICE("message"));
        cast_until(&uv, messages == 1 + (size_t) class);
        assert_false(peers.is_removed);
        link_close(visitor, GW_CLOSED, "for the next one");
        cast_until(&uv, is_closed && !is_linked());
    }
    assert_int_equal(peers.counters.malformed, 0);
}

/* Returns how many seeds node 1 dials while node 2 is linked and node 3 is missing. */
static size_t count_seed_probes(uint64_t instance)
{
    static const struct member_node three[] = {{.id = 1}, {.id = 2}, {.id = 3}};
    const struct slice seed = slice_from_string(where);

    theirs.instance = instance;
    peers_nodes(&peers, three, 3, 5);
    open_link(PEER_CONSENSUS);
    cast_until(&uv, is_linked());
    peers_seeds(&peers, &seed, 1);
    const size_t links_before = peers.link_count;
    peers_search(&peers, loop_now_ms(&loop) + 10000);
    return peers.link_count - links_before;
}

static void seeds_are_probed_while_a_peer_is_missing(void **state)
{
    (void)state;
    assert_int_equal(count_seed_probes(7), 1);
}

static void seeds_are_not_probed_while_an_older_version_is_linked(void **state)
{
    (void)state;
    assert_int_equal(count_seed_probes(0), 0);
}

static int cast_up(void **state)
{
    struct identity node = {.kind = IDENTITY_NODE, .node_id = 2};

    (void)state;
    cast_init(&cast);
    cast_sign(&cast, &node, &key, &certificate);
    return 0;
}

static int cast_down(void **state)
{
    (void)state;
    certificate_free(certificate);
    key_free(key);
    cast_deinit(&cast);
    return 0;
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

/* ---- large clusters ---- */

/* Nodes 1 to `count`. Their address is this node's own, where a dial is harmless. */
static void set_members(size_t count, uint64_t voter)
{
    static struct member_node nodes[PEER_MAX];
    const struct replica_view view = {.server_count = 1,
                                      .servers = {{voter, REPLICA_VOTER}}};

    for (size_t i = 0; i < count; i++) {
        nodes[i].id = i + 1;
        snprintf(nodes[i].address, sizeof nodes[i].address, "%s", where);
    }
    peers_nodes(&peers, nodes, count, count);
    peers_roles(&peers, &view);
    peers_tick(&peers, loop_now_ms(&loop));
}

static void every_node_of_a_small_cluster_dials_all_others(void **state)
{
    (void)state;
    set_members(32, 2);
    assert_int_equal(peers.link_count, 2 * 31);
}

static void a_standby_of_a_large_cluster_dials_other_standbys_on_demand(void **state)
{
    (void)state;
    set_members(250, 2);
    assert_int_equal(peers.link_count, 2);
    assert_non_null(peers_find(&peers, 2)->dialling[PEER_CONSENSUS]);
    assert_int_equal(peers_forward(&peers, 250, 1, SLICE("request")), GW_UNREACHABLE);
    peers_tick(&peers, loop_now_ms(&loop));
    assert_int_equal(peers.link_count, 3);
    assert_non_null(peers_find(&peers, 250)->dialling[PEER_BULK]);
}

static void a_voter_of_a_large_cluster_paces_its_dials(void **state)
{
    (void)state;
    set_members(250, 1);
    assert_int_equal(peers.link_count, PEERS_HANDSHAKES_PER_TICK);
    for (unsigned tick = 1; tick * PEERS_HANDSHAKES_PER_TICK < 2 * 249; tick++)
        peers_tick(&peers, loop_now_ms(&loop));
    assert_int_equal(peers.link_count, 2 * 249);
}

static void a_large_cluster_paces_the_handshakes_that_it_accepts(void **state)
{
    (void)state;
    set_members(250, 1);
    while (peers.link_count < 20)
        peers_tick(&peers, loop_now_ms(&loop));
    const size_t dialled = peers.link_count; /* all to this node's own address */
    cast_until(&uv, peers.accepted.count == dialled - PEERS_HANDSHAKES_PER_TICK);
    peers_tick(&peers, loop_now_ms(&loop));
    assert_int_equal(peers.accepted.count, dialled - 2 * (size_t)PEERS_HANDSHAKES_PER_TICK);
}

static void report_node_40(uint64_t age_ms, bool is_connected, struct slice status)
{
    const size_t before = statuses;
    struct buffer body;

    buffer_init(&body, 0);
    pack_array(&body, 1);
    pack_array(&body, 4);
    pack_u64(&body, 40);
    pack_u64(&body, age_ms);
    pack_bool(&body, is_connected);
    pack_bytes(&body, status);
    say(PEER_STATUSES, buffer_slice(&body));
    buffer_deinit(&body);
    cast_until(&uv, statuses > before);
}

static void a_standby_learns_of_other_standbys_from_a_voter(void **state)
{
    (void)state;
    open_link(PEER_BULK);
    set_members(40, 2);
    const struct peer *peer = peers_find(&peers, 40);
    assert_false(peers_liveness(&peers, peer).is_connected);
    report_node_40(0, true, SLICE("first"));
    assert_true(peers_liveness(&peers, peer).is_connected);
    assert_true(peers_liveness(&peers, peer).is_indirect);
    report_node_40(5000, false, SLICE("older")); /* from a voter that lost it */
    assert_true(peers_liveness(&peers, peer).is_connected);
    report_node_40(0, false, SLICE(""));
    assert_false(peers_liveness(&peers, peer).is_connected);
    assert_true(slice_equal(buffer_slice(&peer->status), SLICE("first")));
    say(PEER_STATUSES, SLICE("\x91\x91\x01"));
    cast_until(&uv, is_closed && !is_linked());
    assert_int_equal(peers.counters.malformed, 1);
}

static void assert_reports_count_until_a_link_opens(size_t count, uint64_t voter)
{
    open_link(PEER_BULK);
    set_members(40, 2);
    struct peer *peer = peers_find(&peers, 40);
    report_node_40(0, true, SLICE("status"));
    /* Node 40 stays a member. Without a tick, no link to it is dialled. */
    peers.is_large = count > CLUSTER_SMALL_MAX;
    peers_roles(&peers, &(struct replica_view){.server_count = 1,
                                               .servers = {{voter, REPLICA_VOTER}}});
    const struct peer_liveness liveness = peers_liveness(&peers, peer);
    assert_true(liveness.is_connected);
    assert_true(liveness.is_indirect);
    assert_true(liveness.seen_ms >= peer->reported_seen_ms);
    peer->reported_seen_ms -= 2 * LINK_SILENCE_MS; /* the report expires */
    assert_false(peers_liveness(&peers, peer).is_connected);
    assert_false(peers_liveness(&peers, peer).is_indirect);
}

static void a_promoted_standby_still_sees_the_other_standbys(void **state)
{
    (void)state;
    assert_reports_count_until_a_link_opens(40, 1);
}

static void a_peer_stays_connected_when_it_is_promoted(void **state)
{
    (void)state;
    assert_reports_count_until_a_link_opens(40, 40);
}

static void peers_stay_connected_when_the_cluster_becomes_small(void **state)
{
    (void)state;
    assert_reports_count_until_a_link_opens(32, 2);
}

static struct link *open_bulk_link_as(uint64_t id)
{
    struct identity node = {.kind = IDENTITY_NODE, .node_id = id};
    struct hello hello = hello_of(id);
    struct tls_context *tls;
    struct link *link;
    struct error err;
    EVP_PKEY *own_key;
    X509 *own;

    cast_sign(&cast, &node, &own_key, &own);
    struct tls_self self = self_of(own, own_key);
    hello.class = PEER_BULK;
    is_said = false;
    assert_int_equal(tls_context_peer_client(&self, &tls, &err), GW_OK);
    assert_int_equal(link_dial(&loop, slice_from_string(where), 1, tls, &hello,
                               &visitor_events, NULL, &link, &err),
                     GW_OK);
    cast_until(&uv, is_said && peers_find(&peers, id) != NULL);
    tls_context_unref(tls);
    certificate_free(own);
    key_free(own_key);
    return link;
}

/* A round trip on each link ensures that all queries sent so far have arrived. */
static size_t count_queries(struct link *const voters[3])
{
    const size_t before = status_responses;

    for (size_t i = 0; i < 3; i++)
        assert_int_equal(link_send(voters[i], PEER_STATUS_QUERY, SLICE(""), SLICE("\x80")),
                         GW_OK);
    cast_until(&uv, status_responses == before + 3);
    return queries[2] + queries[3] + queries[4];
}

static void a_stale_response_makes_a_standby_query_each_other_voter_once(void **state)
{
    const struct replica_view view = {
        .server_count = 3,
        .servers = {{2, REPLICA_VOTER}, {3, REPLICA_VOTER}, {4, REPLICA_VOTER}}};

    (void)state;
    open_link(PEER_BULK);
    struct link *const voters[] = {visitor, open_bulk_link_as(3), open_bulk_link_as(4)};
    set_members(40, 39); /* a voter without a link, so no query yet */
    peers_roles(&peers, &view);
    peers_tick(&peers, loop_now_ms(&loop));
    report_node_40(0, true, SLICE("status"));
    assert_int_equal(count_queries(voters), 1);

    peers_find(&peers, 40)->reported_seen_ms = loop_now_ms(&loop) - 1000;
    report_node_40(60000, false, SLICE("")); /* from a voter that lost it */
    assert_int_equal(count_queries(voters), 2);
    const size_t before = statuses;
    say(PEER_STATUSES, SLICE("\x90")); /* from a voter that never heard it */
    cast_until(&uv, statuses > before);
    assert_int_equal(count_queries(voters), 3);
    report_node_40(60000, false, SLICE(""));
    assert_int_equal(count_queries(voters), 3);
    for (size_t id = 2; id <= 4; id++)
        assert_int_equal(queries[id], 1);

    for (size_t i = 1; i < 3; i++) {
        is_first_closed = false;
        link_close(voters[i], GW_CLOSED, "the test is over");
        cast_until(&uv, is_first_closed);
    }
}

static size_t query_node_2(uint32_t summary)
{
    const size_t before = status_responses;
    struct buffer body;

    buffer_init(&body, 0);
    pack_map(&body, 1);
    pack_u64(&body, 2);
    pack_u64(&body, summary);
    say(PEER_STATUS_QUERY, buffer_slice(&body));
    buffer_deinit(&body);
    cast_until(&uv, status_responses > before);
    return status_response_size;
}

static void say_status(bool is_ready, uint64_t clock)
{
    const size_t before = statuses;
    struct buffer body;

    buffer_init(&body, 0);
    pack_map(&body, 2);
    pack_text(&body, SLICE("ready"));
    pack_bool(&body, is_ready);
    pack_text(&body, SLICE("clock"));
    pack_u64(&body, clock);
    say(PEER_STATUS, buffer_slice(&body));
    buffer_deinit(&body);
    cast_until(&uv, statuses > before);
}

static void a_voter_sends_a_status_again_when_readiness_changes(void **state)
{
    (void)state;
    open_link(PEER_BULK);
    set_members(40, 3);
    say_status(true, 1);
    const struct peer *peer = peers_find(&peers, 2);
    const uint32_t summary = peer->summary;
    say_status(true, 2);
    assert_true(query_node_2(summary) < peer->status.size);
    say_status(false, 3);
    assert_true(query_node_2(summary) > peer->status.size);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(a_second_hello_ends_the_link),
        STORY(every_node_of_a_small_cluster_dials_all_others),
        STORY(a_standby_of_a_large_cluster_dials_other_standbys_on_demand),
        STORY(a_voter_of_a_large_cluster_paces_its_dials),
        STORY(a_large_cluster_paces_the_handshakes_that_it_accepts),
        STORY(a_standby_learns_of_other_standbys_from_a_voter),
        STORY(a_promoted_standby_still_sees_the_other_standbys),
        STORY(a_peer_stays_connected_when_it_is_promoted),
        STORY(peers_stay_connected_when_the_cluster_becomes_small),
        STORY(a_stale_response_makes_a_standby_query_each_other_voter_once),
        STORY(a_voter_sends_a_status_again_when_readiness_changes),
        STORY(what_follows_a_second_hello_is_not_heard),
        STORY(frames_of_an_older_link_are_nothing_on_a_new_one),
        STORY(what_is_said_twice_is_as_good_as_once),
        STORY(a_link_once_more_leaves_one),
        STORY(a_frame_on_the_other_link_ends_it),
        STORY(a_join_is_asked_for_once),
        STORY(a_removed_peer_is_notified),
        STORY(a_removal_notice_holds_until_a_raft_message_arrives),
        STORY(seeds_are_probed_while_a_peer_is_missing),
        STORY(seeds_are_not_probed_while_an_older_version_is_linked),
    };
    return cmocka_run_group_tests(tests, cast_up, cast_down);
}
