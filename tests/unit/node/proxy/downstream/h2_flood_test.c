/* HTTP/2 floods. Each kind closes its connection with the right error, is counted, uses
 * bounded memory, and affects no other client. The test builds the frames itself, since
 * a library would not send them. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/proxy/downstream/h2_session.h"
#include "tests/unit/node/proxy/h2_guest.h"

#include <malloc.h>

#define FRAMES_MAX 100000u /* of a flood, if nothing stops it */
#define MEMORY_MAX ((size_t)3 << 20)

static struct origin origin;
static struct gateway gateway;
static struct guest other; /* a client that the floods must not affect */
static int still_fd;       /* never accepts, so requests to it wait */

static const char *yaml_of(uint16_t port)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", limits: {writeStall: 400ms, headerTimeout: "
             "2s}}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: one-1, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, service: one}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: still}\n"
             "spec: {endpoints: [{name: still-1, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: still}\n"
             "spec: {match: {path: {prefix: /hang}}, service: still}\n",
             (unsigned)port, (unsigned)port_of(still_fd));
    return yaml;
}

static int set_up(void **state)
{
    (void)state;
    struct error err = ERROR_NONE;
    mallopt(M_MMAP_THRESHOLD, 16 << 20);
    origin_start(&origin, "one");
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &still_fd, &err), GW_OK);
    listen(still_fd, 8);
    gateway_start(&gateway, yaml_of(origin.port));
    guest_open(&other, gateway.port);
    guest_get(&other, "/");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    guest_close(&other);
    gateway_stop(&gateway);
    origin_stop(&origin);
    close(still_fd);
    return 0;
}

/* ---- frames by hand ---- */

struct flood {
    int fd;
    uint8_t out[1 << 20]; /* not sent yet */
    size_t out_size;
    uint8_t in[1 << 16];
    size_t in_size;
    int32_t stream; /* the last one that was begun */
    uint32_t goaway_code, reset_code;
    unsigned resets, responses, pongs;
    bool has_goaway, is_closed;
};

static struct flood flood;

static void frame(uint8_t type, uint8_t flags, int32_t stream, const void *payload,
                  size_t size)
{
    uint8_t *to = flood.out + flood.out_size;
    assert_true(flood.out_size + 9 + size <= sizeof flood.out);
    const uint8_t header[9] = {(uint8_t)(size >> 16),
                               (uint8_t)(size >> 8),
                               (uint8_t)size,
                               type,
                               flags,
                               (uint8_t)(stream >> 24),
                               (uint8_t)(stream >> 16),
                               (uint8_t)(stream >> 8),
                               (uint8_t)stream};
    memcpy(to, header, 9);
    if (size > 0)
        memcpy(to + 9, payload, size);
    flood.out_size += 9 + size;
}

static void frame_u32(uint8_t type, int32_t stream, uint32_t value)
{
    const uint8_t bytes[4] = {(uint8_t)(value >> 24), (uint8_t)(value >> 16),
                              (uint8_t)(value >> 8), (uint8_t)value};
    frame(type, 0, stream, bytes, 4);
}

/* A request by indexed fields of the static table. */
static void request(const char *path, uint8_t flags)
{
    uint8_t block[128] = {0x82, 0x86, 0x01, 11}; /* GET, http, :authority */
    size_t size = 4, path_size = strlen(path);
    memcpy(block + size, "example.org", 11);
    size += 11;
    block[size++] = 0x04; /* :path */
    block[size++] = (uint8_t)path_size;
    memcpy(block + size, path, path_size);
    size += path_size;
    flood.stream += 2;
    frame(NGHTTP2_HEADERS, flags, flood.stream, block, size);
}

#define WHOLE (NGHTTP2_FLAG_END_HEADERS | NGHTTP2_FLAG_END_STREAM)
#define OPEN  NGHTTP2_FLAG_END_HEADERS

static uint32_t load_u32(const uint8_t *at)
{
    return (uint32_t)at[0] << 24 | (uint32_t)at[1] << 16 | (uint32_t)at[2] << 8 | at[3];
}

