/* gwctl sends it and not the node: else whoever may look could call upstreams from within,
 * past every list of addresses. Nothing of the administrator's own credentials goes along.
 */
#include "cli/explain_send.h"

#include "base/instant.h"
#include "http/uri.h"
#include "model/units.h"
#include "net/blocking.h"

#include <stdio.h>

static enum result write_head(struct buffer *head, const struct invocation *invocation,
                              const struct uri *uri, struct error *err)
{
    const char *header;
    bool has_host = false;

    buffer_printf(head, "%s %.*s", invocation->arguments[0], SLICE_ARG(uri->path));
    if (uri->query.data != NULL)
        buffer_printf(head, "?%.*s", SLICE_ARG(uri->query));
    buffer_printf(head, " HTTP/1.1\r\n");
    for (int at = 0; (header = option_next(invocation, "--header", &at)) != NULL;) {
        const struct slice line = slice_from_string(header);
        if (!header_value_is_valid(line))
            return error_set(err, GW_USAGE, "a header is one line of text");
        has_host |= slice_equal_nocase(slice_sub(line, 0, 5), SLICE("host:"));
        buffer_printf(head, "%s\r\n", header);
    }
    if (!has_host)
        buffer_printf(head, "host: %.*s\r\n", SLICE_ARG(uri->authority));
    buffer_printf(head, "connection: close\r\n\r\n");
    return GW_OK;
}

static enum result dial(const struct uri *uri, uint64_t timeout_ms,
                        struct blocking **ret_connection, struct error *err)
{
    const struct tls_config config = {.allow_1_2 = true,
                                      .protocols = {{.name = TLS_HTTP1}}};
    const bool is_tls = slice_equal_nocase(uri->scheme, SLICE("https"));
    char name[URI_HOST_MAX + 1], target[URI_HOST_MAX + 8];
    struct tls_context *tls = NULL;
    struct uri_host host;

    if (uri->authority.size == 0 || !uri_host_split(uri->authority, &host))
        return error_set(err, GW_USAGE, "the URL names no host to send it to");
    if (host.port == 0)
        host.port = is_tls ? 443 : 80;
    snprintf(target, sizeof target, "%.*s:%u", SLICE_ARG(host.host), host.port);
    if (host.is_ipv6)
        host.host = slice_sub(host.host, 1, host.host.size - 2);
    snprintf(name, sizeof name, "%.*s", SLICE_ARG(host.host));
    if (is_tls && tls_context_client(&config, &tls, err) != GW_OK)
        return err->code;
    enum result result = blocking_connect(slice_from_string(target), tls,
                                          &(struct tls_expect){.hostname = name},
                                          timeout_ms, ret_connection, err);
    tls_context_unref(tls);
    return result;
}

static enum result add_sent(struct answer *explained, const struct answer *answer,
                            uint64_t duration_ms, struct error *err)
{
    struct buffer text;
    struct emit emit;

    buffer_init(&text, 0);
    emit_init(&emit, &text, false);
    emit_object(&emit);
    emit_key(&emit, "status");
    emit_i64(&emit, answer->status);
    emit_text(&emit, "reason", slice_from_string(answer->reason));
    emit_text(&emit, "requestId", slice_from_string(answer->request_id));
    emit_key(&emit, "durationMs");
    emit_u64(&emit, duration_ms);
    emit_object_end(&emit);
    struct value *sent = json_read(&explained->arena, buffer_slice(&text), err);
    buffer_deinit(&text);
    if (sent == NULL)
        return err->code;
    value_set(explained->root, SLICE("sent"), sent);
    return GW_OK;
}

enum result explain_send(const struct invocation *invocation, struct answer *explained,
                         struct error *err)
{
    const uint64_t begun_ms = instant_monotonic_ms();
    const uint64_t deadline_ms = begun_ms + invocation->timeout_ms;
    struct blocking *connection = NULL;
    struct answer answer;
    struct buffer head;
    struct uri uri;

    if (value_get(explained->root, "result") == NULL ||
        !uri_split(slice_from_string(invocation->arguments[1]), &uri))
        return error_set(err, GW_FAILED, "what was not explained is not sent");
    answer_init(&answer);
    buffer_init(&head, 0);
    bool is_done =
        write_head(&head, invocation, &uri, err) == GW_OK &&
        dial(&uri, invocation->timeout_ms, &connection, err) == GW_OK &&
        blocking_write(connection, buffer_slice(&head), deadline_ms, err) == GW_OK &&
        answer_read_head(&answer, connection, deadline_ms, err) == GW_OK &&
        add_sent(explained, &answer, instant_monotonic_ms() - begun_ms, err) == GW_OK;
    blocking_close(connection);
    buffer_deinit(&head);
    answer_free(&answer);
    return is_done ? GW_OK : error_wrap(err, "send the request");
}
