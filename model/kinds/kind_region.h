/* Region: a location with nodes and endpoints, and its failover order. */
#ifndef GW_MODEL_KINDS_KIND_REGION_H
#define GW_MODEL_KINDS_KIND_REGION_H

#include "model/formats/types.h"

struct schema;

#define REGION_NODES 8 /* the number of the field, for field_is_set */

enum region_failback { FAILBACK_AUTO, FAILBACK_MANUAL };

struct region_nodes {
    uint64_t set;
    int64_t min, max;
    uint32_t target;
    uint64_t cool_down_ms;
};

struct region_spec {
    uint64_t set;
    ARRAY(struct slice) failover;
    int64_t weight;
    struct rate capacity;
    uint32_t spill;
    int failback; /* enum region_failback; -1: the Cluster's */
    uint32_t quota_share;
    ARRAY(struct cidr) clients;
    struct region_nodes nodes;
};

extern const struct schema region_schema;

#endif