static void read_frames(void)
{
    size_t at = 0;
    while (flood.in_size - at >= 9) {
        const uint8_t *header = flood.in + at;
        size_t size = load_u32(header) >> 8;
        if (flood.in_size - at < 9 + size)
            break;
        if (header[3] == NGHTTP2_GOAWAY) {
            flood.has_goaway = true;
            flood.goaway_code = load_u32(header + 13);
        } else if (header[3] == NGHTTP2_RST_STREAM) {
            flood.resets++;
            flood.reset_code = load_u32(header + 9);
        }
        flood.responses += header[3] == NGHTTP2_HEADERS;
        flood.pongs += header[3] == NGHTTP2_PING;
        at += 9 + size;
    }
    flood.in_size -= at;
    memmove(flood.in, flood.in + at, flood.in_size);
}

/* Sends what there is, reading meanwhile. */
static void turn(bool reads, int wait_ms)
{
    struct pollfd poll_fd = {.fd = flood.fd, .events = POLLIN};
    size_t sent = 0;
    do {
        poll_fd.events =
            (short)((sent < flood.out_size ? POLLOUT : 0) | (reads ? POLLIN : 0));
        if (flood.is_closed || poll(&poll_fd, 1, wait_ms) <= 0)
            break;
        if ((poll_fd.revents & POLLIN) != 0) {
            ssize_t got = recv(flood.fd, flood.in + flood.in_size,
                               sizeof flood.in - flood.in_size, MSG_DONTWAIT);
            flood.is_closed = got == 0 || (got < 0 && errno != EAGAIN);
            flood.in_size += got > 0 ? (size_t)got : 0;
            read_frames();
        } else if ((poll_fd.revents & (POLLERR | POLLHUP)) != 0) {
            flood.is_closed = true;
        }
        if ((poll_fd.revents & POLLOUT) != 0) {
            ssize_t went = send(flood.fd, flood.out + sent, flood.out_size - sent,
                                MSG_DONTWAIT | MSG_NOSIGNAL);
            sent += went > 0 ? (size_t)went : 0;
            if (went < 0 && errno != EAGAIN) /* what it said last may still be read */
                sent = flood.out_size;
        }
    } while (sent < flood.out_size);
    flood.out_size = 0;
}

static void flood_open(void)
{
    flood.fd = dial(gateway.port);
    flood.out_size = flood.in_size = 0;
    flood.stream = -1;
    flood.has_goaway = flood.is_closed = false;
    flood.resets = flood.responses = flood.pongs = 0;
    flood.goaway_code = flood.reset_code = UINT32_MAX;
    memcpy(flood.out, H2_PREFACE.data, H2_PREFACE.size);
    flood.out_size = H2_PREFACE.size;
    frame(NGHTTP2_SETTINGS, 0, 0, NULL, 0);
    frame(NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK, 0, NULL, 0);
}

static size_t heap_bytes(void)
{
    return mallinfo2().uordblks; /* without what is mapped: the origin's buffers */
}

/* One look: the worker frees meanwhile. */
static size_t heap_peak(size_t so_far)
{
    const size_t now = heap_bytes();
    return now > so_far ? now : so_far;
}

static int excesses(const char *of)
{
    char series[100];
    if (of == NULL)
        return (int)gateway_metric(
            &gateway, "gw_http_errors_total{route=\"_none\",reason=\"bad_request\"}");
    snprintf(series, sizeof series, "gw_http2_excesses_total{of=\"%s\"}", of);
    return (int)gateway_metric(&gateway, series);
}

static bool others_are_served(void)
{
    if (other.count == GUEST_CALLS)
        return true;
    return guest_get(&other, "/")->status == 200;
}

/* ---- floods ---- */

static void resets(unsigned i)
{
    (void)i;
    request("/hang", WHOLE);
    frame_u32(NGHTTP2_RST_STREAM, flood.stream, NGHTTP2_CANCEL);
}

/* Each makes us reset a stream: a window that overflows, ... */
static void windows_too_large(unsigned i)
{
    request("/hang", WHOLE);
    frame_u32(NGHTTP2_WINDOW_UPDATE, flood.stream, 0x7fffffff);
    if (i % 16 == 15) /* those that are reset are streams no more */
        turn(true, 1000);
}

static void fields_of_connections(unsigned i)
{
    const uint8_t block[] = {0x82, 0x86, 0x84, 0x01, 1,   'a', 0x00, 10,  'c', 'o',
                             'n',  'n',  'e',  'c',  't', 'i', 'o',  'n', 1,   'x'};
    flood.stream += 2;
    frame(NGHTTP2_HEADERS, WHOLE, flood.stream, block, sizeof block);
    if (i % 16 == 15)
        turn(true, 1000);
}

