/* A starting gwd's exclusive claim on its data directory, and the transaction around the
 * directory's creation.
 *
 * A marker file exists from before the first file is written until `identity` is. Files
 * are deleted only under that marker, so a node that merely lost its identity file keeps
 * its data. Blocking; one thread. */
#ifndef GW_NODE_SETUP_CLAIM_H
#define GW_NODE_SETUP_CLAIM_H

#include "node/setup/directory.h"

struct claim {
    const char *data_dir;        /* borrowed */
    char marker[DIRECTORY_PATH]; /* path of the marker file */
    int fd;                      /* the locked directory; -1: not held */
    size_t first_made_size;      /* length of the first path that was created; 0: none */
};

#define CLAIM_NONE ((struct claim){.fd = -1})

/* Locks the directory, after creating it and its parents if `may_create`. GW_LOCKED:
 * another gwd is starting there. GW_FOREIGN: it cannot be created or opened. */
enum result claim_open(struct claim *claim, const char *data_dir, bool may_create,
                       struct error *err);
/* Releases the lock. Removes the directories that claim_open created if they are empty. */
void claim_close(struct claim *claim);

/* Requires a directory that is empty but for lost+found and the remains of an interrupted
 * creation, which it deletes. Writes the marker. GW_FOREIGN: there are other files. */
enum result claim_begin(struct claim *claim, struct error *err);
/* Removes the marker, if there is one. Call when `identity` exists. */
void claim_commit(struct claim *claim);
/* Deletes the node's files. A marker that holds a saved join request stays. */
void claim_roll_back(struct claim *claim);

#endif
