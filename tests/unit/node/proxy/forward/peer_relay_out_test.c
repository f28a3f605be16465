/* Requests relayed through another gateway, and for one. The test uses plain text,
 * because authorization is done by TLS (unit/net/tls/tls_peer_verify_test.c). */
#include "node/proxy/downstream/client.h"
#include "tests/unit/node/proxy/fixture.h"

#include "node/proxy/client_info/client_cert.h"
#include "node/proxy/forward/peer_relay_in.h"
#include "pki/identity.h"

#include <fcntl.h>

#define AT "apiVersion: gw/v1\n"

static struct origin one, peer, spare;
static struct gateway gateway;
static char peer_address[32];
static struct relay_gateway others[1];

static const char *yaml_of(const char *cluster, const char *route)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             AT "kind: Listener\nmetadata: {name: http}\n"
                "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n" AT
                "kind: Cluster\nmetadata: {name: test}\nspec: {%s}\n---\n" AT
                "kind: Service\nmetadata: {name: one}\n"
                "spec: {endpoints: [{name: one, address: \"127.0.0.1:%u\"}]}\n---\n" AT
                "kind: Service\nmetadata: {name: spare}\n"
                "spec: {endpoints: [{name: spare, address: \"127.0.0.1:%u\"}]}\n---\n" AT
                "kind: Route\nmetadata: {name: all}\n"
                "spec:\n  match: {path: {prefix: /}}\n  service: one\n"
                "  importance: best-effort\n%s",
             cluster, (unsigned)one.port, (unsigned)spare.port, route);
    return yaml;
}

static bool give_none(void *owner, struct tls_server **ret_serve,
                      struct tls_upstream **ret_dial)
{
    (void)owner;
    *ret_serve = NULL;
    *ret_dial = NULL;
    return true;
}

static void unserve(struct tls_server *serve)
{
    (void)serve;
}

static void undial(struct tls_upstream *dial)
{
    (void)dial;
}

static int set_up(void **state)
{
    static const struct compile_tls plain = {
        .relay = give_none, .unserve = unserve, .undial = undial};

    (void)state;
    origin_start(&one, "one");
    origin_start(&peer, "peer");
    origin_start(&spare, "spare");
    snprintf(peer_address, sizeof peer_address, "127.0.0.1:%u", (unsigned)peer.port);
    others[0] = (struct relay_gateway){2, SLICE("us-1"), SLICE("us"),
                                       slice_from_string(peer_address)};
    gateway_others = others;
    gateway_other_count = 1;
    gateway_tls = &plain;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    origin_stop(&one);
    origin_stop(&peer);
    origin_stop(&spare);
    return 0;
}

static void say(const char *key, uint32_t share)
{
    struct health_slot *slot =
        health_slot_find(gateway.health_state, slice_from_string(key));
    assert_non_null(slot);
    health_slot_publish(slot, &(struct health_decision){.share = share});
    health_slot_unref(gateway.health_state, slot);
}

static void expect_answer(const char *request, int status, const char *header,
                          const char *value)
{
    struct answer answer;
    ask(gateway.port, request, &answer);
    assert_int_equal(answer.status, status);
    assert_header(&answer, header, value);
    assert_null(header_of(&answer, "gw-relay"));
    answer_free(&answer);
}

/* --- through another gateway ---------------------------------------------------- */

static void what_is_out_here_and_well_there_goes_there(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("", ""));
    expect_answer(GET("/"), 200, "x-upstream", "one");
    say("one", 0);
    expect_answer(GET("/"), 200, "x-upstream", "peer");
    ask(gateway.port, GET("/head"), &answer);
    assert_non_null(
        strcasestr(answer.body, "\r\ngw-relay: eu/one;0;60000\r\ngw-relay: 60000\r\n"));
    assert_non_null(strcasestr(answer.body, "\r\nx-forwarded-for: 127.0.0.1\r\n"));
    answer_free(&answer);
    struct health_slot *slot = health_slot_find(gateway.health_state, SLICE("one"));
    health_slot_publish_remote(slot, health_state_region(gateway.health_state, SLICE("us")),
                               false);
    health_slot_unref(gateway.health_state, slot);
    expect_answer(GET("/"), 503, "gw-reason", "breaker_open");
    say("one", HEALTH_STATE_ALL);
    expect_answer(GET("/"), 200, "x-upstream", "one");
    gateway_stop(&gateway);
}

