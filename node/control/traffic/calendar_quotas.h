/* Lists the calendar quotas of Consumers for the admin API. Control thread only. */
#ifndef GW_NODE_CONTROL_TRAFFIC_CALENDAR_QUOTAS_H
#define GW_NODE_CONTROL_TRAFFIC_CALENDAR_QUOTAS_H

#include "base/json_write.h"
#include "model/catalog/catalog.h"
#include "node/policy/limits/usage_table.h"

/* Each names a Consumer; empty: any. `policy` may begin with "Consumer/". */
struct quota_filter {
    struct slice policy, key;
};

size_t calendar_quotas_count(const struct catalog *catalog,
                             const struct quota_filter *filter);
/* Writes an object for each, into an open array. False: some were left out. */
bool calendar_quotas_emit(struct json_writer *writer, const struct catalog *catalog,
                          const struct quota_filter *filter,
                          const struct usage_table *usage, struct arena *arena);

#endif