static void data_beyond_the_length(unsigned i)
{
    const uint8_t block[] = {0x83, 0x86, 0x84, 0x01, 1, 'a', 0x0f, 0x0d, 1, '1'};
    flood.stream += 2;
    frame(NGHTTP2_HEADERS, OPEN, flood.stream, block, sizeof block);
    frame(NGHTTP2_DATA, 0, flood.stream, "ab", 2);
    if (i % 16 == 15)
        turn(true, 1000);
}

/* Malformed by our own judgement, where nghttp2 has none. */
static void targets_that_are_none(unsigned i)
{
    (void)i;
    request("/a#b", WHOLE);
    if (i % 16 == 15)
        turn(true, 1000);
}

static void more_streams_than_may_be(unsigned i)
{
    (void)i;
    request("/hang", WHOLE);
}

static void resets_of_closed_streams(unsigned i)
{
    if (i == 0)
        request("/hang", WHOLE);
    frame_u32(NGHTTP2_RST_STREAM, 1, NGHTTP2_CANCEL);
}

static void empty_continuations(unsigned i)
{
    if (i == 0)
        request("/", NGHTTP2_FLAG_END_STREAM);
    frame(NGHTTP2_CONTINUATION, 0, flood.stream, NULL, 0);
}

static void continuations_of_a_byte(unsigned i)
{
    if (i == 0)
        request("/", NGHTTP2_FLAG_END_STREAM);
    frame(NGHTTP2_CONTINUATION, 0, flood.stream, "\x90", 1);
}

static void large_continuations(unsigned i)
{
    static uint8_t block[16384];
    size_t size = 0;
    if (i == 0)
        request("/", NGHTTP2_FLAG_END_STREAM);
    while (size + 100 <= sizeof block) {
        block[size] = 0x00; /* not indexed */
        block[size + 1] = 1;
        block[size + 2] = 'x';
        block[size + 3] = 96;
        memset(block + size + 4, 'y', 96);
        size += 100;
    }
    frame(NGHTTP2_CONTINUATION, 0, flood.stream, block, size);
}

/* One large entry of the table, then a byte for each time that it is meant. */
static void a_bomb_of_compression(unsigned i)
{
    static uint8_t block[16000];
    uint8_t begin[3100] = {0x40, 1, 'x', 0x7f, 0xb9, 0x16}; /* 3,000 bytes of value */
    if (i == 0) {
        memset(begin + 6, 'y', 3000);
        request("/", NGHTTP2_FLAG_END_STREAM);
        frame(NGHTTP2_CONTINUATION, 0, flood.stream, begin, 3000 + 6);
    }
    memset(block, 0xbe, sizeof block);
    frame(NGHTTP2_CONTINUATION, 0, flood.stream, block, sizeof block);
}

static void settings(unsigned i)
{
    (void)i;
    frame(NGHTTP2_SETTINGS, 0, 0, NULL, 0);
}

static void settings_that_change_windows(unsigned i)
{
    const uint8_t small[6] = {
        0, NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 0, 0, 0, (uint8_t)(i % 2)};
    if (i < 50)
        request("/hang", WHOLE);
    frame(NGHTTP2_SETTINGS, 0, 0, small, 6);
}

static void unsolicited_settings_acks(unsigned i)
{
    (void)i;
    frame(NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK, 0, NULL, 0);
}

static void pings(unsigned i)
{
    (void)i;
    frame(NGHTTP2_PING, 0, 0, "12345678", 8);
}

static void pongs(unsigned i)
{
    (void)i;
    frame(NGHTTP2_PING, NGHTTP2_FLAG_ACK, 0, "12345678", 8);
}

static void empty_data(unsigned i)
{
    if (i == 0)
        request("/count", OPEN);
    frame(NGHTTP2_DATA, 0, flood.stream, NULL, 0);
}

static void padded_empty_data(unsigned i)
{
    if (i == 0)
        request("/count", OPEN);
    frame(NGHTTP2_DATA, NGHTTP2_FLAG_PADDED, flood.stream, "\x03\0\0\0", 4);
}

/* Of a stream that we ended, of which frames may still be on their way. */
static void empty_data_of_an_ended_stream(unsigned i)
{
    if (i == 0)
        data_beyond_the_length(0);
    frame(NGHTTP2_DATA, 0, 1, NULL, 0);
}

