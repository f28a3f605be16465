/* gwctl dashboard: prints a login URL, since a browser cannot present gwctl's
 * credentials. */
#include "cli/core/client.h"
#include "cli/core/output.h"

#include <stdio.h>

static int run_dashboard(struct invocation *invocation)
{
    struct admin_reply response;
    int exit_code = client_post(invocation, SLICE("/v1/dashboard"), SLICE("{}"), &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    if (!output_tree(invocation, response.root)) {
        printf("%.*s\n", SLICE_ARG(value_text(response.root, "url")));
        if (!invocation->quiet && invocation->output != OUTPUT_NAME)
            fprintf(stderr,
                    "The URL is valid for one login, until %.*s. The certificate is from "
                    "the cluster's own CA, so the browser will show a warning.\n",
                    SLICE_ARG(value_text(response.root, "expires")));
    }
    admin_reply_free(&response);
    return EXIT_OK;
}

static const struct command commands[] = {
    {.words = "dashboard",
     .summary = "Print a single-use login URL for the dashboard.",
     .run = run_dashboard},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_INSPECT, 30);
