/* Talking to the admin API: blocking HTTP/1.1 over the UNIX socket or TLS.
 *
 * Endpoints are tried in turn until one answers; each but the last has a share
 * of the time. A write carries an Idempotency-Key, so asking again, there or
 * elsewhere, after an unknown outcome carries it out once; that is done until
 * the timeout. What a node does not remember by that key says what shall be
 * (a role, a rotation), or is of no use when its answer was lost (a token). */
#ifndef GW_CLI_CORE_CLIENT_H
#define GW_CLI_CORE_CLIENT_H

#include "cli/core/command.h"
#include "model/schema/kind.h"
#include "model/value/value.h"
#include "net/http/admin_call.h"

#include <stdio.h>

#define CLIENT_UNREACHABLE_ADVICE \
    "check the endpoint, and that gwd is running: gwctl -e unix:PATH …"

struct client;
struct context;

/* Finds the endpoints and credentials of the invocation. After a sentence on
 * stderr returns an exit code. */
int client_open(const struct invocation *invocation, struct client **ret_client);
void client_close(struct client *client);
/* Asks that endpoint alone from now on. False: there are not so many. */
bool client_only(struct client *client, size_t number);

/* Loads the invocation's context into `arena`. Sets *ret_why_not if there is none, or if
 * the endpoints belong to another cluster. Returns an exit code: that of asking them. */
int client_context(const struct invocation *invocation, struct arena *arena,
                   struct context *ret_context, struct error *ret_why_not);

/* GW_OK when there was an answer, whatever its status. */
enum result client_call(struct client *client, const struct call *call,
                        struct answer *ret_answer, struct error *err);
/* The same, but a success whose body is not a JSON object is a failure. */
enum result client_call_json(struct client *client, const struct call *call,
                             struct answer *ret_answer, struct error *err);
/* The same for an answer without end. One that is cut off, or that an endpoint refuses for
 * now, is asked of the next until each had its turn; `after` is read anew. GW_OK: it ended,
 * or was refused; the next call begins behind the endpoint that did. */
enum result client_follow(struct client *client, const struct call *call,
                          struct answer *ret_answer, struct error *err);
/* Prints the problem document of an answer that is no success: as JSON with -o json, else
 * as sentences with the next step. Returns the exit code. */
int answer_fail(const struct invocation *invocation, const struct answer *answer);
/* The exit code that answer_fail() returns. */
int answer_exit_code(const struct answer *answer);
/* Of when an answer is that says to be stale, in a line; nothing of one that does not. */
void answer_tell_age(const struct answer *answer, FILE *out);

/* The usual: opens, calls, complains. EXIT_OK: *ret_answer is to be freed. */
int client_get(const struct invocation *invocation, struct slice target,
               struct answer *ret_answer);
/* All objects of a kind (pages.h); with --stale those of the node that is asked. */
int client_list(const struct invocation *invocation, enum kind kind,
                struct answer *ret_answer);
/* Likewise of a write; what is wrong with the answer is said, too. */
int client_post(struct invocation *invocation, struct slice target, struct slice body,
                struct answer *ret_answer);
/* Removes what has that name under `path`, which ends with a slash. */
int client_delete(struct invocation *invocation, const char *path, const char *name);
/* Appends text to a target, percent-encoded. */
void target_encode(struct buffer *target, struct slice text);
/* Appends `path`, as asked of that node; NULL: of the one that is called. */
void target_at_node(struct buffer *target, const char *path, const char *node);
/* Appends where an object is, or where `name` is NULL all of that kind. */
void target_object(struct buffer *target, enum kind kind, const char *name);

#endif
