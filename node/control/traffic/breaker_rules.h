/* A Service's breaker in numbers, out of a catalog; its endpoints by name. */
#ifndef GW_NODE_CONTROL_TRAFFIC_BREAKER_RULES_H
#define GW_NODE_CONTROL_TRAFFIC_BREAKER_RULES_H

#include "model/catalog/catalog.h"
#include "resilience/breaker/rules.h"

struct control;

/* With the Cluster's defaults. False: there is no such Service. Any thread. */
bool breaker_rules_of(const struct catalog *catalog, struct slice service,
                      struct breaker_rules *ret_rules);
/* The same of what is visible here. Loop's thread. */
bool breaker_rules_find(const struct control *control, struct slice service,
                        struct breaker_rules *ret_rules);
/* "ADDRESS:PORT" of the endpoint of that name; empty: there is none. Borrowed until the
 * next publish, or `name` itself. */
struct slice breaker_address(const struct control *control, struct slice service,
                             struct slice name);

#endif
