/* Copies what it needs, so that the catalog may be freed. */
#include "node/steer/config.h"

#include "model/catalog/catalog.h"

#include <stdlib.h>

static void read_zone(struct steer_config *steer_config, const struct cluster_dns *dns)
{
    if (dns == NULL || dns->zone.size == 0 || !domain_parse(dns->zone, &steer_config->zone))
        return;
    steer_config->ttl_s = (uint32_t)(dns->ttl_ms / 1000);
    steer_config->answers = (unsigned)dns->answers;
    steer_config->rate = dns->rate;
    for (size_t i = 0; i < dns->nameservers.count; i++)
        if (steer_config->nameserver_count < STEER_CONFIG_NAMESERVERS &&
            domain_parse(dns->nameservers.items[i],
                         &steer_config->nameservers[steer_config->nameserver_count]))
            steer_config->nameserver_count++;
    if (dns->contact.size == 0 || !domain_parse(dns->contact, &steer_config->contact)) {
        steer_config->contact = steer_config->zone;
        domain_prepend(&steer_config->contact, SLICE("hostmaster"));
    }
}

uint32_t steer_config_region(const struct steer_config *steer_config, struct slice name)
{
    size_t low = 0, high = steer_config->region_count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = slice_compare(steer_config->regions[middle].name, name);
        if (order == 0)
            return (uint32_t)middle;
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return GEO_MAP_NONE;
}

uint32_t steer_config_weight(const struct steer_config *steer_config, uint32_t region)
{
    return region == GEO_MAP_NONE ? 100 : steer_config->regions[region].weight;
}

static bool read_failover(struct steer_config *steer_config, const struct region_spec *spec,
                          struct steer_config_region *region)
{
    uint32_t *places =
        arena_alloc(&steer_config->arena, STEER_CONFIG_FAILOVER * sizeof *places);

    if (places == NULL)
        return false;
    for (size_t i = 0; i < spec->failover.count; i++) {
        uint32_t place = steer_config_region(steer_config, spec->failover.items[i]);
        if (place != GEO_MAP_NONE && region->failover_count < STEER_CONFIG_FAILOVER)
            places[region->failover_count++] = place;
    }
    region->failover = places;
    return true;
}

static int by_name(const void *left, const void *right)
{
    const struct steer_config_region *a = left, *b = right;
    return slice_compare(a->name, b->name);
}

static bool read_regions(struct steer_config *steer_config, const struct catalog *catalog)
{
    const struct resource *resource;
    struct geo_map_item *items = NULL;
    size_t networks = 0, used = 0;

    steer_config->regions =
        arena_zalloc(&steer_config->arena, (catalog_count(catalog, KIND_REGION) + 1) *
                                               sizeof *steer_config->regions);
    if (steer_config->regions == NULL)
        return false;
    catalog_each(catalog, KIND_REGION, resource)
    {
        struct steer_config_region *region =
            &steer_config->regions[steer_config->region_count++];
        region->name = arena_copy(&steer_config->arena, resource->name);
        region->weight = (uint32_t)resource->region->weight;
        networks += resource->region->clients.count;
    }
    qsort(steer_config->regions, steer_config->region_count, sizeof *steer_config->regions,
          by_name);
    items = malloc((networks + 1) * sizeof *items);
    bool is_fine = items != NULL;
    catalog_each(catalog, KIND_REGION, resource)
    {
        uint32_t place = steer_config_region(steer_config, resource->name);
        if (!is_fine || place == GEO_MAP_NONE) /* out of memory for its name */
            break;
        is_fine =
            read_failover(steer_config, resource->region, &steer_config->regions[place]);
        for (size_t i = 0; i < resource->region->clients.count; i++)
            items[used++] = (struct geo_map_item){
                .prefix = resource->region->clients.items[i], .region = place};
    }
    is_fine =
        is_fine && geo_map_build(&steer_config->arena, items, used, &steer_config->nearest);
    free(items);
    return is_fine;
}

struct steer_config *steer_config_new(const struct catalog *catalog)
{
    const struct cluster_spec *cluster = catalog_cluster(catalog);
    struct steer_config *steer_config = calloc(1, sizeof *steer_config);

    if (steer_config == NULL)
        return NULL;
    arena_init(&steer_config->arena, 0, 0);
    steer_config->serial = (uint32_t)catalog->revision;
    read_zone(steer_config, cluster == NULL ? NULL : cluster->dns);
    if (read_regions(steer_config, catalog))
        return steer_config;
    steer_config_free(steer_config);
    return NULL;
}

void steer_config_free(struct steer_config *steer_config)
{
    if (steer_config == NULL)
        return;
    arena_deinit(&steer_config->arena);
    free(steer_config);
}
