/* gwctl validate and apply: check resource files, and apply them to the cluster. */
#include "cli/config/apply_parts.h"
#include "cli/config/prune.h"
#include "cli/core/options.h"
#include "cli/core/pages.h"
#include "cli/core/progress.h"
#include "cli/core/submit.h"

#include <stdio.h>

#define LARGE_BODY_BYTES       (1u << 20)
#define HTTP_CONTENT_TOO_LARGE 413

static int run_validate(struct invocation *invocation)
{
    struct files files;
    struct catalog known = {0};
    bool has_server = option_value(invocation, "--server") != NULL;
    int exit_code = files_open(&files, invocation);

    if (exit_code == EXIT_OK && has_server)
        exit_code = pages_catalog(invocation, NULL, &known);
    if (exit_code == EXIT_OK) {
        files_check(&files, has_server ? &known : NULL);
        if (option_value(invocation, "--strict") != NULL)
            diagnostics_promote_warnings(&files.diagnostics);
        if (files_print_diagnostics(&files, invocation))
            exit_code = EXIT_INVALID;
        else if (!invocation->quiet)
            printf("%zu objects valid\n", files.change.count);
    }
    catalog_deinit(&known);
    return files_finish(&files, exit_code);
}

static void write_body(struct buffer *body, const struct files *files, const char *message)
{
    struct json_writer writer;

    json_writer_init(&writer, body, false);
    source_emit_objects(&writer, &files->source);
    if (message != NULL) {
        json_write_key(&writer, "message");
        json_write_cstring(&writer, message);
    }
    json_write_object_end(&writer);
}

/* Sends the input as one transaction. False: it is too large, and nothing was applied. */
static bool apply_whole(const struct invocation *invocation, struct files *files,
                        const char *selector, int *ret_exit)
{
    struct invocation extended = *invocation;
    struct admin_reply response;
    struct buffer body;
    struct submission submission;
    bool fits = true;

    if (files->source.object_count > CHANGE_ITEMS_MAX)
        return false;
    buffer_init(&body, VALUE_DOCUMENT_MAX);
    write_body(&body, files, option_value(invocation, "--message"));
    if (body.failed) {
        buffer_deinit(&body);
        return false;
    }
    if (body.size > LARGE_BODY_BYTES)
        apply_allow_large(&extended);
    submit_init(&submission, &extended, "POST", SLICE("/v1/apply"));
    if (selector != NULL)
        submit_add_query(&submission, "prune", slice_from_string(selector));
    submission.body = body;
    submission.files = files;
    progress_show("applying %zu objects", files->source.object_count);
    if (submit_send(&submission, &response, ret_exit) == GW_OK) {
        fits = response.status != HTTP_CONTENT_TOO_LARGE;
        if (fits) {
            /* The response repeats the warnings about the files. */
            files->diagnostics.count = files->diagnostics.warnings = 0;
            *ret_exit = submit_report(&submission, &response);
        } else {
            admin_reply_free(&response);
        }
    }
    submit_deinit(&submission);
    return fits;
}

static int run_apply(struct invocation *invocation)
{
    struct files files;
    const char *selector;
    int exit_code = prune_selector(invocation, &selector);

    if (exit_code == EXIT_OK)
        exit_code = submit_check_options(invocation);
    if (exit_code != EXIT_OK)
        return exit_code;
    exit_code = files_open_sealing(&files, invocation);
    if (exit_code == EXIT_OK && diagnostics_failed(&files.diagnostics)) {
        files_check_alone(&files);
        files_print_diagnostics(&files, invocation);
        exit_code = EXIT_INVALID;
    }
    if (exit_code == EXIT_OK && selector != NULL)
        exit_code = prune_check_skipped(invocation, &files, selector);
    if (exit_code == EXIT_OK && selector != NULL)
        exit_code = prune_check_empty(invocation, &files, selector);
    if (exit_code == EXIT_OK && !apply_whole(invocation, &files, selector, &exit_code))
        exit_code = apply_parts(invocation, &files, selector);
    return files_finish(&files, exit_code);
}

static const struct option validate_options[] = {
    OPTIONS_FILES, {"--server", 0, NULL, "Check against the cluster too."},
    OPTION_STRICT, OPTIONS_VARIABLES,
    {0},
};

static const struct option apply_options[] = {
    OPTIONS_FILES,
    OPTION_SELECTOR,
    {"--prune", 0, NULL,
     "Delete the objects that match the selector and are not in the files."},
    OPTION_STRICT,
    OPTIONS_CHANGE,
    OPTIONS_VARIABLES,
    {0},
};

static const struct command commands[] = {
    {.words = "validate",
     .summary = "Check files without applying them.",
     .options = validate_options,
     .run = run_validate},
    {.words = "apply",
     .summary = "Apply files as one transaction.",
     .options = apply_options,
     .run = run_apply},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CONFIG, 10);
