/* TCP connections from DNS resolvers (RFC 7766) and from load balancers.
 *
 * Each has a fixed buffer and a deadline for a complete query, which partial data does not
 * extend. At the connection limit, the one that has waited longest is closed. A legitimate
 * client finishes within a round trip, so holding connections open locks no client out. */
#include "node/steer/responder_internal.h"

#include <stdlib.h>
#include <unistd.h>

#define DNS_PATIENCE_MS   10000
#define AGENT_PATIENCE_MS 2000
#define UNREAD_BYTES      ((size_t)64 << 10) /* of unread responses */

struct visitor {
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

static void leave(struct visitor *visitor)
{
    list_remove(&visitor->link);
    visitor->tcp_server->count--;
    stream_close(visitor->stream, on_closed);
}

static void on_end(struct stream *stream, void *owner)
{
    (void)stream;
    leave(owner);
}

static void on_error(struct stream *stream, const struct error *err, void *owner)
{
    (void)stream;
    (void)err;
    leave(owner);
}

/* ---- DNS ---- */

static bool answer(struct visitor *visitor, struct slice message)
{
    struct responder *responder = visitor->tcp_server->responder;
    const struct address *from = &visitor->address;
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
    visitor->since_ms = uv_now(&responder->loop);
    list_remove(&visitor->link);
    list_append(&visitor->tcp_server->all, &visitor->link);
    return stream_write(visitor->stream, slice_of(responder->reply, size + 2)) == GW_OK;
}

/* The size of the current query, including its two-byte length prefix. */
static size_t size_of(const struct visitor *visitor)
{
    return 2 + ((size_t)(uint8_t)visitor->bytes[0] << 8 | (uint8_t)visitor->bytes[1]);
}

static void on_question(struct stream *stream, struct slice data, void *owner)
{
    struct visitor *visitor = owner;

    (void)stream;
    while (data.size > 0) {
        size_t wanted = visitor->size < 2 ? 2 : size_of(visitor);
        struct slice part = slice_sub(data, 0, wanted - visitor->size);
        memcpy(visitor->bytes + visitor->size, part.data, part.size);
        visitor->size += part.size;
        data = slice_from(data, part.size);
        if (visitor->size < wanted)
            return;
        bool is_fine;
        if (wanted == 2) {
            is_fine = size_of(visitor) >= 2 + DNS_QUERY_HEADER_BYTES &&
                      size_of(visitor) <= sizeof visitor->bytes;
        } else {
            visitor->size = 0;
            is_fine = answer(visitor, slice_of(visitor->bytes + 2, wanted - 2));
        }
        if (!is_fine) {
            leave(visitor);
            return;
        }
    }
}

/* ---- agent-check ---- */

static void on_open_agent(struct stream *stream, void *owner)
{
    struct visitor *visitor = owner;
    struct responder *responder = visitor->tcp_server->responder;

    responder_count(&responder->counts.agent_checks);
    stream_write(stream, slice_from_string(responder->line));
    /* Wait for the peer to close. Closing with unread data would reset the connection and
     * discard the response. */
    stream_end(stream);
}

static void on_agent_says(struct stream *stream, struct slice data, void *owner)
{
    (void)stream; /* agent-send is ignored: all backends get the node's weight */
    (void)data;
    (void)owner;
}

/* ---- accepting and closing ---- */

static void on_accepted(struct listener *listener, int fd, void *owner)
{
    static const struct stream_events dns_events = {
        .on_data = on_question, .on_end = on_end, .on_error = on_error};
    static const struct stream_events agent_events = {.on_open = on_open_agent,
                                                      .on_data = on_agent_says,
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
        leave(container_of(tcp_server->all.next, struct visitor, link));
    }
    struct visitor *visitor = malloc(sizeof *visitor);
    if (visitor == NULL || !address_of_peer(fd, &visitor->address)) {
        free(visitor);
        close(fd);
        return;
    }
    visitor->tcp_server = tcp_server;
    visitor->since_ms = uv_now(&responder->loop);
    visitor->size = 0;
    if (stream_accept(&responder->loop, fd, &options,
                      tcp_server->is_agent ? &agent_events : &dns_events, visitor,
                      &visitor->stream, &err) != GW_OK) {
        free(visitor);
        return;
    }
    list_append(&tcp_server->all, &visitor->link);
    tcp_server->count++;
}

enum result tcp_server_open(struct tcp_server *tcp_server, struct responder *responder,
                            int fd, struct error *err)
{
    tcp_server->responder = responder;
    tcp_server->patience_ms = tcp_server->is_agent ? AGENT_PATIENCE_MS : DNS_PATIENCE_MS;
    return listener_open(&tcp_server->listener, &responder->loop, fd, on_accepted,
                         tcp_server, err);
}

void tcp_server_tick(struct tcp_server *tcp_server, uint64_t now_ms)
{
    while (!list_is_empty(&tcp_server->all)) {
        struct visitor *oldest = container_of(tcp_server->all.next, struct visitor, link);
        if (now_ms < oldest->since_ms + tcp_server->patience_ms)
            return;
        leave(oldest);
    }
}

void tcp_server_close(struct tcp_server *tcp_server)
{
    while (!list_is_empty(&tcp_server->all))
        leave(container_of(tcp_server->all.next, struct visitor, link));
    if (tcp_server->listener.is_open)
        listener_close(&tcp_server->listener, NULL);
}
