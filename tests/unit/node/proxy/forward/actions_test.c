/* Route actions besides forwarding: CORS, maintenance mode, a fallback for an
 * unavailable service, and mirroring. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/proxy/worker/worker_internal.h"

#include <zlib.h>

static struct origin one, two;
static struct gateway gateway;

static int set_up(void **state)
{
    (void)state;
    origin_start(&one, "one");
    origin_start(&two, "two");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    origin_stop(&one);
    origin_stop(&two);
    return 0;
}

/* The Service "nobody" has no available endpoint. */
static const char *yaml_of(const char *route)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: first}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: second}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: nobody}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\", weight: 0}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec:\n  match: {path: {prefix: /}, methods: [GET, HEAD, POST, PUT]}\n%s",
             (unsigned)one.port, (unsigned)two.port, (unsigned)one.port, route);
    return yaml;
}

/* ---- CORS ---- */

#define PREFLIGHT(origin)                               \
    "OPTIONS /x HTTP/1.1\r\nHost: a\r\nOrigin: " origin \
    "\r\nAccess-Control-Request-Method: PUT\r\n\r\n"

static void a_preflight_is_answered_for_the_request_it_asks_for(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway,
                  yaml_of("  service: first\n"
                          "  cors: {origins: [\"https://shop.example\"], methods: [GET, "
                          "PUT], headers: [x-a, x-b], credentials: true, maxAge: 5m}\n"));
    unsigned before = one.requests;
    ask(gateway.port, PREFLIGHT("https://shop.example"), &answer);
    assert_int_equal(answer.status, 204);
    assert_header(&answer, "access-control-allow-origin", "https://shop.example");
    assert_header(&answer, "access-control-allow-credentials", "true");
    assert_header(&answer, "access-control-allow-methods", "GET, PUT");
    assert_header(&answer, "access-control-allow-headers", "x-a, x-b");
    assert_header(&answer, "access-control-max-age", "300");
    assert_header(&answer, "vary", "origin");
    answer_free(&answer);
    ask(gateway.port, PREFLIGHT("https://other.example"), &answer);
    assert_int_equal(answer.status, 204);
    assert_header(&answer, "access-control-allow-origin", NULL);
    assert_header(&answer, "access-control-allow-methods", NULL);
    answer_free(&answer);
    assert_int_equal(one.requests, before);
    /* No preflight: the route takes no OPTIONS. */
    assert_int_equal(
        ask_status(
            gateway.port,
            "OPTIONS /x HTTP/1.1\r\nHost: a\r\nOrigin: https://shop.example\r\n\r\n"),
        405);
    gateway_stop(&gateway);
}

static void answers_may_be_read_by_allowed_origins(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway,
                  yaml_of("  service: first\n  cors: {origins: [\"https://shop.example\"], "
                          "expose: [x-upstream]}\n"));
    ask(gateway.port, "GET / HTTP/1.1\r\nHost: a\r\nOrigin: https://shop.example\r\n\r\n",
        &answer);
    assert_int_equal(answer.status, 200);
    assert_header(&answer, "access-control-allow-origin", "https://shop.example");
    assert_header(&answer, "access-control-expose-headers", "x-upstream");
    assert_header(&answer, "access-control-allow-credentials", NULL);
    assert_header(&answer, "vary", "origin");
    answer_free(&answer);
    ask(gateway.port, "GET / HTTP/1.1\r\nHost: a\r\nOrigin: https://other.example\r\n\r\n",
        &answer);
    assert_int_equal(answer.status, 200);
    assert_header(&answer, "access-control-allow-origin", NULL);
    assert_header(&answer, "access-control-expose-headers", NULL);
    assert_header(&answer, "vary", "origin");
    answer_free(&answer);
    gateway_publish(&gateway, yaml_of("  service: first\n  cors: {origins: [\"*\"]}\n"), 2);
    ask(gateway.port, GET("/"), &answer);
    assert_header(&answer, "access-control-allow-origin", "*");
    assert_header(&answer, "vary", NULL);
    answer_free(&answer);
    /* A problem may be read too. */
    gateway_publish(&gateway, yaml_of("  service: nobody\n  cors: {origins: [\"*\"]}\n"),
                    3);
    ask(gateway.port, GET("/"), &answer);
    assert_int_equal(answer.status, 503);
    assert_header(&answer, "access-control-allow-origin", "*");
    answer_free(&answer);
    gateway_publish(
        &gateway,
        yaml_of("  service: first\n  bodyBytes: 1B\n  cors: {origins: [\"*\"]}\n"), 4);
    ask(gateway.port, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello",
        &answer);
    assert_int_equal(answer.status, 413);
    assert_header(&answer, "access-control-allow-origin", "*");
    answer_free(&answer);
    gateway_stop(&gateway);
}

