/* Linked into gwd-previous and gwctl-previous in place of store/format_version.c, to
 * imitate an older version in upgrade tests. On disk and on the wire, these programs use
 * stored format 1 and know nothing newer. */
#include "store/format.h"

const uint64_t format_supported = FORMAT_OLDEST;
