/* Resource files given with -f: reads them, substitutes environment variables, seals
 * secrets and decodes the objects. */
#ifndef GW_CLI_CORE_FILES_H
#define GW_CLI_CORE_FILES_H

#include "cli/core/command.h"
#include "model/source/source_walk.h"
#include "pki/identity.h"
#include "pki/seal.h"

/* The key and the owner that secrets are sealed to, from the cluster's status. */
struct seal_target {
    uint8_t key[SEAL_PUBLIC_SIZE];
    char owner[IDENTITY_NAME_SIZE]; /* the user's Admin, if an operator; else empty */
};
/* Fetches the seal target. Returns false and sets *ret_exit after printing an error. */
bool files_seal_key(const struct invocation *invocation, struct seal_target *ret_target,
                    int *ret_exit);

struct files {
    struct source source;
    struct change change; /* decoded objects */
    struct diagnostics diagnostics;
    bool is_decoded; /* every file was parsed: `change` is complete */
    struct source_walk walk;
    /* With --prune: the objects of the skipped directories, and what was unreadable
     * there. */
    struct source skipped;
    struct diagnostics skipped_diagnostics;
};

/* Reads every -f. Returns an exit code, after printing any error such as an unreadable
 * file. Errors within the files go to `diagnostics`. */
int files_open(struct files *files, const struct invocation *invocation);
/* Like files_open(), and seals secrets. Fetches the cluster's key only if there is a
 * secret. */
int files_open_sealing(struct files *files, const struct invocation *invocation);
/* Like files_open(), for one file and without variable substitution. */
int files_open_one(struct files *files, const char *path);
void files_close(struct files *files);
/* Ends a command with -f: warns of the skipped directories that hold resource files, and
 * closes. Returns `exit_code`. */
int files_finish(struct files *files, int exit_code);
/* The item of the change that an entry of an apply response's "objects" names, or NULL. */
struct change_item *files_find_item(struct files *files, const struct value *entry);
/* Checks the decoded objects, including those with errors, against each other and against
 * `known`, the cluster's objects. `known` is NULL for an offline validate. */
void files_check(struct files *files, const struct catalog *known);
/* Like files_check(), when the cluster has objects that are not known yet. A name that the
 * files do not define is reported only if it looks like a typo of one that they do. */
void files_check_alone(struct files *files);
/* Prints the diagnostics with their source lines. Returns whether there are errors. */
bool files_print_diagnostics(struct files *files, const struct invocation *invocation);

#endif
