/* A small HTTP/1.1 server for the control plane: admin API, status and metrics. It serves
 * UNIX sockets, plain TCP and TLS. Loop's thread only.
 *
 * Each request is buffered, within limits, and passed to one handler, which may respond
 * later. Pipelined responses are sent in request order. Unlike the proxy, the server
 * supports neither streamed request bodies nor upgrades. */
#ifndef GW_NET_HTTP_HTTP_SERVER_H
#define GW_NET_HTTP_HTTP_SERVER_H

#include "net/stream/stream.h"

struct http_server;

struct http_field {
    struct slice name;
    struct slice value;
};

/* A request, valid until its response is complete (http_server_reply or
 * http_server_reply_end). The handler must respond even if the client has disconnected; the
 * response is then discarded. */
struct http_server_request {
    struct http_server *server;
    struct slice method; /* "GET" */
    struct slice target; /* as sent: "/v1/a?b=c" */
    struct slice path;   /* "/v1/a", as sent, percent-encoded */
    struct slice query;  /* "b=c"; empty if absent */
    struct slice host;
    struct slice body;
    const struct http_field *fields; /* in the order sent; names as sent */
    size_t field_count;
    enum stream_transport transport;
    const struct identity *identity; /* from the client certificate; kind NONE if absent */
    struct address peer;             /* size 0 for a UNIX socket */
    bool is_head;
    bool is_gone;  /* the client has disconnected */
    void *context; /* for the handler's use */
    /* Set by the handler. Runs once if the client disconnects before the response ends. */
    void (*on_gone)(struct http_server_request *request);
    /* Set by the handler. Runs when the queue of a streamed response has drained. */
    void (*on_drain)(struct http_server_request *request);
};

typedef void (*http_handler_fn)(struct http_server_request *request, void *owner);
typedef void (*http_server_close_cb)(void *owner);

struct http_server_config {
    http_handler_fn handler;
    void *owner;
    size_t body_limit; /* 0: 1 MiB; above: 413 */
    /* Optional. Called after the head of a request whose body may exceed `body_limit`, and
     * returns the limit for that request. This keeps unauthenticated clients from filling
     * the memory. */
    size_t (*body_limit_of)(const struct http_server_request *request, void *owner);
    size_t head_limit;          /* 0: 32 KiB; above: 431 */
    unsigned connection_limit;  /* 0: 256; above: closed at once, counted */
    unsigned pipeline_limit;    /* 0: 16 requests waiting on one connection */
    uint64_t header_timeout_ms; /* 0: 10 s, from the first byte to the end of the head, and
                                   as long again for the body; then 408 */
    uint64_t idle_timeout_ms;   /* 0: 60 s between requests */
    const char *server_name;    /* Server header; NULL: none */
};

struct http_server_counts {
    uint64_t connections;         /* accepted */
    uint64_t connections_open;    /* now */
    uint64_t connections_refused; /* over the limit */
    uint64_t handshakes_failed;
    uint64_t requests;
    uint64_t requests_malformed; /* rejected by the server with 400, 413, 431, 501 or 505 */
    uint64_t timeouts;
};

enum result http_server_open(uv_loop_t *loop, const struct http_server_config *config,
                             struct http_server **ret_server, struct error *err);
/* Adds a listening socket, up to 8. Takes `fd`, even on failure. `tls` is shared; NULL:
 * plain. */
enum result http_server_listen(struct http_server *server, int fd, struct tls_context *tls,
                               struct error *err);
/* Sets the context for new connections on TLS listeners, after a certificate renewal. */
void http_server_set_tls(struct http_server *server, struct tls_context *tls);
/* Stops listening and closes idle connections. Busy ones respond with `Connection:
 * close`. */
void http_server_drain(struct http_server *server);
/* While it is paused, new connections wait in the kernel's queue. Accepts NULL. */
void http_server_set_paused(struct http_server *server, bool is_paused);
/* Closes all connections. Pending requests get on_gone and still need a response. `closed`
 * runs after the last connection has closed and the last response has ended. */
void http_server_close(struct http_server *server, http_server_close_cb closed,
                       void *owner);
const struct http_server_counts *http_server_counts(const struct http_server *server);

/* A header field of the request by name (any case), or the empty slice with
 * data NULL. */
struct slice http_server_request_field(const struct http_server_request *request,
                                       struct slice name);
/* Appends the subject of the client certificate. Returns false if there is none. */
bool http_server_request_subject(const struct http_server_request *request,
                                 struct buffer *out);
/* The value of `name` in the query, percent-decoded into `out` (a string);
 * false when it is not there, is malformed or does not fit. `?dryRun` alone gives "". */
bool http_server_request_query(const struct http_server_request *request, struct slice name,
                               char *out, size_t size);
/* Percent-decodes; false when malformed, NUL inside or too long for `out`. */
bool http_server_request_decode(struct slice text, char *out, size_t size);

/* Sends a complete response; the server adds Content-Length, Date and Connection. All
 * arguments are copied. `request` is invalid afterwards. */
void http_server_reply(struct http_server_request *request, unsigned status,
                       const struct http_field *fields, size_t field_count,
                       struct slice body);
/* Responds with a problem document (application/problem+json) for the error. */
void http_server_reply_error(struct http_server_request *request, const struct error *err);
/* Starts a streamed response (server-sent events, long lists), chunked for HTTP/1.1. */
void http_server_reply_begin(struct http_server_request *request, unsigned status,
                             const struct http_field *fields, size_t field_count);
/* GW_LIMIT: the client reads too slowly, and nothing was queued. GW_CLOSED: it has
 * disconnected. */
enum result http_server_reply_write(struct http_server_request *request, struct slice data);
/* The number of response bytes queued for the client. */
size_t http_server_reply_queued(struct http_server_request *request);
void http_server_reply_end(struct http_server_request *request);

#endif
