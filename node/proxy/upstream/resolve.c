/* New connections start at each address in turn. An address that failed, or lost against a
 * later one, is tried last for a while. */
#include "node/proxy/upstream/resolve.h"

#include "net/stream/connector.h"
#include "node/proxy/upstream/connection_pool.h"

#include <stdlib.h>

#define FAILED_MS      30000 /* how long an address is tried last */
#define REFRESH_MIN_MS 1000
#define UNKNOWN_MS     5000 /* between background lookups of a name without addresses */

struct known_address {
    struct address address;
    uint64_t failed_until_ms;
};

/* Kept for reuse, so that a warm worker connects without malloc. */
struct resolver_race {
    struct connector connector;
    struct resolver *resolver;
    struct conn *conn; /* NULL: abandoned */
    struct resolver_race **slot;
    struct resolver_race *next_free;
};

struct resolver {
    struct endpoint *endpoint;
    struct worker *worker;
    struct address_lookup lookup;
    struct wheel_timer refresh;
    bool is_running, is_cancelled, is_localhost;
    /* The name is missing from DNS, as while a container restarts. No connection is opened,
     * but the open ones stay, unless the name returns without one of `addresses`. */
    bool is_missing;
    uint64_t fresh_until_ms;
    struct known_address *addresses; /* owned */
    unsigned count, capacity, next;
    unsigned race_count; /* under way */
    struct resolver_race *free_races;
    struct list_link waiters; /* struct resolver_waiter */
    char text[ADDRESS_HOST_SIZE + 8];
};

/* ---- choosing an address ---- */

static bool has_failed(const struct resolver *resolver, unsigned index)
{
    return resolver->addresses[index].failed_until_ms > worker_now_ms(resolver->worker);
}

static bool has_addresses(const struct resolver *resolver)
{
    return resolver->count > 0 && !resolver->is_missing;
}

unsigned resolver_count(const struct resolver *resolver)
{
    unsigned count = 0;

    if (resolver == NULL || !has_addresses(resolver))
        return 0;
    for (unsigned i = 0; i < resolver->count; i++)
        count += !has_failed(resolver, i);
    return count;
}

/* The addresses of localhost are one machine, so they do not take turns. */
static const struct address *pick(struct resolver *resolver)
{
    unsigned index = resolver->is_localhost ? 0 : resolver->next % resolver->count;

    for (unsigned i = 0; i < resolver->count && has_failed(resolver, index); i++)
        index = (index + 1) % resolver->count;
    resolver->next = index + 1;
    return &resolver->addresses[index].address;
}

static struct known_address *find(const struct resolver *resolver,
                                  const struct address *address)
{
    for (unsigned i = 0; i < resolver->count; i++)
        if (address_equal(&resolver->addresses[i].address, address))
            return &resolver->addresses[i];
    return NULL;
}

/* ---- lookups ---- */

static void replace_addresses(struct resolver *resolver, const struct address *addresses,
                              size_t count)
{
    uint64_t failed_until_ms[ADDRESS_LOOKUP_MAX];
    unsigned kept = 0;

    if (count > resolver->capacity) {
        struct known_address *room = realloc(resolver->addresses, count * sizeof *room);
        if (room == NULL)
            return;
        resolver->addresses = room;
        resolver->capacity = (unsigned)count;
    }
    for (size_t i = 0; i < count; i++) {
        const struct known_address *known = find(resolver, &addresses[i]);
        failed_until_ms[i] = known == NULL ? 0 : known->failed_until_ms;
        kept += known != NULL;
    }
    /* A busy keep-alive connection would otherwise stay at a removed address for ever. */
    if (kept < resolver->count)
        connection_pool_endpoint_renew(resolver->endpoint);
    for (size_t i = 0; i < count; i++)
        resolver->addresses[i] = (struct known_address){addresses[i], failed_until_ms[i]};
    resolver->count = (unsigned)count;
    resolver->is_missing = false;
}

/* A result without addresses is not kept longer than the shared cache keeps it. */
static void end_lookup(struct resolver *resolver, uint64_t valid_ms)
{
    if (has_addresses(resolver) && valid_ms < REFRESH_MIN_MS)
        valid_ms = REFRESH_MIN_MS;
    resolver->is_running = false;
    resolver->fresh_until_ms = worker_now_ms(resolver->worker) + valid_ms;
    if (!resolver->is_cancelled)
        loop_start_timer(&resolver->worker->loop, &resolver->refresh,
                         has_addresses(resolver) ? valid_ms : UNKNOWN_MS);
}

static void on_resolved(struct address_lookup *lookup, const struct address *addresses,
                        size_t count, const struct error *err)
{
    struct resolver *resolver = lookup->owner;
    struct list_link waiters;
    struct list_link *link;
    (void)err;

    if (count > 0)
        replace_addresses(resolver, addresses, count);
    else if (lookup->is_not_found)
        resolver->is_missing = true;
    end_lookup(resolver, lookup->valid_ms);
    list_init(&waiters);
    list_move_all(&waiters, &resolver->waiters);
    while ((link = list_take_first(&waiters)) != NULL) {
        struct resolver_waiter *waiter = container_of(link, struct resolver_waiter, link);
        waiter->on_resolved(waiter, has_addresses(resolver) ? pick(resolver) : NULL);
    }
}

