/* An HTTP message head, filled by the parsers and read by the proxy. It borrows the bytes
 * that it was parsed from, and the caller's header array. One thread. */
#ifndef GW_HTTP_MESSAGE_H
#define GW_HTTP_MESSAGE_H

#include "base/slice.h"

/* X(name, text). Methods are case-sensitive (RFC 9110 §9.1). */
#define HTTP_METHODS(X)   \
    X(GET, "GET")         \
    X(HEAD, "HEAD")       \
    X(POST, "POST")       \
    X(PUT, "PUT")         \
    X(DELETE, "DELETE")   \
    X(PATCH, "PATCH")     \
    X(OPTIONS, "OPTIONS") \
    X(TRACE, "TRACE")     \
    X(CONNECT, "CONNECT")

enum http_method {
    HTTP_METHOD_OTHER,
#define X(name, text) HTTP_METHOD_##name,
    HTTP_METHODS(X)
#undef X
        HTTP_METHOD_COUNT
};

/* X(name, text in lower case). The headers that the gateway handles itself, identified once
 * during parsing. Add a new one anywhere in this list and to the switch in message.c; a
 * test checks that the two agree. */
#define HTTP_HEADER_IDS(X)                                \
    X(ACCEPT, "accept")                                   \
    X(ACCEPT_ENCODING, "accept-encoding")                 \
    X(AGE, "age")                                         \
    X(AUTHORIZATION, "authorization")                     \
    X(CACHE_CONTROL, "cache-control")                     \
    X(CONNECTION, "connection")                           \
    X(CONTENT_ENCODING, "content-encoding")               \
    X(CONTENT_LENGTH, "content-length")                   \
    X(CONTENT_TYPE, "content-type")                       \
    X(COOKIE, "cookie")                                   \
    X(DATE, "date")                                       \
    X(ETAG, "etag")                                       \
    X(EXPECT, "expect")                                   \
    X(EXPIRES, "expires")                                 \
    X(FORWARDED, "forwarded")                             \
    X(GRPC_TIMEOUT, "grpc-timeout")                       \
    X(GW_RELAY, "gw-relay")                               \
    X(GW_TIMEOUT_MS, "gw-timeout-ms")                     \
    X(HOST, "host")                                       \
    X(IDEMPOTENCY_KEY, "idempotency-key")                 \
    X(IF_MATCH, "if-match")                               \
    X(IF_MODIFIED_SINCE, "if-modified-since")             \
    X(IF_NONE_MATCH, "if-none-match")                     \
    X(KEEP_ALIVE, "keep-alive")                           \
    X(LAST_MODIFIED, "last-modified")                     \
    X(LOCATION, "location")                               \
    X(MAX_FORWARDS, "max-forwards")                       \
    X(ORIGIN, "origin")                                   \
    X(PROXY_AUTHENTICATE, "proxy-authenticate")           \
    X(PROXY_AUTHORIZATION, "proxy-authorization")         \
    X(PROXY_CONNECTION, "proxy-connection")               \
    X(RANGE, "range")                                     \
    X(RETRY_AFTER, "retry-after")                         \
    X(SERVER, "server")                                   \
    X(SET_COOKIE, "set-cookie")                           \
    X(TE, "te")                                           \
    X(TRACEPARENT, "traceparent")                         \
    X(TRACESTATE, "tracestate")                           \
    X(TRAILER, "trailer")                                 \
    X(TRANSFER_ENCODING, "transfer-encoding")             \
    X(UPGRADE, "upgrade")                                 \
    X(USER_AGENT, "user-agent")                           \
    X(VARY, "vary")                                       \
    X(VIA, "via")                                         \
    X(WWW_AUTHENTICATE, "www-authenticate")               \
    X(X_CONSUMER, "x-consumer")                           \
    X(X_CONSUMER_GROUPS, "x-consumer-groups")             \
    X(X_FORWARDED_CLIENT_CERT, "x-forwarded-client-cert") \
    X(X_FORWARDED_FOR, "x-forwarded-for")                 \
    X(X_FORWARDED_HOST, "x-forwarded-host")               \
    X(X_FORWARDED_PORT, "x-forwarded-port")               \
    X(X_FORWARDED_PREFIX, "x-forwarded-prefix")           \
    X(X_FORWARDED_PROTO, "x-forwarded-proto")             \
    X(X_REAL_IP, "x-real-ip")                             \
    X(X_REQUEST_ID, "x-request-id")

enum http_header_id {
    HTTP_HEADER_OTHER,
#define X(name, text) HTTP_HEADER_##name,
    HTTP_HEADER_IDS(X)
#undef X
        HTTP_HEADER_COUNT
};

