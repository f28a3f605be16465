/* The files of -f: read, filled in from the environment, decoded. */
#ifndef GW_CLI_CORE_FILES_H
#define GW_CLI_CORE_FILES_H

#include "cli/core/command.h"
#include "model/source/source_walk.h"
#include "pki/identity.h"
#include "pki/seal.h"

/* What secrets are sealed to, from the cluster's status. */
struct seal_target {
    uint8_t key[SEAL_PUBLIC_SIZE];
    char owner[IDENTITY_NAME_SIZE]; /* the caller, if it is an operator; else empty */
};
/* False after an error message, with the exit code. */
bool files_seal_key(const struct invocation *invocation, struct seal_target *ret_target,
                    int *ret_exit);

struct files {
    struct source source;
    struct change change; /* decoded objects */
    struct diagnostics diagnostics;
    bool is_decoded; /* every text could be read: nothing is missing from `change` */
    struct source_walk walk;
    /* With --prune: the objects of the skipped directories, and what was unreadable there.
     */
    struct source skipped;
    struct diagnostics skipped_diagnostics;
};

/* Reads every -f. Returns EXIT_OK, or the exit code after a sentence (a file that
 * cannot be read); what is wrong inside them is in `problems`. */
int files_open(struct files *files, const struct invocation *invocation);
/* The same, and secrets are sealed to the cluster's key, which is asked for if any is. */
int files_open_sealing(struct files *files, const struct invocation *invocation);
/* The same of one file alone, in which nothing is filled in. */
int files_open_one(struct files *files, const char *path);
void files_close(struct files *files);
/* Ends a command with -f: warns of the skipped directories that hold resource files, and
 * closes. Returns `exit_code`. */
int files_finish(struct files *files, int exit_code);
/* The item of the change that an entry of an apply response's "objects" names, or NULL. */
struct change_item *files_find_item(struct files *files, const struct value *entry);
/* Checks what was decoded, what had errors too, against itself and `known`, a catalog of
 * what the cluster holds. NULL: there is none (validate). */
void files_check(struct files *files, const struct catalog *known);
/* The same where what the cluster holds is not known (apply, before it is asked): a name
 * that the files do not define is told only where it is a near miss of one of theirs. */
void files_check_alone(struct files *files);
/* Prints the problems with their source lines. True if there were errors. */
bool files_complain(struct files *files, const struct invocation *invocation);

#endif
