/* Turns an error response of the admin API into a message, a next step and an exit code. */
#include "cli/core/client.h"

#include "model/value/diagnostics.h"

/* Returns where to look for what the command `words` did not find. */
static const char *not_found_hint(const char *words)
{
    static const struct {
        const char *words, *next;
    } lists[] = {
        {"cluster token revoke", "gwctl cluster token list"},
        {"explain request",
         "search the access log for the ID, or query the node that handled the request"},
        {"rollback", "gwctl history"},
        {"watch", "gwctl history"},
        {"history", "gwctl history"},
    };

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        if (strcmp(words, lists[i].words) == 0)
            return lists[i].next;
    }
    return "gwctl get all";
}

static const char *conflict_hint(const char *words)
{
    if (strncmp(words, "drill ", 6) == 0)
        return "gwctl drill list";
    if (strncmp(words, "region ", 7) == 0)
        return "gwctl region list";
    return "gwctl get the changed objects, then apply again with the new revision";
}

static void print_next(const struct invocation *invocation, struct slice code)
{
    const struct {
        const char *code, *next;
    } steps[] = {
        {"no_quorum", "gwctl cluster status; if nodes are lost permanently: gwctl cluster "
                      "recover --inspect --data-dir DIR"},
        {"conflict", conflict_hint(invocation->command->words)},
        {"precondition_failed",
         "gwctl get the object, then try again with its new revision"},
        {"unauthorised", "gwctl context import DATA_DIR/admin.yaml"},
        {"forbidden",
         "ask an admin, or use a context that has the permission: gwctl context list"},
        {"not_found", not_found_hint(invocation->command->words)},
        {"compacted", "gwctl get all, which shows the revision to continue from"},
        {"outcome_unknown", "run the same command again with the same --request-id"},
    };

    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        if (slice_equal(code, slice_from_string(steps[i].code))) {
            fprintf(stderr, "next: %s\n", steps[i].next);
            return;
        }
    }
    if (slice_equal(code, SLICE("invalid")) || slice_equal(code, SLICE("malformed")))
        fprintf(stderr, "next: correct it and try again; gwctl %s --help\n",
                invocation->command->words);
    else
        fprintf(stderr, "next: gwctl cluster status\n");
}

static int exit_of_status(int status)
{
    switch (status) {
    case 400:
    case 413:
    case 422:
        return EXIT_INVALID;
    case 401:
    case 403:
        return EXIT_UNAUTHORISED;
    case 404:
    case 410:
        return EXIT_NOT_FOUND;
    case 409:
    case 412:
        return EXIT_CONFLICT;
    case 504:
        return EXIT_TIMEOUT;
    default:
        return EXIT_ERROR;
    }
}

int response_exit_code(const struct admin_reply *response)
{
    const struct slice code = value_text(response->root, "code");

    if (response->status == 503 &&
        (slice_equal(code, SLICE("no_quorum")) || slice_equal(code, SLICE("not_leader")) ||
         slice_equal(code, SLICE("member_halted")) ||
         slice_equal(code, SLICE("unreachable"))))
        return EXIT_UNREACHABLE;
    return exit_of_status(response->status);
}

int response_fail(const struct invocation *invocation, const struct admin_reply *response)
{
    struct slice code = value_text(response->root, "code");
    struct slice detail = value_text(response->root, "detail");
    const int exit_code = response_exit_code(response);

    /* The server may not be a gwd, so print a problem document whatever the response is. */
    if (invocation->output == OUTPUT_JSON && code.size > 0) {
        fprintf(stderr, "%.*s\n", SLICE_ARG(buffer_slice(&response->body)));
        return exit_code;
    }
    if (invocation->output == OUTPUT_JSON) {
        fail(GW_FAILED, "check the endpoint",
             "the response has status %d and no problem document", response->status);
        return exit_code;
    }
    if (detail.size == 0)
        detail = value_text(response->root, "title");

    struct diagnostics diagnostics;
    diagnostics_init(&diagnostics);
    diagnostics_read(&diagnostics, value_get(response->root, "errors"), false);
    if (diagnostics.count > 0) {
        struct buffer text;
        buffer_init(&text, 0);
        diagnostics_print(&diagnostics, &text, NULL, NULL);
        fwrite(text.data, 1, text.size, stderr);
        buffer_deinit(&text);
    } else {
        failure_print(detail.size > 0 ? detail : SLICE("the server gave no reason"));
    }
    diagnostics_deinit(&diagnostics);

    const struct value *changed = value_get(response->root, "changed");
    if (changed != NULL && changed->type == VALUE_LIST && changed->count > 0) {
        fprintf(stderr, "changed since:");
        for (const struct value *key = changed->first; key != NULL; key = key->next)
            fprintf(stderr, " %.*s", SLICE_ARG(key->text));
        fputc('\n', stderr);
    }
    if (slice_find(detail, SLICE("next: ")) == SIZE_MAX)
        print_next(invocation, code);
    return exit_code;
}