/* ---- targets made of what clients say ---- */

static void assert_target(const char *request, const char *target, const char *host)
{
    struct answer answer;
    char line[256];
    ask(gateway.port, request, &answer);
    if (target == NULL) {
        assert_int_equal(answer.status, 400);
        assert_header(&answer, "gw-reason", "bad_request");
    } else {
        assert_int_equal(answer.status, 200);
        snprintf(line, sizeof line, "GET %s HTTP/1.1\r\nhost: %s\r\n", target, host);
        assert_memory_equal(answer.body, line, strlen(line));
    }
    answer_free(&answer);
}

#define TENANT(tenant) "GET /head/x HTTP/1.1\r\nHost: a\r\nX-T: " tenant "\r\n\r\n"

static void what_a_client_says_stays_in_its_segment(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(
        &gateway,
        yaml_of("  service: first\n"
                "  rewrite: {path: \"/head/${header.x-t}/b?c=${header.x-t}\"}\n"));
    assert_target(TENANT("acme"), "/head/acme/b?c=acme", "a");
    assert_target(
        TENANT("a b#c?d&e=%41\xc3\xa9"),
        "/head/a%20b%23c%3Fd%26e%3D%2541%C3%A9/b?c=a%20b%23c%3Fd%26e%3D%2541%C3%A9", "a");
    assert_target(TENANT("../../admin"), NULL, NULL);
    assert_target(TENANT(".."), NULL, NULL);
    assert_target(TENANT("."), NULL, NULL);
    gateway_publish(&gateway,
                    yaml_of("  service: first\n"
                            "  rewrite: {host: \"${header.x-t}.inner\"}\n"),
                    2);
    assert_target(TENANT("acme"), "/head/x", "acme.inner");
    assert_target(TENANT("evil.example/x"), NULL, NULL);
    assert_target(TENANT("a b"), NULL, NULL);
    gateway_publish(
        &gateway, yaml_of("  redirect: {host: b.example, path: \"/${header.x-t}\"}\n"), 3);
    ask(gateway.port, TENANT("a b?c"), &answer);
    assert_header(&answer, "location", "http://b.example/a%20b%3Fc");
    answer_free(&answer);
    gateway_stop(&gateway);
}

/* ---- maintenance ---- */

static void a_closed_route_says_when_to_come_back(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway,
                  yaml_of("  service: first\n  maintenance: {enabled: true, retryAfter: "
                          "90s, allow: [10.0.0.0/8]}\n"
                          "  headers: {response: {set: {x-route: \"${route}\"}}}\n"));
    unsigned before = one.requests;
    ask(gateway.port, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello",
        &answer);
    assert_int_equal(answer.status, 503);
    assert_header(&answer, "gw-reason", "maintenance");
    assert_header(&answer, "retry-after", "90");
    assert_header(&answer, "x-route", "all");
    answer_free(&answer);
    assert_int_equal(one.requests, before);
    gateway_publish(&gateway,
                    yaml_of("  service: first\n  maintenance: {enabled: true, allow: "
                            "[127.0.0.0/8]}\n"),
                    2);
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    gateway_publish(&gateway,
                    yaml_of("  service: first\n  maintenance: {enabled: false}\n"), 3);
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    gateway_stop(&gateway);
}

