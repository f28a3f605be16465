/* The data directory that gwd and gwctl use when none is given. */
#ifndef GW_BASE_DATA_DIR_H
#define GW_BASE_DATA_DIR_H

#include <stdlib.h>

#define DATA_DIR_DEFAULT "/var/lib/quorumgate"

/* $GW_DATA_DIR if it is set and not empty, else DATA_DIR_DEFAULT. Borrowed. */
static inline const char *data_dir_default(void)
{
    const char *path = getenv("GW_DATA_DIR");

    return path != NULL && path[0] != '\0' ? path : DATA_DIR_DEFAULT;
}

#endif
