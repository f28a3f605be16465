/* Selects endpoints and credentials, and retries requests to the admin API. */
#include "cli/core/client.h"

#include "base/text.h"
#include "base/time.h"
#include "cli/core/context.h"
#include "cli/core/endpoints.h"
#include "cli/core/local_node.h"
#include "cli/core/output.h"
#include "cli/core/pages.h"
#include "cli/core/progress.h"
#include "pki/keyfile.h"
#include "pki/random.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define SHARE_LEAST_MS 3000 /* enough for a node to report that it has no quorum */
/* A node waits longer for the leader to commit a change of this size
 * (CONTROL_LONG_WAIT_MS). */
#define LARGE_BODY     (256u << 10)
#define LARGE_HOLD_MS  10000
#define TOKEN_FILE_MAX 4096

struct client {
    struct arena arena;
    struct slice endpoints[ENDPOINTS_MAX];
    size_t endpoint_count;
    size_t first; /* the endpoint that client_follow() tries next */
    struct tls_context *tls;
    struct slice token; /* empty: a certificate or the socket authenticates */
    /* Set if a context was named: a socket must then belong to this cluster. */
    struct slice cluster_id, context_name;
    uint64_t timeout_ms;
    bool verbose, retries_no_quorum;
};

static int load_tls(struct client *client, const struct context *context)
{
    X509 *certificate = NULL;
    EVP_PKEY *key = NULL;
    struct error err = ERROR_NONE;

    if (!certificate_is_pem(context->ca))
        error_set(&err, GW_MALFORMED, "invalid ca: expected certificates in PEM");
    else if (client->token.size > 0 ||
             (certificate_from_pem(context->certificate, &certificate, &err) == GW_OK &&
              key_from_pem(context->key, &key, &err) == GW_OK)) {
        char *cluster_id = arena_string(&client->arena, context->cluster_id);
        tls_context_admin_client(&(struct tls_self){.certificate = certificate,
                                                    .key = key,
                                                    .ca_bundle = context->ca,
                                                    .cluster_id = cluster_id},
                                 &client->tls, &err);
    }
    certificate_free(certificate);
    key_free(key);
    if (err.code != GW_OK) {
        error_wrap(&err, "context '%.*s'", SLICE_ARG(context->name));
        return fail_error(&err, "gwctl context import DATA_DIR/admin.yaml");
    }
    return EXIT_OK;
}

/* Loads the token from GWCTL_TOKEN_FILE, or else from the context. */
static enum result load_token(struct client *client, const struct context *context,
                              struct error *err)
{
    const char *path = getenv("GWCTL_TOKEN_FILE");
    struct buffer text;

    client->token = context->token;
    if (path == NULL || path[0] == '\0')
        return GW_OK;
    buffer_init(&text, 0);
    if (keyfile_read_text(path, TOKEN_FILE_MAX, &text, err) == GW_OK)
        client->token = arena_copy(&client->arena, text_trim(buffer_slice(&text)));
    if (err->code == GW_OK &&
        (client->token.size == 0 || slice_find_byte(client->token, '\n') != SIZE_MAX))
        error_set(err, GW_MALFORMED,
                  "invalid GWCTL_TOKEN_FILE '%s': expected exactly one token", path);
    buffer_wipe(&text);
    return err->code;
}

/* A readiness probe reports the present state, and a stale read needs no leader. */
static struct local_node_wait local_wait(const struct invocation *invocation)
{
    const bool is_probe = strcmp(invocation->command->words, "ready") == 0 &&
                          option_value(invocation, "--wait") == NULL;

    return (struct local_node_wait){.limit_ms = is_probe ? 0 : invocation->timeout_ms,
                                    .needs_leader = !invocation->stale};
}

