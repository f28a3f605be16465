/* The admin API client: blocking HTTP/1.1 over a UNIX socket or TLS. One thread.
 *
 * Endpoints are tried in turn until one responds, and each but the last gets a share of the
 * timeout. A write carries an Idempotency-Key, so it is applied once even if it is retried
 * at another endpoint. A write with an unknown outcome is retried until the timeout. Writes
 * that nodes do not deduplicate are either idempotent (a role, a rotation) or harmless if
 * the response is lost (a token). */
#ifndef GW_CLI_CORE_CLIENT_H
#define GW_CLI_CORE_CLIENT_H

#include "cli/core/command.h"
#include "model/schema/kind.h"
#include "model/value/value.h"
#include "net/http/admin_request.h"

#include <stdio.h>

#define CLIENT_UNREACHABLE_ADVICE \
    "check the endpoint, and that gwd is running: gwctl -e unix:PATH …"

struct client;
struct context;

/* Resolves the endpoints and credentials. Returns an exit code, after printing any
 * error. */
int client_open(const struct invocation *invocation, struct client **ret_client);
void client_close(struct client *client);
/* Restricts the client to the endpoint at this index. Returns false if there is none. */
bool client_select_endpoint(struct client *client, size_t number);

/* Loads the invocation's context into `arena`. Sets *ret_why_not if there is none, or if
 * the endpoints belong to another cluster. Returns the exit code of the request that checks
 * this. */
int client_context(const struct invocation *invocation, struct arena *arena,
                   struct context *ret_context, struct error *ret_why_not);

/* Sends a request. Returns GW_OK if there is a response, whatever its status. */
enum result client_request(struct client *client, const struct admin_request *request,
                           struct admin_reply *ret_response, struct error *err);
/* Like client_request(), but fails if a successful response is not a JSON object. */
enum result client_request_json(struct client *client, const struct admin_request *request,
                                struct admin_reply *ret_response, struct error *err);
/* Like client_request(), for a streaming response. If the stream breaks or an endpoint is
 * temporarily unavailable, tries the next endpoint, each once, and rereads the request's
 * `after`. Returns GW_OK if the stream ended or was rejected. The next call starts at the
 * following endpoint. */
enum result client_follow(struct client *client, const struct admin_request *request,
                          struct admin_reply *ret_response, struct error *err);
/* Prints the problem document of an error response: as JSON with -o json, else as a message
 * with the next step. Returns the exit code. */
int response_fail(const struct invocation *invocation, const struct admin_reply *response);
/* The exit code that response_fail() returns. */
int response_exit_code(const struct admin_reply *response);
/* Prints the revision and age of a stale response on one line. Prints nothing for
 * others. */
void response_print_age(const struct admin_reply *response, FILE *out);

/* Opens a client, sends a GET and prints any error. On EXIT_OK the caller frees the
 * response. */
int client_get(const struct invocation *invocation, struct slice target,
               struct admin_reply *ret_response);
/* Like client_get(), for all objects of a kind (pages.h). Honours --stale. */
int client_list(const struct invocation *invocation, enum kind kind,
                struct admin_reply *ret_response);
/* Like client_get(), for a POST. */
int client_post(struct invocation *invocation, struct slice target, struct slice body,
                struct admin_reply *ret_response);
/* Sends a DELETE for `name` under `path`, which ends with a slash. Returns an exit code. */
int client_delete(struct invocation *invocation, const char *path, const char *name);
/* Appends text to a target, percent-encoded. */
void target_encode(struct buffer *target, struct slice text);
/* Appends `path` with ?node=, or without it if `node` is NULL. */
void target_at_node(struct buffer *target, const char *path, const char *node);
/* Appends the path of an object, or of its kind if `name` is NULL. */
void target_object(struct buffer *target, enum kind kind, const char *name);

#endif
