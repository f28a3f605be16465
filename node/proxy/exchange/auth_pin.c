/* Credentials count if the client sent them, or if the route sets them. */
#include "node/proxy/exchange/auth_pin.h"

#include "http/connection_auth.h"
#include "node/proxy/upstream/pin.h"
#include "node/proxy/upstream/upstream_conn.h"

static bool sets_credentials(const struct plan *plan)
{
    for (uint32_t i = 0; i < plan->policy->request_header_count; i++)
        if (connection_auth_is_credentials_header(plan->policy->request_headers[i].name))
            return true;
    return false;
}

void auth_pin_read_request(struct exchange *exchange, const struct http_message *message)
{
    exchange->has_connection_auth =
        (connection_auth_in_message(message, HTTP_HEADER_AUTHORIZATION) ||
         sets_credentials(exchange->plan)) &&
        connection_auth_in_lines(exchange->head);
}

void auth_pin_read_response(struct exchange *exchange, const struct http_message *message)
{
    struct upstream_conn *upstream_conn = upstream_conn_of_http1(exchange->upstream);

    if (upstream_conn == NULL)
        return;
    upstream_conn->pin.is_challenged = message->status == 401;
    if (connection_auth_in_message(message, HTTP_HEADER_WWW_AUTHENTICATE))
        pin_set(upstream_conn,
                &(struct connection_request){.peer = exchange->downstream->peer,
                                             .client = exchange->forwarded_client});
}

uint32_t auth_pin_endpoint(const struct exchange *exchange,
                           const struct worker_config_service *service)
{
    return pin_find_endpoint(
        service,
        &(struct connection_request){.peer = exchange->downstream->peer,
                                     .has_connection_auth = exchange->has_connection_auth,
                                     .client = exchange->forwarded_client});
}
