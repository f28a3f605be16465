/* Revocation of open tunnels, requests and connections. Client certificates are in
 * revocation_tls_test.c. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/policy/ban_set.h"
#include "tests/unit/node/proxy/h2_guest.h"
#include "tests/unit/pki/issuer.h"

/* The SHA-256 of the keys "a" and "b". */
#define KEY_A "ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb"
#define KEY_B "3e23e8160039594a33894f6564e1b1348bbd7a0088d42c4acb73eeaed59c009d"

#define OBJECT(kind, name, spec)                                                           \
    "---\napiVersion: gw/v1\nkind: " kind "\nmetadata: {name: " name "}\nspec: {" spec "}" \
    "\n"
#define ROUTE(spec) OBJECT("Route", "all", "service: one, " spec)
#define ANN(spec)   OBJECT("Consumer", "ann", spec)
#define HAS_KEY_A   "apiKeys: [{id: a, sha256: " KEY_A "}]"
#define BOB         OBJECT("Consumer", "bob", "apiKeys: [{id: b, sha256: " KEY_B "}]")
#define BY_KEY      ROUTE("auth: {apiKey: {}}") BOB
#define BY_TOKEN    ROUTE("auth: {jwt: {jwks: id}}")
#define PASSWORD(hash) \
    ROUTE("auth: {basic: {}}") ANN("basic: {user: ann, bcrypt: '" hash "'}")
#define AS_ANN         "X-Api-Key: a\r\n"
#define AS_BOB         "X-Api-Key: b\r\n"
#define FROM(address)  "X-Forwarded-For: " address "\r\n"
#define BEHIND_A_PROXY "trustedProxies: [127.0.0.0/8]"

static struct origin origin;
static struct gateway gateway;
static struct issuer issuer, other_issuer;
static const char *listener; /* fields besides `bind` */
static struct visitor tcp_server[4];
static unsigned visitor_count;

