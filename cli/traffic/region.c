/* gwctl region list, drain, evacuate and restore. Before a change, the command prints the
 * load and capacity of the other active regions. */
#include "base/time.h"
#include "cli/core/client.h"
#include "cli/core/output.h"
#include "cli/core/progress.h"

#include <stdio.h>
#include <unistd.h>

#define PAUSE_US 200000
#define WAIT_MS  3600000 /* a drain or a restore may be configured to be slow */

static struct slice text_or_unknown(const struct value *item, const char *key)
{
    const struct value *value = value_get(item, key);

    return value == NULL || value->type == VALUE_NULL ? SLICE("?") : value->text;
}

static void print_regions(const struct value *regions)
{
    static const char *const headings[] = {"REGION",   "STATE", "SHARE", "NODES",
                                           "WANTED",   "BUSY",  "WELL",  "LOAD",
                                           "CAPACITY", "REASON"};
    struct output_table table;

    output_table_init(&table, headings, 10);
    for (const struct value *item = regions != NULL ? regions->first : NULL; item != NULL;
         item = item->next) {
        char text[64];
        output_cell(&table, value_text(item, "name"));
        output_cell(&table, value_text(item, "state"));
        snprintf(text, sizeof text, "%.*s%%", SLICE_ARG(value_text(item, "share")));
        output_cell(&table, slice_from_string(text));
        snprintf(text, sizeof text, "%.*s/%.*s", SLICE_ARG(value_text(item, "live")),
                 SLICE_ARG(value_text(item, "nodes")));
        output_cell(&table, slice_from_string(text));
        output_cell(&table, text_or_unknown(item, "desiredNodes"));
        snprintf(text, sizeof text, "%.*s%s", SLICE_ARG(text_or_unknown(item, "busy")),
                 slice_equal(text_or_unknown(item, "busy"), SLICE("?")) ? "" : "%");
        output_cell(&table, slice_from_string(text));
        output_cell(&table, text_or_unknown(item, "well"));
        output_cell(&table, text_or_unknown(item, "load"));
        output_cell(&table, text_or_unknown(item, "capacity"));
        const bool is_suspended =
            slice_equal(value_text(item, "orderSuspended"), SLICE("true"));
        snprintf(text, sizeof text, "%.*s%s", SLICE_ARG(value_text(item, "reason")),
                 is_suspended ? " (overrides the operator's evacuation)" : "");
        output_cell(&table, slice_from_string(text));
    }
    output_table_print(&table);
}