/* ---- fallback ---- */

static void another_service_helps_out(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("  service: nobody\n  fallback: {service: second}\n"));
    ask(gateway.port, "POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello",
        &answer);
    assert_int_equal(answer.status, 200);
    assert_string_equal(answer.body, "hello");
    assert_header(&answer, "x-upstream", "two");
    answer_free(&answer);
    /* Once: there is no way out of the way out. */
    gateway_publish(&gateway, yaml_of("  service: nobody\n  fallback: {service: nobody}\n"),
                    2);
    ask(gateway.port, GET("/"), &answer);
    assert_int_equal(answer.status, 503);
    assert_header(&answer, "gw-reason", "no_endpoint");
    answer_free(&answer);
    gateway_stop(&gateway);
}

static void a_route_has_a_response_of_its_own(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("  service: nobody\n"
                                    "  fallback: {respond: {status: 200, headers: "
                                    "{x-host: \"${host}\", x-plain: yes-it-is}, "
                                    "body: {inline: \"sorry, ${host}\"}}}\n"));
    ask(gateway.port, GET("/"), &answer);
    assert_int_equal(answer.status, 200);
    assert_string_equal(answer.body, "sorry, a.example");
    assert_header(&answer, "x-host", "a.example");
    assert_header(&answer, "x-plain", "yes-it-is");
    assert_header(&answer, "gw-reason", "no_endpoint");
    answer_free(&answer);
    eventually(gateway_metric(&gateway, "gw_http_errors_total{route=\"all\",reason=\"no_"
                                        "endpoint\"}") == 1);
    gateway_stop(&gateway);
}

static void values_in_a_body_are_quoted_by_its_type(void **state)
{
    static const struct {
        const char *headers, *body;
    } cases[] = {
        {"", "${path} is /p: &#60;&#34;&\\"},
        {"content-type: text/html", "${path} is /p: &#60;&#34;&#38;\\"},
        {"content-type: application/json", "${path} is /p: \\u003c\\u0022&\\u005c"},
        {"content-type: \"text/plain; charset=utf-8\"", "${path} is /p: <\"&\\"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct answer answer;
        char spec[256];
        snprintf(spec, sizeof spec,
                 "  respond: {headers: {%s}, body: {inline: "
                 "\"$${path} is ${path}: ${header.x-said}\"}}\n",
                 cases[i].headers);
        gateway_start(&gateway, yaml_of(spec));
        ask(gateway.port, "GET /p HTTP/1.1\r\nHost: a.example\r\nX-Said: <\"&\\\r\n\r\n",
            &answer);
        assert_string_equal(answer.body, cases[i].body);
        answer_free(&answer);
        gateway_stop(&gateway);
    }
}

/* ---- mirror ---- */

static void a_copy_goes_to_the_mirror(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("  service: first\n  mirror: {service: second}\n"));
    unsigned before = two.requests;
    for (unsigned i = 0; i < 10; i++)
        assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    eventually(two.requests == before + 10);
    ask(gateway.port,
        "POST /echo HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"
        "5\r\nhello\r\n6\r\n world\r\n0\r\n\r\n",
        &answer);
    assert_string_equal(answer.body, "hello world");
    assert_header(&answer, "x-upstream", "one");
    answer_free(&answer);
    ask(gateway.port, "POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello",
        &answer);
    assert_string_equal(answer.body, "hello");
    answer_free(&answer);
    eventually(two.requests == before + 12);
    eventually(gateway_metric(&gateway,
                              "gw_upstream_requests_total{service=\"second\","
                              "endpoint=\"a\",region=\"\",outcome=\"success\"}") == 12);
    gateway_stop(&gateway);
}

