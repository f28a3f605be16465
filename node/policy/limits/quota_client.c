/* Scans all keys that need grants. They are few: only those near their limit. */
#include "node/policy/limits/quota_client.h"

#include "base/table.h"

#include <stdlib.h>

#define EAGER_MS         60   /* while requests are rejected */
#define QUIET_MS         300  /* without a request, the grant is returned */
#define CALM_MS          3000 /* the same for a key that has a floor */
#define LEASE_REQUEST_MS 1500 /* a floor stays lent after an owner last asked */

struct want {
    uint64_t key;
    uint32_t place;
    uint64_t asked_ms; /* 0: never */
    uint64_t called_ms, lease_request_ms;
    uint64_t wanted;            /* as of the last grant request */
    uint64_t demand;            /* parts */
    uint64_t nonce, granted_ms; /* to be acknowledged */
    bool is_waiting;            /* for a response */
};
struct quota_client {
    struct quota_table *quotas; /* borrowed */
    uint64_t node, region;
    struct table keys; /* struct want by key, owned */
    size_t position;   /* of the walk */
};

struct quota_client *quota_client_new(struct quota_table *table, uint64_t node)
{
    struct quota_client *client = calloc(1, sizeof *client);

    if (client == NULL)
        return NULL;
    client->quotas = table;
    client->node = node;
    table_init(&client->keys);
    return client;
}

static struct slice name_of(const uint64_t *key)
{
    return slice_of((const char *)key, sizeof *key);
}

void quota_client_free(struct quota_client *client)
{
    size_t position = 0;
    struct table_slot *slot;

    if (client == NULL)
        return;
    while ((slot = table_next(&client->keys, &position)) != NULL)
        free(slot->value);
    table_deinit(&client->keys);
    free(client);
}

void quota_client_region(struct quota_client *client, uint64_t region)
{
    client->region = region;
}

static void remove_key(struct quota_client *client, uint32_t place)
{
    atomic_store_explicit(&client->quotas->places[place].is_lined, false,
                          memory_order_release);
}

static struct want *want_of(struct quota_client *client, uint32_t place)
{
    uint64_t key =
        atomic_load_explicit(&client->quotas->places[place].key, memory_order_relaxed);
    struct want *want = table_get(&client->keys, name_of(&key));

    if (want != NULL)
        return want;
    want = client->keys.count >= QUOTA_ASKED_KEYS ? NULL : calloc(1, sizeof *want);
    if (want != NULL) {
        want->key = key;
        want->place = place;
        if (table_put(&client->keys, name_of(&want->key), want))
            return want;
        free(want);
    }
    remove_key(client, place);
    return NULL;
}

static void take_queue(struct quota_client *client, uint64_t now_ms)
{
    uint32_t place;

    while ((place = quota_table_next(client->quotas)) != UINT32_MAX) {
        struct want *want = want_of(client, place);
        if (want != NULL)
            want->called_ms = now_ms;
    }
}

/* Estimates demand from the request rate, and at least enough for the waiting requests,
 * which are the only evidence at first. The estimate falls more slowly than it rises. */
static void measure(struct want *want, const struct quota_place *place, uint64_t now_ms)
{
    uint64_t wanted = atomic_load_explicit(&place->wanted, memory_order_relaxed);
    uint64_t burst = atomic_load_explicit(&place->burst, memory_order_relaxed);
    uint64_t span_ms =
        atomic_load_explicit(&place->span_ns, memory_order_relaxed) / 1000000u;
    uint64_t count = wanted - want->wanted, demand = 0;

    if (count > 1000000000u)
        count = 0; /* the count belonged to another key */
    if (count > 0 && burst > 0) {
        demand = (count + 1) * QUOTA_WHOLE / burst;
        uint64_t past_ms = want->asked_ms == 0 ? 0 : now_ms - want->asked_ms;
        uint64_t pace = past_ms == 0 ? 0 : count * QUOTA_WHOLE / burst * span_ms / past_ms;
        if (pace > demand)
            demand = pace;
    }
    want->demand = demand > want->demand ? demand : (want->demand * 3 + demand) / 4;
    if (want->demand > 1000ull * QUOTA_WHOLE)
        want->demand = 1000ull * QUOTA_WHOLE;
    want->wanted = wanted;
    if (count > 0)
        want->called_ms = now_ms;
}

static bool is_due(const struct quota_client *client, const struct want *want,
                   uint64_t now_ms)
{
    const struct quota_place *place = &client->quotas->places[want->place];
    uint64_t past_ms = now_ms - want->asked_ms;

    if (want->asked_ms == 0)
        return true;
    if (want->is_waiting)
        return past_ms >= client->quotas->times.renew_ms * 5 / 2; /* overdue */
    if (past_ms >= client->quotas->times.renew_ms)
        return true;
    /* Requests arrive, and the grant does not admit even one. */
    uint64_t burst = atomic_load_explicit(&place->burst, memory_order_relaxed);
    return past_ms >= EAGER_MS &&
           atomic_load_explicit(&place->wanted, memory_order_relaxed) != want->wanted &&
           quota_table_parts(client->quotas, want->place, now_ms) * burst < QUOTA_WHOLE;
}

