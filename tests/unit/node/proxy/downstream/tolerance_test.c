/* Malformed upstream responses: what the client receives, and whether the upstream
 * connection is reused. Also the end of an HTTP/2 request. The test plays the upstream. */
#include "net/tls/tls_upstream.h"
#include "pki/certificate.h"
#include "pki/key.h"
#include "tests/unit/node/proxy/fixture.h"
#include "tests/unit/node/proxy/h2_guest.h"

#include <openssl/ssl.h>

#define OK          "HTTP/1.1 200 OK\r\n"
#define BODY        "Content-Length: 2\r\n\r\nok"
#define CHUNKED     OK "Transfer-Encoding: chunked\r\n\r\n"
#define CHUNKS      "2\r\nok\r\n0\r\n\r\n"
#define REQUEST     "GET / HTTP/1.1\r\nHost: a\r\nTE: trailers\r\nConnection: te\r\n\r\n"
#define COUNT(rows) (sizeof(rows) / sizeof((rows)[0]))

static struct gateway gateway;
static int server = -1;
static struct tls_upstream *tls;

static void start(const char *protocol)
{
    char yaml[1024];
    struct error err;
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &server, &err), GW_OK);
    snprintf(
        yaml, sizeof yaml,
        "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
        "spec: {bind: \"127.0.0.1:8080\"}\n---\n"
        "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
        "spec: {protocol: %s, endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n"
        "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
        "spec: {service: one}\n",
        protocol, port_of(server));
    gateway_start(&gateway, yaml);
}

static int tear_down(void **state)
{
    (void)state;
    gateway_stop(&gateway);
    close(server);
    tls_upstream_unref(tls);
    tls = NULL;
    return 0;
}

static void wait_readable(int fd)
{
    struct pollfd wanted = {.fd = fd, .events = POLLIN};
    assert_int_equal(TEMP_FAILURE_RETRY(poll(&wanted, 1, WAIT_S * 1000)), 1);
}

/* What arrives next; empty when the connection ends. */
static const char *receive(int fd)
{
    static char text[4096];
    wait_readable(fd);
    ssize_t size = read(fd, text, sizeof text - 1);
    text[size < 0 ? 0 : size] = '\0';
    return text;
}

static int accept_one(void)
{
    wait_readable(server);
    return accept(server, NULL, NULL);
}

/* ---- HTTP/1 upstreams ---- */

static const struct {
    const char *response;
    int status;
    const char *wanted, *unwanted; /* in the head or the trailers; NULL: nothing */
} accepted[] = {
    {"HTTP/1.1 200 OK\nA: b\nContent-Length: 2\n\nok", 200, "A: b\r\n", NULL},
    {"\r\nHTTP/1.2  999\tNo\x01\r\n" BODY, 999, NULL, "\x01"},
    {"HTTP/1.1 404.1 Not Found\r\n" BODY, 404, NULL, "404.1"},
    {OK "A: b\r\n\tc: d\r\n" BODY, 200, "A: b  \tc: d\r\n", NULL},
    {OK "A : b\x1b\r\n" BODY, 200, "A: b\r\n", NULL},
    {OK "A/b: c\r\n" BODY, 200, NULL, "A/b"},
    {OK "Content-Length: 2, 02\r\n" BODY, 200, "content-length: 2\r\n", "Content-Length"},
    {OK "Transfer-Encoding: identity\r\n" BODY, 200, NULL, "ncoding"},
    {OK "Content-Length: 9\r\nTransfer-Encoding: chunked\r\n\r\n" CHUNKS, 200, NULL,
     "ength"},
    {"HTTP/1.0 200 OK\r\nConnection: keep-alive\r\nTransfer-Encoding: "
     "chunked\r\n\r\n" CHUNKS,
     200, NULL, NULL},
    {OK "Connection: a;b, x-hop\r\nX-Hop: 1\r\n" BODY, 200, NULL, "X-Hop"},
    {OK BODY "HTTP/1.1 200 OK\r\n\r\n", 200, NULL, NULL},
    {"HTTP/1.1 100 Continue\r\nContent-Length: 5\r\n\r\n" OK BODY, 200, NULL, NULL},
    {"HTTP/1.1 204 No Content\r\nContent-Length: 4\r\n\r\n", 204, NULL, "ength"},
    {"HTTP/1.1 204 No Content\r\nTransfer-Encoding: chunked\r\n\r\n", 204, NULL, "ncoding"},
    {"HTTP/1.1 304 Not Modified\r\nTransfer-Encoding: chunked\r\n\r\n", 304, NULL,
     "ncoding"},
    {CHUNKED "2 \t\r\nok\r\n0 ; a = \"\r\n\r\n", 200, NULL, NULL},
    {CHUNKED "00000000000000000002\nok\n0\n\n", 200, NULL, NULL},
    {CHUNKED "2\r\nok\r\n0\r\nbad\r\nA:  b \nC: \rD: e\r\n\r\n", 200, "A: b\r\n", "D: e"},
};

