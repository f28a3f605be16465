/* Confirmation prompts. Without a terminal, --yes is required. The consequence is still
 * printed, on stderr, so that it does not mix with the output. */
#include "cli/core/confirm.h"

#include "cli/core/terminal.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

int confirm(const struct invocation *invocation, const char *format, ...)
{
    char reply[16] = "";
    va_list args;

    if (!invocation->quiet || !invocation->yes) {
        va_start(args, format);
        vfprintf(stderr, format, args);
        va_end(args);
        fputc('\n', stderr);
    }
    if (invocation->yes)
        return EXIT_OK;
    if (!isatty(STDIN_FILENO))
        return fail(GW_USAGE, "run the command again with --yes",
                    "nothing was done: --yes is required without a terminal");
    fputs("Continue? [y/N] ", stderr);
    terminal_flush_stderr();
    if (fgets(reply, sizeof reply, stdin) != NULL && (reply[0] == 'y' || reply[0] == 'Y'))
        return EXIT_OK;
    return fail(GW_FAILED, NULL, "nothing was done");
}
