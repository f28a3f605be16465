/* Returns the configuration to an earlier revision. Control thread only. */
#ifndef GW_NODE_CONTROL_CONFIG_ROLLBACK_H
#define GW_NODE_CONTROL_CONFIG_ROLLBACK_H

struct request;

/* Ends a rollback whose change is too large for one write. */
void rollback_fail_too_large(struct request *request);

#endif
