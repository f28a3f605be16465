/* The control plane's HTTP client on libuv: sends a request to a URL, follows redirects
 * where that is safe (net/http/http_redirect.h), and keeps connections for a short time.
 * net/http/http_request.h lists the client's other parts. The loop's thread only. */
#ifndef GW_NET_HTTP_HTTP_CLIENT_H
#define GW_NET_HTTP_HTTP_CLIENT_H

#include "base/error.h"
#include "base/list.h"
#include "net/http/http_request.h"
#include "net/tls/tls.h"

#include <uv.h>

/* Shorter than the keep-alive timeout of common servers (5 s in Apache and Node), so a kept
 * connection serves bursts and is rarely found closed. */
#define HTTP_CLIENT_IDLE_MS            2000u
#define HTTP_CLIENT_RETRY_AFTER_MAX_MS 300000u

/* Must not move after http_client_init. */
struct http_client {
    uv_loop_t *loop;
    struct tls_context *tls; /* trusts the system's CAs; loading them takes some 20 ms, so
                                it is created on first use */
    struct list_link idle;   /* connections, the oldest first */
    size_t idle_count;
};

/* A request in flight. */
struct http_transfer;

/* Borrowed during the callback. */
struct http_outcome {
    /* 0: no final response. A status may come with an error that occurred after it. */
    unsigned status;
    /* NULL for a 2xx response that was read as far as asked. Otherwise a sentence for the
     * log, which names the host but never the path or query: they may be secret. */
    const char *error;
    struct slice body, content_type;
    uint64_t retry_after_ms; /* 0: none; at most HTTP_CLIENT_RETRY_AFTER_MAX_MS */
};

struct http_transfer_options {
    struct slice url;
    uint64_t timeout_ms;     /* for everything, redirects included */
    struct tls_context *tls; /* shared; NULL: trust the system's CAs */
    /* An additional rule for the URL of every redirect; NULL: none. */
    bool (*allows_redirect)(struct slice url);
    /* Runs once, in a later turn of the loop. The transfer must not be used afterwards. */
    void (*done)(void *owner, const struct http_outcome *outcome);
    void *owner;
};

void http_client_init(struct http_client *client, uv_loop_t *loop);
/* Closes idle connections; cancel all transfers first. The loop must turn once more. */
void http_client_deinit(struct http_client *client);

/* Copies both structures. The URL supplies the request's scheme, host, path and query.
 * With request->keeps_alive, the request is sent once more if a kept connection closes
 * before any response, so it must be safe to repeat. NULL: `err` says why. */
struct http_transfer *http_client_start(struct http_client *client,
                                        const struct http_request *request,
                                        const struct http_transfer_options *options,
                                        struct error *err);
/* `done` will not run. Accepts NULL. */
void http_client_cancel(struct http_transfer *transfer);

#endif
