/* The curl command that `gwctl expose` prints. It works without DNS for the host. */
#ifndef GW_CLI_EXPOSE_EXPOSE_CURL_H
#define GW_CLI_EXPOSE_EXPOSE_CURL_H

#include "cli/expose/expose_plan.h"

struct expose_curl {
    struct slice url, command; /* in the draft's arena */
};

/* `address` is the "host:port" at which the Listener is reached. `root_path` is the file
 * with the internal CA's root, or empty. */
struct expose_curl expose_curl_make(const struct expose_plan *plan, struct slice address,
                                    struct slice root_path);

#endif
