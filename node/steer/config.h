/* The compiled configuration of DNS steering: the zone, the regions, and the client
 * networks nearest to each region.
 *
 * It is built from a catalog on the thread pool, because a region may list 100,000
 * networks. It is immutable afterwards, so any thread may read it. */
#ifndef GW_NODE_STEER_CONFIG_H
#define GW_NODE_STEER_CONFIG_H

#include "node/steer/domain.h"
#include "node/steer/geo_map.h"

#define STEER_CONFIG_NAMESERVERS 13 /* as many as the root zone has */
#define STEER_CONFIG_FAILOVER    32 /* entries of a failover list that are used */
#define STEER_CONFIG_ANSWERS     16

struct catalog;

struct steer_config_region {
    struct slice name;
    uint32_t weight;
    uint32_t failover_count;
    const uint32_t *failover; /* indexes into `regions` */
};

struct steer_config {
    struct arena arena; /* owns all of it */
    struct domain zone; /* size 0: none, and all queries are refused */
    uint32_t ttl_s;
    unsigned answers;
    struct rate rate; /* limit on responses to one network */
    uint32_t serial;  /* the configuration's revision */
    struct domain nameservers[STEER_CONFIG_NAMESERVERS];
    size_t nameserver_count; /* 0: use the nodes that serve DNS */
    struct domain contact;
    struct steer_config_region *regions; /* by name */
    size_t region_count;
    struct geo_map nearest;
};

/* NULL: out of memory. The caller frees it. */
struct steer_config *steer_config_new(const struct catalog *catalog);
void steer_config_free(struct steer_config *steer_config);
/* The region's index, or GEO_MAP_NONE if it has no Region resource. */
uint32_t steer_config_region(const struct steer_config *steer_config, struct slice name);
/* The region's weight for entry traffic; 100 if it has no Region resource. */
uint32_t steer_config_weight(const struct steer_config *steer_config, uint32_t region);

#endif
