/* Sends configuration changes and prints their results. The server waits for the other
 * nodes to serve a change. That wait is shorter than --timeout, so that the response
 * arrives in time. */
#include "cli/core/submit.h"

#include "base/time.h"
#include "cli/core/output.h"

#include <stdio.h>

#define SHORT_WAIT_MS 250

int submit_check_options(const struct invocation *invocation)
{
    const char *wait = option_value(invocation, "--wait");
    const char *if_revision = option_value(invocation, "--if-revision");
    uint64_t revision;

    if (wait != NULL && strcmp(wait, "all") != 0 && strcmp(wait, "quorum") != 0 &&
        strcmp(wait, "region") != 0)
        return fail(GW_USAGE, "gwctl … --wait all",
                    "invalid --wait '%s': expected quorum, region or all", wait);
    if (if_revision != NULL && !slice_parse_u64(slice_from_string(if_revision), &revision))
        return fail(GW_USAGE, "gwctl cluster status, which shows the revision",
                    "invalid --if-revision '%s': expected a revision number", if_revision);
    return EXIT_OK;
}

void submit_add_query(struct submission *submission, const char *key, struct slice value)
{
    buffer_printf(&submission->target, "%c%s=", submission->has_query ? '&' : '?', key);
    target_encode(&submission->target, value);
    submission->has_query = true;
}

void submit_init(struct submission *submission, const struct invocation *invocation,
                 const char *method, struct slice path)
{
    const char *wait = option_value(invocation, "--wait");

    submit_init_waiting(submission, invocation, method, path,
                        wait != NULL && strcmp(wait, "quorum") != 0 ? wait : NULL);
}

void submit_init_waiting(struct submission *submission, const struct invocation *invocation,
                         const char *method, struct slice path, const char *wait_for)
{
    const char *if_revision = option_value(invocation, "--if-revision");
    char wait[24];

    memset(submission, 0, sizeof *submission);
    submission->invocation = invocation;
    submission->method = method;
    submission->wait_for = wait_for;
    buffer_init(&submission->target, 0);
    buffer_init(&submission->body, 0);
    buffer_append_slice(&submission->target, path);
    if (option_value(invocation, "--dry-run") != NULL)
        submit_add_query(submission, "dryRun", SLICE("true"));
    if (option_value(invocation, "--strict") != NULL)
        submit_add_query(submission, "strict", SLICE("true"));
    if (if_revision != NULL)
        submit_add_query(submission, "ifRevision", slice_from_string(if_revision));
    /* By default a commit is enough. The short wait only fills the "on N of M nodes"
     * line. */
    submission->wait_ms = wait_for != NULL ? invocation->timeout_ms / 5 * 4 : SHORT_WAIT_MS;
    snprintf(wait, sizeof wait, "%llu", (unsigned long long)submission->wait_ms);
    submit_add_query(submission, "wait", slice_from_string(wait));
    if (wait_for != NULL)
        submit_add_query(submission, "waitFor", slice_from_string(wait_for));
}

void submit_deinit(struct submission *submission)
{
    buffer_deinit(&submission->target);
    buffer_deinit(&submission->body);
}

void submit_emit_precondition(struct json_writer *writer, enum kind kind, const char *name,
                              struct slice revision)
{
    json_write_key(writer, "preconditions");
    json_write_array(writer);
    json_write_object(writer);
    json_write_key(writer, "kind");
    json_write_cstring(writer, kind_name(kind));
    json_write_key(writer, "name");
    json_write_cstring(writer, name);
    json_write_key(writer, "revision");
    json_write_string(writer, revision);
    json_write_object_end(writer);
    json_write_array_end(writer);
}

void submit_emit_object(struct json_writer *writer, enum kind kind, const char *name)
{
    json_write_object(writer);
    json_write_key(writer, "apiVersion");
    json_write_cstring(writer, GW_API_VERSION);
    json_write_key(writer, "kind");
    json_write_cstring(writer, kind_name(kind));
    json_write_key(writer, "metadata");
    json_write_object(writer);
    json_write_key(writer, "name");
    json_write_cstring(writer, name);
    json_write_object_end(writer);
}

