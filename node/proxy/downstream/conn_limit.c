/* Connections are counted per Listener in a shared counter, and per client address in a
 * shared table. Handshakes are counted in the node's table of rates. */
#include "node/proxy/downstream/conn_limit.h"

#include "base/hash.h"
#include "base/time.h"
#include "model/kinds/kind_listener.h"
#include "node/proxy/downstream/acceptor.h"
#include "node/proxy/downstream/reclaim.h"
#include "node/proxy/filters/ban.h"
#include "node/proxy/forward/local_reply.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

/* The counters that include one connection. */
struct conn_limit_slot {
    struct conn_limit_slot *next_free;
    _Atomic uint32_t *listener;     /* borrowed from the acceptor; NULL: not counted */
    in_flight_table_place *address; /* NULL: not counted */
};

static const char *const words[] = {
#define WORD(name, word) [CONN_LIMIT_##name] = word,
    CONN_LIMIT_LIMITS(WORD)
#undef WORD
};

static void report(struct acceptor *acceptor, enum conn_limit_kind limit)
{
    static const enum limit_kind kinds[CONN_LIMIT_KIND_COUNT] = {
        [CONN_LIMIT_CONNECTIONS] = LIMIT_KIND_CONNECTIONS,
        [CONN_LIMIT_ADDRESS_CONNECTIONS] = LIMIT_KIND_ADDRESS_CONNECTIONS,
        [CONN_LIMIT_ADDRESS_HANDSHAKES] = LIMIT_KIND_ADDRESS_HANDSHAKES,
        [CONN_LIMIT_HEADER_TIMEOUT] = LIMIT_KIND_HEADER_TIMEOUT,
        [CONN_LIMIT_BODY_RATE] = LIMIT_KIND_BODY_RATE,
        [CONN_LIMIT_WRITE_STALL] = LIMIT_KIND_WRITE_STALL,
        [CONN_LIMIT_IDLE] = LIMIT_KIND_IDLE,
        [CONN_LIMIT_DRAIN] = LIMIT_KIND_LISTENER_DRAIN};

    if (limit == CONN_LIMIT_MEMORY)
        limit_report_node(acceptor->listener.worker, LIMIT_KIND_MEMORY);
    else if (limit == CONN_LIMIT_SOCKETS || limit == CONN_LIMIT_DISPLACED)
        limit_report_node(acceptor->listener.worker, LIMIT_KIND_SOCKETS);
    else if (limit != CONN_LIMIT_BANNED) /* bans have events of their own */
        limit_report(acceptor->listener.worker, kinds[limit],
                     slice_from_string(acceptor->listener.name));
}

void conn_limit_count(struct acceptor *acceptor, enum conn_limit_kind limit)
{
    struct metric_cell **cell = &acceptor->limited[limit];
    if (*cell == NULL)
        *cell = worker_metrics_limited(&acceptor->listener.worker->counts,
                                       slice_from_string(acceptor->listener.name),
                                       slice_from_string(words[limit]));
    metric_add(*cell, 1);
    report(acceptor, limit);
}

void conn_limit_free_all(struct worker *worker)
{
    while (worker->free_conn_limit_slots != NULL) {
        struct conn_limit_slot *place = worker->free_conn_limit_slots;
        worker->free_conn_limit_slots = place->next_free;
        free(place);
    }
}

/* Computes a key for the client: its IPv4 address or its IPv6 /64. */
static bool client_of(int fd, const struct cidr_set *trusted, uint64_t *ret_client)
{
    struct address address;
    if (!address_of_peer(fd, &address) || cidr_set_has_sockaddr(trusted, &address.any))
        return false;
    if (address.any.sa_family == AF_INET) {
        *ret_client = UINT64_C(0xffff00000000) | address.ip4.sin_addr.s_addr;
        return true;
    }
    if (address.any.sa_family != AF_INET6)
        return false;
    const uint8_t *ip = address.ip6.sin6_addr.s6_addr;
    uint32_t ip4;
    memcpy(&ip4, &ip[12], sizeof ip4);
    if (IN6_IS_ADDR_V4MAPPED(&address.ip6.sin6_addr))
        *ret_client = UINT64_C(0xffff00000000) | ip4;
    else
        memcpy(ret_client, ip, sizeof *ret_client);
    return true;
}

/* Returns NULL if out of memory. */
static struct conn_limit_slot *place_new(struct worker *worker)
{
    struct conn_limit_slot *place = worker->free_conn_limit_slots;

    if (place != NULL) {
        worker->free_conn_limit_slots = place->next_free;
    } else {
        place = malloc(sizeof *place);
        if (place == NULL)
            return NULL;
        worker->allocated++;
    }
    *place = (struct conn_limit_slot){0};
    return place;
}