static void a_login_keeps_its_connection_to_the_other_gateway(void **state)
{
    struct visitor clients[2];
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("", ""));
    say("one", 0);
    const unsigned before = peer.connections;
    for (unsigned i = 0; i < 6; i++) {
        if (i < 2)
            visitor_open(&clients[i], gateway.port);
        write_text(clients[i % 2].fd, "GET / HTTP/1.1\r\nHost: a\r\n%s\r\n",
                   i == 0 ? "Authorization: Negotiate YII=\r\n" : "");
        visitor_read(&clients[i % 2], false, &answer);
        assert_header(&answer, "x-upstream", "peer");
        answer_free(&answer);
        assert_int_equal(peer.connections - before, i == 0 ? 1 : 2);
    }
    visitor_close(&clients[0]);
    visitor_close(&clients[1]);
    gateway_stop(&gateway);
}

static void without_a_gateway_it_says_why(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("", ""));
    say("one", 0);
    say("@us-1", 0);
    expect_answer(GET("/"), 503, "gw-reason", "region_path");
    say("@us-1", HEALTH_STATE_ALL);
    expect_answer(GET("/reset"), 503, "gw-reason", "region_path");
    expect_answer(GET("/no-room"), 503, "gw-reason", "region_path");
    gateway_stop(&gateway);
}

static void the_fallback_is_for_what_is_left(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("", "  fallback: {service: spare}\n"));
    say("one", 0);
    expect_answer(GET("/"), 200, "x-upstream", "peer");
    expect_answer(GET("/no-room"), 503, "gw-reason", "region_path"); /* so says the spare */
    assert_true(spare.requests == 1);
    say("@us-1", 0);
    ask(gateway.port, GET("/head"), &answer);
    assert_null(strcasestr(answer.body, "gw-relay"));
    answer_free(&answer);
    gateway_stop(&gateway);
}

#define MEMORY  ((uint64_t)20 << 20)
#define CLIENTS 200

static void an_overloaded_node_relays_requests_to_a_less_loaded_peer(void **state)
{
    struct visitor tcp_server[CLIENTS];
    char overload[80];
    double held = 0;
    (void)state;
    gateway_memory_bytes = MEMORY;
    gateway_start(&gateway, yaml_of("", ""));
    for (int i = 0; i < CLIENTS; i++)
        visitor_open(&tcp_server[i], gateway.port);
    eventually((held = gateway_metric(&gateway, "gw_buffer_bytes")) >=
               CLIENTS * sizeof(struct client));
    snprintf(overload, sizeof overload, "overload: {bufferMemory: \"%.2f%%\"}",
             held * 1.1 * 100 / MEMORY);
    gateway_publish(&gateway, yaml_of(overload, ""), 2);
    unsigned before = peer.requests;
    bool has_shed = false; /* some are, at first */
    /* More than may be there at once: each gives its place back, whatever became of it. */
    eventually(peer.requests >= before + CLIENTS / 5 ||
               (ask_status(gateway.port, GET("/")), ask_status(gateway.port, GET("/reset")),
                false));
    assert_true(peer.requests >= before + CLIENTS / 5);
    assert_true(
        gateway_metric(&gateway,
                       "gw_relayed_requests_total{way=\"out\",reason=\"surplus\"}") >= 1);
    char strict[160];
    snprintf(strict, sizeof strict, "%s, defaults: {service: {locality: strict}}",
             overload);
    gateway_publish(&gateway, yaml_of(strict, ""), 3);
    before = peer.requests;
    eventually(ask_status(gateway.port, GET("/")) == 503);
    assert_int_equal(peer.requests, before);
    gateway_publish(&gateway, yaml_of(overload, ""), 4);
    say("@us-1", HEALTH_STATE_ALL / 4); /* it is busy, too */
    eventually(has_shed || (has_shed = ask_status(gateway.port, GET("/")) == 503));
    for (int i = 0; i < CLIENTS; i++)
        visitor_close(&tcp_server[i]);
    gateway_stop(&gateway);
    gateway_memory_bytes = 0;
}

/* --- for another gateway --------------------------------------------------------- */

/* What a gateway is told that relays this. */
static void relay(const char *request, char *answer, size_t room)
{
    struct error err;
    int listening, client, accepted;
    size_t size = 0;
    ssize_t got;

    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &listening, &err), GW_OK);
    client = dial(port_of(listening));
    fcntl(listening, F_SETFL, 0);
    accepted = accept4(listening, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    assert_true(accepted >= 0);
    close(listening);
    worker_relay(gateway.worker, accepted);
    assert_int_equal(write(client, request, strlen(request)), strlen(request));
    while (size < room - 1 && (got = read(client, answer + size, room - 1 - size)) > 0)
        size += (size_t)got;
    answer[size] = '\0';
    close(client);
}

