/* An endpoint has the settings of the newest config that names it, and its `owner` is that
 * config's entry. An endpoint without an owner has been removed. So a Service that any
 * request still uses, in whatever version, always has a current entry too.
 *
 * Two kinds of Services get an entry before their first use. Slow start needs to know when
 * an endpoint was added, and a host name is resolved before a request needs its address. */
#include "node/proxy/upstream/service_cache.h"

#include "base/time.h"
#include "node/runtime_config/endpoint_name.h"

#include <stdlib.h>

/* ---- entries ---- */

static bool configure(struct endpoint *endpoint, const struct target_service *target,
                      const struct target_endpoint *from)
{
    if (!connection_pool_endpoint_secure(endpoint, target->tls,
                                         endpoint_name_of_server(from)))
        return false;
    if (from->weight == 0) /* regaining weight counts as recovering */
        endpoint->live.was_down = true;
    endpoint->connect_timeout_ms = target->connect_timeout_ms;
    connection_pool_set_protocol(endpoint, target->protocol,
                                 target->proxy_protocol_version);
    endpoint->has_siblings = target->balance_set.member_count > 1;
    endpoint->idle_ms = target->idle_ms;
    endpoint->drain_ms = target->drain_ms;
    endpoint->h2_stream_window = target->h2_stream_window;
    endpoint->request_limit = target->pool_requests;
    endpoint_limit_configure(endpoint, target->endpoint_in_flight,
                             target->pool_connections);
    return true;
}

void service_cache_free_entry(struct worker *worker, struct worker_config_service *entry)
{
    list_remove(&entry->link);
    for (uint32_t i = 0; i < entry->endpoint_count; i++)
        connection_pool_endpoint_unref(entry->endpoints[i]);
    connection_pool_service_unref(worker, entry->live);
    free(entry);
}

/* Starts the drain time of the endpoints that no newer entry has taken over. */
static void retire(struct worker *worker, struct worker_config_service *entry)
{
    for (uint32_t i = 0; i < entry->endpoint_count; i++) {
        struct endpoint *endpoint = entry->endpoints[i];
        if (endpoint->owner != entry)
            continue;
        endpoint->owner = NULL;
        if (!list_is_empty(&endpoint->exchanges))
            endpoint->retire_ms = worker_now_ms(worker) + endpoint->drain_ms;
    }
    entry->is_current = false;
    list_remove(&entry->link);
    list_append(&worker->pool.service_cache.retired, &entry->link);
    if (entry->pins == 0)
        service_cache_free_entry(worker, entry);
}

/* One allocation holds the entry, its `in_region` and both arrays. */
static struct worker_config_service *entry_alloc(const struct target_service *target)
{
    const size_t count = target->endpoint_count;
    const size_t entry_count = target->in_region == NULL ? 1 : 2;
    struct worker_config_service *entry =
        calloc(1, entry_count * sizeof *entry + 2 * count * sizeof(void *));

    if (entry == NULL)
        return NULL;
    entry->target = target;
    entry->endpoints = (struct endpoint **)(void *)(entry + entry_count);
    entry->lives = (struct endpoint_live **)(void *)(entry->endpoints + count);
    return entry;
}

/* Returns an unpinned entry in the `retired` list, or NULL if out of memory. `generation`
 * is that of a config with `target`. The entry owns none of its endpoints yet. */
static struct worker_config_service *entry_new(struct worker *worker,
                                               const struct target_service *target,
                                               uint64_t generation, bool is_newest)
{
    struct worker_config_service *entry = entry_alloc(target);

    if (entry == NULL)
        return NULL;
    list_append(&worker->pool.service_cache.retired, &entry->link);
    entry->live = connection_pool_service_ref(worker, target->name);
    if (entry->live == NULL)
        goto fail;
    for (uint32_t i = 0; i < target->endpoint_count; i++) {
        const struct target_endpoint *from = &target->endpoints[i];
        struct endpoint *endpoint =
            connection_pool_endpoint_ref(worker, from->key, from->host, from->port);
        if (endpoint == NULL)
            goto fail;
        entry->endpoints[entry->endpoint_count++] = endpoint;
        entry->lives[i] = &endpoint->live;
        if (!is_newest &&
            (endpoint->owner != NULL || endpoint->configured_by >= generation))
            continue;
        if (!configure(endpoint, target, from))
            goto fail;
        endpoint->configured_by = generation;
    }
    if (target->in_region != NULL) {
        entry->in_region = entry + 1;
        *entry->in_region = (struct worker_config_service){target->in_region, entry->live,
                                                           entry->endpoints, entry->lives};
    }
    return entry;

fail:
    service_cache_free_entry(worker, entry);
    return NULL;
}

