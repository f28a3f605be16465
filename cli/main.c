/* The entry point of gwctl, which manages a Quorumgate cluster from a terminal or a
 * script. */
#include "base/memory_failure.h"
#include "cli/core/command.h"
#include "cli/core/progress.h"
#include "cli/core/terminal.h"

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

static int failure_exit_code = EXIT_ERROR;

/* Continuing would print or send something incomplete. Nothing here may allocate. */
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
        if (invocation.command->failure_exit_code != 0)
            failure_exit_code = invocation.command->failure_exit_code;
        progress_init(&invocation);
        exit_code = invocation.command->run(&invocation);
    }
    if (terminal_finish() != EXIT_OK && exit_code <= EXIT_ERROR)
        exit_code = failure_exit_code;
    return exit_code;
}
