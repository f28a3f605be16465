/* The HTTP/2 limits leave room for real clients: cookies, cancellations, pings, and windows
 * for distant peers. h2_flood_test.c shows that floods are still stopped. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/policy/limits/shared_counters.h"
#include "tests/unit/node/proxy/h2_guest.h"
#include "tests/unit/node/proxy/h2_origin.h"

static struct h2_origin origin;
static struct gateway gateway;
static struct guest guest;

static void start_at(uint16_t port, const char *listener, const char *service)
{
    char yaml[2048];

    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", %s}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {protocol: h2, endpoints: [{name: a, address: \"127.0.0.1:%u\"}], %s}\n"
             "---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, service: one}\n",
             listener, (unsigned)port, service);
    gateway_shared_counters = shared_counters_new();
    gateway_start(&gateway, yaml);
    guest_open(&guest, gateway.port);
}

static void start(const char *listener)
{
    h2_origin_start(&origin, 0);
    start_at(origin.port, listener, "");
}

static void stop(void)
{
    guest_close(&guest);
    gateway_stop(&gateway);
    h2_origin_stop(&origin);
    assert_int_equal(gateway_shared_counters->window_bytes, 0);
    shared_counters_free(gateway_shared_counters);
    gateway_memory_bytes = 0;
    gateway_patch = NULL;
}

static void assert_still_served(void)
{
    assert_int_equal(guest_get(&guest, "/size/3")->status, 200);
    assert_int_equal(guest.goaways, 0);
}

static void cookie_fields_count_as_one_header(void **state)
{
    nghttp2_nv cookies[130];
    (void)state;
    start("limits: {headerCount: 10}");
    for (size_t i = 0; i < 130; i++)
        cookies[i] = GUEST_NV("cookie", "name=value");
    struct guest_call *call =
        guest_ask_with(&guest, "GET", "/size/3", NULL, SIZE_MAX, cookies, 130);
    GUEST_WAIT(&guest, call->is_closed);
    assert_int_equal(call->status, 200);
    stop();
}

/* Makes the default limits small without setting them. */
static void shrink_limits(struct runtime_config *runtime)
{
    struct runtime_config_listener *listener =
        (struct runtime_config_listener *)(uintptr_t)runtime_config_listener_named(
            runtime, SLICE("http"));
    struct target_service *service =
        (struct target_service *)(uintptr_t)runtime_config_service_at(runtime, 0);

    listener->h2_resets.count = listener->h2_control_frames.count = 3;
    service->bulkhead.in_flight = 2;
    service->bulkhead.queue = 0;
}

static struct guest_call *call_grpc(const char *path)
{
    const nghttp2_nv type = GUEST_NV("content-type", "application/grpc");

    return guest_ask_with(&guest, "POST", path, "", 0, &type, 1);
}

static void grpc_requests_may_wait_and_be_cancelled(void **state)
{
    (void)state;
    gateway_patch = shrink_limits;
    start("");
    for (unsigned i = 0; i < 50; i++)
        call_grpc("/wait");
    GUEST_WAIT(&guest, origin.requests == 50);
    const uint64_t deadline_ms = time_monotonic_ms() + 30;
    assert_still_served();
    GUEST_WAIT(&guest, time_monotonic_ms() >= deadline_ms);
    for (unsigned i = 0; i < 50; i++) { /* as Go's client cancels */
        nghttp2_submit_rst_stream(guest.session, 0, guest.calls[i].id, NGHTTP2_CANCEL);
        nghttp2_submit_ping(guest.session, 0, NULL);
    }
    assert_still_served();
    stop();
}

static void a_download_may_use_a_small_window_or_small_reads(void **state)
{
    static const struct {
        uint32_t window_bytes, read_bytes;
    } clients[] = {{1023, 0}, {63, 0}, {1024, 256}, {65535, 256}};
    (void)state;
    for (size_t i = 0; i < sizeof clients / sizeof clients[0]; i++) {
        const nghttp2_settings_entry window = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
                                               clients[i].window_bytes};
        char path[32];

        start("");
        setsockopt(guest.fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
        guest.sip = clients[i].read_bytes;
        nghttp2_submit_settings(guest.session, 0, &window, 1);
        const size_t size = clients[i].window_bytes < 100 ? 30000 : 300000;
        snprintf(path, sizeof path, "/size/%zu", size);
        assert_int_equal(guest_get(&guest, path)->size, size);
        assert_still_served();
        stop();
    }
}

/* nghttp2 would not send a reset for a stream that is closed. */
static void send_resets(int32_t id, unsigned count)
{
    const uint8_t frame[13] = {0, 0, 4, NGHTTP2_RST_STREAM, 0, 0, 0, 0, (uint8_t)id,
                               0, 0, 0, NGHTTP2_CANCEL};

    while (count-- > 0)
        assert_int_equal(send(guest.fd, frame, sizeof frame, MSG_NOSIGNAL), sizeof frame);
}

static void a_reset_may_cross_the_end_of_its_response(void **state)
{
    (void)state;
    gateway_patch = shrink_limits;
    start("");
    for (unsigned i = 0; i < 20; i++)
        send_resets(guest_get(&guest, "/size/3")->id, 1);
    assert_still_served();
    stop();
}

