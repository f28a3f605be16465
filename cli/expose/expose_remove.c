/* gwctl unexpose: removes what `gwctl expose` created for a host, in one transaction. */
#include "cli/core/submit.h"
#include "cli/expose/expose_plan.h"
#include "model/catalog/resource.h"

#include <stdio.h>

static void add_deletion(struct draft *draft, struct value *deletions, enum kind kind,
                         struct slice name)
{
    struct value *item = draft_new(draft, VALUE_MAP);

    draft_set_text(draft, item, "kind", slice_from_string(kind_name(kind)));
    draft_set_text(draft, item, "name", name);
    if (draft_stored(draft, kind, name) != NULL)
        value_append(deletions, item);
}

static struct value *tls_of(const struct value *listener)
{
    return value_get(draft_spec(listener), "tls");
}

/* Returns whether another Route may need the host's certificate and redirect. */
static bool is_host_in_use(const struct expose_plan *plan)
{
    draft_each (plan->draft->stored[KIND_ROUTE], route) {
        const struct value *listeners = value_get(expose_route_match(route), "listeners");
        bool has_tls = draft_first(listeners) == NULL;
        draft_each (listeners, name)
            has_tls |= tls_of(draft_stored(plan->draft, KIND_LISTENER, name->text)) != NULL;
        draft_each (value_get(expose_route_match(route), "hosts"), host)
            if (has_tls && !slice_equal(draft_name(route), plan->name) &&
                expose_pattern_matches(plan->args->host, host->text))
                return true;
    }
    return false;
}

static bool is_listener_in_use(const struct expose_plan *plan, struct slice name)
{
    const struct draft *draft = plan->draft;

    draft_each (draft->stored[KIND_ROUTE], route) {
        const struct value *listeners = value_get(expose_route_match(route), "listeners");
        if (!slice_equal(draft_name(route), plan->name) &&
            (draft_first(listeners) == NULL || draft_contains(listeners, name)))
            return true;
    }
    draft_each (draft->stored[KIND_LISTENER], listener) {
        const struct value *result =
            draft_result(draft, KIND_LISTENER, draft_name(listener));
        draft_each (value_get(draft_spec(result), "httpsRedirects"), redirect)
            if (slice_equal(value_text(redirect, "listener"), name))
                return true;
    }
    return false;
}

static void remove_redirects(struct expose_plan *plan)
{
    const struct slice host = plan->args->host;

    draft_each (plan->draft->stored[KIND_LISTENER], listener)
        if (draft_contains(
                value_get(expose_find_redirect(draft_spec(listener), host), "hosts"), host))
            expose_forget_host(draft_edit(plan->draft, KIND_LISTENER, draft_name(listener)),
                               host);
}

/* A TLS Listener needs a certificate, so it is deleted with its last one. */
static void remove_certificate(struct expose_plan *plan, struct value *deletions)
{
    struct draft *draft = plan->draft;
    const struct slice name = expose_certificate_name(plan);
    const struct value *spec = draft_spec(draft_stored(draft, KIND_CERTIFICATE, name));
    bool is_needed = false;

    if (value_get(spec, "internal") == NULL ||
        !draft_contains(value_get(spec, "hosts"), plan->args->host))
        return;
    if (value_get(spec, "hosts")->count > 1) {
        draft_remove_text(draft_edit(draft, KIND_CERTIFICATE, name), "hosts",
                          plan->args->host);
        return;
    }
    draft_each (draft->stored[KIND_LISTENER], listener) {
        const struct value *certificates = value_get(tls_of(listener), "certificates");
        if (!draft_contains(certificates, name))
            continue;
        if (certificates->count > 1) {
            draft_remove_text(
                value_get(draft_edit(draft, KIND_LISTENER, draft_name(listener)), "tls"),
                "certificates", name);
        } else if (expose_has_created(listener) &&
                   !is_listener_in_use(plan, draft_name(listener))) {
            add_deletion(draft, deletions, KIND_LISTENER, draft_name(listener));
        } else {
            is_needed = true;
            expose_warn(
                plan,
                arena_printf(
                    &draft->arena,
                    "Certificate '%.*s' is kept, because Listener '%.*s' has no other",
                    SLICE_ARG(name), SLICE_ARG(draft_name(listener))));
        }
    }
    if (!is_needed)
        add_deletion(draft, deletions, KIND_CERTIFICATE, name);
}

static int remove_host(const struct invocation *invocation, struct expose_plan *plan)
{
    struct draft *draft = plan->draft;
    struct value *deletions = draft_new(draft, VALUE_LIST);
    struct submission submission;
    struct json_writer writer;

    plan->name = expose_route_name(&draft->arena, plan->args->host, plan->args->prefix);
    add_deletion(draft, deletions, KIND_ROUTE, plan->name);
    add_deletion(draft, deletions, KIND_SERVICE, plan->name);
    if (!is_host_in_use(plan)) {
        remove_redirects(plan);
        remove_certificate(plan, deletions);
    }
    if (deletions->count == 0 && draft->edited->count == 0)
        return fail(GW_NOT_FOUND, "gwctl get route", "'%s' is not exposed",
                    invocation->arguments[0]);
    expose_warn_of_foreign_changes(plan);
    submit_init_waiting(&submission, invocation, "POST", SLICE("/v1/apply"), "all");
    submit_add_query(&submission, "ifRevision", draft->revision);
    json_writer_init(&writer, &submission.body, false);
    json_write_object(&writer);
    if (option_value(invocation, "--message") != NULL)
        json_write_text(&writer, "message",
                        slice_from_string(option_value(invocation, "--message")));
    json_write_key(&writer, "objects");
    value_emit(&writer, draft->edited);
    json_write_key(&writer, "delete");
    value_emit(&writer, deletions);
    json_write_object_end(&writer);
    const int exit_code = submit_run(&submission);
    submit_deinit(&submission);
    if (exit_code == EXIT_OK && plan->warnings.size > 0)
        fprintf(stderr, "%.*s", SLICE_ARG(plan->warnings));
    return exit_code;
}

static int run_unexpose(struct invocation *invocation)
{
    struct error err = ERROR_NONE;
    struct expose_args args;
    struct draft draft;
    struct expose_plan plan = {.args = &args, .draft = &draft};

    draft_init(&draft);
    int exit_code = expose_args_parse(&draft.arena, invocation, &args, &err) == GW_OK
                        ? expose_load(invocation, &draft)
                        : fail_error(&err, "gwctl unexpose --help");
    if (exit_code == EXIT_OK)
        exit_code = remove_host(invocation, &plan);
    draft_deinit(&draft);
    return exit_code;
}

static const struct option unexpose_options[] = {
    {"--dry-run", 0, NULL, "Change nothing; list what would change."},
    {"--message", 'm', "TEXT", "Record this message in the history."},
    {0},
};

static const struct command commands[] = {
    {.words = "unexpose",
     .arguments = "HOST[/PREFIX]",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Remove what expose created for a host.",
     .options = unexpose_options,
     .run = run_unexpose},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CONFIG, 40);