/* The worker's clock. It stands still at this time unless that is 0. */
static _Atomic uint64_t stopped_at_ms;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
uint64_t __real_uv_now(const uv_loop_t *loop);
uint64_t __wrap_uv_now(const uv_loop_t *loop);
uint64_t __wrap_uv_now(const uv_loop_t *loop)
{
    const uint64_t now_ms = stopped_at_ms;

    return now_ms != 0 ? now_ms : __real_uv_now(loop);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static int set_up(void **state)
{
    (void)state;
    origin_start(&origin, "one");
    gateway.serves = visitor_count = 0;
    listener = "drain: 0s, " BEHIND_A_PROXY;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    while (visitor_count > 0)
        visitor_close(&tcp_server[--visitor_count]);
    gateway_stop(&gateway);
    stopped_at_ms = 0;
    origin_stop(&origin);
    return 0;
}

static void apply(const char *format, ...) __attribute__((format(printf, 1, 2)));
static void apply(const char *format, ...)
{
    static char yaml[16384];
    va_list arguments;
    const int size = snprintf(
        yaml, sizeof yaml,
        OBJECT("Listener", "http", "bind: '127.0.0.1:8080', %s")
            OBJECT("Service", "one", "endpoints: [{name: a, address: '127.0.0.1:%u'}]"),
        listener, (unsigned)origin.port);

    va_start(arguments, format);
    vsnprintf(yaml + size, sizeof yaml - (size_t)size, format, arguments);
    va_end(arguments);
    if (gateway.serves == 0)
        gateway_start(&gateway, yaml);
    else
        gateway_publish(&gateway, yaml, gateway.serves + 1);
}

static void ban(const char *address)
{
    struct cidr client;

    assert_true(cidr_parse(slice_from_string(address), &client));
    struct ban_set *banned = ban_set_new(NULL, &client, 1);
    worker_ban(gateway.worker, banned);
    ban_set_unref(banned);
}

static double ended(const char *kind, const char *cause)
{
    char series[128];

    snprintf(series, sizeof series, "gw_revocations_total{kind=\"%s\",cause=\"%s\"}", kind,
             cause);
    return gateway_metric(&gateway, series);
}

static struct visitor *send_request(const char *line, const char *headers)
{
    struct visitor *visitor = &tcp_server[visitor_count++];
    const unsigned before = origin.requests;

    visitor_open(visitor, gateway.port);
    write_text(visitor->fd, "%s HTTP/1.1\r\nHost: a\r\n%s\r\n", line, headers);
    eventually(origin.requests > before);
    return visitor;
}

static void read_until(struct visitor *visitor, const char *text)
{
    while (visitor->size == 0 ||
           memmem(visitor->buffer, visitor->size, text, strlen(text)) == NULL)
        assert_true(visitor_fill(visitor));
    visitor->size = 0;
}

static struct visitor *open_tunnel(const char *headers)
{
    char all[3072];

    snprintf(all, sizeof all, "Connection: Upgrade\r\nUpgrade: websocket\r\n%s", headers);
    struct visitor *visitor = send_request("GET /tunnel/echo", all);
    read_until(visitor, "hello");
    return visitor;
}

static void assert_echoes(struct visitor *tunnel)
{
    write_text(tunnel->fd, "ping");
    read_until(tunnel, "ping");
}

static void assert_ends(struct visitor *tunnel, const char *cause)
{
    assert_true(visitor_is_closed(tunnel));
    assert_true(ended("tunnel", cause) >= 1);
}

/* A scan goes from the oldest connection to the newest. So when it has ended a new one, it
 * has checked all others against the configuration. */
static void wait_for_scan(void)
{
    static unsigned turn;
    char address[32];
    struct visitor canary;
    const double before = ended("request", "banned");

    snprintf(address, sizeof address, "203.0.113.%u", ++turn);
    visitor_open(&canary, gateway.port);
    const unsigned requests = origin.requests;
    write_text(canary.fd, "GET /hang HTTP/1.1\r\nHost: canary\r\n" FROM("%s") "\r\n",
               address);
    eventually(origin.requests > requests);
    ban(address);
    eventually(ended("request", "banned") > before);
    visitor_close(&canary);
}
#define CANARY OBJECT("Route", "canary", "service: one, match: {hosts: [canary]}")

/* ---- API keys and passwords ---- */

static void a_revoked_key_ends_its_tunnel_and_no_other(void **state)
{
    static const char *const changes[][2] = {
        {ANN("disabled: true, " HAS_KEY_A), "consumer_disabled"},
        {"", "credential_revoked"},
        {ANN("apiKeys: []"), "credential_revoked"},
        {OBJECT("Consumer", "eve", HAS_KEY_A), "credential_revoked"},
    };
    (void)state;
    listener = "drain: 1h"; /* tunnels do not wait for it */
    apply(BY_KEY);
    struct visitor *bob = open_tunnel(AS_BOB);
    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        apply(BY_KEY ANN(HAS_KEY_A));
        struct visitor *ann = open_tunnel(AS_ANN);
        apply(BY_KEY "%s", changes[i][0]);
        assert_ends(ann, changes[i][1]);
        assert_echoes(bob);
        eventually(origin.open == 1);
        visitor_close(&tcp_server[--visitor_count]);
    }
    assert_true(gateway_metric(&gateway,
                               "gw_http_errors_total{route=\"all\",reason=\"revoked\"}") ==
                4);
}

static void a_key_that_expires_ends_its_tunnel_without_a_change(void **state)
{
    const time_t soon = (time_t)(time_wall_ms() / 1000 + 3);
    char expires[32];
    struct tm parts;
    (void)state;
    strftime(expires, sizeof expires, "%FT%TZ", gmtime_r(&soon, &parts));
    apply(BY_KEY ANN("apiKeys: [{id: a, sha256: " KEY_A ", expires: '%s'}]"), expires);
    assert_ends(open_tunnel(AS_ANN), "credential_revoked");
    assert_true(time_wall_ms() + 10 >= (uint64_t)soon * 1000);
}