#define RELAYED(path, service)                                                        \
    "GET " path " HTTP/1.1\r\nHost: shop.example\r\nGw-Relay: us/" service ";3;60000" \
    "\r\nX-Forwarded-For: 192.0.2.7\r\nX-Request-Id: us-1-7\r\nConnection: close"     \
    "\r\n\r\n"

static void a_guest_is_served_as_it_comes(void **state)
{
    char answer[8192];
    (void)state;
    gateway_start(&gateway, yaml_of("", ""));
    relay(RELAYED("/head", "one"), answer, sizeof answer);
    assert_non_null(strstr(answer, "HTTP/1.1 200 "));
    assert_non_null(strcasestr(answer, "\r\nx-forwarded-for: 192.0.2.7\r\n"));
    assert_non_null(strcasestr(answer, "\r\nx-request-id: us-1-7\r\n"));
    assert_non_null(strcasestr(answer, "\r\nhost: shop.example\r\n"));
    assert_null(strcasestr(answer, "gw-relay"));
    relay(RELAYED("/head//;a/%7e%5c\xe9", "one"), answer, sizeof answer);
    assert_non_null(strstr(answer, "GET /head//;a/%7e%5c\xe9 HTTP/1.1\r\n"));
    relay(RELAYED("/", "nothing"), answer, sizeof answer);
    assert_non_null(strcasestr(answer, "\r\ngw-relay: region_path\r\n"));
    gateway_stop(&gateway);
}

static void a_relayed_request_has_the_header_timeout_of_the_first_gateway(void **state)
{
    char answer[8192];
    (void)state;
    gateway_start(&gateway, yaml_of("", ""));
    relay("GET /hang HTTP/1.1\r\nHost: a\r\nGw-Relay: us/one;3;60000\r\nGw-Relay: 50\r\n"
          "Connection: close\r\n\r\n",
          answer, sizeof answer);
    assert_non_null(strcasestr(answer, "\r\ngw-relay: upstream_timeout\r\n"));
    gateway_stop(&gateway);
}

static void a_refusal_is_known_as_one_in_grpc_too(void **state)
{
    char answer[8192];
    (void)state;
    gateway_start(&gateway, yaml_of("", ""));
    relay(
        "POST /a.B/C HTTP/1.1\r\nHost: a\r\nGw-Relay: us/nothing;3;60000\r\nTE: "
        "trailers\r\n"
        "Content-Type: application/grpc\r\nContent-Length: 0\r\nConnection: close\r\n\r\n",
        answer, sizeof answer);
    assert_non_null(strstr(answer, "HTTP/1.1 200 "));
    assert_non_null(strcasestr(answer, "\r\ngrpc-status: 14\r\n"));
    assert_non_null(strcasestr(answer, "\r\ngw-relay: region_path\r\n"));
    gateway_stop(&gateway);
}

static void a_removed_node_may_not_relay_requests(void **state)
{
    static const uint64_t nodes[] = {1, 3};
    const struct runtime_config_relay relay = {.node_ids = nodes, .node_count = 2};
    struct identity identity = {.kind = IDENTITY_NODE, .node_id = 3};
    char uri[IDENTITY_URI_SIZE];
    struct client_cert client_cert = {.name_count = 1,
                                      .names = &(struct client_cert_name){.is_uri = true}};

    (void)state;
    identity_make_cluster_id(identity.cluster_id);
    identity_format(&identity, uri);
    client_cert.names[0].text = slice_from_string(uri);
    assert_true(peer_relay_in_is_member(&client_cert, &relay));
    identity.node_id = 2;
    identity_format(&identity, uri);
    client_cert.names[0].text = slice_from_string(uri);
    assert_false(peer_relay_in_is_member(&client_cert, &relay));
    assert_false(peer_relay_in_is_member(NULL, &relay));
}

static void it_goes_no_further(void **state)
{
    char answer[8192];
    (void)state;
    gateway_start(&gateway, yaml_of("", ""));
    unsigned before = peer.requests;
    say("one", 0);
    relay(RELAYED("/", "one"), answer, sizeof answer);
    assert_non_null(strcasestr(answer, "\r\ngw-relay: breaker_open\r\n"));
    assert_int_equal(peer.requests, before);
    gateway_stop(&gateway);
}

static void it_gets_a_share_of_the_room_that_is_left(void **state)
{
    char answer[8192];
    (void)state;
    gateway_start(&gateway, yaml_of("", ""));
    say("@eu-1", HEALTH_STATE_ALL / 10 * 8);
    relay(RELAYED("/", "one"), answer, sizeof answer);
    assert_non_null(strstr(answer, "HTTP/1.1 200 "));
    say("@eu-1", HEALTH_STATE_ALL / 10 * 6);
    relay(RELAYED("/", "one"), answer, sizeof answer);
    assert_non_null(strcasestr(answer, "\r\ngw-relay: region_path\r\n"));
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    gateway_stop(&gateway);
}

