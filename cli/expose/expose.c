/* gwctl expose: routes a host to upstreams.
 *
 * It reads the resources, edits them (expose_plan.h) and applies them on condition that
 * they have not changed since. A bind failure shows only after the commit, on the nodes, so
 * a second transaction then removes what the first one created. Clients cache a 308, so a
 * change that redirects or moves requests opens its Listeners in an earlier transaction. */
#include "cli/core/internal_root.h"
#include "cli/core/output.h"
#include "cli/core/submit.h"
#include "cli/expose/expose_curl.h"
#include "model/catalog/resource.h"
#include "model/formats/units.h"

#include <stdio.h>

#define TRIES_MAX 16

static bool is_dry_run(const struct invocation *invocation)
{
    return option_value(invocation, "--dry-run") != NULL;
}

/* Returns the items of GET /v1/listeners, or NULL: older nodes do not have that route. The
 * stored bind addresses are used then. */
static const struct value *fetch_node_listeners(const struct invocation *invocation,
                                                struct draft *draft)
{
    const struct admin_request request = {.method = "GET",
                                          .target = SLICE("/v1/listeners")};
    const struct value *items = NULL;
    struct error err = ERROR_NONE;
    struct client *client;
    struct admin_reply response;

    if (client_open(invocation, &client) != EXIT_OK)
        return NULL;
    if (client_request(client, &request, &response, &err) == GW_OK) {
        if (response.status == 200 && value_get(response.root, "items") != NULL)
            items = draft_copy(draft, value_get(response.root, "items"));
        admin_reply_free(&response);
    }
    client_close(client);
    return items;
}

int expose_load(const struct invocation *invocation, struct draft *draft)
{
    static const enum kind kinds[] = {KIND_LISTENER, KIND_ROUTE, KIND_SERVICE,
                                      KIND_CERTIFICATE};

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        int exit_code = draft_load(draft, invocation, kinds[i]);
        if (exit_code != EXIT_OK)
            return exit_code;
    }
    return EXIT_OK;
}

/* Opens a request body that applies only if its resources are unchanged since
 * `revision`. */
static void begin_request(struct submission *submission, struct json_writer *writer,
                          const struct invocation *invocation, struct slice revision,
                          const char *message)
{
    submit_init_waiting(submission, invocation, "POST", SLICE("/v1/apply"), "all");
    submit_add_query(submission, "ifRevision", revision);
    json_writer_init(writer, &submission->body, false);
    json_write_object(writer);
    if (message != NULL)
        json_write_text(writer, "message", slice_from_string(message));
}

static bool has_created(const struct value *actions)
{
    draft_each (actions, object)
        if (slice_equal(value_text(object, "action"), SLICE("created")))
            return true;
    return false;
}

static bool undo(const struct invocation *invocation, const struct draft *draft,
                 struct slice revision, const struct value *actions)
{
    struct admin_reply response;
    struct submission submission;
    struct json_writer writer;
    int exit_code;
    bool is_undone = false;

    begin_request(&submission, &writer, invocation, revision,
                  "undo expose: the change could not be completed");
    draft_emit_undo(draft, actions, &writer);
    json_write_object_end(&writer);
    if (submit_send(&submission, &response, &exit_code) == GW_OK) {
        is_undone = response.status < 300;
        if (!is_undone)
            response_fail(invocation, &response);
        admin_reply_free(&response);
    }
    submit_deinit(&submission);
    return is_undone;
}

/* Reports the failed Listeners, and undoes a change that created resources. A change that
 * only updated resources is kept, because their Listener had failed before this command. */
