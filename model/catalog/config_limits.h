/* Limits on the size of the configuration; docs/reference/configuration-limits.md lists
 * them.
 *
 * This module checks the counts that span objects. review_limits.c checks single objects.
 * A count over its limit blocks only the changes that increase it, so a stored
 * configuration that exceeds a limit can still be edited and reduced. Any thread. */
#ifndef GW_MODEL_CATALOG_CONFIG_LIMITS_H
#define GW_MODEL_CATALOG_CONFIG_LIMITS_H

#include "model/catalog/change.h"

#define CONFIG_REGIONS_MAX        32    /* one bit each in a 32-bit mask */
#define CONFIG_WEBHOOKS_MAX       64    /* their positions travel in a status message */
#define CONFIG_DNS_NAMES_MAX      10000 /* bounds the work on the control loop */
#define CONFIG_ANOMALY_ROUTES_MAX 10000
#define CONFIG_SRV_LISTENERS_MAX  64 /* Listeners of a node that have SRV records */

/* Nodes of stored format 6 ignore what exceeds these. */
#define CONFIG_LIMITS_RAISED_FORMAT    7
#define CONFIG_FORMAT_6_LISTENERS_MAX  64
#define CONFIG_FORMAT_6_DNS_NAMES_MAX  1024
#define CONFIG_FORMAT_6_ANOMALY_ROUTES 512

/* The headers that the configuration adds to one request or response. The rest of a header
 * block (250 fields, 128 KiB) is for the client's or the upstream's own. */
#define CONFIG_HEADERS_MAX      100
#define CONFIG_HEADER_BYTES_MAX 32768

#define CONFIG_GROUPS_BYTES_MAX     32768 /* x-consumer-groups */
#define CONFIG_RAMP_STEPS_MAX       16
#define CONFIG_LOG_HEADERS_MAX      64
#define CONFIG_LOG_HEADER_NAME_MAX  73 /* bytes; the key is "header_" and the name */
#define CONFIG_LOG_FILE_NAME_MAX    4095
#define CONFIG_DISCOVERY_ISSUER_MAX 2000 /* bytes */

/* Reports each count that `change` raises above its limit. `after` has the change applied,
 * and change_compare() has run. `format` is the cluster's stored format. */
void config_limits_check(const struct catalog *after, const struct change *change,
                         uint64_t format, struct diagnostics *diagnostics);

/* If the catalog has more than `max` objects of the kind, the oldest `max` are in effect.
 * Returns the oldest of the others, borrowed. NULL: all fit, or out of memory. */
const struct resource *config_limits_first_excess(const struct catalog *catalog,
                                                  enum kind kind, size_t max);
/* Whether `resource` is `first_excess` or newer. `first_excess` may be NULL. */
bool config_limits_is_excess(const struct resource *resource,
                             const struct resource *first_excess);

#endif