int client_open(const struct invocation *invocation, struct client **ret_client)
{
    struct client *client = calloc(1, sizeof *client);
    struct context context = {0};
    struct error err = ERROR_NONE;
    bool has_context;
    int exit_code = EXIT_OK;

    if (client == NULL)
        return fail(GW_NO_MEMORY, NULL, "out of memory");
    arena_init(&client->arena, 0, 0);
    client->timeout_ms = invocation->timeout_ms;
    client->verbose = invocation->verbose;
    client->retries_no_quorum = invocation->retries_no_quorum;
    has_context =
        context_load(invocation->context, &client->arena, &context, &err) == GW_OK;
    /* A current context that cannot be read must not send the command to the local node. */
    const bool is_socket =
        slice_starts_with(slice_from_string(invocation->endpoints), SLICE("unix:"));
    if (!has_context &&
        (invocation->context != NULL || (err.code != GW_NOT_FOUND && !is_socket))) {
        exit_code = fail_error(&err, "gwctl context list");
        goto fail;
    }
    err = ERROR_NONE;
    if (invocation->context != NULL) {
        client->cluster_id = context.cluster_id;
        client->context_name = context.name;
    }

    struct slice rest = invocation->endpoints != NULL && invocation->endpoints[0] != '\0'
                            ? slice_from_string(invocation->endpoints)
                        : has_context ? context.endpoints
                                      : SLICE("");
    if (endpoints_check_no_password(rest, &err) != GW_OK) {
        exit_code = fail_error(&err, NULL);
        goto fail;
    }
    if (rest.size == 0) {
        if (local_node_find(&client->arena, local_wait(invocation), &client->endpoints[0],
                            &err) != GW_OK) {
            exit_code = fail_error(&err, NULL);
            goto fail;
        }
        client->endpoint_count = 1;
    }
    struct slice endpoint;
    while (rest.size > 0 && slice_next(&rest, ',', &endpoint)) {
        endpoint = slice_trim(endpoint);
        bool is_https = slice_starts_with(endpoint, SLICE("https://"));
        if (!is_https && !slice_starts_with(endpoint, SLICE("unix:"))) {
            exit_code =
                fail(GW_USAGE, "gwctl -e unix:PATH … or -e https://HOST:PORT …",
                     "invalid endpoint '%.*s': expected unix:PATH or https://HOST:PORT",
                     SLICE_ARG(endpoint));
            goto fail;
        }
        if (is_https && !has_context) {
            exit_code = fail(GW_UNAUTHORISED, "gwctl context import DATA_DIR/admin.yaml",
                             "no credentials for '%.*s'", SLICE_ARG(endpoint));
            goto fail;
        }
        if (is_https && client->tls == NULL) {
            if (load_token(client, &context, &err) != GW_OK) {
                exit_code = fail_error(&err, "gwctl admins create NAME --role ROLE");
                goto fail;
            }
            exit_code = load_tls(client, &context);
            if (exit_code != EXIT_OK)
                goto fail;
        }
        if (client->endpoint_count == ENDPOINTS_MAX) {
            exit_code = fail(GW_USAGE, NULL, "more than %d endpoints", ENDPOINTS_MAX);
            goto fail;
        }
        client->endpoints[client->endpoint_count++] = endpoint;
    }
    *ret_client = client;
    return EXIT_OK;

fail:
    client_close(client);
    return exit_code;
}

bool client_select_endpoint(struct client *client, size_t number)
{
    if (number >= client->endpoint_count)
        return false;
    client->endpoints[0] = client->endpoints[number];
    client->endpoint_count = 1;
    client->first = 0;
    return true;
}

void client_close(struct client *client)
{
    if (client == NULL)
        return;
    tls_context_unref(client->tls);
    arena_deinit(&client->arena);
    free(client);
}

void target_encode(struct buffer *target, struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        unsigned char c = (unsigned char)text.data[i];
        bool is_plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                        (c >= '0' && c <= '9') || c == '-' || c == '.' || c == '_' ||
                        c == '~';
        if (is_plain)
            buffer_append_byte(target, (char)c);
        else
            buffer_printf(target, "%%%02X", c);
    }
}

void target_at_node(struct buffer *target, const char *path, const char *node)
{
    buffer_printf(target, "%s%s", path, node == NULL ? "" : "?node=");
    if (node != NULL)
        target_encode(target, slice_from_string(node));
}

void target_object(struct buffer *target, enum kind kind, const char *name)
{
    buffer_printf(target, "/v1/resources/%s", kind_key(kind));
    if (name == NULL)
        return;
    buffer_append_byte(target, '/');
    target_encode(target, slice_from_string(name));
}

static bool is_outcome_unknown(const struct admin_reply *response)
{
    if (response->status != 504)
        return false;
    return slice_find(buffer_slice(&response->body), SLICE("outcome_unknown")) != SIZE_MAX;
}