static int fail_listeners(const struct invocation *invocation,
                          const struct expose_plan *plan, const struct admin_reply *applied,
                          const char *outcome_without_undo)
{
    const struct value *actions = value_get(applied->root, "objects");
    const struct value *failures = value_get(applied->root, "failedListeners");
    const char *outcome =
        !has_created(actions) ? outcome_without_undo
        : undo(invocation, plan->draft, value_text(applied->root, "revision"), actions)
            ? "nothing was changed"
            : "undoing the change failed: "
              "see gwctl history";
    const char *next = "see the log of that node";
    struct buffer text;

    buffer_init(&text, 0);
    draft_each (failures, failure) {
        buffer_printf(&text, "%s", failure == failures->first ? "" : "; ");
        submit_describe_failure(&text, failure);
    }
    draft_each (failures, failure) {
        if (!slice_equal(value_text(failure, "cause"), SLICE("bind")))
            continue;
        if (slice_find(value_text(failure, "error"), SLICE("does not have the address")) !=
            SIZE_MAX) {
            next = "give an IP address that the node has, or :PORT for all its addresses";
            break;
        }
        if (slice_equal(value_text(failure, "name"), plan->listener)) {
            next = plan->plain_listener.size > 0
                       ? "choose free ports above 1023, as in --listen :8443 --http-listen "
                         ":8080"
                       : "choose a free port above 1023 with --listen :PORT";
            break;
        }
        next = "choose a free port above 1023 with --http-listen :PORT, or pass "
               "--http-listen none";
    }
    int exit_code = fail(GW_FAILED, NULL, "%.*s (%s); next: %s",
                         SLICE_ARG(buffer_slice(&text)), outcome, next);
    buffer_deinit(&text);
    return exit_code;
}

static struct slice listener_address(const struct invocation *invocation,
                                     const struct expose_plan *plan)
{
    char address[128];

    draft_each (fetch_node_listeners(invocation, plan->draft), item)
        if (slice_equal(value_text(item, "name"), plan->listener))
            return value_text(item, "address");
    host_port_outside(
        value_text(draft_edit(plan->draft, KIND_LISTENER, plan->listener), "bind"),
        SLICE("127.0.0.1:1"), address, sizeof address);
    return arena_copy(&plan->draft->arena, slice_from_string(address));
}

/* Frees the response. */
static int report_dry_run(struct submission *submission, const struct expose_plan *plan,
                          struct admin_reply *response)
{
    if (submission->invocation->output != OUTPUT_YAML) {
        value_set(response->root, SLICE("resources"), plan->draft->edited);
        return submit_report(submission, response);
    }
    draft_each (plan->draft->edited, document) {
        if (document != plan->draft->edited->first)
            printf("---\n");
        output_yaml(document);
    }
    admin_reply_free(response);
    return EXIT_OK;
}

/* Frees the response. */
static int report_applied(struct submission *submission, const struct expose_plan *plan,
                          struct admin_reply *response)
{
    const struct invocation *invocation = submission->invocation;
    struct buffer root_path;

    buffer_init(&root_path, 0);
    const int root_exit_code =
        plan->uses_internal_ca ? internal_root_save(invocation, &root_path) : EXIT_OK;
    const struct expose_curl curl = expose_curl_make(
        plan, listener_address(invocation, plan), buffer_slice(&root_path));
    buffer_deinit(&root_path);
    draft_set_text(plan->draft, response->root, "url", curl.url);
    draft_set_text(plan->draft, response->root, "curl", curl.command);
    const int exit_code = submit_report(submission, response);
    if (exit_code != EXIT_OK || root_exit_code != EXIT_OK)
        return exit_code != EXIT_OK ? exit_code : root_exit_code;
    if (invocation->output == OUTPUT_TABLE || invocation->output == OUTPUT_WIDE)
        printf("%s%.*s\n", invocation->quiet ? "" : "Try it:\n", SLICE_ARG(curl.command));
    return EXIT_OK;
}

/* Frees the response. */
static int report(struct submission *submission, const struct expose_plan *plan,
                  struct admin_reply *response)
{
    if (response->status >= 300 || response->root == NULL)
        return submit_report(submission, response);
    if (draft_first(value_get(response->root, "failedListeners")) != NULL) {
        const int exit_code =
            fail_listeners(submission->invocation, plan, response, "the change is stored");
        admin_reply_free(response);
        return exit_code;
    }
    submit_print_warnings(submission->invocation, response);
    if (plan->warnings.size > 0)
        fprintf(stderr, "%.*s", SLICE_ARG(plan->warnings));
    return is_dry_run(submission->invocation) ? report_dry_run(submission, plan, response)
                                              : report_applied(submission, plan, response);
}

