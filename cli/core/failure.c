/* Prints errors as text or as problem documents, and maps them to exit codes. */
#include "cli/core/failure.h"

#include "cli/core/command.h"
#include "cli/core/terminal.h"
#include "model/schema/kind.h"
#include "model/value/problem_document.h"

#include <stdarg.h>
#include <stdio.h>

static enum output_format error_format = OUTPUT_TABLE;

void failure_format(enum output_format format)
{
    error_format = format;
}

bool failure_is_document(void)
{
    return error_format == OUTPUT_JSON;
}

static void print_document(enum result code, const char *next, const char *message)
{
    struct buffer text;
    struct error err;

    error_set(&err, code, "%s%s%s", message, next != NULL ? "; next: " : "",
              next != NULL ? next : "");
    buffer_init(&text, 0);
    problem_write(&text, &err, NULL);
    fprintf(stderr, "%.*s\n", SLICE_ARG(buffer_slice(&text)));
    buffer_deinit(&text);
}

bool failure_print(struct slice message)
{
    message = terminal_line(message);
    const size_t at = slice_find(message, SLICE("; next: "));

    if (at == SIZE_MAX) {
        fprintf(stderr, "gwctl: %.*s\n", SLICE_ARG(message));
        return slice_find(message, SLICE("next: ")) != SIZE_MAX;
    }
    fprintf(stderr, "gwctl: %.*s\n%.*s\n", SLICE_ARG(slice_sub(message, 0, at)),
            SLICE_ARG(slice_from(message, at + 2)));
    return true;
}

static int print_error(enum result code, const char *next, const char *format, va_list args)
{
    char message[2048];
    int exit_code = result_exit_code(code);

    vsnprintf(message, sizeof message, format, args);
    if (error_format == OUTPUT_JSON) {
        print_document(code, next, message);
    } else {
        failure_print(slice_from_string(message));
        if (next != NULL)
            fprintf(stderr, "next: %s\n", next);
    }
    /* Only gwd exits with codes above 9. */
    return exit_code > EXIT_TIMEOUT ? EXIT_ERROR : exit_code;
}

int fail(enum result code, const char *next, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    int exit_code = print_error(code, next, format, args);
    va_end(args);
    return exit_code;
}

void failure_warn(const char *format, ...)
{
    char text[512];
    va_list args;

    if (failure_is_document())
        return;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    fprintf(stderr, "warning: %.*s\n", SLICE_ARG(terminal_line(slice_from_string(text))));
}

int fail_error(const struct error *err, const char *next)
{
    return fail(err->code, strstr(err->text, "next: ") != NULL ? NULL : next, "%s",
                err->text);
}

int fail_help(const struct command *command, const char *format, ...)
{
    char next[128];
    va_list args;

    snprintf(next, sizeof next, "gwctl %s --help", command->words);
    va_start(args, format);
    int exit_code = print_error(GW_USAGE, next, format, args);
    va_end(args);
    return exit_code;
}

int fail_kind(const char *text)
{
    const char *near = kind_suggest(slice_from_string(text));

    if (near != NULL)
        return fail(GW_USAGE, "gwctl schema KIND", "unknown kind '%s' (did you mean '%s'?)",
                    text, near);
#define X(constant, word, name, plural) ", " name
    static const char kinds[] = GW_KINDS(X);
#undef X
    return fail(GW_USAGE, "gwctl --help", "unknown kind '%s': one of %s", text, &kinds[2]);
}