/* Returns the deadlines for the next of `left` endpoints. An endpoint that accepts the
 * request and never responds must leave time for the others. Each gets an equal share of
 * the remaining time, but at least SHARE_LEAST_MS or half of that time, whichever is
 * less. */
static struct admin_request_deadlines next_deadlines(const struct admin_request *request,
                                                     uint64_t now_ms, uint64_t deadline_ms,
                                                     size_t left)
{
    uint64_t rest_ms = deadline_ms > now_ms ? deadline_ms - now_ms : 0;
    uint64_t fair_ms = rest_ms / left,
             least_ms = rest_ms / 2 < SHARE_LEAST_MS ? rest_ms / 2 : SHARE_LEAST_MS;
    uint64_t share_ms = left == 1 ? rest_ms : fair_ms > least_ms ? fair_ms : least_ms;
    uint64_t hold_ms =
        request->hold_ms + (request->body.size > LARGE_BODY ? (uint64_t)LARGE_HOLD_MS : 0);

    return (struct admin_request_deadlines){
        .connected_ms = now_ms + share_ms,
        .begun_ms = now_ms + (hold_ms < rest_ms - share_ms ? share_ms + hold_ms : rest_ms),
        .whole_ms = now_ms + rest_ms};
}

static struct admin_request add_token(const struct client *client,
                                      const struct admin_request *request)
{
    struct admin_request with_token = *request;

    with_token.token = client->token;
    return with_token;
}

/* Over TLS the handshake checks the cluster. A socket has no such check. */
static enum result check_cluster(const struct client *client, struct slice endpoint,
                                 const struct admin_request_deadlines *deadlines,
                                 struct error *err)
{
    const struct admin_request request = {.method = "GET",
                                          .target = SLICE("/v1/cluster/status")};
    struct admin_reply status;
    bool was_sent;

    if (client->cluster_id.size == 0 || !slice_starts_with(endpoint, SLICE("unix:")))
        return GW_OK;
    admin_reply_init(&status);
    enum result result = admin_request_run(&request, endpoint, NULL, NULL, deadlines,
                                           &status, &was_sent, err);
    if (result == GW_OK) {
        const struct slice id = value_text(
            json_read(&status.arena, buffer_slice(&status.body), err), "clusterId");
        if (!slice_equal(id, client->cluster_id))
            result =
                error_set(err, GW_USAGE,
                          "'%.*s' belongs to cluster '%.*s', but context '%.*s' is for "
                          "cluster '%.*s'; next: give only the endpoint or only the "
                          "context, and check GWCTL_ENDPOINTS and GWCTL_CONTEXT",
                          SLICE_ARG(endpoint), SLICE_ARG(id),
                          SLICE_ARG(client->context_name), SLICE_ARG(client->cluster_id));
    }
    admin_reply_free(&status);
    return result;
}

static enum result try_endpoint(const struct client *client,
                                const struct admin_request *request, struct slice endpoint,
                                const char *request_id,
                                const struct admin_request_deadlines *deadlines,
                                struct admin_reply *response, bool *ret_was_sent,
                                struct error *err)
{
    const enum result result = check_cluster(client, endpoint, deadlines, err);

    *ret_was_sent = false;
    return result != GW_OK ? result
                           : admin_request_run(request, endpoint, client->tls, request_id,
                                               deadlines, response, ret_was_sent, err);
}

int client_context(const struct invocation *invocation, struct arena *arena,
                   struct context *ret_context, struct error *ret_why_not)
{
    struct admin_reply status;

    if (context_load(invocation->context, arena, ret_context, ret_why_not) != GW_OK ||
        invocation->endpoints == NULL)
        return EXIT_OK;
    const int exit_code = client_get(invocation, SLICE("/v1/cluster/status"), &status);
    if (exit_code != EXIT_OK)
        return exit_code;
    const struct slice id = value_text(status.root, "clusterId");
    if (!slice_equal(id, ret_context->cluster_id))
        error_set(ret_why_not, GW_USAGE,
                  "the current context '%.*s' is for cluster '%.*s', but '%s' belongs to "
                  "cluster '%.*s'",
                  SLICE_ARG(ret_context->name), SLICE_ARG(ret_context->cluster_id),
                  invocation->endpoints, SLICE_ARG(id));
    admin_reply_free(&status);
    return EXIT_OK;
}

