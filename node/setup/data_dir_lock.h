/* A starting gwd's exclusive lock on its data directory, and the transaction around the
 * directory's creation.
 *
 * A marker file exists from before the first file is written until `identity` is. Files
 * are deleted only under that marker, so a node that merely lost its identity file keeps
 * its data. Blocking; one thread. */
#ifndef GW_NODE_SETUP_DATA_DIR_LOCK_H
#define GW_NODE_SETUP_DATA_DIR_LOCK_H

#include "node/setup/directory.h"

struct data_dir_lock {
    const char *data_dir;        /* borrowed */
    char marker[DIRECTORY_PATH]; /* path of the marker file */
    int fd;                      /* the locked directory; -1: not held */
    size_t first_made_size;      /* length of the first path that was created; 0: none */
};

#define DATA_DIR_LOCK_NONE ((struct data_dir_lock){.fd = -1})

/* Locks the directory, after creating it and its parents if `may_create`. GW_LOCKED:
 * another gwd is starting there. GW_FOREIGN: it cannot be created or opened. */
enum result data_dir_lock_open(struct data_dir_lock *lock, const char *data_dir,
                               bool may_create, struct error *err);
/* Releases the lock. Removes the directories that data_dir_lock_open created if they are
 * empty. */
void data_dir_lock_close(struct data_dir_lock *lock);

/* Requires a directory that is empty but for lost+found and the remains of an interrupted
 * creation, which it deletes. Writes the marker. GW_FOREIGN: there are other files. */
enum result data_dir_lock_begin(struct data_dir_lock *lock, struct error *err);
/* Removes the marker, if there is one. Call when `identity` exists. */
void data_dir_lock_commit(struct data_dir_lock *lock);
/* Deletes the node's files. A marker that holds a saved join request stays. */
void data_dir_lock_roll_back(struct data_dir_lock *lock);

#endif
