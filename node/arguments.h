/* The command line of gwd. Strings borrow from argv; NULL means "not given". */
#ifndef GW_NODE_ARGUMENTS_H
#define GW_NODE_ARGUMENTS_H

#include "node/settings.h"
#include "node/setup/offline.h"

#define ARGUMENTS_FILES_MAX 64

enum { ARGUMENTS_RUN = -1 };

struct arguments {
    /* The data directory (never NULL) and the options shared with gwctl cluster init. */
    struct offline_options node;
    const char *config;
    const char *join_token_file;
    const char *files[ARGUMENTS_FILES_MAX];
    size_t file_count;
    bool is_recursive;
    struct slice peer_seeds[SETTINGS_SEEDS_MAX];
    size_t peer_seed_count;
    bool has_data_dir; /* --data-dir was given */
    bool init, no_start;
};

/* Returns ARGUMENTS_RUN, or an exit code after printing the help, the version or an error.
 * Does not reorder argv, which a hot restart executes again. */
int arguments_parse(int argc, char **argv, struct arguments *ret_arguments);

#endif
