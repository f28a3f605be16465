/* Keeps control characters in users' text away from the terminal.
 *
 * Messages, reasons and field values come from other users, and could move the cursor or
 * forge a row. Escapes are written as in JSON, so JSON and YAML output keeps its meaning.
 * One thread. */
#ifndef GW_CLI_CORE_TERMINAL_H
#define GW_CLI_CORE_TERMINAL_H

#include "model/value/value.h"

/* Replaces stdout and stderr with streams that escape every control character except the
 * line feed and the tab. They have no fileno() and cannot be passed to freopen(). stderr
 * also masks the passwords of URLs, and holds a line back until it is complete. */
void terminal_init(void);
/* Writes an incomplete line of stderr, such as a prompt. */
void terminal_flush_stderr(void);
/* Flushes and closes standard output. If any write to it failed, prints the cause and
 * returns an exit code. */
int terminal_finish(void);
/* Writes a control sequence of gwctl's own to STDOUT_FILENO or STDERR_FILENO. */
void terminal_control(int fd, const char *sequence);
/* Returns `text` with line feeds and tabs escaped too, for printing within a line. The
 * result is valid for the next 15 calls. */
struct slice terminal_line(struct slice text);
/* The same for the text at `key` of `map`. */
static inline struct slice terminal_text(const struct value *map, const char *key)
{
    return terminal_line(value_text(map, key));
}

#endif