static void a_valid_key_survives_other_changes(void **state)
{
    (void)state;
    apply(BY_KEY ANN(HAS_KEY_A));
    struct visitor *ann = open_tunnel(AS_ANN);
    apply(OBJECT("Route", "renamed", "service: one, auth: {apiKey: {header: x-key}}")
              CANARY ANN("groups: [new], apiKeys: [{id: next, sha256: " KEY_B
                         "}, {id: old, sha256: " KEY_A
                         ", expires: '2099-01-01T00:00:00Z'}]"));
    wait_for_scan();
    assert_echoes(ann);
}

static void a_new_password_ends_a_tunnel_but_a_new_salt_does_not(void **state)
{
    (void)state;
    listener = "drain: 1h, " BEHIND_A_PROXY;
    apply(PASSWORD("$2y$04$aaaaaaaaaaaaaaaaaaaaa.yswYQWIWghZRoJ5EKRHjowvyuOhMauy"));
    struct visitor *ann = open_tunnel("Authorization: Basic YW5uOm9wZW4gc2VzYW1l\r\n");
    apply(PASSWORD("$2y$04$bbbbbbbbbbbbbbbbbbbbb.YHADwnNrv6444xf6ieKqdw0reSPIe7a"));
    struct visitor *again =
        open_tunnel("Authorization: Basic YW5uOm9wZW4gc2VzYW1l\r\n" FROM("192.0.2.1"));
    ban("192.0.2.1");
    assert_ends(again, "banned");
    assert_echoes(ann);
    apply(PASSWORD("$2y$04$ccccccccccccccccccccc.O6AXQcdNy1O1xOtWTwNmEV6U.i0/M32"));
    assert_ends(ann, "credential_revoked");
}

#define DELAYED(auth) \
    ROUTE("auth: {" auth "}, fault: {delay: {duration: 1m, share: 100%}}") CANARY

static struct visitor *send_delayed(const char *headers)
{
    struct visitor *visitor = &tcp_server[visitor_count++];

    visitor_open(visitor, gateway.port);
    write_text(visitor->fd, "GET / HTTP/1.1\r\nHost: a\r\n%s\r\n", headers);
    wait_for_scan(); /* the worker has then read this earlier request */
    return visitor;
}

static void a_revoked_key_ends_a_request_that_a_fault_delays(void **state)
{
    (void)state;
    apply("%s", DELAYED("apiKey: {}") BOB ANN(HAS_KEY_A));
    struct visitor *ann = send_delayed(AS_ANN);
    apply("%s", DELAYED("apiKey: {}") BOB);
    eventually(ended("request", "credential_revoked") == 1);
    assert_true(visitor_is_closed(ann));
}

static void checking_a_new_password_does_not_forward_a_delayed_request(void **state)
{
    static const char format[] = "%s" ANN("basic: {user: ann, bcrypt: '%s'}");
    (void)state;
    listener = "drain: 1s, " BEHIND_A_PROXY; /* the check of the password ends first */
    apply(format, DELAYED("basic: {}"),
          "$2y$04$aaaaaaaaaaaaaaaaaaaaa.yswYQWIWghZRoJ5EKRHjowvyuOhMauy");
    struct visitor *ann = send_delayed("Authorization: Basic YW5uOm9wZW4gc2VzYW1l\r\n");
    const unsigned requests = origin.requests;
    apply(format, DELAYED("basic: {}"),
          "$2y$04$ccccccccccccccccccccc.O6AXQcdNy1O1xOtWTwNmEV6U.i0/M32");
    eventually(ended("request", "credential_revoked") == 1);
    assert_true(visitor_is_closed(ann));
    assert_int_equal(origin.requests, requests);
}

/* ---- tokens ---- */

#define JWKS OBJECT("Jwks", "id", "issuer: 'https://id', leeway: 0s, keys: {inline: '%s'}")

static const char *bearer(const char *subject, uint64_t expires_s)
{
    static char header[2048];
    char payload[256];

    snprintf(payload, sizeof payload,
             "{\"iss\":\"https://id\",\"sub\":\"%s\",\"exp\":%llu}", subject,
             (unsigned long long)expires_s);
    char *token = issuer_token(issuer.ec, SLICE(""), EVP_sha256(), false,
                               "{\"alg\":\"ES256\",\"kid\":\"ec\"}", payload);
    snprintf(header, sizeof header, "Authorization: Bearer %s\r\n", token);
    free(token);
    return header;
}

