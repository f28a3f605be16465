/* What the configuration says of entry steering: the zone, the regions, whose clients are
 * nearest to which.
 *
 * Made from a catalog, which may take a while (a region may name 100,000 networks), so on
 * the pool; never changed after, so any thread may read it. */
#ifndef GW_NODE_STEER_CONFIG_H
#define GW_NODE_STEER_CONFIG_H

#include "node/steer/domain.h"
#include "node/steer/geo_map.h"

#define STEER_CONFIG_NAMESERVERS 13 /* as many as the root has */
#define STEER_CONFIG_FAILOVER    32 /* regions of a list that count */
#define STEER_CONFIG_ANSWERS     16

struct catalog;

struct steer_config_region {
    struct slice name;
    uint32_t weight;
    uint32_t failover_count;
    const uint32_t *failover; /* places in `regions` */
};

struct steer_config {
    struct arena arena; /* owns all of it */
    struct domain zone; /* size 0: none, all questions are refused */
    uint32_t ttl_s;
    unsigned answers;
    struct rate rate; /* of answers to one network */
    uint32_t serial;  /* the configuration's revision */
    struct domain nameservers[STEER_CONFIG_NAMESERVERS];
    size_t nameserver_count; /* 0: the nodes that answer */
    struct domain contact;
    struct steer_config_region *regions; /* by name */
    size_t region_count;
    struct geo_map nearest;
};

/* NULL: out of memory. The caller frees it. */
struct steer_config *steer_config_new(const struct catalog *catalog);
void steer_config_free(struct steer_config *steer_config);
/* Its place, or GEO_MAP_NONE: no Region object describes it. */
uint32_t steer_config_region(const struct steer_config *steer_config, struct slice name);
/* Of entry traffic; 100 for a region without an object. */
uint32_t steer_config_weight(const struct steer_config *steer_config, uint32_t region);

#endif
