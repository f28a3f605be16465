/* gwctl events: the cluster's event log. --follow polls with the id of the last event
 * printed, so no event is repeated or skipped, whichever node responds. A lagging node only
 * delays new events. */
#include "cli/core/client.h"
#include "cli/core/output.h"
#include "cli/core/pages.h"
#include "cli/core/terminal.h"

#include <stdio.h>
#include <unistd.h>

#define PAUSE_US 500000

static void print_line(const struct invocation *invocation, const struct value *event)
{
    struct slice object = terminal_text(event, "object"),
                 region = value_text(event, "region");
    struct slice message = terminal_text(event, "message"), by = terminal_text(event, "by");

    if (invocation->output == OUTPUT_NAME) {
        printf("%.*s\n", SLICE_ARG(value_text(event, "id")));
        return;
    }
    printf("%.*s %-14.*s", SLICE_ARG(value_text(event, "at")),
           SLICE_ARG(value_text(event, "type")));
    if (object.size > 0)
        printf(" %.*s", SLICE_ARG(object));
    if (region.size > 0 && !slice_starts_with(object, SLICE("region/")))
        printf("@%.*s", SLICE_ARG(region));
    printf(" %.*s", SLICE_ARG(terminal_text(event, "value")));
    if (message.size > 0)
        printf(": %.*s", SLICE_ARG(message));
    if (by.size > 0)
        printf(" (%.*s)", SLICE_ARG(by));
    printf("\n");
}

/* With --follow, each event is its own JSON or YAML document, since the list never ends. */
static void print_events(const struct invocation *invocation, const struct value *root,
                         bool follows)
{
    const struct value *events = value_get(root, "events");

    for (const struct value *event = events != NULL ? events->first : NULL; event != NULL;
         event = event->next) {
        if (!follows || !output_tree(invocation, event))
            print_line(invocation, event);
    }
}

static int fetch_events(struct invocation *invocation, const char *since,
                        struct admin_reply *ret_response)
{
    struct buffer target;

    buffer_init(&target, 0);
    buffer_append_slice(&target, SLICE("/v1/events"));
    if (since != NULL) {
        buffer_append_slice(&target, SLICE("?limit=1000&since="));
        target_encode(&target, slice_from_string(since));
    }
    int exit_code = client_get(invocation, buffer_slice(&target), ret_response);
    buffer_deinit(&target);
    return exit_code;
}

static bool has_more(const struct admin_reply *response)
{
    return slice_equal(value_text(response->root, "more"), SLICE("true"));
}

/* Prints all pages as one JSON or YAML document. */
static int print_document(struct invocation *invocation, const char *since)
{
    struct admin_reply whole, page;
    int exit_code;

    admin_reply_init(&whole);
    while ((exit_code = fetch_events(invocation, since, &page)) == EXIT_OK) {
        pages_merge(&whole, &page, "events");
        admin_reply_free(&page);
        if (!has_more(&whole)) {
            output_tree(invocation, whole.root);
            break;
        }
        since = arena_string(&whole.arena, value_text(whole.root, "last"));
    }
    admin_reply_free(&whole);
    return exit_code;
}

static int run_events(struct invocation *invocation)
{
    const bool follows = option_value(invocation, "--follow") != NULL;
    const char *since = option_value(invocation, "--since");
    bool has_begun = false;
    char last[32];

    if (!follows &&
        (invocation->output == OUTPUT_JSON || invocation->output == OUTPUT_YAML))
        return print_document(invocation, since);
    for (;;) {
        struct admin_reply response;
        int exit_code = fetch_events(invocation, since, &response);
        if (exit_code != EXIT_OK &&
            !(follows && has_begun && exit_code == EXIT_UNREACHABLE))
            return exit_code;
        if (exit_code == EXIT_OK) {
            if (!has_begun && !invocation->quiet)
                response_print_age(&response, stderr);
            has_begun = true;
            print_events(invocation, response.root, follows);
            snprintf(last, sizeof last, "%.*s",
                     SLICE_ARG(value_text(response.root, "last")));
            since = last;
            const bool is_partial = has_more(&response);
            admin_reply_free(&response);
            if (fflush(stdout) != 0 || ferror(stdout))
                return EXIT_ERROR;
            if (is_partial)
                continue;
        }
        if (!follows)
            return EXIT_OK;
        usleep(PAUSE_US);
    }
}

static const struct option events_options[] = {
    {"--since", 0, "T", "Start this long ago (10m), at this time, or after this event ID."},
    {"--follow", 0, NULL, "Print new events until interrupted."},
    {0},
};

static const struct command commands[] = {
    {.words = "events",
     .summary = "List cluster events, oldest first.",
     .options = events_options,
     .run = run_events},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_INSPECT, 50);