static void a_token_lasts_as_long_as_its_signing_key(void **state)
{
    const uint64_t expires_s = time_wall_ms() / 1000 + 3;
    (void)state;
    apply(BY_TOKEN JWKS, issuer.jwks);
    const char *header = bearer("x", expires_s);
    struct visitor *verified = open_tunnel(header), *cached = open_tunnel(header);
    eventually(time_wall_ms() / 1000 > expires_s);
    apply(BY_TOKEN CANARY JWKS, issuer.jwks);
    wait_for_scan();
    /* The keys cannot be fetched. */
    apply(BY_TOKEN CANARY OBJECT("Jwks", "id", "issuer: 'https://id'"));
    wait_for_scan();
    assert_echoes(verified);
    assert_echoes(cached);
    apply(BY_TOKEN JWKS, other_issuer.jwks); /* the same key ids */
    assert_ends(verified, "signing_key_removed");
    assert_ends(cached, "signing_key_removed");
}

static void a_token_ends_with_the_consumer_of_its_subject(void **state)
{
    (void)state;
    apply(BY_TOKEN JWKS ANN("jwtSubjects: ['https://id|a']"), issuer.jwks);
    struct visitor *unknown = open_tunnel(bearer("x", UINT32_MAX));
    struct visitor *ann = open_tunnel(bearer("a", UINT32_MAX));
    apply(BY_TOKEN JWKS, issuer.jwks);
    assert_ends(ann, "credential_revoked");
    assert_echoes(unknown);
    apply(BY_TOKEN JWKS ANN("disabled: true, jwtSubjects: ['https://id|x']"), issuer.jwks);
    assert_ends(unknown, "consumer_disabled");
}

static void one_of_two_credentials_is_enough_unless_all_are_required(void **state)
{
#define BOTH(require) \
    ROUTE("auth: {apiKey: {}, jwt: {jwks: id}, require: " require "}") JWKS CANARY
    char headers[2200];
    (void)state;
    snprintf(headers, sizeof headers, AS_ANN "%s", bearer("a", UINT32_MAX));
    apply(BOTH("any") ANN(HAS_KEY_A ", jwtSubjects: ['https://id|a']"), issuer.jwks);
    struct visitor *any = open_tunnel(headers);
    apply(BOTH("all") ANN(HAS_KEY_A ", jwtSubjects: ['https://id|a']"), issuer.jwks);
    struct visitor *all = open_tunnel(headers);
    apply(BOTH("any") ANN("jwtSubjects: ['https://id|a']"), issuer.jwks);
    assert_ends(all, "credential_revoked");
    assert_echoes(any);
}

/* ---- rules and addresses ---- */

static void a_consumer_that_leaves_its_group_loses_its_tunnel(void **state)
{
#define STAFF_ONLY                                                                       \
    ROUTE("auth: {apiKey: {}}, authorize: {rules: [{groups: [staff], paths: [/tunnel], " \
          "methods: [GET]}]}")                                                           \
    CANARY
    (void)state;
    apply(STAFF_ONLY ANN("groups: [staff], " HAS_KEY_A));
    struct visitor *ann = open_tunnel(AS_ANN);
    apply(STAFF_ONLY ANN("groups: [other, staff], " HAS_KEY_A));
    wait_for_scan();
    assert_echoes(ann);
    apply(STAFF_ONLY ANN("groups: [other], " HAS_KEY_A));
    assert_ends(ann, "forbidden");
}

static void bans_and_deny_lists_use_the_address_behind_a_proxy(void **state)
{
    (void)state;
    apply(ROUTE(""));
    struct visitor *innocent = open_tunnel(FROM("192.0.2.9")), *proxy = open_tunnel("");
    struct visitor *banned = open_tunnel(FROM("2001:db8::1")),
                   *denied = open_tunnel(FROM("192.0.2.2"));
    ban("2001:db8::/64");
    assert_ends(banned, "banned");
    ban("127.0.0.1");
    apply(ROUTE("addresses: {deny: [192.0.2.2/32]}"));
    assert_ends(denied, "address_denied");
    assert_echoes(innocent);
    assert_echoes(proxy);
}

