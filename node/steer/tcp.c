/* TCP connections from DNS resolvers (RFC 7766) and from load balancers.
 *
 * Each has a fixed buffer and a deadline for a complete query, which partial data does not
 * extend. At the connection limit, the one that has waited longest is closed. A legitimate
 * client finishes within a round trip, so holding connections open locks no client out. */
#include "node/steer/responder_internal.h"

#include <stdlib.h>
#include <unistd.h>

#define DNS_TIMEOUT_MS   10000
#define AGENT_TIMEOUT_MS 2000
#define UNREAD_BYTES     ((size_t)64 << 10) /* of unread responses */

struct connection {
    struct list_link link;
    struct tcp_server *tcp_server;
    struct stream *stream;
    uint64_t since_ms;
    struct address address;
    size_t size;
    char bytes[2 + DNS_QUERY_BYTES_MAX];
};

static void on_closed(void *owner)
{
    free(owner);
}

static void close_connection(struct connection *connection)
{
    list_remove(&connection->link);
    connection->tcp_server->count--;
    stream_close(connection->stream, on_closed);
}

static void on_end(struct stream *stream, void *owner)
{
    (void)stream;
    close_connection(owner);
}

static void on_error(struct stream *stream, const struct error *err, void *owner)
{
    (void)stream;
    (void)err;
    close_connection(owner);
}

/* ---- DNS ---- */

static bool answer(struct connection *connection, struct slice message)
{
    struct responder *responder = connection->tcp_server->responder;
    const struct address *from = &connection->address;
    bool is_v6 = from->any.sa_family == AF_INET6;
    bool is_mapped = is_v6 && IN6_IS_ADDR_V4MAPPED(&from->ip6.sin6_addr);
    const struct zone_call call = {.message = message,
                                   .address = is_v6 ? from->ip6.sin6_addr.s6_addr +
                                                          (is_mapped ? 12 : 0)
                                                    : (const uint8_t *)&from->ip4.sin_addr,
                                   .is_v6 = is_v6 && !is_mapped,
                                   .is_tcp = true};

    size_t size = responder_answer(responder, &call);
    if (size == 0)
        return false;
    responder->reply[0] = (uint8_t)(size >> 8);
    responder->reply[1] = (uint8_t)size;
    connection->since_ms = uv_now(&responder->loop);
    list_remove(&connection->link);
    list_append(&connection->tcp_server->all, &connection->link);
    return stream_write(connection->stream, slice_of(responder->reply, size + 2)) == GW_OK;
}

/* The size of the current query, including its two-byte length prefix. */
static size_t size_of(const struct connection *connection)
{
    return 2 + ((size_t)(uint8_t)connection->bytes[0] << 8 | (uint8_t)connection->bytes[1]);
}

static void on_query_data(struct stream *stream, struct slice data, void *owner)
{
    struct connection *connection = owner;

    (void)stream;
    while (data.size > 0) {
        size_t wanted = connection->size < 2 ? 2 : size_of(connection);
        struct slice part = slice_sub(data, 0, wanted - connection->size);
        memcpy(connection->bytes + connection->size, part.data, part.size);
        connection->size += part.size;
        data = slice_from(data, part.size);
        if (connection->size < wanted)
            return;
        bool is_fine;
        if (wanted == 2) {
            is_fine = size_of(connection) >= 2 + DNS_QUERY_HEADER_BYTES &&
                      size_of(connection) <= sizeof connection->bytes;
        } else {
            connection->size = 0;
            is_fine = answer(connection, slice_of(connection->bytes + 2, wanted - 2));
        }
        if (!is_fine) {
            close_connection(connection);
            return;
        }
    }
}

/* ---- agent-check ---- */

static void on_open_agent(struct stream *stream, void *owner)
{
    struct connection *connection = owner;
    struct responder *responder = connection->tcp_server->responder;

    responder_count(&responder->counts.agent_checks);
    stream_write(stream, slice_from_string(responder->line));
    /* Wait for the peer to close. Closing with unread data would reset the connection and
     * discard the response. */
    stream_end(stream);
}

static void on_agent_data(struct stream *stream, struct slice data, void *owner)
{
    (void)stream; /* agent-send is ignored: all backends get the node's weight */
    (void)data;
    (void)owner;
}

/* ---- accepting and closing ---- */

static void on_accepted(struct listener *listener, int fd, void *owner)
{
    static const struct stream_events dns_events = {
        .on_data = on_query_data, .on_end = on_end, .on_error = on_error};
    static const struct stream_events agent_events = {.on_open = on_open_agent,
                                                      .on_data = on_agent_data,
                                                      .on_end = on_end,
                                                      .on_error = on_error};
    static const struct stream_options options = {.write_limit = UNREAD_BYTES};
    struct tcp_server *tcp_server = owner;
    struct responder *responder = tcp_server->responder;
    struct error err = ERROR_NONE;

    (void)listener;
    responder_count(&responder->counts.connections);
    if (tcp_server->count == TCP_SERVER_MAX) {
        responder_count(&responder->counts.evicted);
        close_connection(container_of(tcp_server->all.next, struct connection, link));
    }
    struct connection *connection = malloc(sizeof *connection);
    if (connection == NULL || !address_of_peer(fd, &connection->address)) {
        free(connection);
        close(fd);
        return;
    }
    connection->tcp_server = tcp_server;
    connection->since_ms = uv_now(&responder->loop);
    connection->size = 0;
    if (stream_accept(&responder->loop, fd, &options,
                      tcp_server->is_agent ? &agent_events : &dns_events, connection,
                      &connection->stream, &err) != GW_OK) {
        free(connection);
        return;
    }
    list_append(&tcp_server->all, &connection->link);
    tcp_server->count++;
}

enum result tcp_server_open(struct tcp_server *tcp_server, struct responder *responder,
                            int fd, struct error *err)
{
    tcp_server->responder = responder;
    tcp_server->timeout_ms = tcp_server->is_agent ? AGENT_TIMEOUT_MS : DNS_TIMEOUT_MS;
    return listener_open(&tcp_server->listener, &responder->loop, fd, on_accepted,
                         tcp_server, err);
}

void tcp_server_tick(struct tcp_server *tcp_server, uint64_t now_ms)
{
    while (!list_is_empty(&tcp_server->all)) {
        struct connection *oldest =
            container_of(tcp_server->all.next, struct connection, link);
        if (now_ms < oldest->since_ms + tcp_server->timeout_ms)
            return;
        close_connection(oldest);
    }
}

void tcp_server_close(struct tcp_server *tcp_server)
{
    while (!list_is_empty(&tcp_server->all))
        close_connection(container_of(tcp_server->all.next, struct connection, link));
    if (tcp_server->listener.is_open)
        listener_close(&tcp_server->listener, NULL);
}
