/* gwctl history and rollback: list configuration changes, and undo them. */
#include "cli/core/options.h"
#include "cli/core/output.h"
#include "cli/core/pages.h"
#include "cli/core/submit.h"

#include <stdio.h>

#define LIMIT_DEFAULT  100
#define PAGE_REVISIONS 100 /* each lists up to 1,000 changes */

/* Reads the KIND of [KIND [NAME]]. Returns an exit code, after printing any error. */
static int read_kind(const struct invocation *invocation, enum kind *ret_kind)
{
    const char *text = invocation->argument_count > 0 ? invocation->arguments[0] : "all";

    *ret_kind = KIND_NONE;
    if (strcmp(text, "all") == 0 && invocation->argument_count < 2)
        return EXIT_OK;
    *ret_kind = kind_by_name(slice_from_string(text));
    return *ret_kind == KIND_NONE ? fail_kind(text) : EXIT_OK;
}

static void summarise(const struct value *item, struct buffer *out)
{
    const struct value *changes = value_get(item, "changes");
    uint64_t count = 0;
    size_t shown = 0;

    slice_parse_u64(value_text(item, "changeCount"), &count);
    for (const struct value *change = changes != NULL ? changes->first : NULL;
         change != NULL && shown < 3; change = change->next, shown++)
        buffer_printf(out, "%s%.*s/%.*s %.*s", shown > 0 ? ", " : "",
                      SLICE_ARG(value_text(change, "kind")),
                      SLICE_ARG(value_text(change, "name")),
                      SLICE_ARG(value_text(change, "action")));
    if (count > shown)
        buffer_printf(out, " and %llu more", (unsigned long long)(count - shown));
}

static void print_table(const struct value *items)
{
    static const char *const headings[] = {"REVISION", "AT", "BY", "CHANGES", "MESSAGE"};
    struct output_table table;

    output_table_init(&table, headings, 5);
    for (const struct value *item = items != NULL ? items->first : NULL; item != NULL;
         item = item->next) {
        struct buffer summary;
        buffer_init(&summary, 2048);
        summarise(item, &summary);
        output_cell(&table, value_text(item, "revision"));
        output_cell(&table, value_text(item, "at"));
        output_cell(&table, value_text(item, "by"));
        output_cell(&table, buffer_slice(&summary));
        output_cell(&table, value_text(item, "message"));
        buffer_deinit(&summary);
    }
    output_table_print(&table);
}

static void print_names(const struct value *items)
{
    for (const struct value *item = items != NULL ? items->first : NULL; item != NULL;
         item = item->next)
        printf("%.*s\n", SLICE_ARG(value_text(item, "revision")));
}

/* Adds up to `count` revisions to `whole`, older than those that it has. */
static int fetch_page(const struct invocation *invocation, enum kind kind, uint64_t count,
                      struct admin_reply *whole)
{
    const struct slice before = value_text(whole->root, "before");
    struct buffer target;
    struct admin_reply page;

    buffer_init(&target, 0);
    buffer_printf(&target, "/v1/history?kind=%s&limit=%llu",
                  kind == KIND_NONE ? "all" : kind_key(kind), (unsigned long long)count);
    if (invocation->argument_count > 1) {
        buffer_append_slice(&target, SLICE("&name="));
        target_encode(&target, slice_from_string(invocation->arguments[1]));
    }
    if (before.size > 0) {
        buffer_append_slice(&target, SLICE("&before="));
        target_encode(&target, before);
    }
    if (invocation->stale)
        buffer_append_slice(&target, SLICE("&consistency=stale"));
    const int exit_code = client_get(invocation, buffer_slice(&target), &page);
    buffer_deinit(&target);
    if (exit_code != EXIT_OK)
        return exit_code;
    /* Later pages hold nothing newer than the first. */
    if (value_get(whole->root, "revision") != NULL)
        value_set(page.root, SLICE("revision"),
                  pages_copy(&page.arena, value_get(whole->root, "revision")));
    pages_merge(whole, &page, "items");
    admin_reply_free(&page);
    return EXIT_OK;
}