static void priorities(unsigned i)
{
    (void)i;
    frame(NGHTTP2_PRIORITY, 0, 1, "\0\0\0\0\x10", 5);
}

static void priority_updates(unsigned i)
{
    (void)i;
    frame(0x10, 0, 0, "\0\0\0\x01u=1", 7);
}

static void frames_of_unknown_type(unsigned i)
{
    (void)i;
    frame(0xfa, 0, 0, "words", 5);
}

static void window_updates_of_the_connection(unsigned i)
{
    (void)i;
    frame_u32(NGHTTP2_WINDOW_UPDATE, 0, 1);
}

static void window_updates_of_a_stream(unsigned i)
{
    if (i == 0)
        request("/hang", WHOLE);
    frame_u32(NGHTTP2_WINDOW_UPDATE, flood.stream, 1);
}

static void window_updates_of_a_closed_stream(unsigned i)
{
    if (i == 0)
        resets(0);
    frame_u32(NGHTTP2_WINDOW_UPDATE, flood.stream, 1);
}

/* An answer, byte by byte: each costs a frame. */
static void a_window_that_opens_by_one(unsigned i)
{
    static const uint8_t none[6] = {0, NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 0, 0, 0, 0};
    if (i == 0) {
        frame(NGHTTP2_SETTINGS, 0, 0, none, 6);
        request("/size/100000", WHOLE);
    }
    frame_u32(NGHTTP2_WINDOW_UPDATE, flood.stream, 1);
    turn(true, 1);
}

/* Each SETTINGS frame releases one more byte of the response. */
static void an_initial_window_that_grows_by_one(unsigned i)
{
    const uint8_t window[6] = {
        0, NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 0, 0, (uint8_t)(i >> 8), (uint8_t)i};
    frame(NGHTTP2_SETTINGS, 0, 0, window, 6);
    if (i == 0)
        request("/size/100000", WHOLE);
    turn(true, 1);
}

static void pings_between_bytes_of_a_body(unsigned i)
{
    if (i == 0)
        request("/count", OPEN);
    frame(NGHTTP2_DATA, 0, flood.stream, "x", 1);
    pings(i);
    pings(i);
}

static void goaways(unsigned i)
{
    if (i == 0) /* else the first one ends it */
        request("/hang", WHOLE);
    frame(NGHTTP2_GOAWAY, 0, 0, "\0\0\0\0\0\0\0\0", 8);
}

static const struct {
    const char *name;
    void (*send)(unsigned number);
    uint32_t code;
    const char *of; /* NULL: it is against the rules, and ends for that */
} floods[] = {
#define CALM(name, of)                              \
    {                                               \
#name, name, NGHTTP2_ENHANCE_YOUR_CALM, #of \
    }
    CALM(resets, resets),
    CALM(windows_too_large, resets),
    CALM(fields_of_connections, resets),
    CALM(data_beyond_the_length, resets),
    CALM(targets_that_are_none, resets),
    CALM(more_streams_than_may_be, resets),
    CALM(resets_of_closed_streams, resets),
    CALM(empty_continuations, head),
    {"continuations_of_a_byte", continuations_of_a_byte, NGHTTP2_ENHANCE_YOUR_CALM, "head"},
    CALM(large_continuations, head),
    CALM(a_bomb_of_compression, head),
    CALM(settings, control_frames),
    CALM(settings_that_change_windows, control_frames),
    {"unsolicited_settings_acks", unsolicited_settings_acks, NGHTTP2_PROTOCOL_ERROR, NULL},
    CALM(pings, control_frames),
    CALM(pongs, control_frames),
    CALM(empty_data, control_frames),
    CALM(padded_empty_data, control_frames),
    CALM(empty_data_of_an_ended_stream, control_frames),
    CALM(priorities, control_frames),
    CALM(priority_updates, control_frames),
    CALM(frames_of_unknown_type, control_frames),
    CALM(window_updates_of_the_connection, control_frames),
    CALM(window_updates_of_a_stream, control_frames),
    CALM(window_updates_of_a_closed_stream, control_frames),
    CALM(a_window_that_opens_by_one, control_frames),
    CALM(an_initial_window_that_grows_by_one, control_frames),
    CALM(pings_between_bytes_of_a_body, control_frames),
    CALM(goaways, control_frames),
};
#define FLOODS (sizeof floods / sizeof floods[0])

