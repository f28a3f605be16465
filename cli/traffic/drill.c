/* gwctl drill list, run, abort and report: failure drills. `drill run` polls until the
 * drill ends. If the polling stops, the node undoes the drill's faults, unless --detach was
 * given. */
#include "base/time.h"
#include "cli/cluster/membership.h"
#include "cli/core/client.h"
#include "cli/core/output.h"
#include "cli/core/progress.h"

#include <stdio.h>
#include <unistd.h>

#define PAUSE_US 500000
#define LOST_MS  30000 /* give up after this long without a response */

static struct slice text_or_dash(const struct value *item, const char *key)
{
    const struct value *value = value_get(item, key);

    return value == NULL || value->type == VALUE_NULL ? SLICE("-") : value->text;
}

static bool is_true(const struct value *item, const char *key)
{
    return slice_equal(value_text(item, key), SLICE("true"));
}

static const struct value *report_of(const struct value *drill)
{
    const struct value *report = value_get(drill, "report");

    return report == NULL || report->type == VALUE_NULL ? NULL : report;
}

static int run_drill_list(struct invocation *invocation)
{
    static const char *const headings[] = {"ID",  "TARGET", "AT",   "STATE", "END",
                                           "RTO", "RPO",    "LOST", "RESULT"};
    struct output_table table;
    struct admin_reply response;
    int exit_code = client_get(invocation, SLICE("/v1/drills"), &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    if (output_tree(invocation, response.root)) {
        admin_reply_free(&response);
        return EXIT_OK;
    }
    const struct value *drills = value_get(response.root, "drills");
    response_print_age(&response, stdout);
    if (invocation->output == OUTPUT_NAME) {
        output_names(drills, "id");
        admin_reply_free(&response);
        return EXIT_OK;
    }
    output_table_init(&table, headings, 9);
    for (const struct value *drill = drills != NULL ? drills->first : NULL; drill != NULL;
         drill = drill->next) {
        const struct value *report = report_of(drill);
        char text[40];
        output_cell(&table, value_text(drill, "id"));
        output_cell(&table, value_text(drill, "target"));
        output_cell(&table, value_text(drill, "at"));
        output_cell(&table, value_text(drill, "state"));
        output_cell(&table, text_or_dash(drill, "end"));
        snprintf(text, sizeof text, "%.*sms", SLICE_ARG(text_or_dash(report, "rtoMs")));
        output_cell(&table, slice_from_string(text[0] == '-' ? "-" : text));
        output_cell(&table, text_or_dash(report, "rpo"));
        output_cell(&table, text_or_dash(report, "lost"));
        output_cell(&table, report == NULL           ? SLICE("-")
                            : is_true(report, "met") ? SLICE("met")
                                                     : SLICE("missed"));
    }
    output_table_print(&table);
    admin_reply_free(&response);
    return EXIT_OK;
}

static void print_line(const char *what, struct slice value, const char *rest)
{
    if (value.size > 0 && !slice_equal(value, SLICE("-")))
        printf("%-12s %.*s%s\n", what, SLICE_ARG(value), rest);
    else
        printf("%-12s unknown\n", what);
}

/* Prints the report of a drill, and returns the exit code. */
static int print_report(struct invocation *invocation, const struct value *drill)
{
    const struct value *report = report_of(drill);
    bool is_met = is_true(report, "met");

    if (output_tree(invocation, drill))
        return is_met ? EXIT_OK : EXIT_DEGRADED;
    printf("%-12s %.*s, %.*s of %.*s ms\n", "drill", SLICE_ARG(value_text(drill, "id")),
           SLICE_ARG(text_or_dash(drill, "lastedMs")),
           SLICE_ARG(value_text(drill, "forMs")));
    print_line("target", value_text(drill, "target"), "");
    print_line("end", text_or_dash(drill, "end"), "");
    if (report == NULL) {
        printf("%-12s none: the drill is not over, or the node that ran it is lost\n",
               "report");
        return EXIT_DEGRADED;
    }
    if (slice_equal(value_text(drill, "kind"), SLICE("restore"))) {
        print_line("restored in", text_or_dash(report, "restoreMs"), " ms");
    } else {
        print_line("RTO", text_or_dash(report, "rtoMs"),
                   " ms until 99 % of requests succeeded for 10 s in a row");
        print_line("agreement", text_or_dash(report, "agreementMs"),
                   " ms until the cluster agreed on a decision");
        printf("%-12s %.*s requests of %.*s\n", "lost",
               SLICE_ARG(text_or_dash(report, "lost")),
               SLICE_ARG(text_or_dash(report, "requests")));
        print_line("probes", text_or_dash(report, "probes"), "");
    }
    printf("%-12s %.*s of %.*s acknowledged writes are missing\n", "RPO",
           SLICE_ARG(text_or_dash(report, "rpo")),
           SLICE_ARG(text_or_dash(report, "acknowledged")));
    print_line("silence", text_or_dash(report, "silenceMs"),
               " ms at most without an acknowledged write");
    if (is_met)
        printf("%-12s met: every objective\n", "result");
    else
        printf("%-12s missed: %.*s\n", "result", SLICE_ARG(value_text(report, "missed")));
    return is_met ? EXIT_OK : EXIT_DEGRADED;
}

static int get(struct invocation *invocation, const char *id, bool waits,
               struct admin_reply *ret_response)
{
    struct buffer target;

    buffer_init(&target, 1024);
    buffer_append_slice(&target, SLICE("/v1/drills/"));
    target_encode(&target, slice_from_string(id));
    if (waits)
        buffer_append_slice(&target, SLICE("?wait"));
    int exit_code = client_get(invocation, buffer_slice(&target), ret_response);
    buffer_deinit(&target);
    return exit_code;
}

static int run_drill_report(struct invocation *invocation)
{
    struct admin_reply response;
    int exit_code = get(invocation, invocation->arguments[0], false, &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    exit_code = print_report(invocation, response.root);
    admin_reply_free(&response);
    return exit_code;
}

static int wait_for(struct invocation *invocation, const char *id)
{
    uint64_t last_response_ms = time_monotonic_ms();

    for (;;) {
        struct admin_reply response;
        int exit_code = get(invocation, id, true, &response);
        uint64_t now_ms = time_monotonic_ms();
        if (exit_code == EXIT_OK) {
            last_response_ms = now_ms;
            struct slice state = value_text(response.root, "state");
            if (slice_equal(state, SLICE("done")) || slice_equal(state, SLICE("lost")))
                exit_code = print_report(invocation, response.root);
            else
                exit_code = -1;
            admin_reply_free(&response);
            if (exit_code >= 0)
                return exit_code;
        } else if (now_ms - last_response_ms > LOST_MS) {
            return exit_code;
        }
        progress_pause(PAUSE_US, "drill %s is running", id);
    }
}

static int start_drill(struct invocation *invocation, bool is_dry_run,
                       struct admin_reply *ret_response)
{
    const char *region = option_value(invocation, "--region");
    const char *duration = option_value(invocation, "--for");
    struct buffer body;
    struct json_writer writer;

    buffer_init(&body, 4096);
    json_writer_init(&writer, &body, false);
    json_write_object(&writer);
    json_write_key(&writer, "kind");
    json_write_cstring(&writer, invocation->arguments[0]);
    if (region != NULL) {
        json_write_key(&writer, "region");
        json_write_cstring(&writer, region);
    }
    if (duration != NULL) {
        json_write_key(&writer, "for");
        json_write_cstring(&writer, duration);
    }
    json_write_key(&writer, "dryRun");
    json_write_bool(&writer, is_dry_run);
    json_write_key(&writer, "detach");
    json_write_bool(&writer, option_value(invocation, "--detach") != NULL);
    json_write_object_end(&writer);
    int exit_code =
        client_post(invocation, SLICE("/v1/drills"), buffer_slice(&body), ret_response);
    buffer_deinit(&body);
    return exit_code;
}

/* The node that runs a drill must not be its target. */
static int transfer_leadership(const struct invocation *invocation)
{
    struct invocation transfer = *invocation;

    if (!invocation->quiet)
        fprintf(stderr, "this node is the leader: transferring leadership, so that the "
                        "drill hits the next leader\n");
    transfer.argument_count = transfer.option_count = 0;
    transfer.output = OUTPUT_TABLE;
    transfer.quiet = true;
    return membership_transfer(&transfer);
}

static int run_drill_run(struct invocation *invocation)
{
    struct admin_reply response;
    char id[64], target[128];
    int exit_code = start_drill(invocation, true, &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    bool must_transfer = is_true(response.root, "handOver");
    snprintf(target, sizeof target, "%.*s",
             SLICE_ARG(must_transfer ? SLICE("the next leader")
                                     : value_text(response.root, "target")));
    if (option_value(invocation, "--dry-run") != NULL) {
        if (!output_tree(invocation, response.root))
            printf("%s would affect %s for %.*s ms and is safe now (dry run)\n",
                   invocation->arguments[0], target,
                   SLICE_ARG(value_text(response.root, "forMs")));
        admin_reply_free(&response);
        return EXIT_OK;
    }
    admin_reply_free(&response);
    if (must_transfer && (exit_code = transfer_leadership(invocation)) != EXIT_OK)
        return exit_code;
    exit_code = start_drill(invocation, false, &response);
    if (exit_code != EXIT_OK)
        return exit_code;
    snprintf(id, sizeof id, "%.*s", SLICE_ARG(value_text(response.root, "id")));
    if (option_value(invocation, "--detach") != NULL) {
        if (!output_tree(invocation, response.root))
            printf("%s\n", id);
        admin_reply_free(&response);
        return EXIT_OK;
    }
    admin_reply_free(&response);
    if (!invocation->quiet)
        fprintf(stderr,
                "drill %s is running on %s; its faults are undone when this command ends\n",
                id, target);
    return wait_for(invocation, id);
}

static int run_drill_abort(struct invocation *invocation)
{
    struct buffer target;
    struct admin_reply response;

    buffer_init(&target, 1024);
    buffer_append_slice(&target, SLICE("/v1/drills/"));
    target_encode(&target, slice_from_string(invocation->arguments[0]));
    buffer_append_slice(&target, SLICE("/abort"));
    int exit_code = client_post(invocation, buffer_slice(&target), SLICE(""), &response);
    buffer_deinit(&target);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (!output_tree(invocation, response.root) && !invocation->quiet)
        printf("%s aborted\n", invocation->arguments[0]);
    admin_reply_free(&response);
    return EXIT_OK;
}

static const struct option drill_options[] = {
    {"--region", 0, "REGION",
     "Target this region with evacuate, partition, oneway or blackhole (default: the "
     "smallest)."},
    {"--for", 0, "DURATION", "End the drill after this long at most (default: 1m)."},
    {"--dry-run", 0, NULL, "Check that the drill is safe, without running it."},
    {"--detach", 0, NULL, "Print the drill's ID and exit without waiting."},
    {0},
};

static const struct command commands[] = {
    {.words = "drill list",
     .alias = "drill",
     .summary = "List failure drills and their results.",
     .run = run_drill_list},
    {.words = "drill run",
     .arguments = "KIND",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Run a failure drill: evacuate, partition, oneway, kill-leader, "
                "disk-stall, blackhole or restore.",
     .options = drill_options,
     .run = run_drill_run},
    {.words = "drill abort",
     .arguments = "ID",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Stop a drill and undo its faults at once.",
     .run = run_drill_abort},
    {.words = "drill report",
     .arguments = "ID",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Print a drill's report; exit 3 if it missed an objective.",
     .run = run_drill_report},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_TRAFFIC, 50);
