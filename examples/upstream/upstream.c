/* A sample upstream: echoes requests, with options to inject faults.
 *
 *   upstream --listen HOST:PORT [--name N] [--latency MS] [--error-rate 0..1]
 *            [--hang-rate 0..1] [--size BYTES] [--capacity REQUESTS]
 *            [--tls-cert FILE --tls-key FILE] [--file FILE]
 *
 * Each request can set options in its query: latency=MS status=N size=N
 * hang=1 chunked=1 close=1 reset=1 echo=1. /healthz returns 200 "ok" at once and
 * ignores them. By default the response describes the request as JSON; with a size
 * it is that many bytes, with echo=1 it is the request's body. The response has the header
 * `x-upstream: NAME`.
 *
 * With --capacity it serves that many requests per second and queues the
 * rest; SIGUSR1 halves that, SIGUSR2 doubles it.
 *
 * One thread, one libuv loop, one request at a time per connection. It is
 * for demos, tests and benchmarks: it accepts well-formed requests and closes
 * the connection on anything else. With --file that file is the body of every response,
 * such as a token issuer's keys. */
#include "examples/upstream/response.h"
#include "examples/upstream/secure.h"

#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#define HEAD_LIMIT ((size_t)64 << 10)

struct connection {
    uv_tcp_t tcp;
    uv_timer_t timer;
    uv_write_t write;
    unsigned handles_open;
    struct text in;   /* received and not yet parsed */
    struct text head; /* of the request being answered */
    struct text body; /* kept for echo */
    struct text out;
    struct text sealed; /* `out` encrypted, with TLS */
    struct secure *secure;
    struct request request;
    bool in_body, answering, closing, at_end;
};

static struct {
    struct identity identity;
    struct knobs knobs;
    bool is_secure;
    double capacity;  /* requests per second; 0: unlimited */
    uint64_t free_ns; /* when all queued requests will have been served */
    char read_buffer[64 << 10];
} server = {.identity.name = "upstream"};

static void connection_run(struct connection *connection);

/* ---- connections ---- */

static void on_handle_closed(uv_handle_t *handle)
{
    struct connection *connection = handle->data;
    if (--connection->handles_open > 0)
        return;
    free(connection->in.data);
    free(connection->head.data);
    free(connection->body.data);
    free(connection->out.data);
    free(connection->sealed.data);
    secure_free(connection->secure);
    free(connection);
}

static void connection_close(struct connection *connection)
{
    if (connection->closing)
        return;
    connection->closing = true;
    uv_close((uv_handle_t *)&connection->tcp, on_handle_closed);
    uv_close((uv_handle_t *)&connection->timer, on_handle_closed);
}

static void on_reset(uv_handle_t *handle)
{
    on_handle_closed(handle);
}

/* Ends with RST instead of FIN. */
static void connection_reset(struct connection *connection)
{
    if (connection->closing)
        return;
    connection->closing = true;
    if (uv_tcp_close_reset(&connection->tcp, on_reset) != 0)
        uv_close((uv_handle_t *)&connection->tcp, on_handle_closed);
    uv_close((uv_handle_t *)&connection->timer, on_handle_closed);
}

static void request_done(struct connection *connection)
{
    bool keep_alive = connection->request.keep_alive && !connection->request.close;
    connection->answering = false;
    connection->body.size = 0;
    if (!keep_alive || connection->at_end) {
        connection_close(connection);
        return;
    }
    if (connection->body.capacity > (256 << 10)) {
        free(connection->body.data);
        connection->body = (struct text){0};
    }
}

static void on_written(uv_write_t *write, int status)
{
    struct connection *connection = write->data;
    if (connection->closing)
        return;
    if (status != 0) {
        connection_close(connection);
        return;
    }
    request_done(connection);
    if (!connection->closing)
        connection_run(connection);
}

/* ---- responses ---- */