void conn_limit_leave(struct worker *worker, struct conn_limit_slot *place)
{
    if (place == NULL)
        return;
    if (place->listener != NULL)
        atomic_fetch_sub(place->listener, 1);
    in_flight_table_leave(place->address);
    place->next_free = worker->free_conn_limit_slots;
    worker->free_conn_limit_slots = place;
}

/* Counts without a limit too, so that a limit that is set later includes the connection. */
static bool enter_listener(struct acceptor *acceptor, struct conn_limit_slot *place)
{
    const uint64_t limit = acceptor->listener.config->connections;
    uint32_t count = atomic_load(acceptor->node_connections);

    do {
        if (limit > 0 && count >= limit)
            return false;
    } while (!atomic_compare_exchange_weak(acceptor->node_connections, &count, count + 1));
    place->listener = acceptor->node_connections;
    return true;
}

/* The key has the Listener's name, because its number changes with the configuration. */
static bool enter_address(struct acceptor *acceptor, uint64_t client,
                          struct conn_limit_slot *place)
{
    const uint32_t limit = (uint32_t)acceptor->listener.config->address_connections;
    const uint64_t both[2] = {client,
                              hash_stable(slice_from_string(acceptor->listener.name))};

    return limit == 0 ||
           in_flight_table_enter(&acceptor->listener.worker->shared_counters->addresses,
                                 hash_keyed(slice_of((const char *)both, sizeof both)),
                                 limit, &place->address);
}

/* Counted apart from rate limits of the same address, and for each Listener. */
static bool has_handshake(struct acceptor *acceptor, uint64_t client)
{
    const struct worker *worker = acceptor->listener.worker;
    const struct rate *rate = &acceptor->listener.config->address_handshakes;
    const uint64_t both[2] = {client, acceptor->listener.config->number};
    if (rate->count == 0)
        return true;
    const struct rate_rule rule = {.interval_ns = rate->per_ms * 1000000u / rate->count,
                                   .burst = rate->count};
    const uint64_t key = hash_keyed(slice_of((const char *)both, sizeof both));
    const uint64_t now_ns = time_monotonic_us() * 1000;
    return rate_table_take(&worker->shared_counters->rates, &rule, key, 1, now_ns);
}

static bool refuse(struct acceptor *acceptor, int fd, enum conn_limit_kind limit)
{
    conn_limit_count(acceptor, limit);
    if (limit == CONN_LIMIT_CONNECTIONS || limit == CONN_LIMIT_MEMORY ||
        limit == CONN_LIMIT_SOCKETS)
        local_reply_overloaded(acceptor->listener.worker, fd,
                               acceptor->listener.config->tls == NULL &&
                                   acceptor->listener.config->mode == LISTENER_HTTP);
    else
        close(fd);
    return false;
}

/* Returns the limit that rejects the connection, or CONN_LIMIT_KIND_COUNT. */
static enum conn_limit_kind check_limits(struct acceptor *acceptor, int fd,
                                         struct conn_limit_slot *place)
{
    const struct runtime_config_listener *config = acceptor->listener.config;
    /* A handshake that is passed through costs the upstream as much as it would cost us. */
    const bool has_handshakes =
        config->tls != NULL || config->mode == LISTENER_TLS_PASSTHROUGH;
    uint64_t client;

    if (!enter_listener(acceptor, place))
        return CONN_LIMIT_CONNECTIONS;
    if (memory_limit_is_spent(acceptor->listener.worker))
        return CONN_LIMIT_MEMORY;
    if (has_handshakes && ban_rejects_accept(&acceptor->listener, fd))
        return CONN_LIMIT_BANNED;
    if ((config->address_connections > 0 || has_handshakes) &&
        client_of(fd, config->trusted_proxies, &client)) {
        if (!enter_address(acceptor, client, place))
            return CONN_LIMIT_ADDRESS_CONNECTIONS;
        if (has_handshakes && !has_handshake(acceptor, client))
            return CONN_LIMIT_ADDRESS_HANDSHAKES;
    }
    /* Last, so that no connection is closed for one that is rejected anyway. */
    return reclaim_socket(acceptor->listener.worker) ? CONN_LIMIT_KIND_COUNT
                                                     : CONN_LIMIT_SOCKETS;
}

bool conn_limit_admits(struct acceptor *acceptor, int fd,
                       struct conn_limit_slot **ret_place)
{
    struct conn_limit_slot *place = place_new(acceptor->listener.worker);
    const enum conn_limit_kind limit =
        place == NULL ? CONN_LIMIT_MEMORY : check_limits(acceptor, fd, place);

    if (limit == CONN_LIMIT_KIND_COUNT) {
        *ret_place = place;
        return true;
    }
    conn_limit_leave(acceptor->listener.worker, place);
    *ret_place = NULL;
    return refuse(acceptor, fd, limit);
}
