/* gwctl explain request, breaker, endpoint, region and node: the current state, the
 * evidence for it, and what would change it. */
#include "cli/core/client.h"
#include "cli/core/output.h"

#include <stdio.h>

/* Prints scalars as "key value", and nested values indented below their key. */
static void print_tree(const struct value *value, int indent)
{
    for (const struct value *item = value == NULL ? NULL : value->first; item != NULL;
         item = item->next) {
        bool is_nested = item->type == VALUE_MAP || item->type == VALUE_LIST;
        if (item->key.size > 0)
            printf("%*s%-*.*s", indent, "", 14 - indent / 2, SLICE_ARG(item->key));
        else
            printf("%*s-", indent, "");
        if (is_nested && item->first == NULL)
            printf(" none\n");
        else if (is_nested)
            printf("\n");
        else
            printf(" %.*s\n",
                   SLICE_ARG(item->type == VALUE_NULL ? SLICE("-") : item->text));
        if (is_nested)
            print_tree(item, indent + 2);
    }
}

static int explain_key(struct invocation *invocation, struct slice path)
{
    struct buffer target;
    struct admin_reply response;

    buffer_init(&target, 2048);
    buffer_append_slice(&target, path);
    target_encode(&target, slice_from_string(invocation->arguments[0]));
    int exit_code = client_get(invocation, buffer_slice(&target), &response);
    buffer_deinit(&target);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (!output_tree(invocation, response.root))
        print_tree(response.root, 0);
    admin_reply_free(&response);
    return EXIT_OK;
}

static int run_explain_breaker(struct invocation *invocation)
{
    return explain_key(invocation, SLICE("/v1/breakers/"));
}

static int run_explain_endpoint(struct invocation *invocation)
{
    if (slice_find_byte(slice_from_string(invocation->arguments[0]), '/') == SIZE_MAX)
        return fail_help(invocation->command,
                         "invalid endpoint '%s': expected SERVICE/NAME",
                         invocation->arguments[0]);
    return explain_key(invocation, SLICE("/v1/breakers/"));
}

static int run_explain_node(struct invocation *invocation)
{
    struct slice name = slice_from_string(invocation->arguments[0]);
    struct admin_reply response;
    int exit_code = client_get(invocation, SLICE("/v1/cluster/members"), &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    const struct value *items = value_get(response.root, "members"), *item;
    for (item = items == NULL ? NULL : items->first; item != NULL; item = item->next) {
        if (slice_equal(value_text(item, "name"), name))
            break;
    }
    if (item == NULL)
        exit_code = fail(GW_NOT_FOUND, "gwctl cluster members", "there is no node '%.*s'",
                         SLICE_ARG(name));
    else if (!output_tree(invocation, item))
        print_tree(item, 0);
    admin_reply_free(&response);
    return exit_code;
}

static int run_explain_region(struct invocation *invocation)
{
    return explain_key(invocation, SLICE("/v1/regions/"));
}

/* Suggests the command that explains the underlying cause. */
static void print_next(const struct value *root)
{
    struct slice reason = value_text(root, "reason"), service = value_text(root, "service"),
                 region = value_text(root, "region"), route = value_text(root, "route");

    if (slice_equal(reason, SLICE("breaker_open")) ||
        slice_equal(reason, SLICE("panic_none")) ||
        slice_equal(reason, SLICE("region_path")) ||
        slice_equal(reason, SLICE("no_endpoint")))
        printf("next: gwctl explain breaker %.*s@%.*s\n", SLICE_ARG(service),
               SLICE_ARG(region));
    else if (service.size > 0)
        printf("next: gwctl health list\n");
    else if (route.size > 0)
        printf("next: gwctl get route %.*s\n", SLICE_ARG(route));
    else
        printf("next: gwctl explain %.*s 'http://%.*s%.*s'\n",
               SLICE_ARG(value_text(root, "method")), SLICE_ARG(value_text(root, "host")),
               SLICE_ARG(value_text(root, "path")));
}

static int run_explain_request(struct invocation *invocation)
{
    struct buffer target;
    struct admin_reply response;

    buffer_init(&target, 2048);
    buffer_append_slice(&target, SLICE("/v1/explain/requests/"));
    target_encode(&target, slice_from_string(invocation->arguments[0]));
    int exit_code = client_get(invocation, buffer_slice(&target), &response);
    buffer_deinit(&target);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (!output_tree(invocation, response.root)) {
        print_tree(response.root, 0);
        print_next(response.root);
    }
    admin_reply_free(&response);
    return EXIT_OK;
}

static const struct command commands[] = {
    {.words = "explain request",
     .arguments = "ID",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Show the response to a failed request, and its cause.",
     .run = run_explain_request},
    {.words = "explain breaker",
     .arguments = "SERVICE[@REGION]",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Show why a service's circuit breaker is open, and what would close it.",
     .run = run_explain_breaker},
    {.words = "explain endpoint",
     .arguments = "SERVICE/NAME[@REGION]",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Show why an endpoint is up or down, and what would change that.",
     .run = run_explain_endpoint},
    {.words = "explain region",
     .arguments = "REGION",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Show why a region does or does not receive traffic.",
     .run = run_explain_region},
    {.words = "explain node",
     .arguments = "NODE",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Show the role, state and replication lag of a node.",
     .run = run_explain_node},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_INSPECT, 20);