static void answer(struct connection *connection)
{
    struct text *out = &connection->out;

    if (connection->request.reset) {
        connection_reset(connection);
        return;
    }
    write_response(out, &server.identity, &connection->request, &connection->head,
                   &connection->body);
    if (connection->secure != NULL) {
        connection->sealed.size = 0;
        if (!secure_seal(connection->secure, out->data, out->size, &connection->sealed)) {
            connection_close(connection);
            return;
        }
        out = &connection->sealed;
    }
    uv_buf_t buf = uv_buf_init(out->data, (unsigned)out->size);
    int written = uv_try_write((uv_stream_t *)&connection->tcp, &buf, 1);
    if (written == UV_EAGAIN)
        written = 0;
    if (written < 0) {
        connection_close(connection);
        return;
    }
    if ((size_t)written == out->size) {
        request_done(connection);
        return;
    }
    buf = uv_buf_init(out->data + written, (unsigned)(out->size - (size_t)written));
    connection->write.data = connection;
    if (uv_write(&connection->write, (uv_stream_t *)&connection->tcp, &buf, 1,
                 on_written) != 0)
        connection_close(connection);
}

static void on_latency(uv_timer_t *timer)
{
    struct connection *connection = timer->data;
    answer(connection);
    if (!connection->closing && !connection->answering)
        connection_run(connection);
}

/* How long a request waits for those that came before it. */
static uint64_t wait_ms(void)
{
    uint64_t now_ns = uv_hrtime(), begin_ns = server.free_ns;

    if (server.capacity <= 0)
        return 0;
    if (begin_ns < now_ns)
        begin_ns = now_ns;
    server.free_ns = begin_ns + (uint64_t)(1e9 / server.capacity);
    return (begin_ns - now_ns) / 1000000;
}

static void request_ready(struct connection *connection)
{
    struct request *request = &connection->request;
    connection->in_body = false;
    connection->answering = true;
    if (request->hang)
        return; /* until the client goes away */
    uint64_t delay_ms = request->latency_ms + (request->health ? 0 : wait_ms());
    if (delay_ms > 0) {
        uv_update_time(connection->timer.loop);
        uv_timer_start(&connection->timer, on_latency, delay_ms, 0);
        return;
    }
    answer(connection);
}

/* Writes a few raw bytes, which an otherwise idle socket always accepts. */
static void send_few(struct connection *connection, const struct text *bytes)
{
    uv_buf_t buf = uv_buf_init(bytes->data, (unsigned)bytes->size);

    if (bytes->size > 0)
        uv_try_write((uv_stream_t *)&connection->tcp, &buf, 1);
}

static void send_continue(struct connection *connection)
{
    static const char words[] = "HTTP/1.1 100 Continue\r\n\r\n";
    struct text out = {0};

    if (connection->secure == NULL)
        text_string(&out, words);
    else if (!secure_seal(connection->secure, words, sizeof words - 1, &out))
        connection_close(connection);
    if (!connection->closing)
        send_few(connection, &out);
    free(out.data);
}

/* Serves the requests that are buffered in connection->in. */
static void connection_run(struct connection *connection)
{
    while (!connection->closing && !connection->answering) {
        struct text *in = &connection->in;
        if (!connection->in_body) {
            if (in->size == 0)
                return;
            char *end = memmem(in->data, in->size, "\r\n\r\n", 4);
            if (end == NULL) {
                if (in->size > HEAD_LIMIT)
                    connection_close(connection);
                return;
            }
            size_t size = (size_t)(end - in->data) + 4;
            bool wants_continue;
            connection->head.size = 0;
            text_add(&connection->head, in->data, size);
            text_drop(in, size);
            if (!read_head(&connection->request, &connection->head, &server.knobs,
                           &wants_continue)) {
                connection_close(connection);
                return;
            }
            connection->in_body = true;
            if (wants_continue && connection->request.body != BODY_NONE)
                send_continue(connection);
        }
        if (connection->request.body != BODY_NONE) {
            size_t used =
                read_body(&connection->request, &connection->body, in->data, in->size);
            if (used == SIZE_MAX) {
                connection_close(connection);
                return;
            }
            text_drop(in, used);
            if (connection->request.body != BODY_NONE)
                return;
        }
        request_ready(connection);
    }
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    (void)handle, (void)suggested;
    *buf = uv_buf_init(server.read_buffer, sizeof server.read_buffer);
}

