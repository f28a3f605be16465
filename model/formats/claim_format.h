/* The stored format that the name of a JWT claim needs. */
#ifndef GW_MODEL_FORMATS_CLAIM_FORMAT_H
#define GW_MODEL_FORMATS_CLAIM_FORMAT_H

#include "base/slice.h"

/* Nodes before format 7 do not look into nested claims. A name with a slash is taken for
 * a namespaced top-level claim, such as https://example.com/roles, which they do find. */
static inline uint64_t claim_format(struct slice name)
{
    return slice_find_byte(name, '.') != SIZE_MAX && slice_find_byte(name, '/') == SIZE_MAX
               ? 7
               : 0;
}

#endif
