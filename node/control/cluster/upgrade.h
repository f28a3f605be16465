/* Checks of the stored format during a rolling upgrade. Control thread only. */
#ifndef GW_NODE_CONTROL_CLUSTER_UPGRADE_H
#define GW_NODE_CONTROL_CLUSTER_UPGRADE_H

#include <stdbool.h>
#include <stdint.h>

struct control;
struct request;

/* Whether the stored format has reached `format`, which the feature `what` needs. Returns
 * false after it has rejected the request. */
bool upgrade_allows(struct request *request, uint64_t format, const char *what);
/* Whether the leader's version knows this stored format, even before it is finalized. */
bool upgrade_leader_knows(const struct control *control, uint64_t format);

#endif
