/* A route's slot is at its hash, or among the next few. */
#include "node/policy/limits/route_stats.h"

#include "base/hash.h"
#include "node/policy/limits/failure_table.h"

#include <string.h>

#define TRIES      64u
#define WAYS       4u
#define WEIGHT_MAX 1024u
#define LEAD_BITS  24u
#define LEAD_MASK  ((UINT64_C(1) << LEAD_BITS) - 1)

static struct route_stat *find(struct route_stats *route_stats, uint64_t route,
                               bool may_claim)
{
    for (unsigned i = 0; i < TRIES; i++) {
        struct route_stat *route_stat = &route_stats->items[(route + i) % ROUTE_STATS_MAX];
        uint64_t there = atomic_load_explicit(&route_stat->route, memory_order_relaxed);
        if (there == route)
            return route_stat;
        if (there == 0 && may_claim &&
            (atomic_compare_exchange_strong_explicit(&route_stat->route, &there, route,
                                                     memory_order_relaxed,
                                                     memory_order_relaxed) ||
             there == route))
            return route_stat;
    }
    return NULL;
}

static void add(_Atomic uint64_t *number, uint64_t more)
{
    atomic_fetch_add_explicit(number, more, memory_order_relaxed);
}

static void vote(_Atomic uint64_t *box, uint64_t client)
{
    uint64_t before = atomic_load_explicit(box, memory_order_relaxed), after;

    do {
        uint64_t lead = before & LEAD_MASK;
        if (lead == 0)
            after = (client & ~LEAD_MASK) | 1;
        else if ((before & ~LEAD_MASK) == (client & ~LEAD_MASK))
            after = before + (lead < LEAD_MASK);
        else
            after = before - 1;
    } while (!atomic_compare_exchange_weak_explicit(
        box, &before, after, memory_order_relaxed, memory_order_relaxed));
}

static void count(struct route_stat_counts *counts, unsigned status, uint64_t latency_us)
{
    add(&counts->requests, 1);
    add(&counts->latency_us, latency_us);
    if (status >= 500)
        add(&counts->errors, 1);
    else if (status == 401 || status == 403)
        add(&counts->denials, 1);
}

void route_stats_add(struct route_stats *route_stats, uint64_t route, unsigned status,
                     uint64_t latency_us, uint64_t client)
{
    struct route_stat *route_stat = find(route_stats, route, true);

    if (route_stat == NULL)
        return;
    count(&route_stat->counts, status, latency_us);
    vote(&route_stat->boxes[client % ROUTE_STAT_BOXES], client);
}

static uint64_t take(_Atomic uint64_t *number)
{
    return atomic_exchange_explicit(number, 0, memory_order_relaxed);
}

static void take_counts(struct route_stat_counts *counts, struct anomaly_sample *ret_sample)
{
    ret_sample->requests = take(&counts->requests);
    ret_sample->errors = take(&counts->errors);
    ret_sample->denials = take(&counts->denials);
    ret_sample->latency_us = take(&counts->latency_us);
}

bool route_stats_take(struct route_stats *route_stats, uint64_t route,
                      struct anomaly_sample *ret_sample)
{
    struct route_stat *route_stat = find(route_stats, route, false);

    memset(ret_sample, 0, sizeof *ret_sample);
    if (route_stat == NULL)
        return false;
    take_counts(&route_stat->counts, ret_sample);
    for (unsigned i = 0; i < ROUTE_STAT_BOXES; i++) {
        uint64_t lead = take(&route_stat->boxes[i]) & LEAD_MASK;
        if (lead > ret_sample->client)
            ret_sample->client = lead;
    }
    return true;
}

void route_stats_drop(struct route_stats *route_stats, uint64_t route)
{
    struct anomaly_sample rest;
    struct route_stat *route_stat;

    /* A route has a second slot if an earlier one in its probe sequence became free. */
    for (unsigned i = 0;
         i < TRIES && (route_stat = find(route_stats, route, false)) != NULL; i++) {
        route_stats_take(route_stats, route, &rest);
        atomic_store_explicit(&route_stat->route, 0, memory_order_relaxed);
    }
}

/* ---- clients ---- */

/* An address in one word. IPv4 is stored under the IPv6 multicast prefix, which no client
 * has. */
union packed_address {
    uint64_t whole;
    uint32_t halves[2];
};

static uint64_t key_of(uint64_t route, uint64_t address)
{
    const uint64_t both[2] = {route, address};

    return hash_keyed(slice_of((const char *)both, sizeof both)) | 1;
}

/* NULL: the client has no slot yet. */
static struct route_stat_client *claim_client_slot(struct route_stats *route_stats,
                                                   uint64_t route, uint64_t address)
{
    const uint64_t key = key_of(route, address);
    struct route_stat_client *line =
        &route_stats->clients[(key >> 32) % (ROUTE_STAT_CLIENTS / WAYS) * WAYS];
    struct route_stat_client *lightest = line;
    struct anomaly_sample rest;

    for (unsigned i = 0; i < WAYS; i++) {
        if (atomic_load(&line[i].key) == key)
            return &line[i];
        if (atomic_load(&line[i].weight) < atomic_load(&lightest->weight))
            lightest = &line[i];
    }
    uint64_t weight = atomic_load(&lightest->weight);
    if (!atomic_compare_exchange_strong(&lightest->weight, &weight,
                                        weight == 0 ? 1 : weight - 1) ||
        weight > 0)
        return NULL;
    take_counts(&lightest->counts, &rest);
    atomic_store(&lightest->route, route);
    atomic_store(&lightest->address, address);
    atomic_store(&lightest->key, key);
    return lightest;
}

void route_stats_add_client(struct route_stats *route_stats, uint64_t route,
                            unsigned status, uint64_t latency_us, const uint8_t *ip,
                            bool is_ip6)
{
    union packed_address address = {.halves = {UINT32_MAX, 0}};
    struct cidr who;

    failure_table_client_of(ip, is_ip6, 64, &who);
    if (who.is_v6 && who.address[0] == 0xff)
        return;
    if (who.is_v6)
        memcpy(&address.whole, who.address, 8);
    else
        memcpy(&address.halves[1], who.address, 4);
    struct route_stat_client *client = claim_client_slot(route_stats, route, address.whole);
    if (client == NULL)
        return;
    if (atomic_load(&client->weight) < WEIGHT_MAX)
        add(&client->weight, 1);
    count(&client->counts, status, latency_us);
}

bool route_stats_take_client(struct route_stats *route_stats, uint32_t place,
                             struct route_stat_report *ret_report)
{
    struct route_stat_client *client = &route_stats->clients[place];
    struct route_stat_report report = {.key = atomic_load(&client->key),
                                       .route = atomic_load(&client->route)};
    const union packed_address address = {.whole = atomic_load(&client->address)};

    if (report.key == 0)
        return false;
    if (report.key !=
        key_of(report.route, address.whole)) { /* two threads took it at once */
        atomic_store(&client->key, 0);
        return false;
    }
    const uint64_t weight = atomic_load(&client->weight);
    atomic_store(&client->weight,
                 weight - weight / 8); /* the weight of an idle client decays */
    take_counts(&client->counts, &report.sample);
    const bool is_ip6 = address.halves[0] != UINT32_MAX;
    report.client = (struct cidr){.is_v6 = is_ip6, .bits = is_ip6 ? 64 : 32};
    memcpy(report.client.address, is_ip6 ? address.halves : address.halves + 1,
           is_ip6 ? 8 : 4);
    *ret_report = report;
    return true;
}