static void a_malformed_response_is_reframed_and_its_connection_closed(void **state)
{
    struct visitor client;
    (void)state;
    start("http/1.1");
    visitor_open(&client, gateway.port);
    for (size_t i = 0; i < COUNT(accepted); i++) {
        struct answer answer;
        char seen[sizeof answer.head + sizeof answer.trailers];
        write_text(client.fd, REQUEST);
        int fd = accept_one();
        receive(fd);
        write_text(fd, "%s", accepted[i].response);
        const bool has_body = accepted[i].status != 204 && accepted[i].status != 304;
        visitor_read(&client, !has_body, &answer);
        snprintf(seen, sizeof seen, "%s\r\n%s", answer.head, answer.trailers);
        if (answer.status != accepted[i].status || answer.is_torn ||
            (has_body && strcmp(answer.body, "ok") != 0) ||
            (accepted[i].wanted != NULL && strstr(seen, accepted[i].wanted) == NULL) ||
            (accepted[i].unwanted != NULL && strstr(seen, accepted[i].unwanted) != NULL))
            fail_msg("%s\nbecame\n%s", accepted[i].response, seen);
        assert_string_equal(receive(fd), "");
        answer_free(&answer);
        close(fd);
    }
    visitor_close(&client);
}

static void a_malformed_response_is_valid_for_an_http2_client(void **state)
{
    static struct guest client;
    (void)state;
    start("http/1.1");
    guest_open(&client, gateway.port);
    for (size_t i = 0; i < COUNT(accepted); i++) {
        struct guest_call *call = guest_ask(&client, "GET", "/");
        guest_turn(&client, 0);
        int fd = accept_one();
        receive(fd);
        write_text(fd, "%s", accepted[i].response);
        GUEST_WAIT(&client, call->is_closed);
        assert_int_equal(call->error_code, 0);
        assert_int_equal(call->status, accepted[i].status);
        close(fd);
    }
    guest_close(&client);
}

static void a_response_whose_end_is_unknown_is_rejected(void **state)
{
    static const char *const responses[] = {
        OK "Content-Length: 3\r\n" BODY,
        CHUNKED "2 3\r\nok\r\n0\r\n\r\n",
        CHUNKED "2\r\nok0\r\n\r\n",
        CHUNKED "\n2\r\nok\r\n0\r\n\r\n",
        CHUNKED "10000000000000002\r\nok\r\n0\r\n\r\n",
    };
    (void)state;
    start("http/1.1");
    for (size_t i = 0; i < COUNT(responses); i++) {
        int client = dial(gateway.port);
        write_text(client, REQUEST);
        int fd = accept_one();
        receive(fd);
        write_text(fd, "%s", responses[i]);
        assert_memory_equal(receive(client), "HTTP/1.1 502", 12);
        close(fd);
        close(client);
    }
}

static void use_tls(struct runtime_config *runtime)
{
    ((struct target_service *)(uintptr_t)runtime_config_service_at(runtime, 0))->tls = tls;
}

static SSL_CTX *new_server_context(void)
{
    struct slice name = SLICE("a.example");
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    struct error err;
    EVP_PKEY *key;
    X509 *certificate;
    assert_int_equal(key_generate(&key, &err), GW_OK);
    assert_int_equal(certificate_self_signed(key, &(struct certificate_names){&name, 1}, 10,
                                             time_wall_ms(), &certificate, &err),
                     GW_OK);
    SSL_CTX_use_certificate(context, certificate);
    SSL_CTX_use_PrivateKey(context, key);
    certificate_free(certificate);
    key_free(key);
    return context;
}

