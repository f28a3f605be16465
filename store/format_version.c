/* This is in a file of its own, so that a test program can link a different value. */
#include "store/format.h"

const uint64_t format_supported = FORMAT_NEWEST;
