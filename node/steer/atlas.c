/* Copies what it needs, so that the catalog may go. */
#include "node/steer/atlas.h"

#include "model/catalog/catalog.h"

#include <stdlib.h>

static void read_zone(struct atlas *atlas, const struct cluster_dns *dns)
{
    if (dns == NULL || dns->zone.size == 0 || !domain_parse(dns->zone, &atlas->zone))
        return;
    atlas->ttl_s = (uint32_t)(dns->ttl_ms / 1000);
    atlas->answers = (unsigned)dns->answers;
    atlas->rate = dns->rate;
    for (size_t i = 0; i < dns->nameservers.count; i++)
        if (atlas->nameserver_count < ATLAS_NAMESERVERS &&
            domain_parse(dns->nameservers.items[i],
                         &atlas->nameservers[atlas->nameserver_count]))
            atlas->nameserver_count++;
    if (dns->contact.size == 0 || !domain_parse(dns->contact, &atlas->contact)) {
        atlas->contact = atlas->zone;
        domain_prepend(&atlas->contact, SLICE("hostmaster"));
    }
}

uint32_t atlas_region(const struct atlas *atlas, struct slice name)
{
    size_t low = 0, high = atlas->region_count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = slice_compare(atlas->regions[middle].name, name);
        if (order == 0)
            return (uint32_t)middle;
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return NEAREST_NONE;
}

uint32_t atlas_weight(const struct atlas *atlas, uint32_t region)
{
    return region == NEAREST_NONE ? 100 : atlas->regions[region].weight;
}

static bool read_failover(struct atlas *atlas, const struct region_spec *spec,
                          struct atlas_region *region)
{
    uint32_t *places = arena_alloc(&atlas->arena, ATLAS_FAILOVER * sizeof *places);

    if (places == NULL)
        return false;
    for (size_t i = 0; i < spec->failover.count; i++) {
        uint32_t place = atlas_region(atlas, spec->failover.items[i]);
        if (place != NEAREST_NONE && region->failover_count < ATLAS_FAILOVER)
            places[region->failover_count++] = place;
    }
    region->failover = places;
    return true;
}

static int by_name(const void *left, const void *right)
{
    const struct atlas_region *a = left, *b = right;
    return slice_compare(a->name, b->name);
}

static bool read_regions(struct atlas *atlas, const struct catalog *catalog)
{
    const struct resource *resource;
    struct nearest_item *items = NULL;
    size_t networks = 0, used = 0;

    atlas->regions = arena_zalloc(&atlas->arena, (catalog_count(catalog, KIND_REGION) + 1) *
                                                     sizeof *atlas->regions);
    if (atlas->regions == NULL)
        return false;
    catalog_each(catalog, KIND_REGION, resource)
    {
        struct atlas_region *region = &atlas->regions[atlas->region_count++];
        region->name = arena_copy(&atlas->arena, resource->name);
        region->weight = (uint32_t)resource->region->weight;
        networks += resource->region->clients.count;
    }
    qsort(atlas->regions, atlas->region_count, sizeof *atlas->regions, by_name);
    items = malloc((networks + 1) * sizeof *items);
    bool is_fine = items != NULL;
    catalog_each(catalog, KIND_REGION, resource)
    {
        uint32_t place = atlas_region(atlas, resource->name);
        if (!is_fine || place == NEAREST_NONE) /* out of memory for its name */
            break;
        is_fine = read_failover(atlas, resource->region, &atlas->regions[place]);
        for (size_t i = 0; i < resource->region->clients.count; i++)
            items[used++] = (struct nearest_item){
                .prefix = resource->region->clients.items[i], .region = place};
    }
    is_fine = is_fine && nearest_build(&atlas->arena, items, used, &atlas->nearest);
    free(items);
    return is_fine;
}

struct atlas *atlas_new(const struct catalog *catalog)
{
    const struct cluster_spec *cluster = catalog_cluster(catalog);
    struct atlas *atlas = calloc(1, sizeof *atlas);

    if (atlas == NULL)
        return NULL;
    arena_init(&atlas->arena, 0, 0);
    atlas->serial = (uint32_t)catalog->revision;
    read_zone(atlas, cluster == NULL ? NULL : cluster->dns);
    if (read_regions(atlas, catalog))
        return atlas;
    atlas_free(atlas);
    return NULL;
}

void atlas_free(struct atlas *atlas)
{
    if (atlas == NULL)
        return;
    arena_deinit(&atlas->arena);
    free(atlas);
}