static bool take_sealed(struct connection *connection, const char *data, size_t size)
{
    struct text reply = {0};
    bool goes_on = secure_take(connection->secure, data, size, &connection->in, &reply);

    send_few(connection, &reply); /* handshake or close records */
    free(reply.data);
    if (!goes_on)
        connection_close(connection);
    return goes_on;
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buf)
{
    struct connection *connection = stream->data;
    if (size == 0 || connection->closing)
        return;
    if (size < 0) {
        /* A client that has finished sending still gets the pending response. */
        connection->at_end = true;
        if (size != UV_EOF || !connection->answering || connection->request.hang)
            connection_close(connection);
        return;
    }
    if (connection->secure == NULL)
        text_add(&connection->in, buf->base, (size_t)size);
    else if (!take_sealed(connection, buf->base, (size_t)size))
        return;
    connection_run(connection);
}

static void on_connection(uv_stream_t *listener, int status)
{
    if (status != 0)
        return;
    struct connection *connection = calloc(1, sizeof *connection);
    if (connection == NULL)
        return;
    uv_tcp_init(listener->loop, &connection->tcp);
    uv_timer_init(listener->loop, &connection->timer);
    connection->tcp.data = connection->timer.data = connection;
    connection->handles_open = 2;
    connection->secure = server.is_secure ? secure_new() : NULL;
    if (uv_accept(listener, (uv_stream_t *)&connection->tcp) != 0 ||
        uv_read_start((uv_stream_t *)&connection->tcp, on_alloc, on_read) != 0) {
        connection_close(connection);
        return;
    }
    uv_tcp_nodelay(&connection->tcp, 1);
}

/* ---- start and end ---- */

static void on_signal(uv_signal_t *handle, int number)
{
    (void)number;
    uv_stop(handle->loop);
}

static void on_capacity(uv_signal_t *handle, int number)
{
    (void)handle;
    server.capacity *= number == SIGUSR1 ? 0.5 : 2;
}

static int usage(void)
{
    fprintf(
        stderr,
        "usage: upstream --listen HOST:PORT [--name N] [--latency MS] [--error-rate 0..1]\n"
        "                [--hang-rate 0..1] [--size BYTES] [--capacity REQUESTS]\n"
        "                [--tls-cert FILE --tls-key FILE] [--file FILE]\n"
        "per request: "
        "?latency=MS&status=N&size=N&hang=1&chunked=1&close=1&reset=1&echo=1\n");
    return 2;
}

/* "127.0.0.1:9001", "[::1]:9001", ":9001". */
static bool parse_listen(const char *text, struct sockaddr_storage *ret)
{
    char host[64];
    const char *colon = strrchr(text, ':');
    if (colon == NULL || (size_t)(colon - text) >= sizeof host)
        return false;
    memcpy(host, text, (size_t)(colon - text));
    host[colon - text] = '\0';
    char *end;
    long port = strtol(colon + 1, &end, 10);
    if (*end != '\0' || end == colon + 1 || port < 0 || port > 65535)
        return false;
    size_t size = strlen(host);
    if (size > 1 && host[0] == '[' && host[size - 1] == ']') {
        host[size - 1] = '\0';
        return uv_ip6_addr(host + 1, (int)port, (struct sockaddr_in6 *)ret) == 0;
    }
    if (size == 0)
        return uv_ip4_addr("0.0.0.0", (int)port, (struct sockaddr_in *)ret) == 0;
    if (strcmp(host, "localhost") == 0)
        return uv_ip4_addr("127.0.0.1", (int)port, (struct sockaddr_in *)ret) == 0;
    return uv_ip4_addr(host, (int)port, (struct sockaddr_in *)ret) == 0;
}

static bool read_file(const char *path, struct text *ret_text)
{
    char part[4096];
    size_t got;
    FILE *file = fopen(path, "r");

    if (file == NULL)
        return false;
    while ((got = fread(part, 1, sizeof part, file)) > 0)
        text_add(ret_text, part, got);
    fclose(file);
    return ret_text->size > 0;
}