/* What the transactions that open Listeners have changed. It outlives a retry. */
struct opened {
    struct draft memory;
    struct value *actions; /* like "objects" of a response, without unchanged resources */
    struct slice revision;
    bool is_settled; /* already undone, or the main transaction may have been committed */
};

static struct value *find_action(const struct value *actions, const struct value *like)
{
    draft_each (actions, action)
        if (slice_equal(value_text(action, "kind"), value_text(like, "kind")) &&
            slice_equal(value_text(action, "name"), value_text(like, "name")))
            return action;
    return NULL;
}

/* Makes a response describe the whole command, including its earlier transactions. */
static void merge_actions(struct opened *opened, struct admin_reply *response)
{
    struct value *actions = value_get(response->root, "objects");

    draft_each (actions == NULL ? NULL : opened->actions, earlier) {
        struct value *action = find_action(actions, earlier);
        if (action == NULL)
            value_append(actions, draft_copy(&opened->memory, earlier));
        else
            draft_set_text(&opened->memory, action, "action",
                           value_text(earlier, "action"));
    }
}

/* Returns the documents that open the plan's Listeners and move no request: new Listeners
 * without redirects, and the Certificates that they need. Other resources are included as
 * stored, so that the revision is checked for them and a failed Listener is reported. */
static struct value *opening_documents(const struct expose_plan *plan)
{
    struct draft *draft = plan->draft;
    struct value *documents = draft_new(draft, VALUE_LIST);
    const bool is_new = draft_stored(draft, KIND_LISTENER, plan->listener) == NULL;

    draft_each (draft->edited, document) {
        const enum kind kind = kind_by_name(value_text(document, "kind"));
        const struct value *stored = draft_stored(draft, kind, draft_name(document));
        if ((kind == KIND_LISTENER && stored == NULL) ||
            (kind == KIND_CERTIFICATE && is_new)) {
            struct value *copy = draft_copy(draft, document);
            draft_remove(draft_spec(copy), value_get(draft_spec(copy), "httpsRedirects"));
            value_append(documents, copy);
        } else if (stored != NULL) {
            value_append(documents, draft_copy(draft, stored));
        }
    }
    return documents;
}

/* Frees the response. */
static int record_opened(struct submission *submission, const struct expose_plan *plan,
                         struct opened *opened, struct admin_reply *response)
{
    int exit_code = EXIT_OK;

    opened->revision =
        arena_copy(&opened->memory.arena, value_text(response->root, "revision"));
    plan->draft->revision = opened->revision;
    draft_each (value_get(response->root, "objects"), action)
        if (!slice_equal(value_text(action, "action"), SLICE("unchanged")) &&
            find_action(opened->actions, action) == NULL)
            value_append(opened->actions, draft_copy(&opened->memory, action));
    if (draft_first(value_get(response->root, "failedListeners")) != NULL) {
        opened->is_settled = true;
        exit_code =
            fail_listeners(submission->invocation, plan, response, "nothing was changed");
    } else if (response->laggards[0] != '\0' && has_created(opened->actions)) {
        exit_code = fail(GW_TIMEOUT, "gwctl cluster members",
                         "no Route was changed, because these nodes have not opened the "
                         "new Listeners yet: %s",
                         response->laggards);
    }
    admin_reply_free(response);
    return exit_code;
}