static void a_tunnel_follows_the_route_that_would_take_it_now(void **state)
{
#define TUNNELS(spec) \
    OBJECT("Route", "tunnels", "service: one, match: {path: {prefix: /tunnel}}, " spec)
    (void)state;
    apply(ROUTE(""));
    struct visitor *tunnel = open_tunnel("");
    apply(ROUTE("addresses: {allow: [10.0.0.0/8]}") TUNNELS("") CANARY);
    wait_for_scan();
    /* A list that cannot be read denies new requests only. */
    apply(TUNNELS("addresses: {denyList: {nodeFile: /nowhere}}") CANARY);
    wait_for_scan();
    assert_echoes(tunnel);
    apply(ROUTE("") TUNNELS("addresses: {allow: [10.0.0.0/8]}"));
    assert_ends(tunnel, "address_denied");
}

static void a_deleted_route_leaves_its_tunnel_to_the_next_route(void **state)
{
    (void)state;
    apply(TUNNELS(""));
    struct visitor *tunnel = open_tunnel("");
    apply(CANARY);
    wait_for_scan();
    apply(ROUTE("") CANARY);
    wait_for_scan();
    assert_echoes(tunnel);
    apply(ROUTE("addresses: {allow: [10.0.0.0/8]}"));
    assert_ends(tunnel, "address_denied");
}

static void a_renamed_route_that_matches_on_the_head_keeps_its_requests(void **state)
{
#define BY_HEAD(name)                                                                    \
    OBJECT("Route", name,                                                                \
           "service: one, auth: {apiKey: {}}, authorize: {rules: [{groups: [staff]}]}, " \
           "match: {headers: [{name: x-api-key}], query: [{name: v, exact: '2'}]}")      \
    ROUTE("addresses: {allow: [10.0.0.0/8]}") CANARY
    (void)state;
    apply(BY_HEAD("old") ANN("groups: [staff], " HAS_KEY_A));
    struct visitor *tunnel = send_request(
        "GET /tunnel/echo?v=2", "Connection: Upgrade\r\nUpgrade: websocket\r\n" AS_ANN);
    read_until(tunnel, "hello");
    struct visitor *download = send_request("GET /events?v=2", AS_ANN);
    read_until(download, "first\r\n");
    apply(BY_HEAD("new") ANN("groups: [staff], " HAS_KEY_A));
    wait_for_scan();
    assert_echoes(tunnel);
    apply(BY_HEAD("new") ANN(HAS_KEY_A));
    assert_ends(tunnel, "forbidden");
    assert_true(visitor_is_closed(download));
    assert_true(ended("request", "forbidden") == 1);
}

static void a_tunnel_follows_a_new_route_that_matches_its_headers(void **state)
{
    (void)state;
    apply(ROUTE(""));
    struct visitor *with = open_tunnel("X-V: 1\r\n"), *without = open_tunnel("");
    apply(ROUTE("addresses: {allow: [10.0.0.0/8]}")
              OBJECT("Route", "v", "service: one, match: {headers: [{name: x-v}]}"));
    assert_ends(without, "address_denied");
    assert_echoes(with);
}

static void a_ban_closes_idle_connections_unless_the_address_is_exempt(void **state)
{
    (void)state;
    listener = "drain: 0s";
    apply(ROUTE("addresses: {allow: [127.0.0.1/32]}")
              OBJECT("Route", "other", "service: one, match: {path: {prefix: /events}}"));
    struct visitor *tunnel = open_tunnel(""), *idle = send_request("GET /name", "");
    read_until(idle, "\r\n\r\none");
    struct visitor *events = send_request("GET /events", "");
    read_until(events, "first\r\n");
    ban("127.0.0.1");
    assert_true(visitor_is_closed(events));
    assert_echoes(tunnel);
    assert_true(ended("connection", "banned") == 0);
    apply(ROUTE(""));
    assert_ends(tunnel, "banned");
    assert_true(visitor_is_closed(idle));
    assert_true(ended("connection", "banned") == 1);
}

