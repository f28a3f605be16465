/* gwctl log level: shows or changes the log levels of one node, or of all nodes in turn. An
 * unreachable node is reported and sets the exit code, but does not stop the others. */
#include "cli/core/client.h"
#include "cli/core/output.h"

/* The argument is "peers=debug", or a level alone for all modules. */
static void write_body(struct buffer *body, const struct invocation *invocation)
{
    const char *argument = invocation->arguments[0], *equals = strchr(argument, '=');
    struct json_writer writer;

    json_writer_init(&writer, body, false);
    json_write_object(&writer);
    json_write_text(&writer, "module",
                    equals == NULL ? SLICE("all")
                                   : slice_of(argument, (size_t)(equals - argument)));
    json_write_text(&writer, "level",
                    slice_from_string(equals == NULL ? argument : equals + 1));
    json_write_key(&writer, "for");
    json_write_cstring(&writer, option_value(invocation, "--for"));
    json_write_object_end(&writer);
}

static int request_node(struct invocation *invocation, const char *node,
                        struct admin_reply *ret_response)
{
    struct buffer target, body;

    buffer_init(&target, 0);
    buffer_init(&body, 0);
    target_at_node(&target, "/v1/log", node);
    if (invocation->argument_count > 0)
        write_body(&body, invocation);
    int exit_code = body.size > 0
                        ? client_post(invocation, buffer_slice(&target),
                                      buffer_slice(&body), ret_response)
                        : client_get(invocation, buffer_slice(&target), ret_response);
    buffer_deinit(&target);
    buffer_deinit(&body);
    return exit_code;
}

/* Replaces the list of members in `all` with the log levels of each member. */
static int request_all(struct invocation *invocation, struct admin_reply *all)
{
    struct value *list = value_get(all->root, "members");
    int exit_code = EXIT_OK;

    if (list == NULL)
        return fail(GW_FAILED, "check the endpoint",
                    "invalid response: it has no list of members");
    const struct value *member = list->first;
    *list = (struct value){.type = VALUE_LIST, .key = SLICE("items"), .next = list->next};
    for (; member != NULL && (exit_code == EXIT_OK || exit_code == EXIT_UNREACHABLE);
         member = member->next) {
        struct error err = ERROR_NONE;
        struct admin_reply response;
        char node[64];
        snprintf(node, sizeof node, "%.*s", SLICE_ARG(value_text(member, "name")));
        int node_exit_code = request_node(invocation, node, &response);
        if (node_exit_code != EXIT_OK) {
            exit_code = node_exit_code;
            continue;
        }
        const struct value *items =
            value_get(json_read(&all->arena, buffer_slice(&response.body), &err), "items");
        for (struct value *item = items == NULL ? NULL : items->first, *next; item != NULL;
             item = next) {
            next = item->next;
            item->next = NULL;
            value_append(list, item);
        }
        admin_reply_free(&response);
    }
    return exit_code;
}

/* After a change, prints only the levels that differ from gwd.yaml. */
static void print(const struct invocation *invocation, const struct admin_reply *response)
{
    static const char *const headings[] = {"NODE", "MODULE", "LEVEL", "FOR"};
    const struct value *items = value_get(response->root, "items");
    const bool is_change = invocation->argument_count > 0;
    struct output_table table;

    if (items == NULL || items->count == 0 || output_tree(invocation, response->root) ||
        (is_change && invocation->quiet))
        return;
    response_print_age(response, stdout);
    output_table_init(&table, headings, 4);
    for (const struct value *item = items->first; item != NULL; item = item->next) {
        char left[24] = "-";
        if (value_text(item, "leftMs").size > 0)
            output_age(value_text(item, "leftMs"), left);
        else if (is_change)
            continue;
        output_cell(&table, value_text(item, "node"));
        output_cell(&table, value_text(item, "module"));
        output_cell(&table, value_text(item, "level"));
        output_cell(&table, slice_from_string(left));
    }
    output_table_print(&table);
}

static int run_log_level(struct invocation *invocation)
{
    const char *node = option_value(invocation, "--node");
    const bool is_all = node != NULL && strcmp(node, "all") == 0;
    struct admin_reply response;
    int exit_code = is_all ? client_get(invocation, SLICE("/v1/cluster/members"), &response)
                           : request_node(invocation, node, &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    if (is_all)
        exit_code = request_all(invocation, &response);
    print(invocation, &response);
    admin_reply_free(&response);
    return exit_code;
}

static const struct option log_options[] = {
    {"--node", 0, "NODE", "Select this node, or all (default: the contacted node)."},
    {"--for", 0, "DURATION",
     "Return to the level in gwd.yaml after this long (default: 10m)."},
    {0},
};

static const struct command commands[] = {
    {.words = "log level",
     .arguments = "[MODULE=LEVEL]",
     .max_arguments = 1,
     .summary = "Show a node's log levels, or change one for a limited time.",
     .options = log_options,
     .run = run_log_level},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_INSPECT, 70);
