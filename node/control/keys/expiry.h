/* When the certificates that this node uses run out: those of its Listeners, and those that
 * it shows to Services. As a metric, and once a day in the log for whom `warnBefore` says
 * that it is time; to the leader, which makes events of it (alert_monitor.h), in its
 * status, and so its own certificate if that was not renewed when it should have been.
 * Loop's thread.
 */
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
    const struct runtime_config *seen; /* that it is of: never looked into */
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
/* Those that are due by their `warnBefore`, or past it, each once; by the wall's clock. */
void expiry_each_due(const struct control *control, uint64_t wall_ms, expiry_fn *found,
                     void *owner);
/* When the own certificate of a node runs out, by its last status; 0: its renewal is not
 * overdue. */
uint64_t expiry_of_node_s(const struct control *control, uint64_t id);

/* Returns the module's state. */
struct expiring *expiry_state(const struct control *control);

#endif
