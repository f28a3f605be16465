/* gwctl cluster status, members, leader, wait and token, and gwctl ready. */
#include "base/time.h"
#include "cli/core/client.h"
#include "cli/core/findings.h"
#include "cli/core/output.h"
#include "cli/core/progress.h"
#include "node/setup/directory.h"
#include "pki/token.h"

#include <stdio.h>
#include <unistd.h>

/* A node that lags by this many entries still counts as caught up, as in
 * raft/rules/membership_plan.h. */
#define LAG_READY 250

static void print_stale(const struct invocation *invocation,
                        const struct admin_reply *response)
{
    if (invocation->output != OUTPUT_JSON && invocation->output != OUTPUT_YAML)
        response_print_age(response, stdout);
}

/* Stuck, restored or cloned. Older nodes do not send the key. */
static bool has_problem(const struct value *member)
{
    const struct value *problem = value_get(member, "problem");

    return problem != NULL && problem->type != VALUE_NULL;
}

static void print_members(const struct invocation *invocation, const struct value *members)
{
    static const char *const headings[] = {"NODE", "REGION",    "ROLE",    "STATE",
                                           "LAG",  "LAST-SEEN", "VERSION", "ADDRESS"};
    struct output_table table;

    if (invocation->output == OUTPUT_NAME) {
        for (const struct value *item = members != NULL ? members->first : NULL;
             item != NULL; item = item->next)
            printf("%.*s\n", SLICE_ARG(value_text(item, "name")));
        return;
    }
    output_table_init(&table, headings, 8);
    for (const struct value *item = members != NULL ? members->first : NULL; item != NULL;
         item = item->next) {
        const struct value *lag = value_get(item, "lag"),
                           *seen = value_get(item, "lastSeenMs");
        char age[24], state[64];
        const struct slice problem =
            has_problem(item) ? value_text(item, "problem") : SLICE("");
        snprintf(state, sizeof state, "%.*s%s%.*s", SLICE_ARG(value_text(item, "state")),
                 problem.size > 0 ? "," : "", SLICE_ARG(problem));
        output_age(value_text(item, "lastSeenMs"), age);
        output_cell(&table, value_text(item, "name"));
        output_cell(&table, value_text(item, "region"));
        output_cell(&table, value_text(item, "role"));
        output_cell(&table, slice_from_string(state));
        output_cell(&table,
                    lag == NULL || lag->type == VALUE_NULL ? SLICE("?") : lag->text);
        output_cell(&table, seen == NULL || seen->type == VALUE_NULL ||
                                    slice_equal(seen->text, SLICE("0"))
                                ? SLICE("-")
                                : slice_from_string(age));
        output_cell(&table, value_text(item, "version"));
        output_cell(&table, value_text(item, "peer"));
    }
    output_table_print(&table);
}

/* The response body has no field for quarantined nodes, so they are reported on stderr. */
static void print_quarantined(const struct invocation *invocation,
                              const struct admin_reply *response)
{
    if (response->quarantined[0] != '\0' && !invocation->quiet)
        fprintf(stderr,
                "quarantined: %s: the state differs from that of the majority\nnext: stop "
                "the node and run gwctl cluster join --replace, or restore a snapshot\n",
                response->quarantined);
}

static int exit_of_health(const struct value *root)
{
    return slice_equal(value_text(root, "health"), SLICE("ok")) ? EXIT_OK : EXIT_DEGRADED;
}

