/* The HTTP server's private state, shared by http_server.c (listeners, connections,
 * timeouts), http_server_read.c (requests) and http_server_write.c (responses). */
#ifndef GW_NET_HTTP_HTTP_SERVER_INTERNAL_H
#define GW_NET_HTTP_HTTP_SERVER_INTERNAL_H

#include "net/http/http_server.h"

#include "http/chunked.h"
#include "http/h1_parse.h"
#include "http/h1_write.h"
#include "net/socket/listener.h"
#include "net/socket/loop.h"

#define LISTENERS_MAX 8
#define QUEUE_HIGH    (1024 * 1024) /* above this, reading and streaming pause */

struct http_server {
    uv_loop_t *uv;
    struct http_server_config config;
    struct loop loop; /* the connections' timers */
    struct listener listeners[LISTENERS_MAX];
    struct tls_context *tls[LISTENERS_MAX]; /* shared; NULL: plain */
    unsigned listener_count;
    unsigned listeners_open;
    struct list_link connections;
    unsigned connections_held; /* until their streams are closed */
    unsigned calls_held;       /* requests without a complete response */
    struct http_server_counts counts;
    struct http_date date;
    http_server_close_cb closed;
    void *closed_owner;
    bool draining;
    bool closing;
    bool loop_closing;
    bool loop_closed;
};

enum connection_phase { PHASE_NONE, PHASE_IDLE, PHASE_HEAD, PHASE_BODY, PHASE_BROKEN };

struct connection {
    struct list_link link;
    struct http_server *server;
    struct stream *stream; /* owned; NULL: closing */
    struct wheel_timer timer;
    enum connection_phase phase; /* what the timer waits for */
    size_t stalled_bytes;        /* queued when the idle timer was set */
    struct buffer input;         /* from the start of a head, or the rest of a body */
    struct h1_parse parse;
    struct http_message message;
    struct http_header headers[H1_HEADERS_DEFAULT];
    struct http_server_call *reading; /* owned; its head is read, its body is not */
    struct chunked chunked;
    uint64_t body_left;
    bool body_chunked;
    struct list_link calls; /* in response order */
    unsigned call_count;
    bool last_read;  /* no further request is read, after an error or a close */
    bool peer_ended; /* the client has closed its sending side */
    bool processing;
    bool paused;
};

struct http_server_call {
    struct http_server_request public;
    struct list_link link;
    struct connection *connection; /* NULL: closed */
    struct identity identity;
    struct buffer body;
    struct buffer response; /* held until earlier responses are sent */
    bool begun;             /* the response head is written */
    bool ended;             /* the response is complete */
    bool chunked;
    bool keep_alive; /* as requested by the client */
    bool is_1_0;
    bool continue_due; /* the client expects 100 Continue */
    struct http_field fields[];
};

struct http_server_call *call_of(struct http_server_request *public);
void call_free(struct http_server_call *call);

/* With `gently`, closes after the queued output is sent. Otherwise cuts the response
 * off. */
void connection_close(struct connection *connection, bool gently);
void connection_break(struct connection *connection);
/* Sets the timer for the connection's current phase. */
void connection_choose_phase(struct connection *connection);

/* Parses as many requests from the input as possible. */
void connection_process(struct connection *connection);
/* Responds with an error of the server itself, and reads no further request. */
void connection_refuse(struct connection *connection, unsigned status, const char *what);

/* Sends the responses that are ready, in order. */
void connection_send_responses(struct connection *connection);
bool call_has_body(const struct http_server_call *call, unsigned status);
void call_write_head(struct http_server_call *call, unsigned status,
                     const struct http_field *fields, size_t field_count, size_t size);
void http_write_problem(struct buffer *out, unsigned status, enum result code,
                        const char *detail);

#endif