static int run_region_list(struct invocation *invocation)
{
    struct admin_reply response;
    int exit_code = client_get(invocation, SLICE("/v1/regions"), &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    if (!output_tree(invocation, response.root)) {
        response_print_age(&response, stdout);
        const struct value *regions = value_get(response.root, "regions");
        if (invocation->output == OUTPUT_NAME)
            output_names(regions, "name");
        else
            print_regions(regions);
    }
    admin_reply_free(&response);
    return EXIT_OK;
}

static const struct value *region_in(const struct admin_reply *response, const char *name)
{
    const struct value *regions = value_get(response->root, "regions");

    for (const struct value *item = regions != NULL ? regions->first : NULL; item != NULL;
         item = item->next) {
        if (slice_equal(value_text(item, "name"), slice_from_string(name)))
            return item;
    }
    return NULL;
}

static int request_change(struct invocation *invocation, const char *verb, bool is_dry_run,
                          struct admin_reply *ret_response)
{
    const char *over = option_value(invocation, "--over");
    struct buffer target, body;
    struct json_writer writer;

    buffer_init(&target, 1024);
    buffer_append_slice(&target, SLICE("/v1/regions/"));
    target_encode(&target, slice_from_string(invocation->arguments[0]));
    buffer_printf(&target, "/%s", verb);
    buffer_init(&body, 1024);
    json_writer_init(&writer, &body, false);
    json_write_object(&writer);
    if (over != NULL) {
        json_write_key(&writer, "over");
        json_write_cstring(&writer, over);
    }
    json_write_key(&writer, "force");
    json_write_bool(&writer, option_value(invocation, "--force") != NULL);
    json_write_key(&writer, "dryRun");
    json_write_bool(&writer, is_dry_run);
    json_write_object_end(&writer);
    int exit_code =
        client_post(invocation, buffer_slice(&target), buffer_slice(&body), ret_response);
    buffer_deinit(&target);
    buffer_deinit(&body);
    return exit_code;
}

/* Prints the regions that would receive the traffic: all other active ones. */
static void print_receivers(const struct admin_reply *response, const char *name)
{
    const struct value *regions = value_get(response->root, "regions");

    for (const struct value *item = regions != NULL ? regions->first : NULL; item != NULL;
         item = item->next) {
        if (slice_equal(value_text(item, "name"), slice_from_string(name)) ||
            !slice_equal(value_text(item, "state"), SLICE("active")))
            continue;
        printf("%.*s serves %.*s requests per second now, and has capacity for %.*s\n",
               SLICE_ARG(value_text(item, "name")),
               SLICE_ARG(text_or_unknown(item, "load")),
               SLICE_ARG(text_or_unknown(item, "capacity")));
    }
}

static int wait_for(struct invocation *invocation, const char *name, const char *state,
                    struct admin_reply *response)
{
    const uint64_t deadline_ms =
        time_monotonic_ms() +
        (invocation->has_timeout ? invocation->timeout_ms : (uint64_t)WAIT_MS);

    while (!slice_equal(value_text(region_in(response, name), "state"),
                        slice_from_string(state))) {
        if (time_monotonic_ms() >= deadline_ms)
            return fail(GW_TIMEOUT, "gwctl region list",
                        "region '%s' is still %.*s; the change remains in effect", name,
                        SLICE_ARG(value_text(region_in(response, name), "state")));
        admin_reply_free(response);
        progress_pause(PAUSE_US, "waiting for %s to be %s", name, state);
        int exit_code = client_get(invocation, SLICE("/v1/regions"), response);
        if (exit_code != EXIT_OK) {
            admin_reply_init(response);
            return exit_code;
        }
    }
    return EXIT_OK;
}

static int run_verb(struct invocation *invocation, const char *verb, const char *state)
{
    const char *name = invocation->arguments[0];
    bool is_dry_run = option_value(invocation, "--dry-run") != NULL;
    bool is_plain = invocation->output == OUTPUT_TABLE || invocation->output == OUTPUT_WIDE;
    struct admin_reply response;
    int exit_code = request_change(invocation, verb, true, &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    if (is_plain && !invocation->quiet)
        print_receivers(&response, name);
    if (!is_dry_run) {
        admin_reply_free(&response);
        exit_code = request_change(invocation, verb, false, &response);
        if (exit_code != EXIT_OK)
            return exit_code;
        if (option_value(invocation, "--wait") != NULL)
            exit_code = wait_for(invocation, name, state, &response);
    }
    if (exit_code == EXIT_OK && !output_tree(invocation, response.root) &&
        !invocation->quiet)
        printf("%s %.*s%s\n", name,
               SLICE_ARG(value_text(region_in(&response, name), "state")),
               is_dry_run ? ", unchanged (dry run)" : "");
    admin_reply_free(&response);
    return exit_code;
}

static int run_region_drain(struct invocation *invocation)
{
    return run_verb(invocation, "drain", "evacuated");
}

static int run_region_evacuate(struct invocation *invocation)
{
    return run_verb(invocation, "evacuate", "evacuated");
}

static int run_region_restore(struct invocation *invocation)
{
    return run_verb(invocation, "restore", "active");
}

#define OPTIONS_REGION                                                                    \
    {"--dry-run", 0, NULL,                                                                \
     "Print the load and capacity of the other regions, and change nothing."},            \
        {"--force", 0, NULL,                                                              \
         "Skip the capacity check. For restore: ignore the region's health, and restore " \
         "it at once."},                                                                  \
    {                                                                                     \
        "--wait", 0, NULL, "Wait until the region has reached the new state."             \
    }

static const struct option region_drain_options[] = {
    {"--over", 0, "DURATION",
     "Lower the region's share to zero over this time (default: 5m)."},
    OPTIONS_REGION,
    {0},
};

static const struct option region_options[] = {
    OPTIONS_REGION,
    {0},
};

static const struct command commands[] = {
    {.words = "region list",
     .alias = "region",
     .summary = "List the regions and their shares of the traffic.",
     .run = run_region_list},
    {.words = "region drain",
     .arguments = "REGION",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Move traffic away from a region gradually.",
     .options = region_drain_options,
     .run = run_region_drain},
    {.words = "region evacuate",
     .arguments = "REGION",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Move traffic away from a region at once.",
     .options = region_options,
     .run = run_region_evacuate},
    {.words = "region restore",
     .arguments = "REGION",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Return traffic to a region in steps.",
     .options = region_options,
     .run = run_region_restore},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_TRAFFIC, 40);