/* A hop-by-hop header: listed in RFC 9110 §7.6.1 or named by Connection. The gateway drops
 * it and writes its own Host, framing and Connection. */
#define HTTP_HEADER_HOP_BY_HOP 1u
/* The name contains '_', which CGI-like upstreams treat as '-': X_Forwarded_For. */
#define HTTP_HEADER_UNDERSCORE 2u

struct http_header {
    struct slice name;  /* as sent */
    struct slice value; /* without white space at its ends */
    uint8_t id;         /* enum http_header_id */
    uint8_t flags;
};

enum http_framing {
    HTTP_FRAMING_NONE,        /* no body */
    HTTP_FRAMING_LENGTH,      /* content_length bytes */
    HTTP_FRAMING_CHUNKED,     /* see http/chunked.h */
    HTTP_FRAMING_UNTIL_CLOSE, /* responses only */
    HTTP_FRAMING_STREAM       /* until the HTTP/2 stream ends */
};

enum http_target_form { HTTP_TARGET_ORIGIN, HTTP_TARGET_ABSOLUTE, HTTP_TARGET_ASTERISK };

#define HTTP_METHOD_BYTES_MAX 256u /* RFC 9112 §3: a longer method gets 501 */
#define HTTP_HEADERS_MAX      250  /* more than any limit; indices fit a byte */

struct http_message {
    struct http_header *headers; /* borrowed array */
    size_t header_count;
    size_t header_capacity; /* <= HTTP_HEADERS_MAX */
    /* 1 + index of the first header of an id, 0: none. */
    uint8_t first[HTTP_HEADER_COUNT];

    /* Requests. */
    uint8_t method; /* enum http_method */
    uint8_t target_form;
    struct slice method_name;
    struct slice target; /* as sent */
    /* From the target: path begins with '/', but for "*" in OPTIONS. */
    struct slice path;
    struct slice query; /* without '?'; data NULL: there was no '?' */
    /* The Host header, which an absolute target was checked to equal. With
     * port, case as sent. Empty only in HTTP/1.0 without Host. */
    struct slice host;
    struct slice host_name; /* part of `host`: see uri_host_split */

    /* Responses. */
    unsigned status;
    struct slice reason;
    bool is_irregular; /* accepted although malformed: do not reuse its connection */

    /* Both. */
    uint8_t minor;   /* HTTP/1.minor: 0 or 1 */
    uint8_t framing; /* enum http_framing */
    bool has_length; /* Content-Length is present, even if there is no body (HEAD, 304) */
    bool keep_alive; /* the sender keeps the connection open after this message */
    bool upgrade;    /* "Connection: upgrade" and an Upgrade protocol, in HTTP/1.1 */
    bool expect_continue;
    bool te_trailers; /* "TE: trailers" */
    bool te_listed; /* Connection lists TE; otherwise a proxy that does not know TE may have
                       forwarded it (RFC 9110 §10.1.4) */
    uint64_t content_length;
    size_t head_size; /* bytes of the head, its last CRLF included */
};

/* Empties the message, which borrows `headers` until it is parsed again. */
void message_init(struct http_message *message, struct http_header *headers,
                  size_t capacity);
/* The first header of the id, or NULL. O(1). */
static inline const struct http_header *message_header(const struct http_message *message,
                                                       enum http_header_id id)
{
    unsigned index = message->first[id];
    return index == 0 ? NULL : &message->headers[index - 1];
}
/* Its value; empty (data NULL) when there is none. */
struct slice message_value(const struct http_message *message, enum http_header_id id);
/* Finds a header by name, ignoring case: the next one after `after`, or the first if that
 * is NULL. */
const struct http_header *message_find(const struct http_message *message,
                                       struct slice name, const struct http_header *after);
/* Whether a list in any of its lines has this token, in any case. */
bool message_lists(const struct http_message *message, enum http_header_id id,
                   struct slice token);
/* Adds a header as a parser does, setting its id, first[] and its underscore and fixed
 * hop-by-hop flags. Returns false when the array is full. */
bool message_add(struct http_message *message, struct slice name, struct slice value);

/* Sets expect_continue. Other expectations are ignored, as RFC 9110 §10.1.1 allows. */
void message_read_expectations(struct http_message *message);

/* `name` must be a token: letters are folded by setting a bit. */
enum http_header_id http_header_id_of(struct slice name);
/* In lower case; "" for OTHER. */
struct slice http_header_name(enum http_header_id id);
bool http_header_is_hop_by_hop(enum http_header_id id);
enum http_method http_method_of(struct slice name);
struct slice http_method_name(enum http_method method);
/* RFC 9110 §9.2: may be repeated without further effect. */
bool http_method_is_idempotent(enum http_method method);
/* "Not Found"; empty for a status without a name. */
struct slice http_status_text(unsigned status);

#endif
