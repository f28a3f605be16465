/* gwctl doctor: the cluster's findings, most severe first, each with its next step. */
#include "cli/core/client.h"
#include "cli/core/findings.h"
#include "cli/core/output.h"

#include <stdio.h>

static int run_doctor(struct invocation *invocation)
{
    struct admin_reply response;
    int exit_code = client_get(invocation, SLICE("/v1/doctor"), &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    const struct value *findings = value_get(response.root, "findings");
    const bool needs_attention = findings_need_attention(findings);
    if (!output_tree(invocation, response.root)) {
        response_print_age(&response, stdout);
        findings_print(stdout, findings, true);
        if (findings == NULL || findings->first == NULL)
            printf("nothing found\n");
        struct slice more = value_text(response.root, "more");
        if (more.size > 0 && !slice_equal(more, SLICE("0")))
            printf("and %.*s more, none of them more severe\n", SLICE_ARG(more));
    }
    admin_reply_free(&response);
    return needs_attention ? EXIT_DEGRADED : EXIT_OK;
}

static const struct command commands[] = {
    {.words = "doctor",
     .summary = "List the problems in the cluster, most severe first.",
     .run = run_doctor},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_INSPECT, 40);