static void whatever_the_mirror_does_the_client_is_served(void **state)
{
    static const char *const paths[] = {
        "/hang", "/reset",       "/bad",        "/short",   "/close/9",    "/bad-chunk",
        "/drip", "/chunks/5000", "/status/500", "/interim", "/size/300000"};
    struct visitor visitor;
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("  service: first\n  timeout: 2s\n"
                                    "  mirror: {service: second}\n"));
    /* The same path goes to both: what breaks is asked of both, and only the copy is
     * looked at here. */
    for (unsigned i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        unsigned before = two.requests;
        visitor_open(&visitor, gateway.port);
        write_text(visitor.fd, "GET %s HTTP/1.1\r\nHost: a\r\n\r\n", paths[i]);
        visitor_read(&visitor, false, &answer);
        answer_free(&answer);
        visitor_close(&visitor);
        eventually(two.requests > before);
    }
    unsigned copies = two.requests;
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    eventually(two.requests > copies); /* or the next test would count it */
    eventually(gateway_metric(&gateway,
                              "gw_upstream_requests_total{service=\"second\","
                              "endpoint=\"a\",region=\"\",outcome=\"timeout\"}") == 1);
    gateway_stop(&gateway);
}

static void what_is_too_large_is_not_copied(void **state)
{
    struct visitor visitor;
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("  service: first\n  mirror: {service: second}\n"));
    unsigned before = two.requests;
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd,
               "POST /count HTTP/1.1\r\nHost: a\r\nContent-Length: 100000\r\n\r\n");
    write_filler(visitor.fd, 100000);
    visitor_read(&visitor, false, &answer);
    assert_string_equal(answer.body, "100000");
    answer_free(&answer);
    visitor_close(&visitor);
    assert_true(gateway_metric(&gateway, "gw_mirrors_dropped_total{service=\"second\"}") ==
                1);
    assert_int_equal(two.requests, before);
    /* Nor when the mirror has no endpoint. */
    gateway_publish(&gateway, yaml_of("  service: first\n  mirror: {service: nobody}\n"),
                    2);
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    assert_true(gateway_metric(&gateway, "gw_mirrors_dropped_total{service=\"nobody\"}") ==
                1);
    gateway_stop(&gateway);
}

static void what_may_become_a_tunnel_is_not_copied(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("  service: first\n  mirror: {service: second}\n"));
    unsigned before = two.requests;
    assert_int_equal(ask_status(gateway.port,
                                "GET / HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\n"
                                "Upgrade: websocket\r\n\r\n"),
                     200);
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    eventually(two.requests > before);
    assert_int_equal(two.requests, before + 1);
    gateway_stop(&gateway);
}

static void a_share_of_requests_is_copied(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of("  service: first\n"
                                    "  mirror: {service: second, share: \"25%\"}\n"));
    unsigned before = two.requests;
    for (unsigned i = 0; i < 200; i++)
        assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    /* 50 of 200; 5 standard deviations are 31. */
    eventually(two.requests >= before + 19);
    assert_true(two.requests <= before + 81);
    gateway_stop(&gateway);
}

/* ---- compression ---- */

/* Unpacks the body, as far as it is there. */
static size_t unpacked_size(const struct answer *answer, char *out, size_t capacity)
{
    z_stream stream = {.next_in = (Bytef *)answer->body,
                       .avail_in = (uInt)answer->body_size,
                       .next_out = (Bytef *)out,
                       .avail_out = (uInt)capacity};
    assert_int_equal(inflateInit2(&stream, 15 + 16), Z_OK);
    int rc = inflate(&stream, Z_SYNC_FLUSH);
    assert_true(rc == Z_OK || rc == Z_STREAM_END);
    inflateEnd(&stream);
    return capacity - stream.avail_out;
}

static void ask_gzip(const char *method, const char *path, struct answer *answer)
{
    char request[256];
    snprintf(request, sizeof request,
             "%s %s HTTP/1.1\r\nHost: a\r\nAccept-Encoding: gzip, br\r\n\r\n", method,
             path);
    ask(gateway.port, request, answer);
}

