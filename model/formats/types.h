/* The value types of specs. They are plain data, and the resource's arena owns what they
 * point to.
 *
 * An unset field without a default holds an absent value: GW_ABSENT for a duration or
 * size, GW_ABSENT_NUMBER, GW_ABSENT_SHARE, -1 for a choice, port 0, an empty slice, a
 * rate with per_ms 0, or a blob with form BLOB_NONE. */
#ifndef GW_MODEL_FORMATS_TYPES_H
#define GW_MODEL_FORMATS_TYPES_H

#include "base/slice.h"

#define GW_ABSENT        UINT64_MAX
#define GW_ABSENT_NUMBER INT64_MIN
#define GW_ABSENT_SHARE  UINT32_MAX

/* Shares are counted in hundredths of a percent: "20%" is 2000. */
#define GW_SHARE_ALL 10000u

/* An array with its length, for lists and maps. */
#define ARRAY(type)   \
    struct {          \
        type *items;  \
        size_t count; \
    }

struct rate { /* 100/1s */
    uint64_t count;
    uint64_t per_ms; /* 0: absent */
};

struct cidr {
    uint8_t address[16]; /* network order; IPv4 in the first four */
    uint8_t is_v6;
    uint8_t bits; /* of the prefix */
};

/* An entry of a map from names to strings. Maps are sorted by name. */
struct pair {
    struct slice name;
    struct slice value;
    struct blob *secret; /* instead of `value`, in a map that takes secrets; else NULL */
};

/* The source of content or of a secret. Only sealed, node-file and inline values reach
 * the store; gwctl resolves file and env. */
enum blob_form {
    BLOB_NONE,
    BLOB_FILE,
    BLOB_ENV,
    BLOB_SEALED,
    BLOB_NODE_FILE,
    BLOB_INLINE,
};

struct blob {
    int form; /* enum blob_form */
    struct slice value;
};

struct secret_pair {
    struct slice name;
    struct blob value;
};

#endif