/* Frees the response. */
static enum result reject_body(const struct admin_request *request,
                               struct admin_reply *response, const char *cause,
                               struct error *err)
{
    admin_reply_free(response);
    return error_set(
        err, GW_FAILED, "cannot read the response%s: %s",
        strcmp(request->method, "GET") == 0 ? "" : ", although it reports success", cause);
}

/* A body need not be JSON, but one that starts as JSON must be complete. */
static enum result parse_body(const struct admin_request *request,
                              struct admin_reply *response, struct error *err)
{
    const struct slice body = buffer_slice(&response->body);
    struct error cause = ERROR_NONE;

    response->root = json_read(&response->arena, body, &cause);
    if (response->root == NULL && response->status < 300 &&
        slice_starts_with(body, SLICE("{")))
        return reject_body(request, response, cause.text, err);
    return GW_OK;
}

/* Tries the endpoints in turn. `request_id` is NULL for a read. */
static enum result try_endpoints(struct client *client, const struct admin_request *request,
                                 const char *request_id, uint64_t deadline_ms,
                                 struct admin_reply *ret_response, struct error *err)
{
    bool may_have_run = false;

    for (;;) {
        for (size_t i = 0; i < client->endpoint_count; i++) {
            const struct admin_request_deadlines deadlines = next_deadlines(
                request, time_monotonic_ms(), deadline_ms, client->endpoint_count - i);
            bool was_sent;
            err->code = GW_OK;
            admin_reply_init(ret_response);
            ret_response->taker = request->taker;
            enum result result =
                try_endpoint(client, request, client->endpoints[i], request_id, &deadlines,
                             ret_response, &was_sent, err);
            progress_clear(); /* the body callback may have shown progress */
            if (client->verbose)
                fprintf(stderr, "gwctl: %s %.*s at %.*s: %s\n", request->method,
                        SLICE_ARG(request->target), SLICE_ARG(client->endpoints[i]),
                        result == GW_OK ? "answered" : err->text);
            if (result == GW_OK && !is_outcome_unknown(ret_response))
                return parse_body(request, ret_response, err);
            may_have_run = may_have_run || (was_sent && request_id != NULL);
            admin_reply_free(ret_response);
        }
        /* Fail at once if nothing was sent. If a write was sent without a response, retry
         * it under the same request id. */
        if (!may_have_run || time_monotonic_ms() + 100 >= deadline_ms)
            break;
        progress_pause(100 * 1000, "no response yet: retrying");
    }
    if (may_have_run)
        return error_set(
            err, GW_UNKNOWN_OUTCOME,
            "no response within %llu ms: the outcome is unknown (request id %s)",
            (unsigned long long)client->timeout_ms, request_id);
    return err->code;
}

static bool is_no_quorum(const struct admin_reply *response)
{
    return response->status == 503 &&
           result_from_name(value_text(response->root, "code")) == GW_NO_QUORUM;
}

enum result client_request(struct client *client, const struct admin_request *original,
                           struct admin_reply *ret_response, struct error *err)
{
    const struct admin_request request = add_token(client, original);
    const uint64_t deadline_ms = time_monotonic_ms() + client->timeout_ms;
    const bool is_write =
        strcmp(request.method, "GET") != 0 && strcmp(request.method, "HEAD") != 0;
    const char *request_id = is_write ? request.request_id : NULL;
    char random_id[40] = "";

    if (is_write && request_id == NULL) {
        uint8_t bytes[16];
        random_bytes(bytes, sizeof bytes);
        slice_to_hex(slice_of(bytes, sizeof bytes), random_id);
        request_id = random_id;
    }
    for (;;) {
        const enum result result =
            try_endpoints(client, &request, request_id, deadline_ms, ret_response, err);
        /* The last attempt gets enough time to report the missing quorum. */
        if (result != GW_OK || !client->retries_no_quorum || !is_no_quorum(ret_response) ||
            time_monotonic_ms() + 2 * (uint64_t)SHARE_LEAST_MS >= deadline_ms)
            return result;
        admin_reply_free(ret_response);
        progress_pause(200 * 1000, "no quorum: retrying");
    }
}

enum result client_request_json(struct client *client, const struct admin_request *request,
                                struct admin_reply *ret_response, struct error *err)
{
    const enum result result = client_request(client, request, ret_response, err);

