/* The HTTP client against scripted servers on threads of their own. */
#include "net/http/http_client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/unit/net/fixture.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>

#define STEPS_MAX 12
#define OK        "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok"
#define CLOSE     ""
#define REDIRECT(status, location) \
    "HTTP/1.1 " status " x\r\nconnection: close\r\nlocation: " location "\r\n\r\n"

/* Responds to each request with the next step of its script. It reads a request up to the
 * end of its headers, and its body only if that arrives with them. */
struct server {
    int fd;
    char where[ADDRESS_TEXT_SIZE];
    const char *script[STEPS_MAX + 1];
    char requests[STEPS_MAX][512];
    unsigned request_count, connection_count;
    pthread_t thread;
};

static uv_loop_t loop;
static struct http_client client;
static struct {
    bool is_done;
    unsigned status;
    uint64_t retry_after_ms;
    char text[256]; /* the error, or else the body */
} got;

static void *serve(void *argument)
{
    struct server *server = argument;
    int fd;

    while ((fd = accept(server->fd, NULL, NULL)) >= 0) {
        char request[512] = "";
        server->connection_count++;
        while (server->script[server->request_count] != NULL &&
               read(fd, memset(request, 0, sizeof request), sizeof request - 1) > 0) {
            const char *response = server->script[server->request_count];
            memcpy(server->requests[server->request_count++], request, sizeof request);
            if (response[0] == '\0' || write(fd, response, strlen(response)) < 0)
                break;
        }
        close(fd);
    }
    return NULL;
}

static void server_open(struct server *server)
{
    server->fd = cast_listen(server->where);
    assert_int_equal(fcntl(server->fd, F_SETFL, 0), 0);
    pthread_create(&server->thread, NULL, serve, server);
}

/* Also closes the client's idle connections, on which the server may be waiting. */
static void server_close(struct server *server)
{
    http_client_deinit(&client);
    uv_run(&loop, UV_RUN_DEFAULT);
    shutdown(server->fd, SHUT_RDWR);
    pthread_join(server->thread, NULL);
    close(server->fd);
}

static void on_done(void *owner, const struct http_outcome *outcome)
{
    const struct slice text =
        outcome->error != NULL ? slice_from_string(outcome->error) : outcome->body;

    (void)owner;
    assert_false(got.is_done);
    got.is_done = true;
    got.status = outcome->status;
    got.retry_after_ms = outcome->retry_after_ms;
    snprintf(got.text, sizeof got.text, "%.*s", SLICE_ARG(text));
}

static struct http_request request;
static struct http_transfer_options options;

static const char *send_to(const struct server *server, const char *target)
{
    struct http_transfer_options whole = options;
    struct error err;
    char url[128];

    snprintf(url, sizeof url, "http://%s%s", server->where, target);
    whole.url = slice_from_string(url);
    got.is_done = false;
    assert_non_null(http_client_start(&client, &request, &whole, &err));
    assert_false(got.is_done);
    cast_until(&loop, got.is_done);
    return got.text;
}

static int set_up(void **state)
{
    (void)state;
    uv_loop_init(&loop);
    http_client_init(&client, &loop);
    request = (struct http_request){
        .method = SLICE("POST"),
        .headers = SLICE("user-agent: test\r\ncontent-type: a/b\r\n"),
        .secret_headers = SLICE("Content-Type: c/d\r\nx-key: secret\r\n"),
        .body = SLICE("hello"),
        .keeps_alive = true,
        .read_body = HTTP_READ_2XX_BODY};
    options = (struct http_transfer_options){.timeout_ms = 5000, .done = on_done};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    uv_run(&loop, UV_RUN_DEFAULT);
    return uv_loop_close(&loop);
}

static void a_request_has_its_query_host_and_each_header_once(void **state)
{
    struct server server = {.script = {OK}};
    char wanted[512];
    (void)state;

    server_open(&server);
    assert_string_equal(send_to(&server, "?a=b#c"), "ok");
    server_close(&server);
    snprintf(wanted, sizeof wanted,
             "POST /?a=b HTTP/1.1\r\nhost: %s\r\nuser-agent: test\r\nContent-Type: c/d\r\n"
             "x-key: secret\r\ncontent-length: 5\r\n\r\nhello",
             server.where);
    assert_string_equal(server.requests[0], wanted);
}

