/* Where secret request headers are sent. That follows from the Cluster, Listeners,
 * Policies, Routes and Services together, so a change of any of them can redirect a secret.
 *
 * A destination is an endpoint address or a DNS name, with the Service's TLS verification
 * and the Route's rewrite.host. Any thread. */
#ifndef GW_NODE_CONTROL_CONFIG_SECRET_DESTINATIONS_H
#define GW_NODE_CONTROL_CONFIG_SECRET_DESTINATIONS_H

#include "node/control/util/secrets.h"

/* GW_FORBIDDEN if the change gives a new destination to a secret that the author does not
 * own. The caller has checked that the change leaves each such secret in its field. */
enum result secret_destinations_check(const struct secret_author *author,
                                      const struct catalog *before,
                                      const struct change *change, struct error *err);

#endif
