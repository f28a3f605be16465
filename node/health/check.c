/* A socket of its own for each check, closed as soon as the answer is known: a kept
 * connection would say nothing about new ones, which is what calls need when they need it
 * most.
 *
 * Plain and TLS differ in three calls; OpenSSL works on the descriptor itself. A connection
 * is closed in the ordinary way, not reset, which some servers log as an error: the price
 * is a port in TIME_WAIT for a minute after each. */
#include "node/health/check.h"

#include "base/instant.h"
#include "http/proxy_header.h"
#include "net/address.h"
#include "net/tls_dial.h"
#include "node/health/check_call.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define ADDRESSES_MAX 8 /* of a name: as many as calls go to */

enum phase {
    PHASE_LOOKUP,
    PHASE_CONNECT,
    PHASE_HANDSHAKE,
    PHASE_WRITE,
    PHASE_READ,
    PHASE_OVER
};

struct check {
    struct loop *loop;
    struct snapshot *snapshot; /* owned reference */
    const struct target_service *service;
    const struct target_endpoint *endpoint;
    check_done_fn done; /* NULL: cancelled, or done */
    void *owner;
    enum phase phase;
    struct wheel_timer timer;
    struct address_lookup lookup;
    bool is_looking_up;
    struct address addresses[ADDRESSES_MAX];
    size_t address_count, dialled;
    uv_poll_t poll;
    bool has_poll;
    bool is_turning; /* to the next address, once the poll is closed */
    int fd;
    SSL *ssl; /* NULL: plain */
    struct check_call question;
    char host[ADDRESS_HOST_SIZE + 8];
    struct buffer out, in;
    size_t written;
    bool is_well;
    char why[128];
};

/* ---- the end ---- */

static void check_free(struct check *check)
{
    SSL_free(check->ssl);
    if (check->fd >= 0)
        close(check->fd);
    buffer_deinit(&check->out);
    buffer_deinit(&check->in);
    snapshot_unref(check->snapshot);
    free(check);
}

static void on_closed(uv_handle_t *handle)
{
    check_free(handle->data);
}

/* Frees once nothing of libuv's points here any more. */
static void let_go(struct check *check)
{
    loop_stop_timer(check->loop, &check->timer);
    check->phase = PHASE_OVER;
    check->done = NULL;
    if (check->is_looking_up) {
        address_resolve_cancel(&check->lookup);
    } else if (check->has_poll) {
        check->has_poll = false;
        uv_close((uv_handle_t *)&check->poll, on_closed);
    } else if (!check->is_turning) {
        check_free(check);
    }
}

static void end(struct check *check, bool is_well, const char *why)
{
    check_done_fn done = check->done;
    void *owner = check->owner;
    char text[sizeof check->why];

    snprintf(text, sizeof text, "%s", why);
    let_go(check);
    if (done != NULL)
        done(owner, is_well, text);
}

void check_cancel(struct check *check)
{
    if (check != NULL && check->phase != PHASE_OVER)
        let_go(check);
}

static void on_timeout(struct wheel_timer *timer, uint64_t now_ms)
{
    static const char *const what[] = {"its name is not looked up in time",
                                       "no connection",
                                       "no TLS handshake",
                                       "no answer",
                                       "no answer",
                                       ""};
    struct check *check = container_of(timer, struct check, timer);

    (void)now_ms;
    if (check->phase == PHASE_READ && check->why[0] != '\0')
        end(check, check->is_well, check->why);
    else
        end(check, false, what[check->phase]);
}

/* ---- the way ---- */

static void on_poll(uv_poll_t *poll, int status, int events);

static void want(struct check *check, int events)
{
    uv_poll_start(&check->poll, events, on_poll);
}

/* What OpenSSL waits for; false: it failed. */
static bool want_ssl(struct check *check, int returned)
{
    int reason = SSL_get_error(check->ssl, returned);

    if (reason != SSL_ERROR_WANT_READ && reason != SSL_ERROR_WANT_WRITE)
        return false;
    want(check, reason == SSL_ERROR_WANT_READ ? UV_READABLE : UV_WRITABLE);
    return true;
}

/* What is wrong with TLS, in OpenSSL's words. */
static void fail_tls(struct check *check)
{
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    char why[128];

    snprintf(why, sizeof why, "TLS: %s", reason == NULL ? "the connection broke" : reason);
    ERR_clear_error();
    end(check, false, why);
}

