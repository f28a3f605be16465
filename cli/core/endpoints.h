/* Checks of a comma-separated list of admin API endpoints, from -e or from a context. */
#ifndef GW_CLI_CORE_ENDPOINTS_H
#define GW_CLI_CORE_ENDPOINTS_H

#include "base/error.h"

#define ENDPOINTS_MAX 64

/* Both fail with GW_USAGE. */

/* Rejects USER:PASSWORD@ without showing it. Call this before an error quotes a single
 * endpoint, because a comma in a password splits the URL. */
enum result endpoints_check_no_password(struct slice list, struct error *err);
/* Rejects a list with an endpoint that can never work. It does not connect. */
enum result endpoints_check(struct slice list, bool allows_socket, struct error *err);

#endif
