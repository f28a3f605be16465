/* A progress line on standard error, which is overwritten and then erased. It is shown only
 * on a terminal, without -q, and once the command has run for half a second. */
#ifndef GW_CLI_CORE_PROGRESS_H
#define GW_CLI_CORE_PROGRESS_H

#include "cli/core/command.h"

void progress_init(const struct invocation *invocation);
/* Shows the line. Nothing else may be printed until progress_clear(). */
void progress_show(const char *format, ...) __attribute__((format(printf, 1, 2)));
void progress_clear(void);
/* Sleeps between two polls, and shows the line meanwhile. */
void progress_pause(unsigned pause_us, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
