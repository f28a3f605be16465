/* gwctl: runs a Quorumgate cluster from a terminal or a script. */
#include "base/memory_failure.h"
#include "cli/core/client.h"
#include "cli/core/output.h"
#include "cli/core/progress.h"
#include "cli/core/terminal.h"

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#ifndef GW_VERSION
#define GW_VERSION "0.0.0"
#endif

int run_version(struct invocation *invocation)
{
    struct answer answer;
    struct client *client;
    struct call call = {.method = "GET", .target = SLICE("/v1/version")};
    struct error err = ERROR_NONE;
    bool is_json = invocation->output == OUTPUT_JSON;

    printf(is_json ? "{\"client\":\"%s\"" : "gwctl %s\n", GW_VERSION);
    /* The server's too where one is named; that there is none is no failure. */
    bool has_server = (invocation->endpoints != NULL || invocation->context != NULL) &&
                      client_open(invocation, &client) == EXIT_OK;
    if (has_server) {
        if (client_call(client, &call, &answer, &err) == GW_OK) {
            printf(is_json ? ",\"server\":\"%.*s\"" : "gwd   %.*s\n",
                   SLICE_ARG(value_text(answer.root, "version")));
            answer_free(&answer);
        }
        client_close(client);
    }
    if (is_json)
        printf("}\n");
    return EXIT_OK;
}

static int failure_exit_code = EXIT_ERROR;

/* Going on would print or send something incomplete. Nothing here may allocate. */
static void on_no_memory(void)
{
    const struct slice message =
        failure_is_document()
            ? SLICE(
                  "{\"status\":500,\"code\":\"no_memory\",\"detail\":\"out of memory\"}\n")
            : SLICE("gwctl: out of memory\n");
    const ssize_t written = write(STDERR_FILENO, message.data, message.size);

    (void)written;
    _exit(failure_exit_code);
}

int main(int argc, char **argv)
{
    struct invocation invocation = {0};
    bool help = false;

    signal(SIGPIPE, SIG_IGN);
    terminal_init();
    memory_failure_set_handler(on_no_memory);
    int exit_code = command_parse(argc, argv, &invocation, &help);
    if (exit_code == EXIT_OK && !help && invocation.command != NULL) {
        /* As in diff(1), 1 means that there are differences. */
        if (invocation.command->run == run_diff)
            failure_exit_code = EXIT_USAGE;
        progress_init(&invocation);
        exit_code = invocation.command->run(&invocation);
    }
    if (terminal_finish() != EXIT_OK && exit_code <= EXIT_ERROR)
        exit_code = failure_exit_code;
    return exit_code;
}
