/* gwctl limits: the rate limits in force and the quotas of Consumers, with their usage. */
#include "cli/core/client.h"
#include "cli/core/output.h"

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

static const struct value *first_of(const struct admin_reply *response, const char *key)
{
    const struct value *items = value_get(response->root, key);

    return items == NULL ? NULL : items->first;
}

/* With `has_key` a column shows that client's usage. */
static void print_limits(const struct value *first, bool has_key)
{
    static const char *const heads[] = {"POLICY", "RATE",  "BURST", "SCOPE", "BY",
                                        "KEY",    "OWNER", "PARTS", "USED"};
    static const char *const keys[] = {"policy", "rate", "burst", "scope",
                                       "by",     "key",  "owner"};
    struct output_table table;

    output_table_init(&table, heads, has_key ? 9 : 8);
    for (const struct value *item = first; item != NULL; item = item->next) {
        for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
            output_cell(&table, value_text(item, keys[i]));
        add_parts(&table, value_get(item, "nodes"));
        if (has_key)
            output_cell(&table, value_text(item, "used"));
    }
    output_table_print(&table);
}

static void print_quotas(const struct value *first)
{
    static const char *const heads[] = {"CONSUMER", "USED",      "LIMIT", "REMAINING",
                                        "PER",      "TIME ZONE", "RESETS"};
    static const char *const keys[] = {"consumer", "used",     "limit",   "remaining",
                                       "per",      "timeZone", "resetsAt"};
    struct output_table table;

    output_table_init(&table, heads, sizeof heads / sizeof *heads);
    for (const struct value *item = first; item != NULL; item = item->next) {
        for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
            output_cell(&table, value_text(item, keys[i]));
    }
    output_table_print(&table);
    for (const struct value *item = first; item != NULL; item = item->next) {
        if (value_text(item, "warning").size > 0)
            printf("warning: this node counts the quota of '%.*s' in UTC: %.*s\n",
                   SLICE_ARG(value_text(item, "consumer")),
                   SLICE_ARG(value_text(item, "warning")));
    }
}

static void print_list(const struct admin_reply *response, bool has_key)
{
    const struct value *limits = first_of(response, "items"),
                       *quotas = first_of(response, "quotas");

    response_print_age(response, stdout);
    if (limits != NULL || quotas == NULL)
        print_limits(limits, has_key);
    if (limits != NULL && quotas != NULL)
        printf("\n");
    if (quotas != NULL)
        print_quotas(quotas);
    if (slice_equal(value_text(response->root, "truncated"), SLICE("true")))
        printf("the list is truncated; next: gwctl limits --policy NAME\n");
}

static int run_limits_list(struct invocation *invocation)
{
    const char *policy = option_value(invocation, "--policy"),
               *key = option_value(invocation, "--key");
    struct admin_reply response;
    struct buffer target;

    buffer_init(&target, 0);
    buffer_append_slice(&target, SLICE("/v1/limits?policy="));
    target_encode(&target, slice_from_string(policy == NULL ? "" : policy));
    buffer_append_slice(&target, SLICE("&key="));
    target_encode(&target, slice_from_string(key == NULL ? "" : key));
    int exit_code = client_get(invocation, buffer_slice(&target), &response);
    buffer_deinit(&target);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (invocation->output == OUTPUT_NAME)
        output_names(value_get(response.root, "items"), "policy");
    else if (!output_tree(invocation, response.root))
        print_list(&response, key != NULL);
    admin_reply_free(&response);
    return EXIT_OK;
}

static const struct option limit_options[] = {
    {"--policy", 0, "NAME", "Show only this Policy, Route or Consumer."},
    {"--key", 0, "KEY", "Show one client: an address, consumer, header value or route."},
    {0},
};

static const struct command commands[] = {
    {.words = "limits list",
     .alias = "limits",
     .summary = "List the rate limits and quotas, with their usage.",
     .options = limit_options,
     .run = run_limits_list},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_TRAFFIC, 30);
