/* Submission of a configuration change: the request, the options that apply, delete, set,
 * patch, edit and rollback share (OPTIONS_CHANGE), and the printed result. */
#ifndef GW_CLI_CORE_SUBMIT_H
#define GW_CLI_CORE_SUBMIT_H

#include "cli/core/client.h"
#include "cli/core/files.h"

struct send {
    const struct invocation *invocation;
    const char *method;
    struct buffer target; /* the path and the query */
    bool has_query;
    struct buffer body;
    const char *if_match;
    const char *wait_for; /* "region" or "all"; NULL: the commit only */
    uint64_t wait_ms;     /* how long the server waits for other nodes */
    struct files *files;  /* borrowed, to locate errors; may be NULL */
};

/* Validates --wait and --if-revision. Returns an exit code, after printing any error. */
int send_check(const struct invocation *invocation);
/* Starts a request to `path`, with a query for --dry-run, --strict, --if-revision and
 * --wait. */
void send_init(struct send *send, const struct invocation *invocation, const char *method,
               struct slice path);
/* Like send_init(), with `wait_for` in place of --wait. */
void send_init_waiting(struct send *send, const struct invocation *invocation,
                       const char *method, struct slice path, const char *wait_for);
void send_deinit(struct send *send);
void send_query(struct send *send, const char *key, struct slice value);
/* Emits the precondition that the object is at `revision`; "0" means that it does not
 * exist. */
void send_condition(struct emit *emit, enum kind kind, const char *name,
                    struct slice revision);
/* Emits the start of an object, and leaves it open for its spec. */
void send_object(struct emit *emit, enum kind kind, const char *name);
/* Sends the request. Returns GW_OK if there is a response, whatever its status. Otherwise
 * prints the error and sets *ret_exit, and there is no response to free. */
enum result send_ask(struct send *send, struct answer *ret_answer, int *ret_exit);
/* Prints the result or the rejection, frees the response and returns the exit code. */
int send_tell(struct send *send, struct answer *answer);
/* Sends the request and prints the result. Returns the exit code. */
int send_run(struct send *send);
/* Appends a description of one item of a response's "failedListeners", without the
 * node's advice. Returns that advice; it is empty if there is none. */
struct slice send_describe_failure(struct buffer *out, const struct value *failure);
/* Prints the warnings of a write's response on stderr, unless -q is given. */
void send_print_warnings(const struct invocation *invocation, const struct answer *answer);

#endif