static void read_answer(struct check *check)
{
    for (;;) {
        char bytes[4096];
        ssize_t got = check->ssl != NULL ? SSL_read(check->ssl, bytes, sizeof bytes)
                                         : recv(check->fd, bytes, sizeof bytes, 0);
        if (got <= 0) {
            if (check->ssl != NULL ? want_ssl(check, (int)got)
                                   : got < 0 && (errno == EAGAIN || errno == EINTR))
                return;
            end(check, false, "the connection ended before an answer");
            return;
        }
        unsigned status;
        if (!buffer_append_slice(&check->in, slice_of(bytes, (size_t)got)))
            break;
        enum check_answer result =
            check_call_read(&check->question, buffer_slice(&check->in), &status);
        if (result == CHECK_ANSWER_MORE)
            continue;
        char why[64] = "";
        if (result == CHECK_ANSWER_ILL && check->question.form == CHECK_GRPC)
            snprintf(why, sizeof why, "it does not say that it serves");
        else if (result == CHECK_ANSWER_ILL && status != 0)
            snprintf(why, sizeof why, "it answers %u", status);
        else if (result == CHECK_ANSWER_ILL)
            snprintf(why, sizeof why, "its answer is none");
        end(check, result == CHECK_ANSWER_WELL, why);
        return;
    }
    end(check, false, "its answer is too long");
}

static void write_question(struct check *check)
{
    struct slice rest = slice_from(buffer_slice(&check->out), check->written);

    while (rest.size > 0) {
        ssize_t sent = check->ssl != NULL
                           ? SSL_write(check->ssl, rest.data, (int)rest.size)
                           : send(check->fd, rest.data, rest.size, MSG_NOSIGNAL);
        if (sent <= 0) {
            if (check->ssl != NULL ? want_ssl(check, (int)sent)
                                   : sent < 0 && (errno == EAGAIN || errno == EINTR))
                return;
            end(check, false, "the connection broke");
            return;
        }
        check->written += (size_t)sent;
        rest = slice_from(rest, (size_t)sent);
    }
    check->phase = PHASE_READ;
    want(check, UV_READABLE);
}

/* A fault point: it takes connections and never answers. */
static bool is_hole(const struct check *check)
{
    return check->endpoint->board != NULL &&
           board_slot_is_hole(check->endpoint->board, instant_monotonic_ms());
}

static void ask(struct check *check)
{
    const struct target_watch *watch = check->service->watch;
    bool is_h2 = check->service->protocol == SERVICE_H2;

    if (is_hole(check)) {
        uv_poll_stop(&check->poll); /* till its time is over */
        return;
    }
    if (check->ssl != NULL) {
        const unsigned char *protocol;
        unsigned size;
        SSL_get0_alpn_selected(check->ssl, &protocol, &size);
        is_h2 = size == 2 && memcmp(protocol, "h2", 2) == 0;
    }
    check->question = (struct check_call){
        .form = watch->type == HEALTH_GRPC ? CHECK_GRPC
                : is_h2                    ? CHECK_HTTP2
                                           : CHECK_HTTP1,
        .method = watch->method,
        .path = watch->path,
        .host = watch->host.size > 0 ? watch->host : slice_from_string(check->host),
        .is_https = check->ssl != NULL,
        .expect = watch->expect,
        .expect_count = watch->expect_count};
    check_call_write(&check->question, &check->out);
    check->phase = PHASE_WRITE;
    write_question(check);
}

static void shake_hands(struct check *check)
{
    int done = SSL_connect(check->ssl);

    if (done == 1)
        ask(check);
    else if (!want_ssl(check, done))
        fail_tls(check);
}

/* NULL: it is asked in plain text. */
static struct tls_dial *dial_of(const struct target_service *service)
{
    if (service->watch->type == HEALTH_HTTP)
        return NULL;
    return service->tls != NULL ? service->tls : service->check_tls;
}

static void begin_tls(struct check *check)
{
    const char *failure = tls_dial_failure(dial_of(check->service));

    if (failure != NULL) {
        end(check, false, failure);
        return;
    }
    check->ssl = tls_dial_session(dial_of(check->service), check->endpoint->host);
    if (check->ssl == NULL || SSL_set_fd(check->ssl, check->fd) != 1) {
        end(check, false, "out of memory");
        return;
    }
    check->phase = PHASE_HANDSHAKE;
    shake_hands(check);
}

/* An endpoint that wants to know whose connection it gets hears that it is our own. */
static bool introduce(struct check *check)
{
    const struct proxy_header none = {.has_source = false};
    char header[PROXY_HEADER_V1_MAX + 1];

    if (check->service->introduces == 0)
        return true;
    size_t size = proxy_header_write(
        &none, (enum proxy_header_versions)check->service->introduces, header);
    return send(check->fd, header, size, MSG_NOSIGNAL) == (ssize_t)size;
}

static void dial_next(struct check *check);

