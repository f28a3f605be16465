/* Looks up a Service's breaker settings and the addresses of its named endpoints. */
#ifndef GW_NODE_CONTROL_TRAFFIC_BREAKER_RULES_H
#define GW_NODE_CONTROL_TRAFFIC_BREAKER_RULES_H

#include "model/catalog/catalog.h"
#include "resilience/breaker/rules.h"

struct control;

/* With the Cluster's defaults. False: there is no such Service. Any thread. */
bool breaker_rules_of(const struct catalog *catalog, struct slice service,
                      struct breaker_rules *ret_rules);
/* The same, from this node's visible catalog. Control thread only. */
bool breaker_rules_find(const struct control *control, struct slice service,
                        struct breaker_rules *ret_rules);
/* Returns "ADDRESS:PORT" of the named endpoint, or empty if there is none. The result is
 * `name` itself, or is borrowed until the next publish. */
struct slice breaker_address(const struct control *control, struct slice service,
                             struct slice name);

#endif
