/* Data from an endpoint or a client at awkward moments. The test plays the endpoint, and
 * pauses the worker between two loop iterations to control which events arrive together. */
#include "tests/unit/node/proxy/fixture.h"

#include "tests/unit/node/proxy/h2_guest.h"

#include <netinet/tcp.h>
#include <poll.h>

static struct gateway gateway;
static struct visitor visitor;
static int listen_fd;
static atomic_bool shall_stand, stands;

/* Asked by the worker once a second. */
static uint64_t memory_used(void)
{
    while (atomic_load(&shall_stand)) {
        atomic_store(&stands, true);
        usleep(1000);
    }
    atomic_store(&stands, false);
    return 0;
}

static void hold_worker(bool holds)
{
    shall_stand = holds;
    eventually(stands == holds);
}

static int set_up(void **state)
{
    struct error err = ERROR_NONE;
    (void)state;
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &listen_fd, &err), GW_OK);
    gateway_memory_bytes = (uint64_t)1 << 30;
    gateway_memory_used = memory_used;
    gateway_start(&gateway, plain_yaml(port_of(listen_fd)));
    visitor_open(&visitor, gateway.port);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    shall_stand = false;
    visitor_close(&visitor);
    gateway_stop(&gateway);
    close(listen_fd);
    return 0;
}

/* A new connection, whose request ends so. */
static int accept_request(struct slice end)
{
    struct pollfd comes = {.fd = listen_fd, .events = POLLIN};
    char request[16384];

    assert_int_equal(poll(&comes, 1, 1000 * WAIT_S), 1);
    int fd = accept(listen_fd, NULL, NULL);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    ssize_t size = read(fd, request, sizeof request);
    assert_true(size > 0 && slice_ends_with(slice_of(request, (size_t)size), end));
    return fd;
}

#define ANSWER "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nfine"

static void assert_answered(void)
{
    struct answer answer;

    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 200);
    assert_string_equal(answer.body, "fine");
    answer_free(&answer);
}

static void a_response_behind_an_interim_one_in_pieces_keeps_its_body(void **state)
{
    (void)state;
    write_text(visitor.fd, "GET / HTTP/1.0\r\nHost: a\r\n\r\n"); /* is not told of 1xx */
    int fd = accept_request(SLICE("\r\n\r\n"));
    write_text(fd, "HTTP/1.1 102 P");
    hold_worker(true);
    write_text(fd, "\r\n\r\n" ANSWER);
    hold_worker(false);
    assert_answered();
    close(fd);
}

static void what_was_said_before_a_request_left_is_not_its_answer(void **state)
{
    (void)state;
    write_text(visitor.fd, GET("/"));
    int kept = accept_request(SLICE("\r\n\r\n"));
    write_text(kept, ANSWER);
    assert_answered();

    hold_worker(true);
    write_text(visitor.fd, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nonce");
    write_text(kept, "HTTP/1.1 408 Request Timeout\r\nContent-Length: 0\r\n\r\n");
    hold_worker(false);
    int fresh = accept_request(SLICE("once"));
    write_text(fresh, ANSWER);
    assert_answered();
    assert_true(read(kept, &(char){0}, 1) <= 0);
    close(kept);
    close(fresh);
}

static struct slice put_letters(char letter, char *request, size_t size)
{
    const size_t head_size = (size_t)snprintf(
        request, size, "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: 8000\r\n\r\n");

    memset(request + head_size, letter, 8000);
    write_all(visitor.fd, request, head_size + 8000);
    return slice_of(request + head_size, 8000);
}

static void a_body_that_left_from_where_it_was_read_can_be_sent_again(void **state)
{
    char request[9000], seen[9000];

    (void)state;
    int kept = accept_request(put_letters('a', request, sizeof request));
    write_text(kept, ANSWER);
    assert_answered();

    const struct slice body = put_letters('b', request, sizeof request);
    ssize_t size = read(kept, seen, sizeof seen);
    assert_true(size > 0 && slice_ends_with(slice_of(seen, (size_t)size), body));
    int other = dial(gateway.port); /* whose bytes take that place */
    memset(seen, 1, sizeof seen);
    write_all(other, seen, sizeof seen);
    assert_true(read(other, seen, sizeof seen) > 0);
    close(other);
    close(kept);
    int fresh = accept_request(body);
    write_text(fresh, ANSWER);
    assert_answered();
    close(fresh);
}

static void a_stream_that_is_read_as_the_idle_time_ends_is_answered(void **state)
{
    static struct guest guest;
    (void)state;
    gateway_stop(&gateway);
    gateway_start(&gateway, "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
                            "spec: {bind: \"127.0.0.1:8080\", limits: {idle: 3s}}\n---\n"
                            "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
                            "spec: {importance: critical, respond: {status: 200}}\n");
    guest_open(&guest, gateway.port);
    guest_get(&guest, "/");
    const uint64_t idle_at_ms = time_monotonic_ms() + 3100;
    hold_worker(true);
    const struct guest_call *call = guest_ask(&guest, "GET", "/");
    GUEST_WAIT(&guest, time_monotonic_ms() > idle_at_ms);
    hold_worker(false);
    GUEST_WAIT(&guest, call->is_closed || guest.is_closed);
    assert_int_equal(call->status, 200);
    assert_int_equal(guest.goaways, 0);
    guest_close(&guest);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_response_behind_an_interim_one_in_pieces_keeps_its_body, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            what_was_said_before_a_request_left_is_not_its_answer, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_body_that_left_from_where_it_was_read_can_be_sent_again, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            a_stream_that_is_read_as_the_idle_time_ends_is_answered, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
