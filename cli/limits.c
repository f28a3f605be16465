/* limits: the rate limits in force, who deals them out, and which node has how much. */
#include "cli/client.h"
#include "cli/output.h"

#include <stdio.h>

/* "eu-1: 96%, us-1: ?" */
static void add_parts(struct output_table *table, const struct value *nodes)
{
    struct buffer text;

    buffer_init(&text, 0);
    for (const struct value *node = nodes == NULL ? NULL : nodes->first; node != NULL;
         node = node->next) {
        struct slice part = value_text(node, "part");
        if (part.size == 0)
            part = SLICE("?");
        buffer_printf(&text, "%s%.*s: %.*s", text.size == 0 ? "" : ", ",
                      SLICE_ARG(value_text(node, "name")), SLICE_ARG(part));
    }
    output_cell(table, buffer_slice(&text));
    buffer_deinit(&text);
}

static void print_list(const struct answer *answer)
{
    static const char *const heads[] = {"POLICY", "RATE", "BURST", "SCOPE",
                                        "BY",     "KEY",  "OWNER", "PARTS"};
    static const char *const keys[] = {"policy", "rate", "burst", "scope",
                                       "by",     "key",  "owner"};
    const struct value *items = value_get(answer->root, "items");
    struct output_table table;

    answer_tell_age(answer, stdout);
    output_table_init(&table, heads, 8);
    for (const struct value *item = items == NULL ? NULL : items->first; item != NULL;
         item = item->next) {
        for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
            output_cell(&table, value_text(item, keys[i]));
        add_parts(&table, value_get(item, "nodes"));
    }
    output_table_print(&table);
    if (slice_equal(value_text(answer->root, "truncated"), SLICE("true")))
        printf("there are more; next: gwctl limits --policy NAME\n");
}

int run_limits_list(struct invocation *invocation)
{
    const char *policy = option_value(invocation, "--policy"),
               *key = option_value(invocation, "--key");
    struct answer answer;
    struct buffer target;

    buffer_init(&target, 0);
    buffer_append_slice(&target, SLICE("/v1/limits?policy="));
    target_encode(&target, slice_from_string(policy == NULL ? "" : policy));
    buffer_append_slice(&target, SLICE("&key="));
    target_encode(&target, slice_from_string(key == NULL ? "" : key));
    int exit_code = client_get(invocation, buffer_slice(&target), &answer);
    buffer_deinit(&target);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (invocation->output == OUTPUT_NAME)
        output_names(value_get(answer.root, "items"), "policy");
    else if (!output_tree(invocation, answer.root))
        print_list(&answer);
    answer_free(&answer);
    return EXIT_OK;
}
