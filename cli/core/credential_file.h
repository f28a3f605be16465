/* Output files of gwctl that may already hold credentials. A token or a key may exist
 * nowhere else, so a mistyped file name must not destroy it. Functions that return an int
 * return an exit code and print the cause. */
#ifndef GW_CLI_CORE_CREDENTIAL_FILE_H
#define GW_CLI_CORE_CREDENTIAL_FILE_H

#include "cli/core/command.h"
#include "cli/core/context.h"

#define ADMIN_TOKEN_PREFIX "gwa1."

/* Fails if the file holds a context, a token or a key. */
int credential_file_protect(const char *path);
/* Fails unless the file can take a new token of `admin` in the cluster of `context`: it is
 * writable, and holds no key and no credentials of another Admin or cluster. */
int credential_file_check(const struct invocation *invocation, const char *path,
                          const struct context *context, const char *admin);
/* Replaces a file atomically, with mode 0600, or writes to a pipe or a device. GW_IO. */
enum result credential_file_write(const char *path, struct slice text, struct error *err);
/* Whether `path` is another name of standard output, such as /dev/stdout. */
bool credential_file_is_stdout(const char *path);

#endif
