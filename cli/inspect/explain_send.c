/* gwctl sends the request itself. If the node sent it, any viewer could reach upstreams
 * from inside and bypass every address list. The Admin's own credentials are never sent. */
#include "cli/inspect/explain_send.h"

#include "base/time.h"
#include "http/http_url.h"
#include "http/uri.h"
#include "model/formats/units.h"
#include "net/socket/address.h"
#include "net/stream/blocking.h"

#include <stdio.h>

/* Only the headers that were explained are sent, so there is no default User-Agent. */
static enum result write_headers(struct buffer *headers,
                                 const struct invocation *invocation, struct error *err)
{
    const char *header;

    for (int at = 0; (header = option_next(invocation, "--header", &at)) != NULL;) {
        if (!header_value_is_valid(slice_from_string(header)))
            return error_set(err, GW_USAGE, "invalid header: expected one line of text");
        buffer_printf(headers, "%s\r\n", header);
    }
    return GW_OK;
}

static enum result connect_to(const struct http_url *url, uint64_t timeout_ms,
                              struct blocking **ret_connection, struct error *err)
{
    const struct tls_config config = {.allow_1_2 = true,
                                      .protocols = {{.name = TLS_HTTP1}}};
    char name[ADDRESS_HOST_SIZE], target[ADDRESS_HOST_SIZE + 16];
    struct tls_context *tls = NULL;

    address_join(url->host, url->port, target, sizeof target);
    snprintf(name, sizeof name, "%.*s", SLICE_ARG(http_url_server_name(url)));
    if (url->is_https && tls_context_client(&config, &tls, err) != GW_OK)
        return err->code;
    enum result result = blocking_connect(slice_from_string(target), tls,
                                          &(struct tls_expect){.hostname = name},
                                          timeout_ms, ret_connection, err);
    tls_context_unref(tls);
    return result;
}

static enum result add_sent(struct admin_reply *explained,
                            const struct admin_reply *response, uint64_t duration_ms,
                            struct error *err)
{
    struct buffer text;
    struct json_writer writer;

    buffer_init(&text, 0);
    json_writer_init(&writer, &text, false);
    json_write_object(&writer);
    json_write_key(&writer, "status");
    json_write_i64(&writer, response->status);
    json_write_text(&writer, "reason", slice_from_string(response->reason));
    json_write_text(&writer, "requestId", slice_from_string(response->request_id));
    json_write_key(&writer, "durationMs");
    json_write_u64(&writer, duration_ms);
    json_write_object_end(&writer);
    struct value *sent = json_read(&explained->arena, buffer_slice(&text), err);
    buffer_deinit(&text);
    if (sent == NULL)
        return err->code;
    value_set(explained->root, SLICE("sent"), sent);
    return GW_OK;
}

enum result explain_send(const struct invocation *invocation, struct admin_reply *explained,
                         struct error *err)
{
    const uint64_t begun_ms = time_monotonic_ms();
    const uint64_t deadline_ms = begun_ms + invocation->timeout_ms;
    struct blocking *connection = NULL;
    struct admin_reply response;
    struct buffer headers;
    struct http_url url;
    struct uri uri;

    if (value_get(explained->root, "result") == NULL ||
        !uri_split(slice_from_string(invocation->arguments[1]), &uri))
        return error_set(err, GW_FAILED,
                         "the request was not explained, so it is not sent");
    /* The origin alone is parsed, so that the path and query go out exactly as given. */
    const char *text = invocation->arguments[1];
    if (uri.authority.size == 0 ||
        http_url_parse(
            slice_of(text, (size_t)(uri.authority.data - text) + uri.authority.size), &url,
            err) != GW_OK)
        return error_set(err, GW_USAGE, "send the request: the URL has no valid host");
    admin_reply_init(&response);
    buffer_init(&headers, 0);
    bool is_done = write_headers(&headers, invocation, err) == GW_OK;
    const struct http_request request = {.method =
                                             slice_from_string(invocation->arguments[0]),
                                         .host = uri.authority,
                                         .path = uri.path,
                                         .query = uri.query,
                                         .headers = buffer_slice(&headers)};
    is_done = is_done &&
              connect_to(&url, invocation->timeout_ms, &connection, err) == GW_OK &&
              admin_reply_request_head(&response, connection, &request, deadline_ms, err) ==
                  GW_OK &&
              add_sent(explained, &response, time_monotonic_ms() - begun_ms, err) == GW_OK;
    blocking_close(connection);
    buffer_deinit(&headers);
    admin_reply_free(&response);
    return is_done ? GW_OK : error_wrap(err, "send the request");
}
