/* Parses HTTP/1 heads (RFC 9112). Requests are parsed strictly: the parser rejects what the
 * RFC calls invalid, and what implementations are known to read differently. Responses that
 * fail these rules fall back to lenient_response.h.
 *
 * Parsing is incremental and in place. When more bytes arrive, call again with all bytes
 * since the start of the head. They may have moved between calls; lines that were already
 * parsed are not read again. No allocation. One thread.
 *
 * Each error result maps to a response status. After an error the framing is lost, so the
 * connection must be closed. */
#ifndef GW_HTTP_H1_PARSE_H
#define GW_HTTP_H1_PARSE_H

#include "http/message.h"

/* X(name, HTTP status, reason code) */
#define H1_RESULTS(X)                                                         \
    X(H1_DONE, 200, "")                                                       \
    X(H1_MORE, 200, "")                                                       \
    X(H1_BAD, 400, "bad_request")                                             \
    X(H1_CONNECT, 405, "method_not_allowed")                                  \
    X(H1_TARGET_TOO_LONG, 414, "target_too_long")                             \
    X(H1_HEADER_TOO_LARGE, 431, "header_too_large")                           \
    X(H1_NOT_IMPLEMENTED, 501, "bad_request") /* method or transfer coding */ \
    X(H1_VERSION, 505, "bad_request")

enum h1_result {
#define X(name, status, reason) name,
    H1_RESULTS(X)
#undef X
        H1_RESULT_COUNT
};

struct h1_limits {
    size_t head_bytes;   /* start line, headers, line ends */
    size_t target_bytes; /* of the request target */
    /* The number of headers: the capacity of the array given. */
};

#define H1_LIMITS_DEFAULT  ((struct h1_limits){.head_bytes = 32768, .target_bytes = 8192})
#define H1_HEADERS_DEFAULT 100

/* The parser's state; embed it next to the message. */
struct h1_parse {
    uintptr_t base;   /* where the bytes were at the last call */
    size_t at;        /* start of the first line not yet parsed */
    size_t scanned;   /* bytes known to hold no further line end */
    bool past_start;  /* the start line is parsed */
    bool is_tolerant; /* a response that failed the strict rules */
};

/* Also empties the message: call before each head. */
void h1_parse_init(struct h1_parse *parse, struct http_message *message,
                   struct http_header *headers, size_t capacity);
/* `data` is all bytes received since the start of the head. H1_MORE: call again with more.
 * H1_DONE: the head is the first message->head_size bytes. */
enum h1_result h1_parse_request(struct h1_parse *parse, struct http_message *message,
                                struct slice data, const struct h1_limits *limits);
/* `method` is the request's method, which affects the framing. Interim (1xx) responses are
 * returned like any other: call h1_parse_init() and parse again for the next one. Folded
 * lines and control bytes are replaced by spaces in `data`, which must be writable.
 *
 * Take the framing from `framing` and `content_length`, never from the headers, and decode
 * chunks with chunked_init_response(). An irregular response has keep_alive false. */
enum h1_result h1_parse_response(struct h1_parse *parse, struct http_message *message,
                                 struct slice data, const struct h1_limits *limits,
                                 enum http_method method);

int h1_result_http_status(enum h1_result result);
/* The public reason code; "" for H1_DONE and H1_MORE. */
const char *h1_result_reason(enum h1_result result);

#endif
