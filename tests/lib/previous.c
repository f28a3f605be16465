/* Linked into gwd-previous and gwctl-previous: the programs as an older version, for
 * stories of an upgrade. They read and write stored format 1 and do not know what came
 * after it, as far as that is on disk and on the wire. Takes the place of
 * store/format_version.c. */
#include "store/format.h"

const uint64_t format_spoken = FORMAT_OLDEST;
