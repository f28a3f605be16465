/* gwctl cluster upgrade status and finalize: the stored format during a rolling upgrade. */
#include "cli/core/client.h"
#include "cli/core/confirm.h"
#include "cli/core/output.h"

#include <stdio.h>

static bool is_true(const struct value *root, const char *key)
{
    return slice_equal(value_text(root, key), SLICE("true"));
}

static struct slice or_unknown(struct slice text)
{
    return text.size == 0 ? SLICE("?") : text;
}

static void print_members(const struct value *root)
{
    static const char *const headings[] = {"NODE", "STATE", "VERSION", "PROTOCOL",
                                           "FORMAT"};
    const struct value *members = value_get(root, "members");
    struct output_table table;

    output_table_init(&table, headings, 5);
    for (const struct value *item = members != NULL ? members->first : NULL; item != NULL;
         item = item->next) {
        output_cell(&table, value_text(item, "name"));
        output_cell(&table, value_text(item, "state"));
        output_cell(&table, value_text(item, "version"));
        output_cell(&table, or_unknown(value_text(item, "protocol")));
        output_cell(&table, or_unknown(value_text(item, "format")));
    }
    output_table_print(&table);
}

/* Prints what finalize would do, or why it cannot run yet. */
static void print_finalize_status(const struct value *root)
{
    const struct value *brings = value_get(root, "brings");
    struct slice why = value_text(root, "why");

    printf("stored format  %.*s\n", SLICE_ARG(value_text(root, "storedFormat")));
    if (is_true(root, "finalized")) {
        printf("finalize       nothing to do\n\n");
        return;
    }
    printf("finalize       to format %.*s: ", SLICE_ARG(value_text(root, "targetFormat")));
    for (const struct value *text = brings != NULL ? brings->first : NULL; text != NULL;
         text = text->next)
        printf("%s%.*s", text == brings->first ? "" : "; ", SLICE_ARG(text->text));
    if (why.size != 0)
        printf("\nnot yet        %.*s\n\n", SLICE_ARG(why));
    else
        printf(
            "\nready          every member reads it: gwctl cluster upgrade finalize\n\n");
}

static int run_upgrade_status(struct invocation *invocation)
{
    struct admin_reply response;
    int exit_code = client_get(invocation, SLICE("/v1/cluster/upgrade"), &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    if (!output_tree(invocation, response.root)) {
        print_finalize_status(response.root);
        print_members(response.root);
    }
    admin_reply_free(&response);
    return EXIT_OK;
}

static int finalize(struct invocation *invocation)
{
    struct admin_reply response;
    int exit_code = client_post(invocation, SLICE("/v1/cluster/upgrade/finalize"),
                                (struct slice){0}, &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    if (!output_tree(invocation, response.root) && !invocation->quiet)
        printf("stored format %.*s%s\n",
               SLICE_ARG(value_text(response.root, "storedFormat")),
               is_true(response.root, "changed") ? "" : " already");
    admin_reply_free(&response);
    return EXIT_OK;
}

/* Asks for confirmation only if the format would change, so that a script can run this
 * after every upgrade. */
static int run_upgrade_finalize(struct invocation *invocation)
{
    struct admin_reply response;
    int exit_code = client_get(invocation, SLICE("/v1/cluster/upgrade"), &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    bool is_due =
        !is_true(response.root, "finalized") && value_text(response.root, "why").size == 0;
    if (is_due)
        exit_code = confirm(
            invocation,
            "the stored format will be %.*s permanently: an older gwd will not start on "
            "this cluster's data, nor join it. Upgrade every gwctl first: the export of an "
            "older one silently omits the objects that use newer fields",
            SLICE_ARG(value_text(response.root, "targetFormat")));
    admin_reply_free(&response);
    return exit_code == EXIT_OK ? finalize(invocation) : exit_code;
}

static const struct command commands[] = {
    {.words = "cluster upgrade status",
     .alias = "cluster upgrade",
     .summary = "Show the stored format and the formats that each node supports.",
     .run = run_upgrade_status},
    {.words = "cluster upgrade finalize",
     .summary = "Raise the stored format, once every node runs the new version.",
     .run = run_upgrade_finalize},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CLUSTER, 50);