/* The key has no requests, and no owner needs an update. */
static bool is_quiet(const struct quota_client *client, const struct want *want,
                     uint64_t now_ms)
{
    const struct quota_place *place = &client->quotas->places[want->place];
    uint64_t burst = atomic_load_explicit(&place->burst, memory_order_relaxed);
    uint32_t floor = atomic_load_explicit(&client->quotas->floor, memory_order_relaxed);
    bool has_floor = quota_floor_for(floor, burst, false) > 0;

    return !want->is_waiting &&
           now_ms >= want->called_ms + (has_floor ? CALM_MS : QUIET_MS) &&
           (want->lease_request_ms == 0 ||
            now_ms >= want->lease_request_ms + LEASE_REQUEST_MS);
}

static void fill(const struct quota_client *client, struct want *want, uint64_t now_ms,
                 struct quota_ask *ask)
{
    const struct quota_place *place = &client->quotas->places[want->place];
    uint32_t kind = atomic_load_explicit(&place->kind, memory_order_relaxed);

    *ask = (struct quota_ask){
        .node = client->node,
        .key = want->key,
        .region = (kind & QUOTA_REGIONAL) != 0 ? client->region : 0,
        .burst = atomic_load_explicit(&place->burst, memory_order_relaxed),
        .span_us = atomic_load_explicit(&place->span_ns, memory_order_relaxed) / 1000u,
        .demand = want->demand,
        .nonce = want->nonce,
        .acked_ms = want->granted_ms,
        .is_strict = (kind & QUOTA_STRICT) != 0,
    };
    want->asked_ms = now_ms;
}

uint32_t quota_client_take(struct quota_client *client, uint64_t now_ms,
                           struct quota_ask *asks, uint32_t most)
{
    struct table_slot *slot;
    uint32_t count = 0;

    take_queue(client, now_ms);
    while (count < most && (slot = table_next(&client->keys, &client->position)) != NULL) {
        struct want *want = slot->value;
        const struct quota_place *place = &client->quotas->places[want->place];
        if (atomic_load_explicit(&place->wanted, memory_order_relaxed) != want->wanted)
            want->called_ms = now_ms;
        if (is_quiet(client, want, now_ms)) {
            uint64_t back = quota_table_end(client->quotas, want->place, now_ms * 1000000u);
            want->demand = 0;
            fill(client, want, now_ms, &asks[count]);
            asks[count].is_over = true;
            asks[count++].back = back;
            remove_key(client, want->place);
            table_remove(&client->keys, name_of(&want->key));
            free(want);
        } else if (is_due(client, want, now_ms)) {
            measure(want, place, now_ms);
            fill(client, want, now_ms, &asks[count++]);
            want->is_waiting = true;
        }
    }
    if (count < most)
        client->position = 0;
    return count;
}

void quota_client_granted(struct quota_client *client, const struct quota_grant *grant,
                          uint64_t asked_ms, uint64_t now_ms)
{
    struct want *want = table_get(&client->keys, name_of(&grant->key));

    if (want == NULL || asked_ms != want->asked_ms)
        return; /* returned or requested again since then */
    want->is_waiting = false;
    if (now_ms >= asked_ms + client->quotas->times.grant_ms)
        return;
    want->nonce = grant->nonce;
    want->granted_ms = grant->at_ms;
    quota_table_grant(client->quotas, want->place, grant->parts, grant->tokens,
                      asked_ms + client->quotas->times.grant_ms, now_ms * 1000000u);
}

void quota_client_lend_floor(struct quota_client *client, const struct quota_ask *ask,
                             uint64_t now_ms)
{
    uint32_t number = quota_table_place(client->quotas, ask->key, now_ms * 1000000u);

    if (number == UINT32_MAX)
        return;
    struct quota_place *place = &client->quotas->places[number];
    if (atomic_load_explicit(&place->span_ns, memory_order_relaxed) == 0) {
        atomic_store_explicit(&place->burst, (uint32_t)ask->burst, memory_order_relaxed);
        atomic_store_explicit(&place->span_ns, ask->span_us * 1000u, memory_order_relaxed);
        atomic_store_explicit(&place->kind,
                              (ask->region != 0 ? QUOTA_REGIONAL : 0) |
                                  (ask->is_strict ? QUOTA_STRICT : 0),
                              memory_order_relaxed);
    }
    if (!atomic_exchange_explicit(&place->is_lined, true, memory_order_relaxed))
        atomic_store_explicit(&place->wanted, 0, memory_order_relaxed);
    struct want *want = want_of(client, number);
    if (want != NULL)
        want->lease_request_ms = now_ms;
}

void quota_client_rest(struct quota_client *client)
{
    uint32_t place;

    while ((place = quota_table_next(client->quotas)) != UINT32_MAX)
        remove_key(client, place);
}

uint32_t quota_client_count(const struct quota_client *client)
{
    return (uint32_t)client->keys.count;
}
