/* gwctl drain and undrain: take a running node out of load balancing, and put it back. */
#include "base/time.h"
#include "cli/core/client.h"
#include "cli/core/output.h"
#include "cli/core/progress.h"

#define WAIT_MS  120000
#define PAUSE_US 200000

static bool is_done(const struct value *root, bool is_drain)
{
    return is_drain ? slice_equal(value_text(root, "state"), SLICE("drained"))
                    : slice_equal(value_text(root, "ready"), SLICE("true"));
}

/* Frees the response. On EXIT_OK it holds the latest one. */
static int await(const struct invocation *invocation, bool is_drain,
                 struct admin_reply *response)
{
    const uint64_t deadline_ms =
        time_monotonic_ms() + (invocation->has_timeout ? invocation->timeout_ms : WAIT_MS);
    int exit_code = EXIT_OK;
    struct buffer target;
    char node[64], why[160];

    snprintf(node, sizeof node, "%.*s", SLICE_ARG(value_text(response->root, "node")));
    buffer_init(&target, 0);
    target_at_node(&target, "/v1/drain", node);
    while (exit_code == EXIT_OK && !is_done(response->root, is_drain)) {
        if (is_drain)
            snprintf(why, sizeof why,
                     "clients may still connect to %s, and %.*s requests are in flight",
                     node, SLICE_ARG(value_text(response->root, "inFlight")));
        else
            snprintf(why, sizeof why, "%s is not ready", node);
        bool is_reversed =
            slice_equal(value_text(response->root, "state"), SLICE("active")) == is_drain;
        admin_reply_free(response);
        if (is_reversed) {
            exit_code = fail(GW_CONFLICT, "gwctl events",
                             "another command reversed the drain state of %s", node);
        } else if (time_monotonic_ms() >= deadline_ms) {
            exit_code = fail(GW_TIMEOUT, is_drain ? "gwctl top" : "gwctl doctor",
                             "%s; the change remains in effect", why);
        } else {
            progress_pause(PAUSE_US, "%s", why);
            exit_code = client_get(invocation, buffer_slice(&target), response);
        }
    }
    buffer_deinit(&target);
    return exit_code;
}

/* With several endpoints, any node might receive the request. */
static int check_one_endpoint(const struct invocation *invocation)
{
    struct client *client;
    int exit_code = client_open(invocation, &client);

    if (exit_code != EXIT_OK)
        return exit_code;
    if (client_select_endpoint(client, 1))
        exit_code =
            fail_help(invocation->command, "there are several endpoints: name the node");
    client_close(client);
    return exit_code;
}

static int set_drained(struct invocation *invocation, bool is_drain)
{
    const char *node = invocation->argument_count > 0 ? invocation->arguments[0] : NULL;
    int exit_code = node == NULL ? check_one_endpoint(invocation) : EXIT_OK;
    struct buffer target;
    struct admin_reply response;

    if (exit_code != EXIT_OK)
        return exit_code;
    buffer_init(&target, 0);
    target_at_node(&target, is_drain ? "/v1/drain" : "/v1/undrain", node);
    exit_code = client_post(invocation, buffer_slice(&target), SLICE("{}"), &response);
    buffer_deinit(&target);
    if (exit_code == EXIT_OK && option_value(invocation, "--wait") != NULL)
        exit_code = await(invocation, is_drain, &response);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (!output_tree(invocation, response.root) && !invocation->quiet) {
        response_print_age(&response, stdout);
        printf("%.*s %.*s\n", SLICE_ARG(value_text(response.root, "node")),
               SLICE_ARG(value_text(response.root, "state")));
    }
    admin_reply_free(&response);
    return EXIT_OK;
}

static int run_drain(struct invocation *invocation)
{
    return set_drained(invocation, true);
}

static int run_undrain(struct invocation *invocation)
{
    return set_drained(invocation, false);
}

static const struct option drain_options[] = {
    {"--wait", 0, NULL,
     "Wait until the node is drained, for up to --timeout (default: 2m)."},
    {0},
};

static const struct option ready_options[] = {
    {"--wait", 0, NULL, "Wait until the node is ready."},
    {0},
};

static const struct command commands[] = {
    {.words = "drain",
     .arguments = "[NODE]",
     .max_arguments = 1,
     .summary = "Take a node out of load balancing; it keeps serving (default: the "
                "contacted node).",
     .options = drain_options,
     .run = run_drain},
    {.words = "undrain",
     .arguments = "[NODE]",
     .max_arguments = 1,
     .summary = "Put a drained node back into load balancing.",
     .options = ready_options,
     .run = run_undrain},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CLUSTER, 90);
