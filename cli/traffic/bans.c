/* gwctl bans: lists, adds and removes bans of client addresses. */
#include "cli/core/client.h"
#include "cli/core/output.h"

#include <stdio.h>

/* Formats the failures that each node counted, as "n1: 5, n2: 7". */
static struct slice format_evidence(const struct value *ban, char *out, size_t size)
{
    const struct value *evidence = value_get(ban, "evidence");
    size_t used = 0;

    out[0] = '\0';
    for (const struct value *item = evidence == NULL ? NULL : evidence->first; item != NULL;
         item = item->next) {
        int written = snprintf(out + used, size - used, "%s%.*s: %.*s",
                               used == 0 ? "" : ", ", SLICE_ARG(value_text(item, "node")),
                               SLICE_ARG(value_text(item, "failures")));
        if (written < 0 || (size_t)written >= size - used)
            break;
        used += (size_t)written;
    }
    return used == 0 ? SLICE("-") : slice_of(out, used);
}

static void print_list(const struct admin_reply *response)
{
    static const char *const heads[] = {"CIDR",  "BY",    "EVIDENCE", "REASON",
                                        "SINCE", "UNTIL", "ACTION"};
    const struct value *bans = value_get(response->root, "bans");
    struct output_table table;
    char text[256];

    response_print_age(response, stdout);
    output_table_init(&table, heads, 7);
    for (const struct value *ban = bans == NULL ? NULL : bans->first; ban != NULL;
         ban = ban->next) {
        output_cell(&table, value_text(ban, "cidr"));
        output_cell(&table, value_text(ban, "by"));
        output_cell(&table, format_evidence(ban, text, sizeof text));
        output_cell(&table, value_text(ban, "reason"));
        output_cell(&table, value_text(ban, "since"));
        output_cell(&table, value_text(ban, "until"));
        output_cell(&table, value_text(ban, "action"));
    }
    output_table_print(&table);
}

static int run_bans_list(struct invocation *invocation)
{
    struct admin_reply response;
    int exit_code = client_get(invocation, SLICE("/v1/bans"), &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    if (invocation->output == OUTPUT_NAME) {
        output_names(value_get(response.root, "bans"), "cidr");
    } else if (!output_tree(invocation, response.root)) {
        print_list(&response);
    }
    admin_reply_free(&response);
    return EXIT_OK;
}

static int run_bans_add(struct invocation *invocation)
{
    const char *reason = option_value(invocation, "--reason"),
               *time = option_value(invocation, "--for");
    struct admin_reply response;
    struct buffer body;
    struct json_writer writer;

    if (reason == NULL || time == NULL)
        return fail_help(invocation->command, "--reason and --for are required");
    buffer_init(&body, 4096);
    json_writer_init(&writer, &body, false);
    json_write_object(&writer);
    json_write_key(&writer, "cidr");
    json_write_cstring(&writer, invocation->arguments[0]);
    json_write_key(&writer, "for");
    json_write_cstring(&writer, time);
    json_write_key(&writer, "reason");
    json_write_cstring(&writer, reason);
    json_write_object_end(&writer);
    int exit_code =
        client_post(invocation, SLICE("/v1/bans"), buffer_slice(&body), &response);
    buffer_deinit(&body);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (!output_tree(invocation, response.root) && !invocation->quiet)
        printf("%s is banned\n", invocation->arguments[0]);
    admin_reply_free(&response);
    return EXIT_OK;
}

static int run_bans_remove(struct invocation *invocation)
{
    int exit_code = client_delete(invocation, "/v1/bans/", invocation->arguments[0]);

    if (exit_code == EXIT_OK && !invocation->quiet)
        printf("%s is no longer banned\n", invocation->arguments[0]);
    return exit_code;
}

static const struct option ban_options[] = {
    {"--reason", 0, "TEXT", "Record this reason, which every Admin can read (required)."},
    {"--for", 0, "DURATION", "End the ban after this long, 30d at most (required)."},
    {0},
};

static const struct command commands[] = {
    {.words = "bans list",
     .alias = "bans",
     .summary = "List the banned addresses.",
     .run = run_bans_list},
    {.words = "bans add",
     .arguments = "CIDR",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Ban an address or a network for a limited time.",
     .options = ban_options,
     .run = run_bans_add},
    {.words = "bans rm",
     .arguments = "CIDR",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Remove a ban.",
     .run = run_bans_remove},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_TRAFFIC, 20);