static void a_ban_ends_a_tcp_connection(void **state)
{
    (void)state;
    listener = "mode: tcp, service: one";
    apply("%s", "");
    struct visitor *tunnel = open_tunnel("");
    ban("127.0.0.0/8");
    assert_ends(tunnel, "banned");
}

/* ---- requests ---- */

static void requests_in_every_phase_end(void **state)
{
    struct answer answer;
    (void)state;
    apply(BY_KEY ANN(HAS_KEY_A));
    struct visitor *waiting = send_request("GET /hang", AS_ANN);
    struct visitor *events = send_request("GET /events", AS_ANN);
    struct visitor *upload = &tcp_server[visitor_count++];
    visitor_open(upload, gateway.port);
    write_text(upload->fd,
               "POST /count HTTP/1.1\r\nHost: a\r\n" AS_ANN "Content-Length: 9\r\n\r\nab");
    read_until(events, "first\r\n");
    eventually(origin.open == 3);
    apply(BY_KEY);
    for (struct visitor *each = waiting; each <= upload; each += 2) {
        visitor_read(each, false, &answer);
        assert_int_equal(answer.status, 403);
        assert_header(&answer, "gw-reason", "revoked");
        answer_free(&answer);
    }
    assert_true(visitor_is_closed(events));
    eventually(origin.open == 0);
    assert_true(ended("request", "credential_revoked") == 3);
}

static void a_request_may_finish_within_the_drain_time(void **state)
{
    (void)state;
    listener = "drain: 1h";
    apply(BY_KEY ANN(HAS_KEY_A));
    struct visitor *upload = &tcp_server[visitor_count++];
    visitor_open(upload, gateway.port);
    write_text(upload->fd,
               "POST /echo HTTP/1.1\r\nHost: a\r\n" AS_ANN "Content-Length: 4\r\n\r\nab");
    eventually(origin.open == 1);
    struct visitor *tunnel = open_tunnel(AS_ANN);
    apply(BY_KEY);
    assert_ends(tunnel, "credential_revoked");
    write_text(upload->fd, "cd");
    read_until(upload, "abcd");
}

static void a_stream_has_ended_when_the_drain_time_is_over(void **state)
{
    (void)state;
    listener = "drain: 30s";
    apply(BY_KEY ANN(HAS_KEY_A));
    struct visitor *events = send_request("GET /events", AS_ANN);
    read_until(events, "first\r\n");
    struct visitor *bob = open_tunnel(AS_BOB), *ann = open_tunnel(AS_ANN);
    apply(BY_KEY);
    const uint64_t changed_ms = time_monotonic_ms();
    assert_ends(ann, "credential_revoked");
    assert_echoes(bob); /* the scan is over */
    assert_true(ended("request", "credential_revoked") == 0);
    stopped_at_ms = changed_ms + 30000;
    assert_true(visitor_is_closed(events));
    assert_true(ended("request", "credential_revoked") == 1);
}

static void a_ban_shorter_than_the_drain_time_ends_a_request(void **state)
{
    (void)state;
    listener = "drain: 600ms, " BEHIND_A_PROXY;
    apply(ROUTE(""));
    struct visitor *events = send_request("GET /events", FROM("192.0.2.1"));
    read_until(events, "first\r\n");
    struct visitor *tunnel = open_tunnel(FROM("192.0.2.1"));
    ban("192.0.2.1");
    assert_ends(tunnel, "banned");
    worker_ban(gateway.worker, NULL);
    assert_true(visitor_is_closed(events));
}