static void text_is_compressed_for_a_client_that_accepts_it(void **state)
{
    static char out[1 << 20];
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("  service: first\n  compress: {}\n"));
    for (unsigned i = 0; i < 3; i++) { /* the second time with a used stream */
        ask_gzip("GET", "/text/500000", &answer);
        assert_int_equal(answer.status, 200);
        assert_header(&answer, "content-encoding", "gzip");
        assert_header(&answer, "content-length", NULL);
        assert_header(&answer, "vary", "accept-encoding");
        assert_header(&answer, "etag", "W/\"v1\"");
        assert_header(&answer, "accept-ranges", NULL);
        assert_true(answer.body_size < 10000);
        assert_int_equal(unpacked_size(&answer, out, sizeof out), 500000);
        answer_free(&answer);
    }
    ask_gzip("GET", "/text-close/70000", &answer);
    assert_header(&answer, "content-encoding", "gzip");
    assert_int_equal(unpacked_size(&answer, out, sizeof out), 70000);
    answer_free(&answer);
    /* Not compressed: no Accept-Encoding, a small body, another content type, or a body
     * that is already encoded. */
    ask(gateway.port, GET("/text/5000"), &answer);
    assert_header(&answer, "content-encoding", NULL);
    assert_header(&answer, "vary", "accept-encoding");
    assert_header(&answer, "etag", "\"v1\"");
    assert_int_equal(answer.body_size, 5000);
    answer_free(&answer);
    static const char *const plain[] = {"/text/1000", "/size/5000"};
    for (unsigned i = 0; i < 2; i++) {
        ask_gzip("GET", plain[i], &answer);
        assert_header(&answer, "content-encoding", NULL);
        assert_int_equal(answer.body_size, strtoul(plain[i] + 6, NULL, 10));
        answer_free(&answer);
    }
    ask_gzip("GET", "/packed", &answer);
    assert_header(&answer, "content-encoding", "gzip");
    assert_string_equal(answer.body, "packed");
    answer_free(&answer);
    struct visitor visitor;
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd,
               "HEAD /text/5000 HTTP/1.1\r\nHost: a\r\nAccept-Encoding: gzip\r\n\r\n"
               "GET /text/5000 HTTP/1.1\r\nHost: a\r\nAccept-Encoding: gzip\r\n\r\n");
    visitor_read(&visitor, true, &answer);
    assert_int_equal(answer.status, 200);
    answer_free(&answer);
    visitor_read(&visitor, false, &answer);
    assert_header(&answer, "content-encoding", "gzip");
    answer_free(&answer);
    visitor_close(&visitor);
    gateway_stop(&gateway);
}

static void what_must_stay_as_it_is_is_not_compressed(void **state)
{
    static const char *const paths[] = {"/with/0", "/with/1", "/with/2", "/with/3"};
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("  service: first\n  compress: {}\n"));
    for (unsigned i = 0; i < 4; i++) {
        ask_gzip("GET", paths[i], &answer);
        assert_header(&answer, "content-encoding", i == 3 ? "gzip" : NULL);
        assert_header(&answer, "etag", i == 3 ? "W/\"v1\"" : "\"v1\"");
        assert_header(&answer, "vary", "accept-encoding");
        answer_free(&answer);
    }
    ask(gateway.port,
        "GET /with/3 HTTP/1.1\r\nHost: a\r\nAccept-Encoding: br\r\n"
        "Accept-Encoding: gzip\r\n\r\n",
        &answer);
    assert_header(&answer, "content-encoding", "gzip");
    answer_free(&answer);
    ask(gateway.port,
        "GET /with/3 HTTP/1.1\r\nHost: a\r\nAccept-Encoding: gzip\r\n"
        "Cache-Control: no-transform\r\n\r\n",
        &answer);
    assert_header(&answer, "content-encoding", NULL);
    answer_free(&answer);
    /* HEAD describes what GET would return: no length, because it is not known yet. */
    ask_gzip("HEAD", "/with/3", &answer);
    assert_header(&answer, "content-encoding", "gzip");
    assert_header(&answer, "etag", "W/\"v1\"");
    assert_header(&answer, "content-length", NULL);
    answer_free(&answer);
    ask_gzip("HEAD", "/with/0", &answer);
    assert_header(&answer, "content-encoding", NULL);
    assert_header(&answer, "content-length", "5000");
    answer_free(&answer);
    gateway_stop(&gateway);
}