static bool run_flood(unsigned number)
{
    int before = excesses(floods[number].of);
    size_t memory = heap_bytes(), most = memory;
    unsigned frames = 0;
    bool is_fine = true;
    flood_open();
    turn(true, 1000);
    for (; frames < FRAMES_MAX && !flood.is_closed && !flood.has_goaway; frames++) {
        floods[number].send(frames);
        if (frames % 32 == 31 || flood.out_size > sizeof flood.out / 2)
            turn(true, 1000);
        if (frames % 512 == 511)
            is_fine &= others_are_served();
        most = heap_peak(most);
    }
    uint64_t until_ms = time_monotonic_ms() + 1000u * WAIT_S;
    while (!flood.is_closed && time_monotonic_ms() < until_ms)
        turn(true, 100);
    most = heap_peak(most);
    close(flood.fd);
    is_fine &= others_are_served();
    int after = excesses(floods[number].of);
    print_message("%s: %u frames, %s%u, %zu KiB\n", floods[number].name, frames,
                  flood.has_goaway ? "GOAWAY " : "no GOAWAY ", (unsigned)flood.goaway_code,
                  (most - memory) >> 10);
    if (flood.is_closed && flood.has_goaway && flood.goaway_code == floods[number].code &&
        after == before + 1 && is_fine && (IS_SANITIZED || most - memory < MEMORY_MAX))
        return true;
    print_error("  closed %d, GOAWAY %d, counted %d, others served %d\n", flood.is_closed,
                flood.has_goaway, after - before, is_fine);
    return false;
}

static void every_flood_ends_without_affecting_other_clients(void **state)
{
    unsigned wrong = 0;
    (void)state;
    for (unsigned i = 0; i < FLOODS; i++)
        wrong += !run_flood(i);
    assert_int_equal(wrong, 0);
}

/* ---- clients that are not floods ---- */

static void wait_for_count(const unsigned *count, unsigned expected)
{
    uint64_t until_ms = time_monotonic_ms() + 1000u * WAIT_S;
    while (*count < expected && !flood.is_closed && time_monotonic_ms() < until_ms)
        turn(true, 100);
    assert_false(flood.has_goaway);
    assert_int_equal(*count, expected);
}

static void only_the_streams_above_the_limit_are_refused(void **state)
{
    (void)state;
    flood_open();
    request("/count", OPEN);
    for (unsigned i = 1; i < 300; i++)
        request("/hang", OPEN);
    /* A slot is freed and taken again. Then the body of a refused request arrives. */
    frame_u32(NGHTTP2_RST_STREAM, 3, NGHTTP2_CANCEL);
    request("/", WHOLE);
    frame(NGHTTP2_DATA, 0, 201, "body", 4);
    wait_for_count(&flood.resets, 200);
    assert_int_equal(flood.reset_code, NGHTTP2_REFUSED_STREAM);
    wait_for_count(&flood.responses, 1);
    frame(NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, 201, "body", 4);
    frame(NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, 1, "body", 4);
    wait_for_count(&flood.responses, 2);
    assert_int_equal(
        (int)gateway_metric(
            &gateway, "gw_http_errors_total{route=\"_none\",reason=\"http2_streams\"}"),
        200);
    assert_int_equal(excesses(NULL), 0);
    close(flood.fd);
}

static void each_piece_of_an_upload_justifies_a_control_frame(void **state)
{
    (void)state;
    flood_open();
    request("/count", OPEN);
    for (unsigned i = 0; i < 300; i++) {
        frame(NGHTTP2_DATA, 0, 1, "piece", 5);
        pings(i);
        frame(NGHTTP2_DATA, 0, 1, "piece", 5);
        frame(NGHTTP2_DATA, 0, 1, NULL, 0);
    }
    frame(NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, 1, NULL, 0);
    wait_for_count(&flood.pongs, 300);
    wait_for_count(&flood.responses, 1);
    close(flood.fd);
}

/* ---- clients that do not read ---- */

static int limited(const char *limit)
{
    char series[128];
    snprintf(series, sizeof series,
             "gw_connections_limited_total{listener=\"http\",limit=\"%s\"}", limit);
    return (int)gateway_metric(&gateway, series);
}

