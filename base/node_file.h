/* Opens the files that resources name as {nodeFile}. The paths come from the admin API, so
 * they are checked against what the node's owner allows. Blocking; any thread. */
#ifndef GW_BASE_NODE_FILE_H
#define GW_BASE_NODE_FILE_H

#include "base/error.h"
#include "base/slice.h"

enum node_file_use {
    NODE_FILE_PRIVATE, /* parsed by the node, or a secret that an admin named */
    NODE_FILE_SERVED   /* sent to clients: every user of the machine must be able to read it
                        */
};

/* Limits node files to these directories, which are borrowed until exit. With `count` 0 no
 * file is allowed. Call it before any thread starts. */
void node_file_limit(const struct slice *directories, size_t count);
/* Opens a regular file for reading. GW_FORBIDDEN if a rule excludes it, else GW_NOT_FOUND
 * or GW_IO. */
enum result node_file_open(const char *path, enum node_file_use use, int *ret_fd,
                           struct error *err);
/* What node_file_open() would return. */
enum result node_file_check(const char *path, enum node_file_use use, struct error *err);

#endif