static void a_close_without_close_notify_ends_only_a_close_delimited_body(void **state)
{
    static const struct {
        const char *response;
        struct slice record; /* the start of one that follows */
        bool is_truncated;
    } rows[] = {
        {OK "\r\nok", SLICE(""), false},
        {OK "\r\nok", SLICE("\x17\3\3\0\x40more"), true},
        {OK "Content-Length: 3\r\n\r\nok", SLICE(""), true},
        {CHUNKED "2\r\nok\r\n", SLICE(""), true},
    };
    SSL_CTX *context = new_server_context();
    struct error err;
    (void)state;
    assert_int_equal(
        tls_upstream_new(&(struct tls_upstream_config){.verify = TLS_UPSTREAM_NONE}, &tls,
                         &err),
        GW_OK);
    gateway_patch = use_tls;
    start("http/1.1");
    gateway_patch = NULL;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct visitor client;
        struct answer answer;
        char request[4096];
        SSL *session = SSL_new(context);
        visitor_open(&client, gateway.port);
        write_text(client.fd, REQUEST);
        int fd = accept_one();
        SSL_set_fd(session, fd);
        assert_int_equal(SSL_accept(session), 1);
        assert_true(SSL_read(session, request, sizeof request) > 0);
        SSL_write(session, rows[i].response, (int)strlen(rows[i].response));
        assert_true(visitor_fill(&client));
        write_all(fd, rows[i].record.data, rows[i].record.size);
        close(fd);
        SSL_free(session);
        visitor_read(&client, false, &answer);
        assert_int_equal(answer.status, 200);
        assert_int_equal(answer.is_torn, rows[i].is_truncated);
        answer_free(&answer);
        visitor_close(&client);
    }
    SSL_CTX_free(context);
}

/* ---- HTTP/2 upstreams ---- */

struct frames {
    char data[512];
    size_t size;
};

static void add_frame(struct frames *frames, char type, char flags, char stream,
                      struct slice payload)
{
    const char header[9] = {0, 0, (char)payload.size, type, flags, 0, 0, 0, stream};
    memcpy(frames->data + frames->size, header, sizeof header);
    memcpy(frames->data + frames->size + sizeof header, payload.data, payload.size);
    frames->size += sizeof header + payload.size;
}

/* A frame written as "H:name=value|name=value" or "D:data". A small letter ends the stream.
 */
static void add_written_frame(struct frames *frames, const char *text)
{
    const char end = text[0] >= 'a' ? NGHTTP2_FLAG_END_STREAM : 0;
    struct slice rest = slice_from_string(text + 2), field, name;
    char block[200];
    int size = 0;

    if (text[0] == 'D' || text[0] == 'd') {
        add_frame(frames, NGHTTP2_DATA, end, 1, rest);
        return;
    }
    while (slice_next(&rest, '|', &field) && slice_next(&field, '=', &name))
        size +=
            snprintf(block + size, sizeof block - (size_t)size, "%c%c%.*s%c%.*s", 0,
                     (int)name.size, SLICE_ARG(name), (int)field.size, SLICE_ARG(field));
    add_frame(frames, NGHTTP2_HEADERS, (char)(end | NGHTTP2_FLAG_END_HEADERS), 1,
              slice_of(block, (size_t)size));
}