static void streams_whose_window_stays_shut_are_given_up(void **state)
{
    static const uint8_t none[6] = {0, NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 0, 0, 0, 0};
    (void)state;
    flood_open();
    frame(NGHTTP2_SETTINGS, 0, 0, none, 6);
    for (unsigned i = 0; i < 20; i++)
        request("/endless", WHOLE);
    size_t memory = heap_bytes(), most = memory;
    uint64_t until_ms = time_monotonic_ms() + 1000u * WAIT_S;
    while (flood.resets < 20 && time_monotonic_ms() < until_ms) {
        turn(true, 100);
        most = heap_peak(most);
    }
    assert_int_equal(flood.resets, 20);
    assert_int_equal(flood.reset_code, NGHTTP2_CANCEL);
    assert_false(flood.is_closed); /* others of the connection may go on */
    assert_true(IS_SANITIZED || most - memory < 20 * 6 * (64u << 10));
    assert_int_equal(limited("write_stall"), 20);
    assert_true(others_are_served());
    close(flood.fd);
}

static void a_client_that_never_reads_is_ended(void **state)
{
    static const uint8_t large[6] = {
        0, NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 0x7f, 0xff, 0xff, 0xff};
    (void)state;
    flood_open();
    frame(NGHTTP2_SETTINGS, 0, 0, large, 6);
    frame_u32(NGHTTP2_WINDOW_UPDATE, 0, 0x7fff0000);
    for (unsigned i = 0; i < 20; i++)
        request("/endless", WHOLE);
    size_t memory = heap_bytes(), most = memory;
    turn(false, 1000);
    uint64_t until_ms = time_monotonic_ms() + 1000u * WAIT_S;
    while (limited("write_stall") == 0 && time_monotonic_ms() < until_ms) {
        usleep(10000);
        most = heap_peak(most);
    }
    assert_int_equal(limited("write_stall"), 1);
    assert_true(IS_SANITIZED || most - memory < 20 * 6 * (64u << 10));
    assert_true(others_are_served());
    close(flood.fd);
}

static void a_head_that_does_not_end_is_ended(void **state)
{
    (void)state;
    flood_open();
    request("/", NGHTTP2_FLAG_END_STREAM); /* without END_HEADERS */
    uint64_t until_ms = time_monotonic_ms() + 1000u * WAIT_S;
    while (!flood.is_closed && time_monotonic_ms() < until_ms)
        turn(true, 100);
    assert_true(flood.is_closed);
    assert_int_equal(limited("header_timeout"), 1);
    close(flood.fd);
}

/* Byte by byte: what comes in time is never all of it. */
static void drip_until_closed(void)
{
    static uint8_t bytes[sizeof flood.out];
    const size_t size = flood.out_size;
    size_t at = 0;
    memcpy(bytes, flood.out, size);
    flood.out_size = 0;
    uint64_t until_ms = time_monotonic_ms() + 1000u * WAIT_S;
    while (!flood.is_closed && time_monotonic_ms() < until_ms) {
        assert_true(at < size);
        flood.out[flood.out_size++] = bytes[at++];
        turn(true, 100);
        usleep(50000);
    }
    assert_true(flood.is_closed);
    assert_int_equal(limited("header_timeout"), 1);
    close(flood.fd);
}

static void a_head_that_drips_is_ended(void **state)
{
    static const uint8_t value[8000] = {0x82, 0x86, 0x84, 0x00, 1, 'a', 0x7f, 0x80, 0x3c};
    (void)state;
    flood_open();
    turn(true, 100);
    flood.stream += 2;
    frame(NGHTTP2_HEADERS, WHOLE, flood.stream, value, sizeof value);
    drip_until_closed();
}

static void a_connection_that_drips_is_ended(void **state)
{
    static const uint8_t data[8000];
    (void)state;
    flood_open();
    turn(true, 100);
    frame(0x77, 0, 0, data, sizeof data); /* of no known type */
    drip_until_closed();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
        TEST(every_flood_ends_without_affecting_other_clients),
        TEST(only_the_streams_above_the_limit_are_refused),
        TEST(each_piece_of_an_upload_justifies_a_control_frame),
        TEST(streams_whose_window_stays_shut_are_given_up),
        TEST(a_client_that_never_reads_is_ended),
        TEST(a_head_that_does_not_end_is_ended),
        TEST(a_head_that_drips_is_ended),
        TEST(a_connection_that_drips_is_ended),
    };
    return cmocka_run_group_tests_name("h2_flood", tests, NULL, NULL);
}