static int run_cluster_status(struct invocation *invocation)
{
    struct admin_reply response;
    int exit_code = client_get(invocation, SLICE("/v1/cluster/status"), &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    exit_code = exit_of_health(response.root);
    print_quarantined(invocation, &response);
    if (!output_tree(invocation, response.root)) {
        const struct value *quorum = value_get(response.root, "quorum");
        struct slice leader = value_text(response.root, "leader");
        print_stale(invocation, &response);
        printf("cluster   %.*s\n", SLICE_ARG(value_text(response.root, "clusterId")));
        printf("health    %.*s\n", SLICE_ARG(value_text(response.root, "health")));
        printf("leader    %.*s\n", SLICE_ARG(leader.size > 0 ? leader : SLICE("none")));
        printf("term      %.*s\n", SLICE_ARG(value_text(response.root, "term")));
        printf("revision  %.*s\n", SLICE_ARG(value_text(response.root, "revision")));
        printf("quorum    %.*s of %.*s, tolerates %.*s more failures\n\n",
               SLICE_ARG(value_text(quorum, "have")), SLICE_ARG(value_text(quorum, "of")),
               SLICE_ARG(value_text(quorum, "tolerates")));
        print_members(invocation, value_get(response.root, "members"));
        const struct value *findings = value_get(response.root, "findings");
        if (findings_need_attention(findings) && invocation->output != OUTPUT_NAME) {
            printf("\n");
            findings_print(stdout, findings, false);
        }
    }
    admin_reply_free(&response);
    return exit_code;
}

static bool is_alive(const struct value *member)
{
    struct slice state = value_text(member, "state");

    return slice_equal(state, SLICE("leader")) || slice_equal(state, SLICE("follower"));
}

static int run_cluster_members(struct invocation *invocation)
{
    struct admin_reply response;
    int exit_code = client_get(invocation, SLICE("/v1/cluster/members"), &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    const struct value *members = value_get(response.root, "members");
    bool has_leader = false;
    for (const struct value *item = members != NULL ? members->first : NULL; item != NULL;
         item = item->next) {
        if (!is_alive(item) || has_problem(item))
            exit_code = EXIT_DEGRADED;
        has_leader = has_leader || slice_equal(value_text(item, "state"), SLICE("leader"));
    }
    if (!has_leader || response.quarantined[0] != '\0')
        exit_code = EXIT_DEGRADED;
    print_quarantined(invocation, &response);
    if (!output_tree(invocation, response.root)) {
        print_stale(invocation, &response);
        print_members(invocation, members);
    }
    admin_reply_free(&response);
    return exit_code;
}

static int run_cluster_leader(struct invocation *invocation)
{
    struct admin_reply response;
    int exit_code = client_get(invocation, SLICE("/v1/cluster/leader"), &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    struct slice name = value_text(response.root, "name");
    if (!output_tree(invocation, response.root) && name.size > 0)
        printf("%.*s\n", SLICE_ARG(name));
    if (name.size == 0)
        exit_code = fail(GW_NO_QUORUM, "gwctl cluster status", "no leader");
    admin_reply_free(&response);
    return exit_code;
}

/* Describes the first condition of `cluster wait` that does not hold. NULL if all hold. */
static const char *unmet_condition(const struct value *root, bool healthy, uint64_t voters,
                                   uint64_t revision, char why[160])
{
    const struct value *members = value_get(root, "members");
    /* A failed upstream must not hold up a rolling restart. Older nodes have only
     * "health". */
    const struct slice health = value_text(
        root, value_get(root, "memberHealth") != NULL ? "memberHealth" : "health");
    uint64_t count = 0, has;

    if (healthy && !slice_equal(health, SLICE("ok"))) {
        snprintf(why, 160, "health is %.*s", SLICE_ARG(health));
        return why;
    }
    for (const struct value *item = members != NULL ? members->first : NULL; item != NULL;
         item = item->next) {
        count += !slice_equal(value_text(item, "role"), SLICE("standby")) && is_alive(item);
        if (revision > 0 && is_alive(item) &&
            (!slice_parse_u64(value_text(item, "revision"), &has) || has < revision)) {
            snprintf(why, 160, "%.*s serves revision %.*s",
                     SLICE_ARG(value_text(item, "name")),
                     SLICE_ARG(value_text(item, "revision")));
            return why;
        }
    }
    if (count < voters) {
        snprintf(why, 160, "%llu voters of %llu", (unsigned long long)count,
                 (unsigned long long)voters);
        return why;
    }
    return NULL;
}

static int run_cluster_wait(struct invocation *invocation)
{
    const char *voters_text = option_value(invocation, "--voters");
    const char *revision_text = option_value(invocation, "--revision");
    bool healthy = option_value(invocation, "--healthy") != NULL;
    uint64_t voters = 0, revision = 0;
    uint64_t deadline_ms =
        time_monotonic_ms() + (invocation->has_timeout ? invocation->timeout_ms : 60000);
    char why[160] = "no response";
    bool was_reached = false;
    struct client *client;

    if ((voters_text != NULL &&
         !slice_parse_u64(slice_from_string(voters_text), &voters)) ||
        (revision_text != NULL &&
         !slice_parse_u64(slice_from_string(revision_text), &revision)))
        return fail(GW_USAGE, "gwctl cluster wait --help",
                    "--voters and --revision must be numbers");
    healthy = healthy || (voters_text == NULL && revision_text == NULL);
    invocation->timeout_ms = 2000;
    int exit_code = client_open(invocation, &client);
    if (exit_code != EXIT_OK)
        return exit_code;
    for (;;) {
        struct admin_request request = {.method = "GET",
                                        .target = SLICE("/v1/cluster/status")};
        struct error err = ERROR_NONE;
        struct admin_reply response;
        if (client_request(client, &request, &response, &err) == GW_OK) {
            was_reached = was_reached || response.status == 200;
            bool is_done =
                response.status == 200 &&
                unmet_condition(response.root, healthy, voters, revision, why) == NULL;
            if (response.status == 401 ||
                response.status == 403) { /* waiting would not help */
                exit_code = response_fail(invocation, &response);
                admin_reply_free(&response);
                break;
            }
            if (is_done && !output_tree(invocation, response.root) && !invocation->quiet)
                printf("ready at revision %.*s\n",
                       SLICE_ARG(value_text(response.root, "revision")));
            admin_reply_free(&response);
            if (is_done)
                break;
        } else {
            snprintf(why, sizeof why, "%.150s", err.text);
        }
        if (time_monotonic_ms() >= deadline_ms) {
            /* A cluster that responded is degraded. One that never did is unreachable. */
            exit_code = fail(GW_UNREACHABLE, "gwctl cluster status",
                             "timed out waiting for the cluster: %s", why);
            if (was_reached)
                exit_code = EXIT_DEGRADED;
            break;
        }
        progress_pause(50 * 1000, "%s", why);
    }
    client_close(client);
    return exit_code;
}

/* The token is valid, but only for nodes on the same machine. */
static void warn_if_loopback(struct slice text)
{
    struct error ignored = ERROR_NONE;
    struct token token;
    bool is_loopback = token_parse(text, &token, &ignored) == GW_OK && token.peer_count > 0;

    for (size_t i = 0; is_loopback && i < token.peer_count; i++)
        is_loopback = directory_is_loopback(slice_from_string(token.peers[i]));
    if (is_loopback)
        fprintf(stderr,
                "gwctl: warning: the cluster's peer address '%s' is a loopback address, so "
                "only nodes on its machine can join\n"
                "next: restart gwd with --peer HOST:PORT, an address that other machines "
                "can reach, and create a new token\n",
                token.peers[0]);
    token_wipe(&token);
}

static int run_token_create(struct invocation *invocation)
{
    const char *role = option_value(invocation, "--role"),
               *ttl = option_value(invocation, "--ttl");
    const char *uses = option_value(invocation, "--uses");
    struct buffer body;
    struct admin_reply response;
    struct json_writer writer;
    uint64_t count = 1;

    if (uses != NULL && (!slice_parse_u64(slice_from_string(uses), &count) || count == 0))
        return fail(GW_USAGE, "gwctl cluster token create --uses 3",
                    "invalid --uses '%s': expected a positive number", uses);
    buffer_init(&body, 4096);
    json_writer_init(&writer, &body, false);
    json_write_object(&writer);
    json_write_key(&writer, "role");
    json_write_cstring(&writer, role != NULL ? role : "auto");
    json_write_key(&writer, "ttl");
    json_write_cstring(&writer, ttl != NULL ? ttl : "1h");
    json_write_key(&writer, "uses");
    json_write_u64(&writer, count);
    json_write_object_end(&writer);
    int exit_code = client_post(invocation, SLICE("/v1/cluster/tokens"),
                                buffer_slice(&body), &response);
    buffer_deinit(&body);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (!output_tree(invocation, response.root))
        printf("%.*s\n", SLICE_ARG(value_text(response.root, "token")));
    if (!invocation->quiet && invocation->output != OUTPUT_JSON)
        warn_if_loopback(value_text(response.root, "token"));
    admin_reply_free(&response);
    return EXIT_OK;
}

static int run_token_list(struct invocation *invocation)
{
    static const char *const headings[] = {"ID", "ROLE", "USES-LEFT", "EXPIRES"};
    struct output_table table;
    struct admin_reply response;
    int exit_code = client_get(invocation, SLICE("/v1/cluster/tokens"), &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    if (!output_tree(invocation, response.root)) {
        const struct value *items = value_get(response.root, "items");
        output_table_init(&table, headings, 4);
        for (const struct value *item = items != NULL ? items->first : NULL; item != NULL;
             item = item->next) {
            output_cell(&table, value_text(item, "id"));
            output_cell(&table, value_text(item, "role"));
            output_cell(&table, value_text(item, "usesLeft"));
            output_cell(&table, value_text(item, "expires"));
        }
        output_table_print(&table);
    }
    admin_reply_free(&response);
    return EXIT_OK;
}

static int run_token_revoke(struct invocation *invocation)
{
    int exit_code =
        client_delete(invocation, "/v1/cluster/tokens/", invocation->arguments[0]);

    if (exit_code == EXIT_OK && !invocation->quiet)
        printf("token %s revoked\n", invocation->arguments[0]);
    return exit_code;
}

/* Whether the contacted node sees another node as reachable and caught up. */
static bool is_ready_here(const struct value *root, const char *name, char why[256])
{
    const struct value *members = value_get(root, "members");

    for (const struct value *item = members != NULL ? members->first : NULL; item != NULL;
         item = item->next) {
        if (!slice_equal(value_text(item, "name"), slice_from_string(name)))
            continue;
        struct slice state = value_text(item, "state"), lag = value_text(item, "lag");
        uint64_t behind;
        bool is_ready =
            is_alive(item) && slice_parse_u64(lag, &behind) && behind <= LAG_READY;
        snprintf(why, 256, "not ready: %s is %.*s, %.*s behind", name, SLICE_ARG(state),
                 SLICE_ARG(lag.size > 0 ? lag : SLICE("unknown")));
        return is_ready;
    }
    snprintf(why, 256, "not ready: there is no node '%s'", name);
    return false;
}

/* Only the node itself knows whether it is drained. */
static bool is_drained(struct client *client, const char *name, char why[256])
{
    struct error err = ERROR_NONE;
    struct admin_reply response;
    struct buffer target;
    bool is_drained_now = false;

    buffer_init(&target, 0);
    target_at_node(&target, "/v1/drain", name);
    const struct admin_request request = {.method = "GET", .target = buffer_slice(&target)};
    if (client_request(client, &request, &response, &err) == GW_OK) {
        is_drained_now = response.status == 200 &&
                         !slice_equal(value_text(response.root, "state"), SLICE("active"));
        admin_reply_free(&response);
    }
    buffer_deinit(&target);
    if (is_drained_now)
        snprintf(why, 256, "not ready: %s is drained until gwctl undrain", name);
    return is_drained_now;
}

static bool is_ready_itself(const struct value *root, char why[256])
{
    const struct value *reasons = value_get(root, "reasons");

    snprintf(why, 256, "not ready: %.*s",
             SLICE_ARG(reasons != NULL && reasons->first != NULL
                           ? reasons->first->text
                           : SLICE("no reason given")));
    return slice_equal(value_text(root, "ready"), SLICE("true"));
}

/* Asks the node itself. An older node ignores `?node=` and responds for itself, so only a
 * response with the right name counts. */
static bool confirms_ready(struct client *client, const char *name, bool shows_findings,
                           char why[256])
{
    struct error err = ERROR_NONE;
    struct admin_reply response;
    struct buffer target;
    bool is_ready = true;

    buffer_init(&target, 0);
    target_at_node(&target, "/v1/ready", name);
    const struct admin_request request = {.method = "GET", .target = buffer_slice(&target)};
    if (client_request(client, &request, &response, &err) == GW_OK) {
        if (slice_equal(value_text(response.root, "node"), slice_from_string(name)))
            is_ready = is_ready_itself(response.root, why);
        if (is_ready && shows_findings)
            findings_print(stderr, value_get(response.root, "findings"), false);
        admin_reply_free(&response);
    }
    buffer_deinit(&target);
    return is_ready;
}

static int run_ready(struct invocation *invocation)
{
    const char *node = invocation->argument_count > 0 ? invocation->arguments[0] : NULL;
    bool waits = option_value(invocation, "--wait") != NULL;
    uint64_t deadline_ms =
        time_monotonic_ms() + (invocation->has_timeout ? invocation->timeout_ms
                               : waits                 ? 60000
                                                       : 10000);
    struct client *client;
    /* On stderr, because scripts compare the output with "ready". */
    const bool shows_findings = !invocation->quiet && invocation->output != OUTPUT_JSON &&
                                invocation->output != OUTPUT_YAML;
    char why[256] = "";
    int exit_code = client_open(invocation, &client);

    if (exit_code != EXIT_OK)
        return exit_code;
    for (;;) {
        struct admin_request request = {
            .method = "GET",
            .target = node != NULL ? SLICE("/v1/cluster/members") : SLICE("/v1/ready")};
        struct error err = ERROR_NONE;
        struct admin_reply response;
        if (client_request(client, &request, &response, &err) == GW_OK) {
            bool is_ready = node != NULL
                                ? is_ready_here(response.root, node, why) &&
                                      !is_drained(client, node, why) &&
                                      confirms_ready(client, node, shows_findings, why)
                                : is_ready_itself(response.root, why);
            if ((is_ready || !waits) && !output_tree(invocation, response.root) &&
                is_ready && !invocation->quiet)
                printf("ready\n");
            if ((is_ready || !waits) && shows_findings)
                findings_print(stderr, value_get(response.root, "findings"), false);
            admin_reply_free(&response);
            exit_code = is_ready ? EXIT_OK : EXIT_DEGRADED;
        } else {
            snprintf(why, sizeof why, "%.250s", err.text);
            exit_code = EXIT_UNREACHABLE;
        }
        if (exit_code == EXIT_OK || !waits)
            break;
        if (time_monotonic_ms() >= deadline_ms)
            break;
        progress_pause(50 * 1000, "%s", why);
    }
    if (exit_code != EXIT_OK)
        fail(exit_code == EXIT_UNREACHABLE ? GW_UNREACHABLE : GW_FAILED,
             "gwctl cluster status", "%s", why);
    client_close(client);
    return exit_code;
}

static const struct option token_options[] = {
    {"--role", 0, "ROLE",
     "Give the nodes this role: auto, voter, standby or witness (default: auto)."},
    {"--ttl", 0, "DURATION", "Expire the token after this long (default: 1h)."},
    {"--uses", 0, "N", "Allow this many nodes to join (default: 1)."},
    {0},
};

static const struct option wait_options[] = {
    {"--healthy", 0, NULL,
     "Wait until there is a leader and every member is reachable (the default)."},
    {"--voters", 0, "N", "Wait until at least N voters are up."},
    {"--revision", 0, "R", "Wait until every live node serves this revision."},
    {0},
};

static const struct option ready_options[] = {
    {"--wait", 0, NULL, "Wait until the node is ready."},
    {0},
};

static const struct command commands[] = {
    {.words = "cluster token create",
     .summary = "Create a token that lets nodes join.",
     .options = token_options,
     .run = run_token_create},
    {.words = "cluster token list",
     .summary = "List join tokens, without their secrets.",
     .run = run_token_list},
    {.words = "cluster token revoke",
     .arguments = "ID",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Revoke a join token.",
     .run = run_token_revoke},
    {.words = "cluster status",
     .summary = "Show the quorum, the leader and the members.",
     .run = run_cluster_status},
    {.words = "cluster members", .summary = "List the nodes.", .run = run_cluster_members},
    {.words = "cluster leader", .summary = "Print the leader.", .run = run_cluster_leader},
    {.words = "cluster wait",
     .summary =
         "Wait until the cluster is healthy, has enough voters or serves a revision.",
     .options = wait_options,
     .run = run_cluster_wait},
    {.words = "ready",
     .arguments = "[NODE]",
     .max_arguments = 1,
     .summary = "Check whether a node is ready (default: the contacted node).",
     .options = ready_options,
     .run = run_ready},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CLUSTER, 20);
