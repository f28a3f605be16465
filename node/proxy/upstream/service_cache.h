/* A worker's state of the Services that it uses. An entry links one version of a Service to
 * the worker's connection pool, and is created on first use.
 *
 * Above SERVICE_CACHE_SIZE_MAX, a sweep drops the entries that were unused for the longest
 * time. It never drops one with requests, connections, a slow start or a host name, so the
 * cache may exceed its bound, and no request fails because of it. The worker's thread only.
 */
#ifndef GW_NODE_PROXY_UPSTREAM_SERVICE_CACHE_H
#define GW_NODE_PROXY_UPSTREAM_SERVICE_CACHE_H

#include "node/proxy/upstream/worker_config.h"

#define SERVICE_CACHE_SIZE_MAX 4096u /* Services plus their endpoints */

struct worker_config_service {
    /* Borrowed from the newest runtime config, or from that of a request that pins the
     * entry. */
    const struct target_service *target;
    struct service_live *live;
    struct endpoint **endpoints;  /* by index */
    struct endpoint_live **lives; /* the same, for balance_pick */
    unsigned pins;
    bool is_current; /* part of the newest config; else the last unpin frees it */
    bool was_used;   /* since the last sweep */
    uint32_t endpoint_count;
    struct worker_config_service *in_region; /* of target->in_region; shares the rest */
    struct list_link link;                   /* in the cache's `entries` or `retired` */
};

void service_cache_init(struct worker *worker, struct metrics *metrics);
/* Drops all entries when the worker stops. Pinned ones stay until they are unpinned. */
void service_cache_close(struct worker *worker);

/* Follows the change from `before`, which may be NULL, to the worker's newest config. The
 * cost depends on the Services that differ. */
void service_cache_adopt(struct worker *worker, const struct worker_config *before);
/* Enforces the bound. Call it from a timer, because it frees endpoints. */
void service_cache_sweep(struct worker *worker);

/* Returns a pinned entry for the relay of a new config, or NULL if out of memory. */
struct worker_config_service *service_cache_pin_relay(struct worker_config *config,
                                                      const struct target_service *relay);
/* The slow path of service_cache_pin(). */
struct worker_config_service *
service_cache_pin_missing(struct worker_config *config,
                          const struct service_handle *handle);

/* Returns the entry for the version of a Service in `config`, or NULL if out of memory.
 * Unpin it before `config`. */
static inline struct worker_config_service *
service_cache_pin(struct worker_config *config, const struct service_handle *handle)
{
    const struct worker *worker = config->worker;
    const struct worker_service_cache *cache = &worker->pool.service_cache;
    struct worker_config_service *entry =
        config == worker->worker_config && handle->number < cache->capacity
            ? cache->by_number[handle->number]
            : NULL;

    if (entry == NULL)
        return service_cache_pin_missing(config, handle);
    entry->pins++;
    entry->was_used = true;
    return entry;
}

/* The slow path of service_cache_unpin(). */
void service_cache_free_entry(struct worker *worker, struct worker_config_service *entry);

/* Accepts NULL. */
static inline void service_cache_unpin(struct worker *worker,
                                       struct worker_config_service *entry)
{
    if (entry != NULL && --entry->pins == 0 && !entry->is_current)
        service_cache_free_entry(worker, entry);
}

/* The fallback or mirror `other`, for a request to `first`. It stays in the region if
 * `first` must. The pin of `other` covers the result. */
static inline struct worker_config_service *
service_cache_secondary(const struct target_service *first,
                        struct worker_config_service *other)
{
    return first->is_strictly_local && !other->target->is_strictly_local ? other->in_region
                                                                         : other;
}

#endif
