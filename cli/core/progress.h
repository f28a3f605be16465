/* What gwctl waits for, in one line on standard error that is written over and taken away
 * again. Only on a terminal, without -q, and once the work has taken half a second. */
#ifndef GW_CLI_CORE_PROGRESS_H
#define GW_CLI_CORE_PROGRESS_H

#include "cli/core/command.h"

void progress_init(const struct invocation *invocation);
/* The line stands until progress_clear: nothing else may be printed meanwhile. */
void progress_show(const char *format, ...) __attribute__((format(printf, 1, 2)));
void progress_clear(void);
/* Sleeps between two looks; the line stands for that long. */
void progress_pause(unsigned pause_us, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
