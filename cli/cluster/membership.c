/* gwctl cluster role, promote, demote, transfer and remove. Each request states the desired
 * state, and is repeated until that state is reached or the timeout expires. */
#include "cli/cluster/membership.h"

#include "base/time.h"
#include "cli/core/client.h"
#include "cli/core/confirm.h"
#include "cli/core/output.h"
#include "cli/core/progress.h"

#include <stdio.h>
#include <unistd.h>

#define PAUSE_US     100000
#define ROLE_WAIT_MS 3000 /* a slower promotion finishes in the background */

static bool is_true(const struct value *root, const char *key)
{
    return slice_equal(value_text(root, key), SLICE("true"));
}

/* Repeats the request until its response has "done", or until `wait_ms` has passed. Returns
 * the last response in both cases. *ret_changed: any of the requests changed something. */
static int repeat_until_done(struct invocation *invocation,
                             const struct admin_request *request, uint64_t wait_ms,
                             struct admin_reply *ret_response, bool *ret_changed)
{
    const uint64_t deadline_ms = time_monotonic_ms() + wait_ms;
    struct client *client;
    struct error err = ERROR_NONE;
    int exit_code = client_open(invocation, &client);

    *ret_changed = false;
    if (exit_code != EXIT_OK)
        return exit_code;
    for (;;) {
        if (client_request(client, request, ret_response, &err) != GW_OK) {
            exit_code = fail_error(&err, "gwctl cluster status");
            break;
        }
        if (ret_response->status >= 300) {
            exit_code = response_fail(invocation, ret_response);
            admin_reply_free(ret_response);
            break;
        }
        *ret_changed |= is_true(ret_response->root, "changed");
        if (is_true(ret_response->root, "done") || time_monotonic_ms() >= deadline_ms)
            break;
        admin_reply_free(ret_response);
        progress_pause(PAUSE_US, "waiting for the membership change");
    }
    client_close(client);
    return exit_code;
}

static void member_target(struct buffer *target, const char *node)
{
    buffer_init(target, 1024);
    buffer_append_slice(target, SLICE("/v1/cluster/members/"));
    target_encode(target, slice_from_string(node));
}

static int set_role(struct invocation *invocation, const char *node, const char *role)
{
    struct buffer target, body;
    struct admin_reply response;
    bool changed;

    member_target(&target, node);
    buffer_init(&body, 128);
    buffer_printf(&body, "{\"role\":\"%s\"}", role);
    struct admin_request request = {
        .method = "PATCH", .target = buffer_slice(&target), .body = buffer_slice(&body)};
    uint64_t wait_ms =
        invocation->has_timeout ? invocation->timeout_ms : (uint64_t)ROLE_WAIT_MS;
    int exit_code = repeat_until_done(invocation, &request, wait_ms, &response, &changed);
    buffer_deinit(&target);
    buffer_deinit(&body);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (!output_tree(invocation, response.root) && !invocation->quiet) {
        struct slice why = value_text(response.root, "why");
        printf("%.*s: role %s%s", SLICE_ARG(value_text(response.root, "name")), role,
               changed ? "" : " already");
        if (is_true(response.root, "done"))
            printf(", now %.*s\n", SLICE_ARG(value_text(response.root, "role")));
        else
            printf("; %.*s\n", SLICE_ARG(why));
    }
    admin_reply_free(&response);
    return EXIT_OK;
}

static int run_cluster_role(struct invocation *invocation)
{
    static const char *const roles[] = {"auto", "voter", "standby", "witness"};
    const char *wanted = invocation->arguments[1], *best = NULL;
    size_t best_distance = 4;

    for (size_t i = 0; i < sizeof roles / sizeof roles[0]; i++) {
        size_t distance = slice_distance(slice_from_string(wanted),
                                         slice_from_string(roles[i]), best_distance);
        if (distance == 0)
            return set_role(invocation, invocation->arguments[0], roles[i]);
        if (distance < best_distance) {
            best = roles[i];
            best_distance = distance;
        }
    }
    return fail(GW_USAGE, "gwctl cluster role NODE auto|voter|standby|witness",
                "unknown role '%s'%s%s%s", wanted, best == NULL ? "" : " (did you mean '",
                best == NULL ? "" : best, best == NULL ? "" : "'?)");
}

static int run_cluster_promote(struct invocation *invocation)
{
    return set_role(invocation, invocation->arguments[0], "voter");
}

static int run_cluster_demote(struct invocation *invocation)
{
    return set_role(invocation, invocation->arguments[0], "standby");
}

