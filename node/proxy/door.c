/* Two questions by address: how many connections are open, which needs an exact
 * count and so a place for each client that has one, and how many handshakes there
 * were lately, which the node's table of rates answers. */
#include "node/proxy/door.h"

#include "base/hash.h"
#include "base/instant.h"
#include "model/kind_listener.h"
#include "node/proxy/acceptor.h"
#include "node/proxy/ban.h"
#include "node/proxy/reply.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define DOOR_ROWS 8192u

struct door_place {
    struct door_place *next; /* of the row, or of the free ones */
    uint64_t client;
    uint32_t connections;
    uint32_t row;
};

static const char *const words[] = {
#define WORD(name, word) [DOOR_##name] = word,
    DOOR_LIMITS(WORD)
#undef WORD
};

void door_count(struct acceptor *acceptor, enum door_limit limit)
{
    struct metric_cell **cell = &acceptor->limited[limit];
    if (*cell == NULL)
        *cell = counts_limited(&acceptor->worker->counts, slice_from_string(acceptor->name),
                               slice_from_string(words[limit]));
    metric_add(*cell, 1);
}

void door_deinit(struct door *door)
{
    for (uint32_t row = 0; door->places != NULL && row < DOOR_ROWS; row++)
        while (door->places[row] != NULL) {
            struct door_place *place = door->places[row];
            door->places[row] = place->next;
            free(place);
        }
    while (door->free != NULL) {
        struct door_place *place = door->free;
        door->free = place->next;
        free(place);
    }
    free(door->places);
    *door = (struct door){0};
}

/* A number that tells clients apart: of IPv6 the network. */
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

static uint64_t hash_of(uint64_t client)
{
    return hash_keyed(slice_of((const char *)&client, sizeof client));
}

/* NULL: out of memory, and so without a limit. */
static struct door_place *place_of(struct worker *worker, uint64_t client)
{
    struct door *door = &worker->door;
    if (door->places == NULL) {
        door->places = calloc(DOOR_ROWS, sizeof(struct door_place *));
        worker->allocated++;
        if (door->places == NULL)
            return NULL;
    }
    const uint32_t row = (uint32_t)(hash_of(client) % DOOR_ROWS);
    struct door_place *place = door->places[row];
    while (place != NULL && place->client != client)
        place = place->next;
    if (place != NULL)
        return place;
    place = door->free;
    if (place != NULL) {
        door->free = place->next;
    } else {
        place = malloc(sizeof *place);
        worker->allocated++;
        if (place == NULL)
            return NULL;
    }
    *place = (struct door_place){.next = door->places[row], .client = client, .row = row};
    door->places[row] = place;
    return place;
}

static void drop_if_unused(struct worker *worker, struct door_place *place)
{
    struct door *door = &worker->door;
    if (place->connections > 0)
        return;
    struct door_place **at = &door->places[place->row];
    while (*at != place)
        at = &(*at)->next;
    *at = place->next;
    place->next = door->free;
    door->free = place;
}

void door_leave(struct worker *worker, struct door_place *place)
{
    if (place == NULL)
        return;
    place->connections--;
    drop_if_unused(worker, place);
}

/* Counted apart from rate limits of the same address, and for each Listener. */
static bool has_handshake(struct acceptor *acceptor, uint64_t client)
{
    const struct worker *worker = acceptor->worker;
    const struct rate *rate = &acceptor->config->address_handshakes;
    const uint64_t both[2] = {client, acceptor->config->number};
    if (rate->count == 0)
        return true;
    const struct rate_rule rule = {.interval_ns = rate->per_ms * 1000000u / rate->count,
                                   .burst = rate->count};
    const uint64_t key = hash_keyed(slice_of((const char *)both, sizeof both));
    const uint64_t now_ns = instant_monotonic_us() * 1000;
    return rate_table_take(&worker->ledger->rates, &rule, key, 1, now_ns);
}

static bool refuse(struct acceptor *acceptor, int fd, enum door_limit limit)
{
    door_count(acceptor, limit);
    if (limit == DOOR_CONNECTIONS || limit == DOOR_MEMORY || limit == DOOR_SOCKETS)
        reply_overloaded(acceptor->worker, fd,
                         acceptor->config->tls == NULL &&
                             acceptor->config->mode == LISTENER_HTTP);
    else
        close(fd);
    return false;
}

static bool is_within_limits(struct acceptor *acceptor, int fd,
                             struct door_place **ret_place)
{
    struct worker *worker = acceptor->worker;
    const struct snapshot_listener *config = acceptor->config;
    uint64_t client;

    *ret_place = NULL;
    if (config->connections > 0 &&
        acceptor->client_count >= core_part(worker, config->connections))
        return refuse(acceptor, fd, DOOR_CONNECTIONS);
    if (budget_is_spent(worker))
        return refuse(acceptor, fd, DOOR_MEMORY);
    /* Passed through, handshakes cost those behind as much. */
    const bool has_handshakes =
        config->tls != NULL || config->mode == LISTENER_TLS_PASSTHROUGH;
    if (has_handshakes && ban_keeps_out(acceptor, fd))
        return refuse(acceptor, fd, DOOR_BANNED);
    if ((config->address_connections == 0 && !has_handshakes) ||
        !client_of(fd, config->trusted_proxies, &client))
        return true;
    if (config->address_connections > 0) {
        struct door_place *place = place_of(worker, client);
        if (place != NULL &&
            place->connections >= core_part(worker, config->address_connections))
            return refuse(acceptor, fd, DOOR_ADDRESS_CONNECTIONS);
        if (place != NULL)
            place->connections++;
        *ret_place = place;
    }
    if (has_handshakes && !has_handshake(acceptor, client)) {
        door_leave(worker, *ret_place);
        *ret_place = NULL;
        return refuse(acceptor, fd, DOOR_ADDRESS_HANDSHAKES);
    }
    return true;
}

bool door_admits(struct acceptor *acceptor, int fd, struct door_place **ret_place)
{
    if (!is_within_limits(acceptor, fd, ret_place))
        return false;
    /* Last: nobody makes way for one who is kept out anyway. */
    if (sockets_make_room(acceptor->worker))
        return true;
    door_leave(acceptor->worker, *ret_place);
    *ret_place = NULL;
    return refuse(acceptor, fd, DOOR_SOCKETS);
}