static void the_reset_limit_of_nghttp2_follows_the_listener(void **state)
{
    (void)state;
    start("http2: {resets: 1500/1h}");
    struct guest_call *waiting = guest_ask(&guest, "GET", "/wait");
    const int32_t id = guest_get(&guest, "/size/3")->id;
    send_resets(id, 1500);
    assert_still_served();
    assert_false(waiting->is_closed);
    send_resets(id, 1);
    GUEST_WAIT(&guest, guest.is_closed);
    eventually(
        gateway_metric(&gateway,
                       "gw_http_errors_total{route=\"all\",reason=\"http2_resets\"}") == 1);
    stop();
}

static void stalled_uploads_do_not_block_their_connection(void **state)
{
    (void)state;
    gateway_memory_bytes = 400 << 20; /* 100 MiB of buffers, 25 MiB of windows */
    start("");
    for (unsigned i = 0; i < 40; i++)
        guest_ask_with(&guest, "POST", "/stall", NULL, 9000000, NULL, 0);
    GUEST_WAIT(&guest, origin.taken == 40 * 65535);
    struct guest_call *call = guest_ask_with(&guest, "POST", "/", NULL, 1000000, NULL, 0);
    GUEST_WAIT(&guest, call->is_closed);
    assert_int_equal(call->status, 200);
    assert_true(gateway_shared_counters->window_bytes <= 25 << 20);
    stop();
}

/* The largest window that the client saw while it uploaded 4 MB. */
static int32_t largest_upload_window(const char *listener)
{
    const nghttp2_nv length = GUEST_NV("content-length", "4000000");
    int32_t largest = 0;

    start(listener);
    struct guest_call *call =
        guest_ask_with(&guest, "POST", "/", NULL, 4000000, &length, 1);
    while (!call->is_closed && !guest.is_closed) {
        guest_turn(&guest, 5);
        const int32_t window =
            nghttp2_session_get_stream_remote_window_size(guest.session, call->id);
        largest = window > largest ? window : largest;
    }
    assert_int_equal(call->status, 200);
    stop();
    return largest;
}

static void an_upload_window_grows_unless_it_is_set(void **state)
{
    (void)state;
    assert_true(largest_upload_window("") > 256 << 10);
    assert_true(largest_upload_window("http2: {streamWindow: 64KiB}") <= 64 << 10);
}

/* Relays one connection to the origin. Delays its start, so that the origin seems distant.
 */
static void *relay(void *argument)
{
    static char bytes[65536];
    struct pollfd ends[2] = {{.fd = *(int *)argument, .events = POLLIN},
                             {.events = POLLIN}};

    poll(ends, 1, 1000 * WAIT_S);
    ends[0].fd = accept(ends[0].fd, NULL, NULL);
    poll(ends, 1, 1000 * WAIT_S);
    usleep(30000);
    ends[1].fd = dial(origin.port);
    for (ssize_t size = 1; size > 0 && poll(ends, 2, 1000 * WAIT_S) > 0;) {
        const unsigned from = ends[0].revents != 0 ? 0 : 1;
        size = read(ends[from].fd, bytes, sizeof bytes);
        if (size > 0)
            size = send(ends[1 - from].fd, bytes, (size_t)size, MSG_NOSIGNAL);
    }
    close(ends[0].fd);
    close(ends[1].fd);
    return NULL;
}

/* The most that windows had reserved during a download from a distant endpoint. */
static uint64_t reserved_for_download(const char *service)
{
    struct error err = ERROR_NONE;
    uint64_t most = 0;
    pthread_t thread;
    int fd;

    h2_origin_start(&origin, 0);
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &fd, &err), GW_OK);
    listen(fd, 1);
    assert_int_equal(pthread_create(&thread, NULL, relay, &fd), 0);
    start_at(port_of(fd), "", service);
    struct guest_call *call = guest_ask(&guest, "GET", "/size/3000000");
    while (!call->is_closed && !guest.is_closed) {
        guest_turn(&guest, 5);
        const uint64_t reserved = gateway_shared_counters->window_bytes;
        most = reserved > most ? reserved : most;
    }
    assert_int_equal(call->error_code, 0);
    assert_int_equal(call->size, 3000000);
    stop();
    pthread_join(thread, NULL);
    close(fd);
    return most;
}

static void the_window_for_a_distant_endpoint_grows_as_far_as_the_service_says(void **state)
{
    (void)state;
    assert_true(reserved_for_download("") > 128 << 10);
    assert_int_equal(reserved_for_download("pool: {streamWindow: 128KiB}"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cookie_fields_count_as_one_header),
        cmocka_unit_test(grpc_requests_may_wait_and_be_cancelled),
        cmocka_unit_test(a_download_may_use_a_small_window_or_small_reads),
        cmocka_unit_test(a_reset_may_cross_the_end_of_its_response),
        cmocka_unit_test(the_reset_limit_of_nghttp2_follows_the_listener),
        cmocka_unit_test(stalled_uploads_do_not_block_their_connection),
        cmocka_unit_test(an_upload_window_grows_unless_it_is_set),
        cmocka_unit_test(
            the_window_for_a_distant_endpoint_grows_as_far_as_the_service_says),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