/* Writes the name of the current leader to `out`. Returns an exit code. */
static int current_leader(struct invocation *invocation, char out[128])
{
    struct admin_reply response;
    int exit_code = client_get(invocation, SLICE("/v1/cluster/leader"), &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    snprintf(out, 128, "%.*s", SLICE_ARG(value_text(response.root, "name")));
    admin_reply_free(&response);
    return EXIT_OK;
}

int membership_transfer(struct invocation *invocation)
{
    bool has_target = invocation->argument_count > 0;
    char from[128] = "";
    struct buffer body;
    struct json_writer writer;
    struct admin_reply response;
    bool changed;

    /* Name the current leader, so that a retry does not transfer leadership a second
     * time. */
    if (!has_target) {
        int exit_code = current_leader(invocation, from);
        if (exit_code != EXIT_OK)
            return exit_code;
    }
    buffer_init(&body, 1024);
    json_writer_init(&writer, &body, false);
    json_write_object(&writer);
    json_write_key(&writer, has_target ? "to" : "from");
    json_write_cstring(&writer, has_target ? invocation->arguments[0] : from);
    json_write_object_end(&writer);
    struct admin_request request = {.method = "POST",
                                    .target = SLICE("/v1/cluster/transfer"),
                                    .body = buffer_slice(&body)};
    int exit_code = repeat_until_done(invocation, &request, invocation->timeout_ms,
                                      &response, &changed);
    buffer_deinit(&body);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (!is_true(response.root, "done"))
        exit_code = fail(GW_TIMEOUT, "gwctl cluster members", "%.*s",
                         SLICE_ARG(value_text(response.root, "why")));
    else if (!output_tree(invocation, response.root) && !invocation->quiet)
        printf("%.*s leads%s\n", SLICE_ARG(value_text(response.root, "leader")),
               changed ? "" : " already");
    admin_reply_free(&response);
    return exit_code;
}

static int run_cluster_remove(struct invocation *invocation)
{
    const char *node = invocation->arguments[0];
    bool is_forced = option_value(invocation, "--force") != NULL;
    struct buffer target;
    struct admin_reply response;
    char consequence[512];
    bool changed;

    snprintf(consequence, sizeof consequence,
             "'%s' will be removed from the cluster permanently: to return, it must join "
             "again under a new id%s",
             node, is_forced ? ". With --force, nothing checks that a quorum remains" : "");
    int exit_code = confirm(invocation, "%s", consequence);
    if (exit_code != EXIT_OK)
        return exit_code;
    member_target(&target, node);
    if (is_forced)
        buffer_append_slice(&target, SLICE("?force"));
    struct admin_request request = {.method = "DELETE", .target = buffer_slice(&target)};
    exit_code = repeat_until_done(invocation, &request, invocation->timeout_ms, &response,
                                  &changed);
    buffer_deinit(&target);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (!is_true(response.root, "done"))
        exit_code =
            fail(GW_TIMEOUT, "gwctl cluster members; to undo: gwctl cluster role NODE auto",
                 "not removed yet: %.*s", SLICE_ARG(value_text(response.root, "why")));
    else if (!output_tree(invocation, response.root) && !invocation->quiet)
        printf("%.*s %s\n", SLICE_ARG(value_text(response.root, "name")),
               changed ? "removed" : "was already removed");
    admin_reply_free(&response);
    return exit_code;
}

static const struct option remove_options[] = {
    {"--force", 0, NULL, "Remove the node even if too few voters for a quorum may remain."},
    {0},
};

static const struct command commands[] = {
    {.words = "cluster role",
     .arguments = "NODE auto|voter|standby|witness",
     .min_arguments = 2,
     .max_arguments = 2,
     .summary = "Set the role of a node.",
     .run = run_cluster_role},
    {.words = "cluster promote",
     .arguments = "NODE",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Set the role of a node to voter.",
     .run = run_cluster_promote},
    {.words = "cluster demote",
     .arguments = "NODE",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Set the role of a node to standby.",
     .run = run_cluster_demote},
    {.words = "cluster transfer",
     .arguments = "[NODE]",
     .max_arguments = 1,
     .summary = "Transfer leadership to a node (default: the best candidate).",
     .run = membership_transfer},
    {.words = "cluster remove",
     .arguments = "NODE",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Remove a node from the cluster permanently.",
     .options = remove_options,
     .run = run_cluster_remove},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CLUSTER, 30);
