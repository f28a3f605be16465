/* Response bodies and secret headers that this node could not read when it compiled a
 * runtime config. Their routes fail, and `doctor` reports why. */
#ifndef GW_NODE_RUNTIME_CONFIG_UNREADABLE_H
#define GW_NODE_RUNTIME_CONFIG_UNREADABLE_H

#include "base/slice.h"

#define UNREADABLE_MAX 16 /* listed per runtime config; the log has more */

struct compile;
struct runtime_config;

struct unreadable {
    struct slice object; /* "Route/shop" */
    struct slice cause;  /* begins with the field */
    bool is_secret;
};

/* Records and logs it for the compile's subject. */
void unreadable_note(struct compile *compile, bool is_secret, const char *field,
                     const char *cause);
/* Borrowed from the runtime config. NULL after the last. */
const struct unreadable *unreadable_at(const struct runtime_config *runtime,
                                       uint32_t index);

#endif
