/* Predicts for `gwctl explain` whether a route's filters would admit a request. Nothing is
 * counted or sent. Any thread. */
#ifndef GW_NODE_PROXY_FILTERS_DRY_RUN_H
#define GW_NODE_PROXY_FILTERS_DRY_RUN_H

#include "node/runtime_config/dry_run_result.h"

void dry_run(struct dry_run_result *prediction);

#endif
