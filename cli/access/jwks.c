/* gwctl jwks: JWT issuers, and the keys that the contacted node has for them. */
#include "cli/core/client.h"
#include "cli/core/output.h"

#include <stdio.h>

static void write_ids(struct buffer *out, const struct value *keys)
{
    buffer_reset(out);
    for (const struct value *key = keys != NULL ? keys->first : NULL; key != NULL;
         key = key->next)
        buffer_printf(out, "%s%.*s", out->size > 0 ? "," : "",
                      SLICE_ARG(key->text.size > 0 ? key->text : SLICE("(unnamed)")));
}

static int run_jwks_list(struct invocation *invocation)
{
    static const char *const headings[] = {"NAME", "STATE", "FETCHED", "KEYS", "ISSUER"};
    struct output_table table;
    struct admin_reply response;
    struct buffer ids;
    int exit_code = client_get(invocation, SLICE("/v1/jwks"), &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    const struct value *items = value_get(response.root, "items");
    if (invocation->output == OUTPUT_NAME) {
        output_names(items, "name");
    } else if (!output_tree(invocation, response.root)) {
        buffer_init(&ids, 0);
        output_table_init(&table, headings, 5);
        for (const struct value *item = items != NULL ? items->first : NULL; item != NULL;
             item = item->next) {
            struct slice ago = value_text(item, "fetchedMs");
            char age[24] = "-";
            if (ago.size > 0)
                output_age(ago, age);
            output_cell(&table, value_text(item, "name"));
            output_cell(&table, value_text(item, "state"));
            output_cell(&table, slice_from_string(age));
            write_ids(&ids, value_get(item, "keys"));
            output_cell(&table, buffer_slice(&ids));
            output_cell(&table, value_text(item, "issuer"));
        }
        output_table_print(&table);
        buffer_deinit(&ids);
    }
    admin_reply_free(&response);
    return EXIT_OK;
}

static int run_jwks_refresh(struct invocation *invocation)
{
    struct buffer target;
    struct admin_reply response;

    buffer_init(&target, 1024);
    buffer_append_slice(&target, SLICE("/v1/jwks/"));
    target_encode(&target, slice_from_string(invocation->arguments[0]));
    buffer_append_slice(&target, SLICE("/refresh"));
    int exit_code = client_post(invocation, buffer_slice(&target), SLICE("{}"), &response);
    buffer_deinit(&target);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (!invocation->quiet)
        printf("the keys of %s are being fetched\n", invocation->arguments[0]);
    admin_reply_free(&response);
    return EXIT_OK;
}

static const struct command commands[] = {
    {.words = "jwks list",
     .alias = "jwks",
     .summary = "List JWT issuers and the keys that a node has for them.",
     .run = run_jwks_list},
    {.words = "jwks refresh",
     .arguments = "NAME",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Fetch an issuer's keys now.",
     .run = run_jwks_refresh},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_ACCESS, 50);