static void other_streams_of_an_http2_connection_go_on(void **state)
{
    static struct guest guest;
    const nghttp2_nv as_ann[] = {GUEST_NV("x-api-key", "a"),
                                 GUEST_NV("content-type", "application/grpc")};
    const nghttp2_nv as_bob = GUEST_NV("x-api-key", "b");
    (void)state;
    apply(BY_KEY ANN(HAS_KEY_A));
    guest_open(&guest, gateway.port);
    struct guest_call *bob =
        guest_ask_with(&guest, "GET", "/events", NULL, SIZE_MAX, &as_bob, 1);
    struct guest_call *ann =
        guest_ask_with(&guest, "GET", "/events", NULL, SIZE_MAX, as_ann, 1);
    struct guest_call *grpc =
        guest_ask_with(&guest, "POST", "/events", NULL, SIZE_MAX, as_ann, 2);
    GUEST_WAIT(&guest, ann->size > 0 && bob->size > 0 && grpc->size > 0);
    apply(BY_KEY);
    GUEST_WAIT(&guest, ann->is_closed && grpc->is_closed);
    assert_int_not_equal(ann->error_code, NGHTTP2_NO_ERROR);
    assert_non_null(strstr(grpc->trailers, "grpc-status: 7\n"));
    struct guest_call *next =
        guest_ask_with(&guest, "GET", "/name", NULL, SIZE_MAX, &as_bob, 1);
    GUEST_WAIT(&guest, next->is_closed);
    assert_int_equal(next->status, 200);
    assert_false(bob->is_closed);
    assert_int_equal(guest.goaways, 0);
    guest_close(&guest);
}

/* Ending them takes several slices, between which the worker sees others close. */
static void a_scan_survives_connections_that_close_during_it(void **state)
{
    enum { COUNT = 150 };
    static struct visitor tunnels[COUNT];
    (void)state;
    apply(BY_KEY ANN(HAS_KEY_A));
    for (unsigned i = 0; i < COUNT; i++) {
        tunnels[i] = *open_tunnel(AS_ANN);
        visitor_count--;
    }
    apply(BY_KEY);
    assert_true(visitor_is_closed(&tunnels[0]));
    for (unsigned i = 0; i < COUNT - 1; i++) {
        reset_connection(tunnels[i].fd);
        visitor_close(&tunnels[i]);
    }
    assert_ends(&tunnels[COUNT - 1], "credential_revoked");
    visitor_close(&tunnels[COUNT - 1]);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_revoked_key_ends_its_tunnel_and_no_other),
        TEST(a_key_that_expires_ends_its_tunnel_without_a_change),
        TEST(a_valid_key_survives_other_changes),
        TEST(a_new_password_ends_a_tunnel_but_a_new_salt_does_not),
        TEST(a_revoked_key_ends_a_request_that_a_fault_delays),
        TEST(checking_a_new_password_does_not_forward_a_delayed_request),
        TEST(a_token_lasts_as_long_as_its_signing_key),
        TEST(a_token_ends_with_the_consumer_of_its_subject),
        TEST(one_of_two_credentials_is_enough_unless_all_are_required),
        TEST(a_consumer_that_leaves_its_group_loses_its_tunnel),
        TEST(bans_and_deny_lists_use_the_address_behind_a_proxy),
        TEST(a_tunnel_follows_the_route_that_would_take_it_now),
        TEST(a_deleted_route_leaves_its_tunnel_to_the_next_route),
        TEST(a_renamed_route_that_matches_on_the_head_keeps_its_requests),
        TEST(a_tunnel_follows_a_new_route_that_matches_its_headers),
        TEST(a_ban_closes_idle_connections_unless_the_address_is_exempt),
        TEST(a_ban_ends_a_tcp_connection),
        TEST(requests_in_every_phase_end),
        TEST(a_request_may_finish_within_the_drain_time),
        TEST(a_stream_has_ended_when_the_drain_time_is_over),
        TEST(a_ban_shorter_than_the_drain_time_ends_a_request),
        TEST(other_streams_of_an_http2_connection_go_on),
        TEST(a_scan_survives_connections_that_close_during_it),
    };

    issuer_init(&issuer);
    issuer_init(&other_issuer);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    issuer_deinit(&issuer);
    issuer_deinit(&other_issuer);
    return failed;
}
