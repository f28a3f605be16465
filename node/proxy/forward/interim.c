/* Relays interim responses. 100 Continue goes only to a client that waits for it, because
 * some other clients take it for the final response. Interim responses are dropped if the
 * client is slow or uses HTTP/1.0 (RFC 9110 §15.2). They do not count as the start of the
 * response: the attempt may still be retried, and a second 100 is not sent. */
#include "node/proxy/forward/interim.h"

#include "node/proxy/exchange/header_rewrite.h"
#include "node/proxy/forward/exchange_lifecycle.h"

enum interim_result interim_relay(struct exchange *exchange,
                                  const struct http_message *message)
{
    struct downstream *downstream = exchange->downstream;
    struct h1_write out;

    if (++exchange->interim_count > INTERIM_MAX)
        return INTERIM_TOO_MANY;
    if (exchange->minor == 0 || downstream_is_writing(downstream))
        return INTERIM_OK;
    if (message->status == 100) {
        if (!exchange->expects)
            return INTERIM_OK;
        exchange->expects = false;
    }
    exchange_touch(exchange);
    h1_write_init(&out, exchange->worker->head, WORKER_HEAD_BYTES);
    header_rewrite_interim(&out, exchange, message);
    if (out.failed)
        return INTERIM_OK;
    struct send_vec send_vec;
    send_vec_init(&send_vec, h1_write_slice(&out), false);
    if (downstream_send(downstream, &send_vec) != CONN_FAILED)
        return INTERIM_OK;
    exchange_client_gone(exchange);
    downstream_close(downstream);
    return INTERIM_GONE;
}