static int apply(const struct invocation *invocation, const struct expose_plan *plan,
                 struct opened *opened, bool is_opening, bool may_retry,
                 bool *ret_should_retry)
{
    struct admin_reply response;
    struct submission submission;
    struct json_writer writer;
    int exit_code;

    begin_request(&submission, &writer, invocation, plan->draft->revision,
                  is_opening ? "expose: open Listeners"
                             : option_value(invocation, "--message"));
    json_write_key(&writer, "objects");
    value_emit(&writer, is_opening ? opening_documents(plan) : plan->draft->edited);
    json_write_object_end(&writer);
    if (submit_send(&submission, &response, &exit_code) != GW_OK) {
        opened->is_settled = true;
    } else if (may_retry && (response.status == 409 || response.status == 412)) {
        *ret_should_retry = true;
        admin_reply_free(&response);
    } else if (is_opening && response.status < 300) {
        exit_code = record_opened(&submission, plan, opened, &response);
    } else {
        opened->is_settled = response.status < 400 || response.status >= 500;
        if (response.status < 300)
            merge_actions(opened, &response);
        exit_code = report(&submission, plan, &response);
    }
    submit_deinit(&submission);
    return exit_code;
}

static int execute_plan(const struct invocation *invocation, const struct expose_plan *plan,
                        struct opened *opened, bool may_retry, bool *ret_should_retry)
{
    expose_mark_listeners(plan->draft, is_dry_run(invocation));
    if (plan->moves_requests && !is_dry_run(invocation)) {
        const int exit_code =
            apply(invocation, plan, opened, true, may_retry, ret_should_retry);
        if (exit_code != EXIT_OK || *ret_should_retry)
            return exit_code;
    }
    return apply(invocation, plan, opened, false, may_retry, ret_should_retry);
}

static int run_expose(struct invocation *invocation)
{
    struct error err = ERROR_NONE;
    struct expose_args args;
    struct arena arena;
    int exit_code = EXIT_OK;

    arena_init(&arena, 0, 0);
    if (expose_args_parse(&arena, invocation, &args, &err) != GW_OK)
        exit_code = fail_error(&err, "gwctl expose --help");
    struct opened opened = {.revision = SLICE("")};
    draft_init(&opened.memory);
    opened.actions = draft_new(&opened.memory, VALUE_LIST);
    bool should_try = exit_code == EXIT_OK;
    for (int try = 1; should_try; try++) {
        struct draft draft;
        struct expose_plan plan = {.args = &args, .draft = &draft};
        should_try = false;
        draft_init(&draft);
        exit_code = expose_load(invocation, &draft);
        if (exit_code == EXIT_OK)
            plan.node_listeners = fetch_node_listeners(invocation, &draft);
        if (exit_code == EXIT_OK && expose_plan_make(&plan, &err) != GW_OK)
            exit_code = fail_error(&err, NULL);
        if (exit_code == EXIT_OK)
            exit_code =
                execute_plan(invocation, &plan, &opened, try < TRIES_MAX, &should_try);
        if (!opened.is_settled && !should_try && has_created(opened.actions))
            undo(invocation, &draft, opened.revision, opened.actions);
        draft_deinit(&draft);
    }
    draft_deinit(&opened.memory);
    arena_deinit(&arena);
    return exit_code;
}

static const struct option expose_options[] = {
    {"--listen", 0, "ADDR", "Listen on this address (default: :80, or :443 with TLS)."},
    {"--tls", 0, "MODE", "Serve with none or internal (default: as before; none if new)."},
    {"--http-listen", 0, "ADDR",
     "Redirect plain HTTP from here if TLS is on, or none (default: :80)."},
    {"--strip-prefix", 0, NULL, "Remove PREFIX from the path that is sent upstream."},
    {"--region", 0, "REGION", "Place the upstreams in this Region."},
    {"--dry-run", 0, NULL, "Change nothing; with -o yaml, print the resources."},
    {"--message", 'm', "TEXT", "Record this message in the history."},
    {0},
};

static const struct command commands[] = {
    {.words = "expose",
     .arguments = "HOST[/PREFIX] UPSTREAM…",
     .min_arguments = 2,
     .max_arguments = COMMAND_ARGUMENTS_ANY,
     .summary = "Route a host to upstreams, without YAML.",
     .options = expose_options,
     .run = run_expose},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CONFIG, 30);
