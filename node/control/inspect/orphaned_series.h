/* Retires the metric series of deleted Routes, Services and endpoints, so that frequent
 * changes do not fill the cap on series. Control thread only. */
#ifndef GW_NODE_CONTROL_INSPECT_ORPHANED_SERIES_H
#define GW_NODE_CONTROL_INSPECT_ORPHANED_SERIES_H

#include "node/observe/metrics.h"
#include "node/runtime_config/runtime_config.h"

/* One pass of metrics_retire(). `runtime` supplies the endpoints, including those from DNS.
 */
void orphaned_series_retire(struct metrics *metrics, const struct catalog *catalog,
                            const struct runtime_config *runtime);

#endif
