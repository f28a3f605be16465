/* gwctl version: prints the version of gwctl, and that of a node if one is named. */
#include "cli/core/client.h"

#include <stdio.h>

#ifndef GW_VERSION
#define GW_VERSION "0.0.0"
#endif

static int run_version(struct invocation *invocation)
{
    struct admin_reply response;
    struct client *client;
    struct admin_request request = {.method = "GET", .target = SLICE("/v1/version")};
    struct error err = ERROR_NONE;
    bool is_json = invocation->output == OUTPUT_JSON;

    printf(is_json ? "{\"client\":\"%s\"" : "gwctl %s\n", GW_VERSION);
    /* Add the node's version if a node is named. An unreachable node is not an error. */
    bool has_server = (invocation->endpoints != NULL || invocation->context != NULL) &&
                      client_open(invocation, &client) == EXIT_OK;
    if (has_server) {
        if (client_request(client, &request, &response, &err) == GW_OK) {
            printf(is_json ? ",\"server\":\"%.*s\"" : "gwd   %.*s\n",
                   SLICE_ARG(value_text(response.root, "version")));
            admin_reply_free(&response);
        }
        client_close(client);
    }
    if (is_json)
        printf("}\n");
    return EXIT_OK;
}

static const struct command commands[] = {
    {.words = "version",
     .summary = "Print the version of gwctl, and of the node if one is named.",
     .run = run_version},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CLIENT, 40);