int main(int argc, char **argv)
{
    static const struct option options[] = {
        {"listen", required_argument, NULL, 'l'},
        {"name", required_argument, NULL, 'n'},
        {"latency", required_argument, NULL, 't'},
        {"error-rate", required_argument, NULL, 'e'},
        {"hang-rate", required_argument, NULL, 'g'},
        {"size", required_argument, NULL, 's'},
        {"capacity", required_argument, NULL, 'c'},
        {"tls-cert", required_argument, NULL, 'C'},
        {"tls-key", required_argument, NULL, 'K'},
        {"file", required_argument, NULL, 'f'},
        {"help", no_argument, NULL, 'h'},
        {0},
    };
    struct sockaddr_storage address;
    const char *listen_on = NULL, *certificate = NULL, *key = NULL;
    int option;

    while ((option = getopt_long(argc, argv, "h", options, NULL)) != -1) {
        switch (option) {
        case 'l':
            listen_on = optarg;
            break;
        case 'n':
            server.identity.name = optarg;
            break;
        case 't':
            server.knobs.latency_ms = strtoull(optarg, NULL, 10);
            break;
        case 'e':
            server.knobs.error_rate = strtod(optarg, NULL);
            break;
        case 'g':
            server.knobs.hang_rate = strtod(optarg, NULL);
            break;
        case 's':
            server.knobs.size = strtoull(optarg, NULL, 10);
            server.knobs.has_size = true;
            break;
        case 'c':
            server.capacity = strtod(optarg, NULL);
            break;
        case 'C':
            certificate = optarg;
            break;
        case 'K':
            key = optarg;
            break;
        case 'f':
            if (read_file(optarg, &server.identity.file))
                break;
            fprintf(stderr, "upstream: '%s' cannot be read, or is empty\n", optarg);
            return 2;
        case 'h':
            usage();
            return 0;
        default:
            return usage();
        }
    }
    if (listen_on == NULL || optind < argc ||
        strpbrk(server.identity.name, "\r\n") != NULL || server.knobs.size > ECHO_LIMIT ||
        (certificate == NULL) != (key == NULL))
        return usage();
    if (certificate != NULL && !secure_open(certificate, key))
        return 2;
    server.is_secure = certificate != NULL;
    if (!parse_listen(listen_on, &address)) {
        fprintf(stderr,
                "upstream: '%s' is invalid: expected a numeric address such as "
                "127.0.0.1:9001\n",
                listen_on);
        return 2;
    }
    signal(SIGPIPE, SIG_IGN);
    srandom((unsigned)uv_hrtime());

    uv_loop_t *loop = uv_default_loop();
    uv_tcp_t listener;
    uv_signal_t terminate, interrupt, halve, twice;
    uv_tcp_init(loop, &listener);
    int rc = uv_tcp_bind(&listener, (const struct sockaddr *)&address, 0);
    if (rc == 0)
        rc = uv_listen((uv_stream_t *)&listener, 1024, on_connection);
    if (rc != 0) {
        fprintf(stderr, "upstream: cannot listen on '%s': %s\n", listen_on,
                uv_strerror(rc));
        return 1;
    }
    struct sockaddr_storage bound;
    int size = sizeof bound;
    if (uv_tcp_getsockname(&listener, (struct sockaddr *)&bound, &size) == 0) {
        /* The port may have been 0. Its offset is the same for IPv4 and IPv6. */
        const struct sockaddr_in *ip4 = (const struct sockaddr_in *)&bound;
        printf("upstream %s listens on port %u\n", server.identity.name,
               (unsigned)(ip4->sin_port >> 8 | (ip4->sin_port & 0xff) << 8));
        fflush(stdout);
    }
    uv_signal_init(loop, &terminate);
    uv_signal_init(loop, &interrupt);
    uv_signal_start(&terminate, on_signal, SIGTERM);
    uv_signal_start(&interrupt, on_signal, SIGINT);
    uv_signal_init(loop, &halve);
    uv_signal_init(loop, &twice);
    uv_signal_start(&halve, on_capacity, SIGUSR1);
    uv_signal_start(&twice, on_capacity, SIGUSR2);
    uv_run(loop, UV_RUN_DEFAULT);
    return 0; /* the kernel closes what is open */
}
