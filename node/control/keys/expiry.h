/* Expiry of the certificates that this node uses: those of its Listeners, and the
 * client certificates that it presents to Services. Expiry times are a metric. A
 * certificate within its `warnBefore` is logged once a day and is reported in the
 * status message, from which the leader makes events (alert_monitor.h). The node's own
 * certificate is reported if its renewal is overdue. Control thread only. */
#ifndef GW_NODE_CONTROL_KEYS_EXPIRY_H
#define GW_NODE_CONTROL_KEYS_EXPIRY_H

#include "base/buffer.h"

#include <stdint.h>

#define EXPIRING_MAX 32 /* Certificates that are reported to the leader */

struct control;
struct runtime_config;

struct expiring {
    unsigned count;
    struct {
        char object[80]; /* "certificate/shop", "node/us-1" */
        uint64_t until_s;
    } items[EXPIRING_MAX + 1]; /* the node's own certificate comes last, and always fits */
    const struct runtime_config *seen; /* the source of `items`; only compared */
    uint64_t again_ms;
    uint64_t log_due_ms; /* when expiring certificates are logged next */
};

/* Adds a Certificate, unless EXPIRING_MAX are listed. */
void expiry_add_certificate(struct expiring *expiring, struct slice name,
                            uint64_t until_ms);
/* Adds the node's own certificate, after all Certificates. */
void expiry_add_node(struct expiring *expiring, const char *name, uint64_t until_ms);

void expiry_gauges(struct control *control);

typedef void expiry_fn(void *owner, struct slice certificate, uint64_t until_ms);
/* Visits once each certificate that is within its `warnBefore` or expired, by wall
 * time. */
void expiry_each_due(const struct control *control, uint64_t wall_ms, expiry_fn *found,
                     void *owner);
/* Returns when a node's own certificate expires, from its last status. Returns 0 if
 * its renewal is not overdue. */
uint64_t expiry_of_node_s(const struct control *control, uint64_t id);

/* Returns the module's state. */
struct expiring *expiry_state(const struct control *control);

#endif
