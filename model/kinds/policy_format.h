/* The stored format that a Policy, or the inline policy of a Route, needs. */
#ifndef GW_MODEL_KINDS_POLICY_FORMAT_H
#define GW_MODEL_KINDS_POLICY_FORMAT_H

#include <stdint.h>

/* `spec` is a struct policy_spec. An older node would ignore authentication and
 * authorization sections that it does not know, and let every request pass. */
uint64_t policy_format(const void *spec);

#endif