/* The gateway's word about an answer that was to be compressed is not. */
static void a_problem_is_plain_text(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of("  service: first\n  compress: {}\n"));
    ask_gzip("GET", "/bad-text", &answer);
    assert_int_equal(answer.status, 502);
    assert_header(&answer, "content-encoding", NULL);
    assert_non_null(strstr(answer.body, "upstream_invalid"));
    answer_free(&answer);
    gateway_stop(&gateway);
}

static void an_event_does_not_wait_for_the_next(void **state)
{
    char out[64];
    struct visitor visitor;
    (void)state;
    gateway_start(&gateway, yaml_of("  service: first\n  compress: {minBytes: 0B}\n"));
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd,
               "GET /events HTTP/1.1\r\nHost: a\r\nAccept-Encoding: gzip\r\n\r\n");
    size_t got = 0;
    while (got < 5) {
        assert_true(visitor_fill(&visitor));
        char *body = memmem(visitor.buffer, visitor.size, "\r\n\r\n", 4);
        char *line =
            body == NULL
                ? NULL
                : memmem(body + 4, visitor.size - (size_t)(body + 4 - visitor.buffer),
                         "\r\n", 2);
        if (line == NULL)
            continue;
        struct answer answer = {.body = line + 2};
        answer.body_size = visitor.size - (size_t)(answer.body - visitor.buffer);
        size_t chunk = strtoul(body + 4, NULL, 16);
        if (answer.body_size < chunk)
            continue;
        answer.body_size = chunk;
        got = unpacked_size(&answer, out, sizeof out);
    }
    assert_memory_equal(out, "first", 5);
    visitor_close(&visitor);
    gateway_stop(&gateway);
}

/* ---- memory ---- */

/* Objects and blocks that the worker has made so far. Looked at while it is quiet. */
static uint64_t made(void)
{
    return gateway.worker->allocated + gateway.worker->blocks.allocated;
}

static void a_warm_worker_makes_nothing_new(void **state)
{
    static const char all[] = "POST /text/20000 HTTP/1.1\r\nHost: a\r\nX-User: u\r\n"
                              "Origin: https://shop.example\r\nAccept-Encoding: gzip\r\n"
                              "Content-Length: 5\r\n\r\nhello";
    struct visitor visitor;
    struct answer answer;
    uint64_t warm = 0;
    (void)state;
    gateway_start(&gateway,
                  yaml_of("  split: [{service: first, weight: 1}]\n  splitBy: cookie\n"
                          "  mirror: {service: second}\n  compress: {}\n"
                          "  bulkhead: {inFlight: 4}\n"
                          "  cors: {origins: [\"https://shop.example\"]}\n"));
    visitor_open(&visitor, gateway.port);
    unsigned before = two.requests;
    for (unsigned i = 1; i <= 300; i++) {
        write_all(visitor.fd, all, sizeof all - 1);
        visitor_read(&visitor, false, &answer);
        assert_int_equal(answer.status, 200);
        assert_header(&answer, "content-encoding", "gzip");
        answer_free(&answer);
        eventually(two.requests == before + i); /* one copy at a time */
        if (i == 100)
            warm = made();
    }
    /* Nothing per request; two copies under way at once may come late. */
    assert_in_range(made() - warm, 0, 10);
    visitor_close(&visitor);
    gateway_stop(&gateway);
}

static size_t size_sent(const char *route)
{
    struct answer answer;
    gateway_start(&gateway, yaml_of(route));
    ask_gzip("GET", "/text/500000", &answer);
    size_t size = answer.body_size;
    answer_free(&answer);
    gateway_stop(&gateway);
    return size;
}

/* RFC 1952 2.3.1, XFL: 2 the most, 4 the least. Sizes would depend on the pieces that the
 * answer came in. */
