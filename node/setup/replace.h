/* The node that a data directory held before. `cluster join --replace` takes over its name,
 * role and addresses, and moves its data aside. Blocking; one thread. */
#ifndef GW_NODE_SETUP_REPLACE_H
#define GW_NODE_SETUP_REPLACE_H

#include "node/setup/directory.h"

struct replaced {
    bool is_there; /* the directory holds a node */
    uint64_t id;
    char name[64], region[64], zone[64], peer[272], admin[272],
        role[16]; /* empty: not known */
};

/* GW_LOCKED: its gwd is running. A damaged directory is not an error, since that is the
 * reason to replace a node. */
enum result replaced_read(const char *data_dir, struct replaced *ret_replaced,
                          struct error *err);
/* Fills in the options that were not given. */
void replaced_fill(const struct replaced *replaced, struct offline_options *options);
/* Moves the data, the keys and finally the identity to DATA_DIR/replaced-ID. gwd.yaml
 * stays. May be repeated after an interruption. */
enum result replaced_put_aside(const char *data_dir, const struct replaced *replaced,
                               struct error *err);

#endif