    if (result == GW_OK && ret_response->status < 300 &&
        (ret_response->root == NULL || ret_response->root->type != VALUE_MAP))
        return reject_body(request, ret_response, "expected a JSON object", err);
    return result;
}

/* Another node may not have this one's problem: overload, no leader or a shutdown. */
static bool should_try_next(const struct admin_reply *response)
{
    return response->status == 429 || response->status >= 500;
}

enum result client_follow(struct client *client, const struct admin_request *original,
                          struct admin_reply *ret_response, struct error *err)
{
    const struct admin_request with_token = add_token(client, original),
                               *request = &with_token;

    for (size_t i = 0; i < client->endpoint_count; i++) {
        struct slice endpoint = client->endpoints[client->first];
        const uint64_t by_ms = time_monotonic_ms() + client->timeout_ms;
        const struct admin_request_deadlines deadlines = {by_ms, by_ms, by_ms};
        bool was_sent;
        *err = ERROR_NONE;
        admin_reply_init(ret_response);
        ret_response->taker = request->taker;
        enum result result = try_endpoint(client, request, endpoint, NULL, &deadlines,
                                          ret_response, &was_sent, err);
        progress_clear(); /* the body callback may have shown progress */
        if (client->verbose)
            fprintf(stderr, "gwctl: %s %.*s at %.*s: %s\n", request->method,
                    SLICE_ARG(request->target), SLICE_ARG(endpoint),
                    result == GW_OK ? "ended" : err->text);
        client->first = (client->first + 1) % client->endpoint_count;
        if (result == GW_OK &&
            (i + 1 == client->endpoint_count || !should_try_next(ret_response))) {
            struct error ignored = ERROR_NONE;
            ret_response->root = json_read(&ret_response->arena,
                                           buffer_slice(&ret_response->body), &ignored);
            return GW_OK;
        }
        bool is_refused = ret_response->is_refused;
        admin_reply_free(ret_response);
        if (is_refused)
            break;
    }
    return err->code;
}

static int send_checked(const struct invocation *invocation,
                        const struct admin_request *request, const char *next,
                        struct admin_reply *ret_response)
{
    struct client *client;
    struct error err = ERROR_NONE;
    int exit_code = client_open(invocation, &client);

    if (exit_code != EXIT_OK)
        return exit_code;
    if (client_request_json(client, request, ret_response, &err) != GW_OK) {
        exit_code = fail_error(&err, next);
    } else if (ret_response->status >= 300) {
        exit_code = response_fail(invocation, ret_response);
        admin_reply_free(ret_response);
    }
    client_close(client);
    return exit_code;
}

int client_get(const struct invocation *invocation, struct slice target,
               struct admin_reply *ret_response)
{
    return send_checked(invocation,
                        &(struct admin_request){.method = "GET", .target = target},
                        CLIENT_UNREACHABLE_ADVICE, ret_response);
}

int client_list(const struct invocation *invocation, enum kind kind,
                struct admin_reply *ret_response)
{
    return pages_collect(invocation, &(struct pages_query){.kind = kind}, ret_response);
}

int client_post(struct invocation *invocation, struct slice target, struct slice body,
                struct admin_reply *ret_response)
{
    return send_checked(
        invocation,
        &(struct admin_request){.method = "POST", .target = target, .body = body},
        "gwctl cluster status", ret_response);
}

int client_delete(struct invocation *invocation, const char *path, const char *name)
{
    struct buffer target;
    struct admin_reply response;

    buffer_init(&target, 0);
    buffer_append_slice(&target, slice_from_string(path));
    target_encode(&target, slice_from_string(name));
    int exit_code = send_checked(
        invocation,
        &(struct admin_request){.method = "DELETE", .target = buffer_slice(&target)},
        "gwctl cluster status", &response);
    buffer_deinit(&target);
    if (exit_code == EXIT_OK)
        admin_reply_free(&response);
    return exit_code;
}

void response_print_age(const struct admin_reply *response, FILE *out)
{
    char age[24];

    if (!slice_equal(value_text(response->root, "stale"), SLICE("true")))
        return;
    output_lag(response->lag, age);
    fprintf(out, "stale: revision %.*s, age %s\n",
            SLICE_ARG(value_text(response->root, "revision")), age);
}