/* Endpoints that had no owner are new, and start slowly from `since_us`; 0: they do not. */
static void own_endpoints(struct worker_config_service *entry, uint64_t since_us)
{
    entry->is_current = true;
    for (uint32_t i = 0; i < entry->endpoint_count; i++) {
        struct endpoint *endpoint = entry->endpoints[i];
        if (endpoint->owner == NULL)
            endpoint->live.since_us = since_us;
        endpoint->owner = entry;
        endpoint->retire_ms = 0;
    }
}

/* ---- the cache ---- */

static struct worker_config_service *find(const struct worker_service_cache *cache,
                                          const struct target_service *target)
{
    struct worker_config_service *entry =
        target->number < cache->capacity ? cache->by_number[target->number] : NULL;

    return entry != NULL && entry->target == target ? entry : NULL;
}

static bool reserve(struct worker_service_cache *cache, uint32_t number)
{
    const size_t item_size = sizeof(struct worker_config_service *);

    if (number < cache->capacity)
        return true;
    const uint32_t capacity = number + number / 2 + 16;
    struct worker_config_service **grown = realloc(cache->by_number, capacity * item_size);
    if (grown == NULL)
        return false;
    memset(grown + cache->capacity, 0, (capacity - cache->capacity) * item_size);
    cache->by_number = grown;
    cache->capacity = capacity;
    return true;
}

/* Adds the entry for a Service of the newest config. NULL: out of memory. */
static struct worker_config_service *
add(struct worker *worker, const struct target_service *target, uint64_t since_us)
{
    struct worker_service_cache *cache = &worker->pool.service_cache;
    struct worker_config_service *entry =
        reserve(cache, target->number)
            ? entry_new(worker, target, worker->worker_config->generation, true)
            : NULL;

    if (entry == NULL)
        return NULL;
    own_endpoints(entry, since_us);
    list_remove(&entry->link);
    list_append(&cache->entries, &entry->link);
    cache->by_number[target->number] = entry;
    cache->size += 1 + entry->endpoint_count;
    return entry;
}

/* The Service may have been evicted. If round robin then began with the first endpoint, a
 * rarely used Service would never reach the others. */
static struct worker_config_service *add_for_request(struct worker *worker,
                                                     const struct target_service *target)
{
    struct worker_config_service *entry = add(worker, target, 0);

    if (entry != NULL && worker->pool.service_cache.has_evicted &&
        target->balance == BALANCE_ROUND_ROBIN)
        balance_start_at_random(&target->balance_set, entry->lives, &worker->rng);
    return entry;
}

static void take_out(struct worker_service_cache *cache,
                     struct worker_config_service *entry)
{
    cache->by_number[entry->target->number] = NULL;
    cache->size -= 1 + entry->endpoint_count;
    list_remove(&entry->link);
}

struct worker_config_service *service_cache_pin_missing(struct worker_config *config,
                                                        const struct service_handle *handle)
{
    struct worker *worker = config->worker;
    const struct target_service *target =
        runtime_config_service_of(config->runtime, handle);
    const struct target_service *newest =
        config == worker->worker_config ? target
        : worker->worker_config == NULL
            ? NULL
            : runtime_config_service(worker->worker_config->runtime, handle->name);
    struct worker_config_service *entry = NULL;

    if (newest != NULL && (entry = find(&worker->pool.service_cache, newest)) == NULL &&
        (entry = add_for_request(worker, newest)) == NULL)
        return NULL;
    if (newest != target)
        entry = entry_new(worker, target, config->generation, false);
    if (entry != NULL) {
        entry->pins++;
        entry->was_used = true;
    }
    return entry;
}

struct worker_config_service *service_cache_pin_relay(struct worker_config *config,
                                                      const struct target_service *relay)
{
    struct worker_config_service *entry =
        entry_new(config->worker, relay, config->generation, true);

    if (entry != NULL)
        entry->pins++;
    return entry;
}

/* ---- a new config ---- */

struct adoption {
    struct worker *worker;
    const struct worker_config *before;
    struct list_link replaced; /* entries of `before` that still own their endpoints */
};

static bool has_slow_start(const struct target_service *before,
                           const struct target_service *after)
{
    const struct balance_set *set = &after->balance_set;

    for (uint32_t i = 0; after->slow_for_ms > 0 && i < set->member_count; i++)
        if (balance_set_find(&before->balance_set, set->members[i].id) == BALANCE_NONE)
            return true;
    return false;
}

static bool has_host_names(const struct target_service *target)
{
    for (uint32_t i = 0; i < target->endpoint_count; i++)
        if (target->endpoints[i].dns.size == 0 &&
            connection_pool_needs_lookup(target->endpoints[i].host))
            return true;
    return false;
}

