/* What an operator may do with secrets that nodes send: those of Webhooks, of OTLP and of
 * request headers. A secret that the operator does not own may stay where it is, or go. It
 * may not be put in another field or be sent to a new destination
 * (docs/internals/threat-model.md).
 *
 * Any thread. */
#ifndef GW_NODE_CONTROL_CONFIG_SECRET_RIGHTS_H
#define GW_NODE_CONTROL_CONFIG_SECRET_RIGHTS_H

#include "node/control/util/secrets.h"

/* After secrets_seal_change() and change_compare(). GW_FORBIDDEN, GW_NO_MEMORY. */
enum result secret_rights_check(const struct secret_author *author,
                                const struct catalog *before, const struct change *change,
                                bool is_rollback, struct error *err);

#endif
