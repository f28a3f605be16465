/* Fuzzes a worker's HTTP/2 connections. The first byte selects whether the frames come
 * from a client or an upstream. Each frame is then one byte each of type, flags, stream
 * and size, followed by the payload. The worker must not crash, hang, respond to a
 * client twice, or leak anything. */
#include "tests/fuzz/fuzz.h"
#include "tests/unit/node/proxy/fixture.h"

#include <poll.h>

#define PATIENCE_MS 30000 /* the route gives up after one second */
#define LOOK_EVERY  5000u /* inputs, for what is held */

static struct gateway gateway;
static int listen_fd;

static void stop(void)
{
    gateway_stop(&gateway);
    close(listen_fd);
}

static void start(void)
{
    static char yaml[2048];
    struct error err = ERROR_NONE;
    CHECK(listener_open_fd(SLICE("127.0.0.1:0"), &listen_fd, &err) == GW_OK);
    listen(listen_fd, 64);
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", limits: {addressConnections: 10000}}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec:\n  protocol: h2\n  endpoints:\n"
             "    - {name: first, address: \"127.0.0.1:%u\"}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: one}\nspec: {match: {path: "
             "{prefix: /one}}, service: one, timeout: 1s, retry: {max: 0}}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: here}\n"
             "spec: {match: {path: {prefix: /}}, respond: {status: 200, body: {inline: "
             "hello}}}\n",
             (unsigned)port_of(listen_fd));
    gateway_start(&gateway, yaml);
    atexit(stop); /* so that what leaks is found */
}

static size_t write_frames(char *to, size_t room, struct slice from)
{
    size_t size = 0;
    while (from.size >= 4 && size + 9 + 255 <= room) {
        const uint8_t *at = (const uint8_t *)from.data;
        struct slice payload = slice_sub(from, 4, at[3]);
        const char header[9] = {0, 0, (char)payload.size, (char)at[0], (char)at[1], 0,
                                0, 0, (char)at[2]};
        memcpy(to + size, header, 9);
        memcpy(to + size + 9, payload.data, payload.size);
        size += 9 + payload.size;
        from = slice_from(from, 4 + payload.size);
    }
    return size;
}

/* No port waits after it: there are thousands a second. */
static void close_at_once(int fd)
{
    const struct linger none = {.l_onoff = 1};
    setsockopt(fd, SOL_SOCKET, SO_LINGER, &none, sizeof none);
    close(fd);
}

/* Reads to the end, and sends the frames on any upstream connection that arrives
 * meanwhile. `ret_begin` gets the first 16 bytes. */
static void read_to_end(int fd, struct slice frames, char *ret_begin)
{
    struct pollfd fds[3] = {{fd, POLLIN, 0}, {listen_fd, POLLIN, 0}, {-1, POLLIN, 0}};
    char buffer[16384];
    size_t begun = 0;
    for (;;) {
        CHECK(poll(fds, 3, PATIENCE_MS) > 0);
        if (fds[1].revents != 0 && fds[2].fd < 0) {
            fds[2].fd = accept(listen_fd, NULL, NULL);
            if (fds[2].fd >= 0) {
                write_all(fds[2].fd, frames.data, frames.size);
                shutdown(fds[2].fd, SHUT_WR);
            }
        }
        if (fds[2].fd >= 0 && fds[2].revents != 0 &&
            recv(fds[2].fd, buffer, sizeof buffer, MSG_DONTWAIT) <= 0) {
            close_at_once(fds[2].fd);
            fds[2].fd = -1;
        }
        if (fds[0].revents == 0)
            continue;
        ssize_t got = recv(fd, buffer, sizeof buffer, MSG_DONTWAIT);
        if (got <= 0)
            break;
        for (ssize_t i = 0; i < got && begun < 16; i++)
            ret_begin[begun++] = buffer[i];
    }
    if (fds[2].fd >= 0)
        close_at_once(fds[2].fd);
}

/* Of what bodies and heads are held in. */
static bool holds_nothing(void)
{
    for (int i = 0; i < 100; i++) {
        if (gateway_metric(&gateway, "gw_buffer_bytes") < 4096)
            return true;
        usleep(50000);
    }
    return false;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0";
    static const char ask[] = "GET /one HTTP/1.1\r\nHost: a\r\nTE: trailers\r\nConnection: "
                              "close, te\r\n\r\n";
    static const char tell[] = "POST /one HTTP/1.1\r\nHost: a\r\nConnection: close\r\n"
                               "Content-Length: 9\r\n\r\nsome";
    static char frames[32768];
    static unsigned count;
    char begin[16] = "";

    if (size < 5 || size > 4096)
        return 0;
    if (count++ == 0)
        start();
    int fd = dial(gateway.port);
    if (data[0] % 4 < 2) { /* the preface ends with a frame of SETTINGS, as theirs does */
        memcpy(frames, preface, sizeof preface);
        size_t all = write_frames(frames + sizeof preface, sizeof frames - sizeof preface,
                                  slice_of(data + 1, size - 1));
        write_all(fd, frames, sizeof preface + all);
        shutdown(fd, SHUT_WR);
        read_to_end(fd, SLICE(""), begin);
    } else {
        memcpy(frames, preface + 24, 9);
        size_t all =
            9 + write_frames(frames + 9, sizeof frames - 9, slice_of(data + 1, size - 1));
        bool asks = data[0] % 4 == 2;
        write_all(fd, asks ? ask : tell, asks ? sizeof ask - 1 : sizeof tell - 1);
        read_to_end(fd, slice_of(frames, all), begin);
        CHECK(memcmp(begin, "HTTP/1.1 ", 9) == 0);
    }
    close_at_once(fd);
    CHECK(count % LOOK_EVERY != 0 || holds_nothing());
    return 0;
}