/* The first pass frees the numbers, which other Services may have now. */
static void take_out_old(void *context, const struct target_service *before,
                         const struct target_service *after)
{
    struct adoption *adoption = context;
    struct worker *worker = adoption->worker;

    if (before == NULL)
        return;
    struct worker_config_service *entry = find(&worker->pool.service_cache, before);
    if (entry != NULL) {
        take_out(&worker->pool.service_cache, entry);
    } else if (after != NULL && has_slow_start(before, after)) {
        entry = entry_new(worker, before, adoption->before->generation, true);
        if (entry == NULL)
            return;
        own_endpoints(entry, 0);
        list_remove(&entry->link);
    } else {
        return;
    }
    list_append(&adoption->replaced, &entry->link);
}

/* If memory is short, the entry is left to the next request. */
static void add_new(void *context, const struct target_service *before,
                    const struct target_service *after)
{
    struct worker *worker = ((struct adoption *)context)->worker;

    if (after == NULL)
        return;
    const struct service_live *live = table_get(&worker->pool.services, after->name);
    if (live != NULL && live->refs > 0)
        add(worker, after, before == NULL ? 0 : time_monotonic_us());
    else if (has_host_names(after))
        add(worker, after, 0);
}

void service_cache_adopt(struct worker *worker, const struct worker_config *before)
{
    const struct worker_config *after = worker->worker_config;
    const struct runtime_config *old = before == NULL ? NULL : before->runtime;
    struct adoption adoption = {worker, before};
    struct list_link *link;

    list_init(&adoption.replaced);
    if (old != NULL)
        runtime_config_diff_services(old, after->runtime, take_out_old, &adoption);
    runtime_config_diff_services(old, after->runtime, add_new, &adoption);
    while ((link = list_take_first(&adoption.replaced)) != NULL)
        retire(worker, container_of(link, struct worker_config_service, link));
    if (after->relay != NULL) {
        own_endpoints(after->relay, 0);
        list_remove(&after->relay->link);
    }
    if (before != NULL && before->relay != NULL)
        retire(worker, before->relay);
}

/* ---- the bound ---- */

static bool is_in_use(const struct worker_config_service *entry, uint64_t now_us)
{
    if (entry->pins > 0 || entry->live->refs > 1)
        return true;
    for (uint32_t i = 0; i < entry->endpoint_count; i++) {
        const struct endpoint *endpoint = entry->endpoints[i];
        /* A resolver keeps the addresses that outlast an outage of the DNS server. */
        if (endpoint->open_count > 0 || endpoint->resolver != NULL ||
            reconnect_is_active(endpoint) ||
            endpoint_live_share(&endpoint->live, now_us, entry->target->slow_for_ms, 0) <
                ENDPOINT_SHARE_ALL)
            return true;
    }
    return false;
}

static void evict(struct worker *worker, struct worker_config_service *entry)
{
    take_out(&worker->pool.service_cache, entry);
    for (uint32_t i = 0; i < entry->endpoint_count; i++) {
        entry->endpoints[i]->owner = NULL;
        connection_pool_endpoint_discard(entry->endpoints[i]);
    }
    connection_pool_service_discard(worker, entry->live);
    free(entry);
    metric_add(worker->pool.service_cache.evictions, 1);
    worker->pool.service_cache.has_evicted = true;
}

void service_cache_sweep(struct worker *worker)
{
    struct worker_service_cache *cache = &worker->pool.service_cache;
    const uint64_t now_us = time_monotonic_us();
    struct list_link kept, *link;

    list_init(&kept);
    list_each (&cache->entries, at) {
        struct worker_config_service *entry =
            container_of(at, struct worker_config_service, link);
        if (entry->was_used) {
            entry->was_used = false;
            list_remove(at);
            list_append(&kept, at);
        } else if (cache->size > SERVICE_CACHE_SIZE_MAX && !is_in_use(entry, now_us)) {
            evict(worker, entry);
        }
    }
    while ((link = list_take_first(&kept)) != NULL)
        list_append(&cache->entries, link);
}

/* ---- life cycle ---- */

void service_cache_init(struct worker *worker, struct metrics *metrics)
{
    struct worker_service_cache *cache = &worker->pool.service_cache;

    list_init(&cache->entries);
    list_init(&cache->retired);
    cache->evictions = metrics_counter(
        metrics, "gw_service_cache_evictions_total",
        "Times that a worker dropped its state of an idle Service to bound its memory.",
        (struct slice){NULL, 0}, (int)worker->number);
}

void service_cache_close(struct worker *worker)
{
    struct worker_service_cache *cache = &worker->pool.service_cache;
    struct list_link *link;

    while ((link = list_take_first(&cache->entries)) != NULL)
        retire(worker, container_of(link, struct worker_config_service, link));
    if (worker->worker_config != NULL && worker->worker_config->relay != NULL)
        retire(worker, worker->worker_config->relay);
    free(cache->by_number);
    cache->by_number = NULL;
    cache->size = cache->capacity = 0;
}