static void an_http2_response_is_repaired_unless_its_framing_is_wrong(void **state)
{
    static const struct {
        const char *frames[3], *wanted;
    } rows[] = {
        {{"h::status=200|grpc-message= no user: "}, "grpc-message: no user:\r\n"},
        {{"H::status=200", "D:ok", "h:a= b |c=\n|:status=100"}, "ok\r\n0\r\na: b\r\n\r\n"},
        {{"H::status=999|Up=a|connection=close|content-length=2, 2", "d:ok"},
         "Up: a\r\ncontent-length: 2\r\n"},
        {{"H::status=204|content-length=2", "d:ok"}, "HTTP/1.1 204"},
        {{"H::status=200|content-length=1", "d:ok"}, "HTTP/1.1 502"},
        {{"H::status=200|content-length=3", "d:ok"}, "HTTP/1.1 502"},
        {{"H::status=200|content-length=0", "d:ok"}, "HTTP/1.1 502"},
        {{"h::status=200|a=b\r\nc: d"}, "HTTP/1.1 502"},
        {{"D:ok", "h::status=200"}, "HTTP/1.1 502"},
        {{"h::status=100"}, "HTTP/1.1 502"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        struct frames frames = {.size = 0};
        if (i > 0)
            tear_down(NULL);
        start("h2");
        int client = dial(gateway.port);
        write_text(client, REQUEST);
        int fd = accept_one();
        receive(fd);
        add_frame(&frames, NGHTTP2_SETTINGS, 0, 0, SLICE(""));
        for (size_t k = 0; k < COUNT(rows[i].frames) && rows[i].frames[k] != NULL; k++)
            add_written_frame(&frames, rows[i].frames[k]);
        write_all(fd, frames.data, frames.size);
        const char *response = receive(client);
        if (strstr(response, rows[i].wanted) == NULL ||
            (strstr(response, "HTTP/1.1 204") != NULL &&
             strstr(response, "\r\n\r\nok") != NULL))
            fail_msg("row %zu became\n%s", i, response);
        close(fd);
        close(client);
    }
}

/* ---- the end of an HTTP/2 request ---- */

#define POST "H::method=POST|:scheme=http|:path=/|:authority=a|x= y |content-length="

static void send_written_frame(int fd, const char *text)
{
    struct frames frames = {.size = 0};
    add_written_frame(&frames, text);
    write_all(fd, frames.data, frames.size);
}

static int open_http2(void)
{
    struct frames frames = {.size = 0};
    int fd = dial(gateway.port);
    write_text(fd, NGHTTP2_CLIENT_MAGIC);
    add_frame(&frames, NGHTTP2_SETTINGS, 0, 0, SLICE(""));
    write_all(fd, frames.data, frames.size);
    return fd;
}

/* Returns once the gateway has processed all that was sent before. */
static void ping(int fd)
{
    struct frames frames = {.size = 0};
    add_frame(&frames, NGHTTP2_PING, 0, 0, SLICE("pingpong"));
    write_all(fd, frames.data, frames.size);
    for (;;) {
        wait_readable(fd);
        ssize_t size = read(fd, frames.data, sizeof frames.data);
        assert_true(size > 0);
        if (memmem(frames.data, (size_t)size, "pingpong", 8) != NULL)
            return;
    }
}

static void a_request_of_length_0_is_withheld_until_its_stream_ends(void **state)
{
    static const char *const ends[] = {"d:x", "h::path=/", "d:", "h:late=1"};
    (void)state;
    start("http/1.1");
    for (size_t i = 0; i < COUNT(ends); i++) {
        int client = open_http2();
        send_written_frame(client, POST "0");
        ping(client);
        assert_int_equal(accept(server, NULL, NULL), -1);
        send_written_frame(client, ends[i]);
        ping(client);
        if (i >= 2) { /* the valid ends */
            int fd = accept_one();
            const char *request = receive(fd);
            assert_non_null(strstr(request, "\r\nx: y\r\n"));
            assert_non_null(strstr(request, "\r\ncontent-length: 0\r\n"));
            close(client);
            assert_string_equal(receive(fd), "");
            close(fd);
        } else {
            close(client);
        }
    }
}

static void the_end_of_a_body_is_withheld_from_a_stream_that_is_too_long(void **state)
{
    (void)state;
    start("http/1.1");
    int client = open_http2();
    send_written_frame(client, POST "4");
    int fd = accept_one();
    receive(fd);
    send_written_frame(client, "D:ab");
    assert_string_equal(receive(fd), "ab");
    send_written_frame(client, "D:cd");
    ping(client);
    send_written_frame(client, "d:e");
    assert_string_equal(receive(fd), "");
    close(fd);
    close(client);
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_malformed_response_is_reframed_and_its_connection_closed),
        TEST(a_malformed_response_is_valid_for_an_http2_client),
        TEST(a_response_whose_end_is_unknown_is_rejected),
        TEST(a_close_without_close_notify_ends_only_a_close_delimited_body),
        TEST(an_http2_response_is_repaired_unless_its_framing_is_wrong),
        TEST(a_request_of_length_0_is_withheld_until_its_stream_ends),
        TEST(the_end_of_a_body_is_withheld_from_a_stream_that_is_too_long),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
