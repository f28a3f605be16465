/* Submission of a configuration change: the request, the options that apply, delete, set,
 * patch, edit and rollback share (OPTIONS_CHANGE), and the printed result. */
#ifndef GW_CLI_CORE_SUBMIT_H
#define GW_CLI_CORE_SUBMIT_H

#include "cli/core/client.h"
#include "cli/core/files.h"

struct submission {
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
int submit_check_options(const struct invocation *invocation);
/* Starts a request to `path`, with a query for --dry-run, --strict, --if-revision and
 * --wait. */
void submit_init(struct submission *submission, const struct invocation *invocation,
                 const char *method, struct slice path);
/* Like submit_init(), with `wait_for` in place of --wait. */
void submit_init_waiting(struct submission *submission, const struct invocation *invocation,
                         const char *method, struct slice path, const char *wait_for);
void submit_deinit(struct submission *submission);
void submit_add_query(struct submission *submission, const char *key, struct slice value);
/* Emits the precondition that the object is at `revision`; "0" means that it does not
 * exist. */
void submit_emit_precondition(struct json_writer *writer, enum kind kind, const char *name,
                              struct slice revision);
/* Emits the start of an object, and leaves it open for its spec. */
void submit_emit_object(struct json_writer *writer, enum kind kind, const char *name);
/* Sends the request. Returns GW_OK if there is a response, whatever its status. Otherwise
 * prints the error and sets *ret_exit, and there is no response to free. */
enum result submit_send(struct submission *submission, struct admin_reply *ret_response,
                        int *ret_exit);
/* Prints the result or the rejection, frees the response and returns the exit code. */
int submit_report(struct submission *submission, struct admin_reply *response);
/* Sends the request and prints the result. Returns the exit code. */
int submit_run(struct submission *submission);
/* Appends a description of one item of a response's "failedListeners", without the
 * node's advice. Returns that advice; it is empty if there is none. */
struct slice submit_describe_failure(struct buffer *out, const struct value *failure);
/* Prints the warnings of a write's response on stderr, unless -q is given. */
void submit_print_warnings(const struct invocation *invocation,
                           const struct admin_reply *response);

#endif