static int effort_told(const char *route)
{
    struct answer answer;
    gateway_start(&gateway, yaml_of(route));
    ask_gzip("GET", "/text/500000", &answer);
    assert_true(answer.body_size > 8);
    int effort = answer.body[8];
    answer_free(&answer);
    gateway_stop(&gateway);
    return effort;
}

#define COMPRESS(fields) "  service: first\n  compress: {" fields "}\n"

static void the_policy_says_what_is_compressed_and_how(void **state)
{
    (void)state;
    assert_int_equal(size_sent(COMPRESS("algorithms: []")), 500000);
    assert_int_equal(size_sent(COMPRESS("types: [text/css]")), 500000);
    assert_int_equal(size_sent(COMPRESS("minBytes: 1MiB")), 500000);
    assert_true(size_sent(COMPRESS("algorithms: [gzip], types: [text/html]")) < 10000);
    assert_int_equal(effort_told(COMPRESS("level: 9")), 2);
    assert_int_equal(effort_told(COMPRESS("level: 1")), 4);
}

static void a_route_may_go_by_a_pattern_in_the_query(void **state)
{
    (void)state;
    gateway_start(
        &gateway,
        yaml_of("  service: first\n---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: "
                "by-id}\n"
                "spec: {priority: 1, match: {query: [{name: id, regex: '^[0-9]+$'}]}, "
                "respond: {status: 202}}\n"));
    assert_int_equal(ask_status(gateway.port, GET("/?a=b&id=12")), 202);
    assert_int_equal(ask_status(gateway.port, GET("/?id=12x")), 200);
    gateway_stop(&gateway);
}

static void the_cluster_says_how_long_requests_take_and_what_is_told_of_them(void **state)
{
    struct answer answer;
    (void)state;
    gateway_start(&gateway,
                  yaml_of("  service: first\n---\napiVersion: gw/v1\nkind: "
                          "Cluster\nmetadata: {name: test}\n"
                          "spec: {defaults: {timeout: 300ms}, reasonHeader: false, "
                          "telemetry: {metrics: {endpointLabel: false}}}\n"));
    uint64_t begun_ms = time_monotonic_ms();
    ask(gateway.port, GET("/hang"), &answer);
    assert_int_equal(answer.status, 504);
    assert_in_range(time_monotonic_ms() - begun_ms, 250, 10000); /* else 60 s */
    assert_header(&answer, "gw-reason", NULL);
    answer_free(&answer);
    eventually(gateway_metric(&gateway, "gw_upstream_requests_total{service=\"first\","
                                        "region=\"\",outcome=\"timeout\"}") == 1);
    gateway_stop(&gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_preflight_is_answered_for_the_request_it_asks_for),
        cmocka_unit_test(answers_may_be_read_by_allowed_origins),
        cmocka_unit_test(what_a_client_says_stays_in_its_segment),
        cmocka_unit_test(a_closed_route_says_when_to_come_back),
        cmocka_unit_test(another_service_helps_out),
        cmocka_unit_test(a_route_has_a_response_of_its_own),
        cmocka_unit_test(values_in_a_body_are_quoted_by_its_type),
        cmocka_unit_test(a_copy_goes_to_the_mirror),
        cmocka_unit_test(whatever_the_mirror_does_the_client_is_served),
        cmocka_unit_test(what_is_too_large_is_not_copied),
        cmocka_unit_test(what_may_become_a_tunnel_is_not_copied),
        cmocka_unit_test(a_share_of_requests_is_copied),
        cmocka_unit_test(text_is_compressed_for_a_client_that_accepts_it),
        cmocka_unit_test(what_must_stay_as_it_is_is_not_compressed),
        cmocka_unit_test(a_problem_is_plain_text),
        cmocka_unit_test(an_event_does_not_wait_for_the_next),
        cmocka_unit_test(a_warm_worker_makes_nothing_new),
        cmocka_unit_test(the_policy_says_what_is_compressed_and_how),
        cmocka_unit_test(a_route_may_go_by_a_pattern_in_the_query),
        cmocka_unit_test(the_cluster_says_how_long_requests_take_and_what_is_told_of_them),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