enum result submit_send(struct submission *submission, struct admin_reply *ret_response,
                        int *ret_exit)
{
    struct client *client;
    struct error err = ERROR_NONE;
    uint64_t started_ms = time_monotonic_ms();
    struct admin_request request = {
        .method = submission->method,
        .target = buffer_slice(&submission->target),
        .body = buffer_slice(&submission->body),
        .if_match = submission->if_match,
        .request_id = option_value(submission->invocation, "--request-id"),
        .hold_ms = submission->wait_ms,
    };

    *ret_exit = client_open(submission->invocation, &client);
    if (*ret_exit != EXIT_OK)
        return GW_FAILED;
    enum result result = client_request_json(client, &request, ret_response, &err);
    if (result != GW_OK)
        *ret_exit = fail_error(
            &err,
            "gwctl cluster status; then run the command again with the same --request-id");
    else
        ret_response->elapsed_ms = time_monotonic_ms() - started_ms;
    client_close(client);
    return result;
}

static void print_objects(const struct invocation *invocation, const struct value *objects,
                          bool is_dry)
{
    for (const struct value *object = objects != NULL ? objects->first : NULL;
         object != NULL; object = object->next) {
        enum kind kind = kind_by_name(value_text(object, "kind"));
        struct slice name = value_text(object, "name"),
                     action = value_text(object, "action");
        if (kind == KIND_NONE)
            continue;
        if (invocation->output == OUTPUT_NAME)
            printf("%s/%.*s\n", kind_key(kind), SLICE_ARG(name));
        else if (!invocation->quiet)
            printf("%s/%.*s %.*s%s\n", kind_key(kind), SLICE_ARG(name), SLICE_ARG(action),
                   is_dry ? " (dry run)" : "");
    }
}

void submit_print_warnings(const struct invocation *invocation,
                           const struct admin_reply *response)
{
    struct diagnostics warnings;
    struct buffer text;

    if (invocation->quiet)
        return;
    diagnostics_init(&warnings);
    buffer_init(&text, 0);
    diagnostics_read(&warnings, value_get(response->root, "warnings"), true);
    diagnostics_print(&warnings, &text, NULL, NULL);
    fprintf(stderr, "%.*s", SLICE_ARG(buffer_slice(&text)));
    buffer_deinit(&text);
    diagnostics_deinit(&warnings);
}

/* A node of an older version ignores ?strict=true. */
static int check_strict(const struct submission *submission,
                        const struct admin_reply *response)
{
    const struct value *warnings = value_get(response->root, "warnings");

    if (option_value(submission->invocation, "--strict") == NULL || warnings == NULL ||
        warnings->count == 0)
        return EXIT_OK;
    return fail(
        GW_INVALID, "upgrade every node",
        "the leader does not support --strict, and accepted the change with warnings");
}

static void print_done(struct submission *submission, const struct admin_reply *response)
{
    const struct invocation *invocation = submission->invocation;
    const struct value *nodes = value_get(response->root, "nodes");
    struct slice revision = value_text(response->root, "revision");
    bool is_dry = slice_equal(value_text(response->root, "dryRun"), SLICE("true"));
    uint64_t wanted = 0, has;
    size_t served = 0;

    if (output_tree(invocation, response->root))
        return; /* with the warnings */
    if (submission->files != NULL) {
        diagnostics_read(&submission->files->diagnostics,
                         value_get(response->root, "warnings"), true);
        files_print_diagnostics(submission->files, invocation);
    } else {
        submit_print_warnings(invocation, response);
    }
    print_objects(invocation, value_get(response->root, "objects"), is_dry);
    if (invocation->output == OUTPUT_NAME || invocation->quiet)
        return;
    slice_parse_u64(revision, &wanted);
    for (const struct value *node = nodes != NULL ? nodes->first : NULL; node != NULL;
         node = node->next)
        served += slice_parse_u64(value_text(node, "revision"), &has) && has >= wanted;
    if (is_dry)
        printf("dry run against revision %.*s; nothing applied\n", SLICE_ARG(revision));
    else
        printf("revision %.*s, on %zu of %zu nodes in %llu ms\n", SLICE_ARG(revision),
               served, nodes != NULL ? nodes->count : 0,
               (unsigned long long)response->elapsed_ms);
}

/* Prints the server's errors at their positions in the files. */
static bool take_errors(struct submission *submission, const struct admin_reply *response)
{
    const struct value *errors = value_get(response->root, "errors");

    if (submission->files == NULL || errors == NULL || errors->count == 0 ||
        (submission->invocation->output == OUTPUT_JSON && response->status != 422))
        return false;
    diagnostics_read(&submission->files->diagnostics, errors, false);
    return files_print_diagnostics(submission->files, submission->invocation);
}

