/* A change on its way to the cluster, and what is told of it: what apply, delete, set,
 * patch, edit and rollback have in common, with the flags that they share. */
#ifndef GW_CLI_CORE_SUBMIT_H
#define GW_CLI_CORE_SUBMIT_H

#include "cli/core/client.h"
#include "cli/core/files.h"

struct send {
    const struct invocation *invocation;
    const char *method;
    struct buffer target; /* path, then what the flags and the command add */
    bool has_query;
    struct buffer body;
    const char *if_match;
    const char *wait_for; /* "region" or "all"; NULL: the commit only */
    uint64_t wait_ms;     /* of the server, for others to serve it */
    struct files *files;  /* borrowed; where errors are placed; may be NULL */
};

/* Whether the shared flags make sense; else an exit code after a sentence. */
int send_check(const struct invocation *invocation);
/* The target is `path` with what --dry-run, --if-revision and --wait ask for. */
void send_init(struct send *send, const struct invocation *invocation, const char *method,
               struct slice path);
/* Like send_init(), with `wait_for` in place of --wait. */
void send_init_waiting(struct send *send, const struct invocation *invocation,
                       const char *method, struct slice path, const char *wait_for);
void send_deinit(struct send *send);
void send_query(struct send *send, const char *key, struct slice value);
/* For a body: the change holds only if the object stands at that revision; "0": if it is
 * not there. */
void send_condition(struct emit *emit, enum kind kind, const char *name,
                    struct slice revision);
/* Begins an object, which stays open for its spec. */
void send_object(struct emit *emit, enum kind kind, const char *name);
/* GW_OK: there was an answer, whatever its status; else an exit code goes to *ret_exit,
 * after a sentence. `ret_answer` is then nothing. */
enum result send_ask(struct send *send, struct answer *ret_answer, int *ret_exit);
/* Prints what came of it, a refusal too, and gives the exit code. Frees the answer. */
int send_tell(struct send *send, struct answer *answer);
/* Both. */
int send_run(struct send *send);
/* Appends a description of one item of a response's "failedListeners", without the
 * node's advice. Returns that advice; it is empty if there is none. */
struct slice send_describe_failure(struct buffer *out, const struct value *failure);
/* Prints the warnings of a write's response on stderr, unless -q is given. */
void send_print_warnings(const struct invocation *invocation, const struct answer *answer);

#endif