static void note_client(void *owner, const struct health_outcomes *news)
{
    if (news->bad > 0)
        *(uint64_t *)owner = news->client;
}

static uint64_t client_of(const char *request)
{
    char answer[8192];
    uint64_t client = 0;
    relay(request, answer, sizeof answer);
    assert_non_null(strstr(answer, "HTTP/1.1 503 "));
    eventually(
        (health_state_collect(gateway.health_state, note_client, &client), client != 0));
    return client;
}

static void a_region_that_relays_counts_as_one_client(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("", ""));
    uint64_t client = client_of(RELAYED("/status/503", "one"));
    assert_true(client ==
                client_of("GET /status/503 HTTP/1.1\r\nHost: a\r\n"
                          "Gw-Relay: us/one;3;60000\r\nX-Forwarded-For: 198.51.100.9\r\n"
                          "Connection: close\r\n\r\n"));
    assert_true(client !=
                client_of("GET /status/503 HTTP/1.1\r\nHost: a\r\n"
                          "Gw-Relay: ap/one;3;60000\r\nX-Forwarded-For: 192.0.2.7\r\n"
                          "Connection: close\r\n\r\n"));
    gateway_stop(&gateway);
}

static void a_relayed_request_carries_its_client_and_route(void **state)
{
    const uint64_t loopback = UINT64_C(4) << 24 | 127 << 16; /* 127.0.0.0/24 */
    struct answer answer;
    char line[64];
    (void)state;
    gateway_start(&gateway, yaml_of("", ""));
    assert_int_equal(client_of("GET /status/503 HTTP/1.1\r\nHost: a\r\n"
                               "Gw-Relay: us/one;3;60000\r\nGw-Relay: 60000\r\n"
                               "Gw-Relay: 4711;all\r\nConnection: close\r\n\r\n"),
                     4711);
    say("one", 0);
    ask(gateway.port, GET("/head"), &answer);
    snprintf(line, sizeof line, "\r\ngw-relay: %llu;all\r\n", (unsigned long long)loopback);
    assert_non_null(strcasestr(answer.body, line));
    answer_free(&answer);
    gateway_stop(&gateway);
}

static void the_cluster_says_how_much_of_the_room_is_for_guests(void **state)
{
    char answer[8192];
    (void)state;
    gateway_start(&gateway, yaml_of("relay: {spare: 50%}", ""));
    say("@eu-1", HEALTH_STATE_ALL / 10 * 6);
    relay(RELAYED("/", "one"), answer, sizeof answer);
    assert_non_null(strstr(answer, "HTTP/1.1 200 "));
    say("@eu-1", HEALTH_STATE_ALL / 10 * 4);
    relay(RELAYED("/", "one"), answer, sizeof answer);
    assert_non_null(strcasestr(answer, "\r\ngw-relay: region_path\r\n"));
    gateway_stop(&gateway);
}

static void nothing_is_relayed_where_the_cluster_says_so(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("", ""));
    say("one", 0);
    expect_answer(GET("/"), 200, "x-upstream", "peer");
    gateway_publish(&gateway, yaml_of("relay: {enabled: false}", ""), 2);
    expect_answer(GET("/"), 503, "gw-reason", "breaker_open");
    gateway_stop(&gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_out_here_and_well_there_goes_there),
        cmocka_unit_test(a_login_keeps_its_connection_to_the_other_gateway),
        cmocka_unit_test(without_a_gateway_it_says_why),
        cmocka_unit_test(the_fallback_is_for_what_is_left),
        cmocka_unit_test(an_overloaded_node_relays_requests_to_a_less_loaded_peer),
        cmocka_unit_test(a_guest_is_served_as_it_comes),
        cmocka_unit_test(a_relayed_request_has_the_header_timeout_of_the_first_gateway),
        cmocka_unit_test(it_goes_no_further),
        cmocka_unit_test(a_refusal_is_known_as_one_in_grpc_too),
        cmocka_unit_test(a_removed_node_may_not_relay_requests),
        cmocka_unit_test(a_region_that_relays_counts_as_one_client),
        cmocka_unit_test(a_relayed_request_carries_its_client_and_route),
        cmocka_unit_test(it_gets_a_share_of_the_room_that_is_left),
        cmocka_unit_test(the_cluster_says_how_much_of_the_room_is_for_guests),
        cmocka_unit_test(nothing_is_relayed_where_the_cluster_says_so),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