struct slice submit_describe_failure(struct buffer *out, const struct value *failure)
{
    const struct slice separator = SLICE("; next: ");
    const struct slice error = value_text(failure, "error");
    const size_t advice_at = slice_find(error, separator);
    struct slice cause = slice_sub(error, 0, advice_at);
    const bool is_bind = slice_equal(value_text(failure, "cause"), SLICE("bind"));

    /* The node's text repeats the address. */
    if (slice_starts_with(cause, SLICE("listen on ")) &&
        slice_find(cause, SLICE(": ")) != SIZE_MAX)
        cause = slice_from(cause, slice_find(cause, SLICE(": ")) + 2);
    buffer_printf(out, "Listener '%.*s' cannot %s '%.*s' on node '%.*s': %.*s",
                  SLICE_ARG(value_text(failure, "name")), is_bind ? "bind" : "serve",
                  SLICE_ARG(value_text(failure, "bind")),
                  SLICE_ARG(value_text(failure, "node")), SLICE_ARG(cause));
    return advice_at == SIZE_MAX ? SLICE("")
                                 : slice_from(error, advice_at + separator.size);
}

/* A bind failure is an error if the command was asked to wait. Other failures are warnings:
 * a certificate file, for example, may reach a node after the configuration does. */
static int report_failed_listeners(const struct submission *submission,
                                   const struct admin_reply *response)
{
    const struct value *failures = value_get(response->root, "failedListeners");
    struct buffer errors, line;
    struct slice advice = SLICE("");
    int exit_code = EXIT_OK;

    buffer_init(&errors, 0);
    buffer_init(&line, 0);
    for (const struct value *failure = failures != NULL ? failures->first : NULL;
         failure != NULL; failure = failure->next) {
        if (submission->wait_for != NULL &&
            slice_equal(value_text(failure, "cause"), SLICE("bind"))) {
            buffer_printf(&errors, "%s", exit_code == EXIT_OK ? "" : "; ");
            advice = submit_describe_failure(&errors, failure);
            exit_code = EXIT_ERROR;
        } else if (!failure_is_document()) {
            buffer_reset(&line);
            submit_describe_failure(&line, failure);
            fprintf(stderr, "warning: %.*s\n", SLICE_ARG(buffer_slice(&line)));
        }
    }
    if (exit_code != EXIT_OK) {
        fflush(stdout);
        fail(GW_FAILED, NULL,
             "%.*s (the change is stored, and binding is retried); next: %.*s",
             SLICE_ARG(buffer_slice(&errors)),
             SLICE_ARG(advice.size > 0 ? advice : SLICE("correct the Listener's bind")));
    }
    buffer_deinit(&errors);
    buffer_deinit(&line);
    return exit_code;
}

static void report_unusable_certificates(const struct admin_reply *response)
{
    const struct value *items = value_get(response->root, "unusableCertificates");

    if (items == NULL || failure_is_document())
        return;
    for (const struct value *item = items->first; item != NULL; item = item->next)
        fprintf(stderr,
                "warning: Listener '%.*s' serves without Certificate '%.*s' on node "
                "'%.*s': %.*s\n",
                SLICE_ARG(value_text(item, "listener")),
                SLICE_ARG(value_text(item, "name")), SLICE_ARG(value_text(item, "node")),
                SLICE_ARG(value_text(item, "error")));
}

int submit_report(struct submission *submission, struct admin_reply *response)
{
    int exit_code = EXIT_OK;

    if (response->status < 300) {
        print_done(submission, response);
        report_unusable_certificates(response);
        exit_code = report_failed_listeners(submission, response);
        if (exit_code == EXIT_OK)
            exit_code = check_strict(submission, response);
        if (exit_code == EXIT_OK && submission->wait_for != NULL &&
            response->laggards[0] != '\0')
            exit_code = fail(GW_TIMEOUT, "gwctl cluster members",
                             "the change is committed, but is not served yet by: %s",
                             response->laggards);
    } else if (take_errors(submission, response)) {
        exit_code = response->status == 409 || response->status == 412 ? EXIT_CONFLICT
                                                                       : EXIT_INVALID;
    } else {
        exit_code = response_fail(submission->invocation, response);
    }
    admin_reply_free(response);
    return exit_code;
}

int submit_run(struct submission *submission)
{
    struct admin_reply response;
    int exit_code;

    return submit_send(submission, &response, &exit_code) == GW_OK
               ? submit_report(submission, &response)
               : exit_code;
}
