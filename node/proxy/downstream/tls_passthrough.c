/* Nearly every ClientHello arrives in one read, and is parsed on the stack. The parser
 * needs a block only between the reads of a fragmented one. The bytes are copied once,
 * since they must wait for the upstream connection anyway. */
#include "node/proxy/downstream/tls_passthrough.h"

#include "net/tls/client_hello.h"
#include "node/proxy/exchange/exchange.h"
#include "node/proxy/forward/exchange_lifecycle.h"

#define PROTOCOL SLICE("tls")

_Static_assert(sizeof(struct client_hello) <= BLOCK_SMALL, "a block holds a parser");

static void load(struct client *client, struct client_hello *hello)
{
    size_t limit = client->peer.listener->config->header_bytes;

    if (client->hello != NULL)
        memcpy(hello, client->hello->data, sizeof *hello);
    else
        client_hello_init(
            hello, limit < TLS_PASSTHROUGH_BYTES_MAX ? limit : TLS_PASSTHROUGH_BYTES_MAX);
}

static bool keep(struct client *client, const struct client_hello *hello)
{
    struct buffer_pool *blocks = &client->downstream.worker->blocks;

    if (client->hello == NULL)
        client->hello = block_take(blocks, sizeof *hello);
    if (client->hello == NULL)
        return false;
    memcpy(client->hello->data, hello, sizeof *hello);
    return true;
}

static void refuse(struct client *client, enum hello_refusal why, uint8_t alert,
                   struct slice name)
{
    struct acceptor *acceptor = acceptor_of(&client->peer);
    char record[TLS_ALERT_BYTES];
    uv_buf_t buf = uv_buf_init(record, sizeof record);

    worker_metrics_hello_refused(&acceptor->listener.worker->counts,
                                 acceptor->hellos_refused,
                                 slice_from_string(acceptor->listener.name), why);
    exchange_refuse_raw(&client->downstream,
                        why == HELLO_UNKNOWN_NAME ? REASON_NO_ROUTE : REASON_BAD_REQUEST,
                        PROTOCOL, name);
    tls_alert_write(alert, record);
    if (alert != 0 && client_send(client, &buf, 1) == CONN_FAILED)
        client_close(client);
    else
        client_end(client); /* not at once: a reset would overtake the alert */
}

static void route(struct client *client, struct slice name)
{
    const struct acceptor *acceptor = acceptor_of(&client->peer);
    const struct plan *plan = runtime_config_plan_of_name(
        acceptor->listener.worker_config->runtime, acceptor->listener.config, name);

    if (plan == NULL) {
        refuse(client, HELLO_UNKNOWN_NAME, ALERT_UNRECOGNIZED_NAME, name);
        return;
    }
    client->state = CLIENT_EXCHANGE;
    deadline_set(&client->deadline, UINT64_MAX);
    exchange_begin_raw(&client->downstream, plan, PROTOCOL, name);
}

void tls_passthrough_take(struct client *client, struct slice data)
{
    struct buffer_pool *blocks = &client->downstream.worker->blocks;
    struct client_hello hello;

    load(client, &hello);
    switch (client_hello_read(&hello, data)) {
    case CLIENT_HELLO_MORE:
        if (!keep(client, &hello) || !block_append(blocks, &client->carry, data))
            client_close(client); /* out of memory */
        return;
    case CLIENT_HELLO_DONE:
        if (block_append(blocks, &client->carry, data))
            route(client, client_hello_name(&hello));
        else
            client_close(client);
        break;
    case CLIENT_HELLO_NOT_TLS:
        refuse(client, HELLO_NOT_TLS, 0, SLICE(""));
        break;
    case CLIENT_HELLO_BAD:
        refuse(client, HELLO_MALFORMED, hello.alert, SLICE(""));
        break;
    case CLIENT_HELLO_TOO_LARGE:
        refuse(client, HELLO_TOO_LARGE, hello.alert, SLICE(""));
        break;
    }
    block_give(blocks, client->hello);
    client->hello = NULL;
}
