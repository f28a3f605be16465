/* Error output and exit codes. An error is "gwctl: …" and a line "next: …" on stderr. With
 * -o json it is a problem document, so a script reads one format whether the server
 * rejected the request or was unreachable. */
#ifndef GW_CLI_CORE_FAILURE_H
#define GW_CLI_CORE_FAILURE_H

#include "base/error.h"

enum exit_code {
    EXIT_OK = 0,
    EXIT_ERROR = 1,
    EXIT_USAGE = 2,
    EXIT_DEGRADED = 3,
    EXIT_NOT_FOUND = 4,
    EXIT_CONFLICT = 5,
    EXIT_UNREACHABLE = 6,
    EXIT_UNAUTHORISED = 7,
    EXIT_INVALID = 8,
    EXIT_TIMEOUT = 9
};
#define EXIT_CODES_TEXT                                              \
    "0 ok, 1 error, 2 usage, 3 degraded, 4 not found, 5 conflict,\n" \
    "6 no leader, no quorum or unreachable, 7 unauthorised, 8 invalid, 9 timeout.\n"

enum output_format { OUTPUT_TABLE, OUTPUT_WIDE, OUTPUT_JSON, OUTPUT_YAML, OUTPUT_NAME };

struct command;

/* Sets the output format that errors follow. They are text until then. */
void failure_format(enum output_format format);
/* Whether an error is one problem document, with nothing else on stderr. */
bool failure_is_document(void);

/* Prints "gwctl: …" on stderr, with any "next: " part on its own line. Returns whether
 * there was such a part. */
bool failure_print(struct slice message);
/* Prints an error, and the hint `next` unless it is NULL. Returns the exit code for
 * `code`. */
int fail(enum result code, const char *next, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Like fail(). A "next: " in the error's text replaces `next`. */
int fail_error(const struct error *err, const char *next);
/* Reports an unknown kind, and suggests a similar one. */
int fail_kind(const char *text);
/* Reports invalid usage of a command, and points to its help. */
int fail_help(const struct command *command, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Prints "warning: TEXT" on stderr, unless stderr is reserved for a problem document. */
void failure_warn(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
