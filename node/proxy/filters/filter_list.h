/* The list of all filters, in the order in which they run. It compiles the chain of a route
 * and owns the filters' state on each worker. */
#ifndef GW_NODE_PROXY_FILTERS_FILTER_LIST_H
#define GW_NODE_PROXY_FILTERS_FILTER_LIST_H

#include "node/runtime_config/runtime_config.h"

struct worker;

/* For `compile_options.compile_filters`. Any thread. */
enum result filter_list_compile(struct filter_compile *compile,
                                const struct filter_chain **ret_chain, struct error *err);

/* False: out of memory; filter_list_deinit_worker() must still be called. */
bool filter_list_init_worker(struct worker *worker);
/* On the worker's thread, after its client connections have been closed. */
void filter_list_stop_worker(struct worker *worker);
void filter_list_deinit_worker(struct worker *worker);

#endif