static int run_history(struct invocation *invocation)
{
    const char *limit = option_value(invocation, "--limit");
    uint64_t left = LIMIT_DEFAULT;
    struct admin_reply response;
    enum kind kind;
    int exit_code = read_kind(invocation, &kind);

    if (exit_code != EXIT_OK)
        return exit_code;
    if (limit != NULL && !slice_parse_u64(slice_from_string(limit), &left))
        return fail(GW_MALFORMED, "gwctl history --limit 100",
                    "invalid --limit '%s': expected a number", limit);
    if (left == 0)
        left = UINT64_MAX;
    admin_reply_init(&response);
    do {
        const uint64_t count = left < PAGE_REVISIONS ? left : PAGE_REVISIONS;
        exit_code = fetch_page(invocation, kind, count, &response);
        left -= count;
    } while (exit_code == EXIT_OK && left > 0 &&
             value_text(response.root, "before").size > 0);
    if (exit_code != EXIT_OK) {
        admin_reply_free(&response);
        return exit_code;
    }
    if (!output_tree(invocation, response.root)) {
        const struct value *items = value_get(response.root, "items");
        if (invocation->output == OUTPUT_NAME)
            print_names(items);
        else
            print_table(items);
    }
    admin_reply_free(&response);
    return EXIT_OK;
}

static void write_request(struct buffer *body, const struct invocation *invocation,
                          enum kind kind)
{
    const char *to = option_value(invocation, "--to");
    const char *message = option_value(invocation, "--message");
    struct json_writer writer;

    json_writer_init(&writer, body, false);
    json_write_object(&writer);
    if (to != NULL) {
        json_write_key(&writer, "to");
        json_write_cstring(&writer, to);
    }
    if (kind != KIND_NONE) {
        json_write_key(&writer, "kind");
        json_write_cstring(&writer, kind_name(kind));
        json_write_key(&writer, "name");
        json_write_cstring(&writer, invocation->arguments[1]);
    }
    if (message != NULL) {
        json_write_key(&writer, "message");
        json_write_cstring(&writer, message);
    }
    json_write_object_end(&writer);
}

static int run_rollback(struct invocation *invocation)
{
    const char *to = option_value(invocation, "--to");
    uint64_t revision;
    enum kind kind;
    struct submission submission;
    int exit_code = read_kind(invocation, &kind);

    if (exit_code == EXIT_OK && invocation->argument_count == 1)
        exit_code = fail_help(invocation->command, "rollback of one object needs its name");
    if (exit_code == EXIT_OK && to != NULL &&
        !slice_parse_u64(slice_from_string(to), &revision))
        exit_code = fail(GW_USAGE, "gwctl history",
                         "invalid --to '%s': expected a revision number", to);
    if (exit_code == EXIT_OK)
        exit_code = submit_check_options(invocation);
    if (exit_code != EXIT_OK)
        return exit_code;
    submit_init(&submission, invocation, "POST", SLICE("/v1/rollback"));
    write_request(&submission.body, invocation, kind);
    exit_code = submit_run(&submission);
    submit_deinit(&submission);
    return exit_code;
}

static const struct option history_options[] = {
    {"--limit", 0, "N", "List at most N revisions, or all with 0 (default: 100)."},
    {0},
};

static const struct option rollback_options[] = {
    {"--to", 0, "R", "Restore this revision (default: the one before the last change)."},
    OPTIONS_CHANGE,
    {0},
};

static const struct command commands[] = {
    {.words = "history",
     .arguments = "[KIND [NAME]]",
     .max_arguments = 2,
     .accepts_kind_slash_name = true,
     .summary = "List configuration changes, newest first.",
     .options = history_options,
     .run = run_history},
    {.words = "rollback",
     .arguments = "[KIND NAME]",
     .max_arguments = 2,
     .accepts_kind_slash_name = true,
     .summary = "Undo the last change, or return to an earlier revision.",
     .options = rollback_options,
     .run = run_rollback},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CONFIG, 70);