static void a_request_is_resent_once_if_a_kept_connection_closes(void **state)
{
    struct server server = {.script = {OK, OK, CLOSE, OK, CLOSE, CLOSE, OK}};
    (void)state;

    server_open(&server);
    for (int i = 0; i < 3; i++)
        assert_string_equal(send_to(&server, "/"), "ok");
    assert_non_null(strstr(send_to(&server, "/"), "closed before a response"));
    server_close(&server);
    assert_int_equal(server.request_count, 6);
    assert_int_equal(server.connection_count, 3);
}

static void a_request_is_not_resent_once_the_response_has_begun(void **state)
{
    struct server server = {.script = {OK, "HTTP/1.1 2"}};
    (void)state;

    server_open(&server);
    send_to(&server, "/");
    assert_non_null(strstr(send_to(&server, "/"), "in the middle of the response"));
    server_close(&server);
    assert_int_equal(server.connection_count, 1);
}

static void secret_headers_stay_with_their_origin(void **state)
{
    char away[128];
    struct server other = {.script = {REDIRECT("307", "/last"), OK}};
    struct server first = {.script = {REDIRECT("308", "../b?c"), away}};
    (void)state;

    server_open(&other);
    snprintf(away, sizeof away, REDIRECT("307", "//%s"), other.where);
    server_open(&first);
    assert_string_equal(send_to(&first, "/x/y/a"), "ok");
    server_close(&first);
    server_close(&other);
    assert_non_null(strstr(first.requests[1], "POST /x/b?c "));
    assert_non_null(strstr(first.requests[1], "secret"));
    for (int i = 0; i < 2; i++) {
        assert_null(strstr(other.requests[i], "secret"));
        assert_non_null(strstr(other.requests[i], other.where));
        assert_non_null(strstr(other.requests[i], "\r\n\r\nhello"));
    }
}

static bool allows_nothing(struct slice url)
{
    (void)url;
    return false;
}

static void a_refused_redirect_is_an_error_with_the_reason(void **state)
{
    struct server server = {.script = {NULL}};
    (void)state;

    for (int i = 0; i < STEPS_MAX; i++)
        server.script[i] = REDIRECT("307", "/again");
    server_open(&server);
    assert_non_null(strstr(send_to(&server, "/"),
                           "HTTP status 307: redirect not followed: more than 10"));
    options.allows_redirect = allows_nothing;
    assert_non_null(strstr(send_to(&server, "/"), "is not allowed"));
    server_close(&server);
}

static void an_early_response_to_a_large_request_is_read(void **state)
{
    static char large[16 << 20];
    struct server server = {.script = {"HTTP/1.1 429 Slow Down\r\nretry-after: 7\r\n\r\n"}};
    (void)state;

    request.body = slice_of(large, sizeof large);
    options.timeout_ms = 60000; /* copying the body is slow under a sanitizer */
    server_open(&server);
    assert_non_null(strstr(send_to(&server, "/"), "unexpected HTTP status 429"));
    assert_int_equal(got.retry_after_ms, 7000);
    server_close(&server);
}

static void a_stalled_body_is_waited_for_only_if_it_is_wanted(void **state)
{
#define STALLED "HTTP/1.1 202 Accepted\r\ncontent-length: 9\r\n\r\n"
    struct server server = {.script = {STALLED, STALLED, OK}};
    (void)state;

    server_open(&server);
    request.read_body = HTTP_READ_NO_BODY;
    assert_string_equal(send_to(&server, "/"), "");
    request.read_body = HTTP_READ_2XX_BODY;
    options.timeout_ms = 300;
    assert_non_null(strstr(send_to(&server, "/"), "timed out after 300 ms"));
    server_close(&server);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_request_has_its_query_host_and_each_header_once),
        TEST(a_request_is_resent_once_if_a_kept_connection_closes),
        TEST(a_request_is_not_resent_once_the_response_has_begun),
        TEST(secret_headers_stay_with_their_origin),
        TEST(a_refused_redirect_is_an_error_with_the_reason),
        TEST(an_early_response_to_a_large_request_is_read),
        TEST(a_stalled_body_is_waited_for_only_if_it_is_wanted),
    };
    signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
