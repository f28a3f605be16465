/* Simulated time, and a stand-in for net/http_client that records the last request. The
 * linker substitutes these functions (--wrap). */
#ifndef GW_TESTS_UNIT_NODE_CONTROL_FAKE_CLIENT_H
#define GW_TESTS_UNIT_NODE_CONTROL_FAKE_CLIENT_H

#include "http/http_url.h"
#include "net/http/http_client.h"
#include "tests/unit/node/object.h"

static uint64_t now_ms;

static struct {
    unsigned count; /* of all requests */
    char url[128], request[8192];
    bool is_pending;
    uint64_t deadline_ms;
    struct http_transfer_options options;
} sent;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's */
uint64_t __wrap_time_monotonic_ms(void);
__typeof__(http_client_start) __wrap_http_client_start;
__typeof__(http_client_cancel) __wrap_http_client_cancel;
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

uint64_t __wrap_time_monotonic_ms(void)
{
    return now_ms;
}

struct http_transfer *__wrap_http_client_start(struct http_client *client,
                                               const struct http_request *request,
                                               const struct http_transfer_options *options,
                                               struct error *err)
{
    struct http_request whole = *request;
    struct http_url url;
    struct buffer text;

    (void)client;
    assert_false(sent.is_pending); /* one at a time */
    sent.count++;
    sent.is_pending = true;
    sent.deadline_ms = now_ms + options->timeout_ms;
    sent.options = *options;
    snprintf(sent.url, sizeof sent.url, "%.*s", SLICE_ARG(options->url));
    assert_int_equal(http_url_parse(options->url, &url, err), GW_OK);
    whole.host = url.authority;
    whole.path = url.path;
    whole.query = url.query;
    buffer_init(&text, 0);
    http_request_write_head(&whole, &text);
    buffer_append_slice(&text, request->body);
    snprintf(sent.request, sizeof sent.request, "%.*s", SLICE_ARG(buffer_slice(&text)));
    buffer_deinit(&text);
    return (struct http_transfer *)&sent;
}

void __wrap_http_client_cancel(struct http_transfer *transfer)
{
    if (transfer != NULL)
        sent.is_pending = false;
}

static inline void fake_client_respond(struct http_outcome outcome)
{
    assert_true(sent.is_pending);
    sent.is_pending = false;
    if (outcome.status / 100 != 2)
        outcome.error = "it failed";
    sent.options.done(sent.options.owner, &outcome);
}

/* Advances the clock, and times the pending request out when its time is up. */
static inline void fake_client_advance(uint64_t ms)
{
    now_ms += ms;
    if (sent.is_pending && now_ms >= sent.deadline_ms)
        fake_client_respond((struct http_outcome){.status = 0});
}

static inline void fake_client_reset(void)
{
    memset(&sent, 0, sizeof sent);
    now_ms = 1000;
}

#endif