static void on_turned(uv_handle_t *handle)
{
    struct check *check = handle->data;

    check->is_turning = false;
    if (check->phase == PHASE_OVER)
        check_free(check);
    else
        dial_next(check);
}

/* A call that is refused at one address of a name goes to the next, and so does a check. */
static void turn(struct check *check)
{
    check->has_poll = false;
    check->is_turning = true;
    uv_close((uv_handle_t *)&check->poll, on_turned);
}

static void connected(struct check *check)
{
    enum health_type type = check->service->watch->type;
    int failure = 0;
    socklen_t size = sizeof failure;

    getsockopt(check->fd, SOL_SOCKET, SO_ERROR, &failure, &size);
    if (failure != 0 && check->dialled < check->address_count)
        turn(check);
    else if (failure != 0)
        end(check, false, strerror(failure));
    else if (type == HEALTH_TCP || type == HEALTH_NONE) /* NONE: is there a way at all? */
        end(check, true, "");
    else if (!introduce(check))
        end(check, false, "the connection broke");
    else if (dial_of(check->service) != NULL)
        begin_tls(check);
    else
        ask(check);
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct check *check = poll->data;

    (void)events;
    (void)status; /* the socket itself says what is wrong */
    switch (check->phase) {
    case PHASE_CONNECT:
        connected(check);
        return;
    case PHASE_HANDSHAKE:
        shake_hands(check);
        return;
    case PHASE_WRITE:
        write_question(check);
        return;
    case PHASE_READ:
        read_answer(check);
        return;
    case PHASE_LOOKUP:
    case PHASE_OVER:
        return;
    }
}

/* NULL: it is under way. */
static const char *dial(struct check *check, const struct address *address)
{
    const int one = 1;

    if (check->fd >= 0)
        close(check->fd);
    check->fd =
        socket(address->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (check->fd < 0)
        return strerror(errno);
    setsockopt(check->fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    if (connect(check->fd, &address->any, address->size) != 0 && errno != EINPROGRESS)
        return strerror(errno);
    if (uv_poll_init(check->loop->uv, &check->poll, check->fd) != 0)
        return "the socket cannot be polled";
    check->poll.data = check;
    check->has_poll = true;
    check->phase = PHASE_CONNECT;
    want(check, UV_WRITABLE);
    return NULL;
}

/* Told by the timer, so that nobody hears of it inside of check_start. */
static void fail_soon(struct check *check, const char *why)
{
    snprintf(check->why, sizeof check->why, "%s", why);
    check->phase = PHASE_READ;
    loop_start_timer(check->loop, &check->timer, 0);
}

static void dial_next(struct check *check)
{
    const char *why;

    do
        why = dial(check, &check->addresses[check->dialled++]);
    while (why != NULL && check->dialled < check->address_count);
    if (why != NULL)
        fail_soon(check, why);
}

static void on_address(struct address_lookup *lookup, const struct address *addresses,
                       size_t count, const struct error *err)
{
    struct check *check = lookup->owner;

    check->is_looking_up = false;
    if (check->phase == PHASE_OVER) {
        check_free(check);
        return;
    }
    if (count == 0) {
        fail_soon(check, err->text);
        return;
    }
    check->address_count = count < ADDRESSES_MAX ? count : ADDRESSES_MAX;
    memcpy(check->addresses, addresses, check->address_count * sizeof addresses[0]);
    dial_next(check);
}

struct check *check_start(struct loop *loop, struct snapshot *snapshot,
                          const struct target_service *service,
                          const struct target_endpoint *endpoint, check_done_fn done,
                          void *owner)
{
    const struct target_watch *watch = service->watch;
    struct check *check = calloc(1, sizeof *check);
    struct error err = ERROR_NONE;

    if (check == NULL)
        return NULL;
    /* Holds a descriptor for dial. That this node has none says nothing of the endpoint. */
    check->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (check->fd < 0 && (errno == EMFILE || errno == ENFILE)) {
        free(check);
        return NULL;
    }
    check->loop = loop;
    check->snapshot = snapshot_ref(snapshot);
    check->service = service;
    check->endpoint = endpoint;
    check->done = done;
    check->owner = owner;
    check->timer.fire = on_timeout;
    buffer_init(&check->out, 65536);
    buffer_init(&check->in, CHECK_ANSWER_MAX + 4096);
    address_join(endpoint->host, watch->port != 0 ? watch->port : endpoint->port,
                 check->host, sizeof check->host);
    loop_start_timer(loop, &check->timer, watch->timeout_ms);
    check->is_looking_up = true;
    if (address_resolve(loop->uv, &check->lookup, slice_from_string(check->host),
                        on_address, check, &err) != GW_OK) {
        check->is_looking_up = false;
        fail_soon(check, err.text);
    }
    return check;
}