static void start_lookup(struct resolver *resolver)
{
    struct error err;

    if (resolver->is_running)
        return;
    resolver->is_running = true;
    if (address_resolve(&resolver->worker->uv, &resolver->lookup,
                        slice_from_string(resolver->text), on_resolved, resolver,
                        &err) != GW_OK)
        end_lookup(resolver, REFRESH_MIN_MS);
}

static void on_refresh(struct wheel_timer *timer, uint64_t now_ms)
{
    (void)now_ms;
    start_lookup(container_of(timer, struct resolver, refresh));
}

enum resolver_result resolver_get(struct resolver *resolver, struct resolver_waiter *waiter,
                                  struct address *ret_address)
{
    if (resolver->fresh_until_ms <= worker_now_ms(resolver->worker))
        start_lookup(resolver);
    if (has_addresses(resolver)) {
        *ret_address = *pick(resolver);
        return RESOLVER_READY;
    }
    if (!resolver->is_running)
        return RESOLVER_UNKNOWN;
    if (waiter != NULL)
        list_append(&resolver->waiters, &waiter->link);
    return RESOLVER_WAITS;
}

/* ---- connecting ---- */

static void note_winner(struct resolver *resolver, const struct connector *connector)
{
    for (size_t i = 0; i <= connector->winner; i++) {
        const struct address address = {.ip6 = connector->attempts[i].address.ip6};
        struct known_address *known = find(resolver, &address);
        if (known != NULL)
            known->failed_until_ms =
                i == connector->winner ? 0 : worker_now_ms(resolver->worker) + FAILED_MS;
    }
}

static void on_raced(struct connector *connector, int fd, int error)
{
    struct resolver_race *race = connector->owner;
    struct resolver *resolver = race->resolver;
    struct conn *conn = race->conn;

    if (fd >= 0)
        note_winner(resolver, connector);
    if (conn != NULL)
        *race->slot = NULL;
    resolver->worker->io.socket_count--;
    resolver->race_count--;
    race->next_free = resolver->free_races;
    resolver->free_races = race;
    if (conn != NULL)
        conn_take_connected(conn, fd, error);
}

/* Writes `first`, the other addresses that have not failed, and then the rest. */
static size_t order_addresses(const struct resolver *resolver, const struct address *first,
                              struct address out[ADDRESS_LOOKUP_MAX])
{
    size_t count = 0;

    out[count++] = *first;
    for (int pass = 0; pass < 2; pass++) {
        for (unsigned i = 0; i < resolver->count && count < ADDRESS_LOOKUP_MAX; i++) {
            const unsigned index = (resolver->next + i) % resolver->count;
            const struct address *address = &resolver->addresses[index].address;
            if (has_failed(resolver, index) == (pass == 1) &&
                !address_equal(address, first))
                out[count++] = *address;
        }
    }
    return count;
}

bool resolver_connect(struct resolver *resolver, struct conn *conn,
                      const struct address *first, struct resolver_race **slot)
{
    struct address addresses[ADDRESS_LOOKUP_MAX];
    struct io_batch *io = conn->io;

    /* At the limit of sockets, conn_connect() fails and counts it. */
    if (resolver == NULL || resolver->count < 2 || io->socket_count >= io->socket_limit)
        return conn_connect(conn, first);
    struct resolver_race *race = resolver->free_races;
    if (race != NULL)
        resolver->free_races = race->next_free;
    else if ((race = malloc(sizeof *race)) == NULL)
        return conn_connect(conn, first);
    race->resolver = resolver;
    race->conn = conn;
    race->slot = slot;
    *slot = race;
    io->socket_count++;
    resolver->race_count++;
    connector_start(&race->connector, &resolver->worker->uv, addresses,
                    order_addresses(resolver, first, addresses),
                    resolver->endpoint->connect_timeout_ms, on_raced, race);
    return true;
}

void resolver_abandon(struct resolver_race *race)
{
    if (race == NULL)
        return;
    *race->slot = NULL;
    race->conn = NULL;
    connector_cancel(&race->connector);
}

/* ---- life cycle ---- */

struct resolver *resolver_new(struct endpoint *endpoint, struct slice host, uint16_t port)
{
    struct resolver *resolver =
        host.size < ADDRESS_HOST_SIZE ? calloc(1, sizeof *resolver) : NULL;

    if (resolver == NULL)
        return NULL;
    resolver->endpoint = endpoint;
    resolver->worker = endpoint->worker;
    resolver->is_localhost = slice_equal_nocase(host, SLICE("localhost"));
    resolver->refresh.fire = on_refresh;
    list_init(&resolver->waiters);
    address_join(host, port, resolver->text, sizeof resolver->text);
    loop_start_timer(&resolver->worker->loop, &resolver->refresh, 0);
    return resolver;
}

bool resolver_is_quiet(const struct resolver *resolver)
{
    return resolver == NULL || (!resolver->is_running && resolver->race_count == 0);
}

void resolver_cancel(struct resolver *resolver)
{
    if (resolver == NULL)
        return;
    resolver->is_cancelled = true;
    wheel_stop(&resolver->worker->loop.wheel, &resolver->refresh);
    if (resolver->is_running && list_is_empty(&resolver->waiters))
        address_resolve_cancel(&resolver->lookup);
}

void resolver_free(struct resolver *resolver)
{
    struct resolver_race *race;

    if (resolver == NULL)
        return;
    wheel_stop(&resolver->worker->loop.wheel, &resolver->refresh);
    while ((race = resolver->free_races) != NULL) {
        resolver->free_races = race->next_free;
        free(race);
    }
    free(resolver->addresses);
    free(resolver);
}
