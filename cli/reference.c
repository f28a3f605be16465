/* Prints docs/reference/gwctl.md from the registered commands. This is the main() of the
 * build tool gwctl_reference, which links every file of gwctl except main.c. */
#include "cli/core/command.h"

#include <stdio.h>

/* Prints help text with the characters escaped that Markdown would interpret. */
static void print_text(const char *text)
{
    for (; *text != '\0'; text++)
        printf("%s%c", strchr("|*<$\\", *text) != NULL ? "\\" : "", *text);
}

static void print_options(const struct option *option)
{
    printf("\n| Option | Description |\n| --- | --- |\n");
    for (; option->name != NULL; option++) {
        printf("| ");
        if (option->letter != 0)
            printf("`-%c`, ", option->letter);
        printf("`%s%s%s` | ", option->name, option->value != NULL ? " " : "",
               option->value != NULL ? option->value : "");
        print_text(option->help);
        printf(" |\n");
    }
}

static bool is_alias(const struct command *command)
{
    return command->alias != NULL && strcmp(command->alias, command->words) == 0;
}

static void print_index_row(const struct command *command)
{
    printf("| [`%s`](#gwctl-", command->words);
    for (const char *at = command->words; *at != '\0'; at++)
        putchar(*at == ' ' ? '-' : *at);
    printf(") | ");
    print_text(command->summary);
    printf(" |\n");
}

static void print_command(const struct command *command)
{
    printf("\n### gwctl %s\n\n    gwctl %s%s%s%s\n\n", command->words, command->words,
           command->arguments[0] != '\0' ? " " : "", command->arguments,
           command->options != NULL ? " [options]" : "");
    print_text(command->summary);
    if (command->alias != NULL)
        printf(" Alias: `gwctl %s`.", command->alias);
    if (command->accepts_kind_slash_name)
        printf(" `KIND NAME` may be written as `KIND/NAME`.");
    printf("\n");
    if (command->options != NULL)
        print_options(command->options);
}

static void print_exit_codes(void)
{
    static const char *const meanings[] = {
        [EXIT_OK] = "Success.",
        [EXIT_ERROR] = "An error that has no code of its own.",
        [EXIT_USAGE] = "Invalid usage: an unknown command, option or value.",
        [EXIT_DEGRADED] =
            "The command ran and found a problem, such as a degraded cluster.",
        [EXIT_NOT_FOUND] = "Not found.",
        [EXIT_CONFLICT] = "A conflict with the current state, or a failed precondition.",
        [EXIT_UNREACHABLE] = "No leader, no quorum, or no node is reachable.",
        [EXIT_UNAUTHORISED] = "Authentication failed, or the role is insufficient.",
        [EXIT_INVALID] = "Invalid input.",
        [EXIT_TIMEOUT] = "Timeout. A change may still have been applied.",
    };

    printf("\n## Exit codes\n\n| Code | Meaning |\n| --- | --- |\n");
    for (size_t code = 0; code < sizeof meanings / sizeof meanings[0]; code++)
        printf("| %zu | %s |\n", code, meanings[code]);
    printf("\n`gwctl diff` follows diff(1): it exits with 1 if there are differences, and "
           "above 1 on failure.\n");
}

int main(void)
{
    printf(
        "<!-- Generated from the commands in cli/. To update: ninja -C build/release "
        "update_gwctl_page -->\n"
        "# gwctl reference\n\n"
        "`gwctl` manages a cluster through the admin API. Options may come before or after "
        "the arguments.\n"
        "[Using gwctl](../operations/using-gwctl.md) covers contexts, environment "
        "variables and longer examples.\n"
        "\n## Global options\n");
    print_options(global_options);
    print_exit_codes();
    printf("\n## Commands\n\n| Command | Description |\n| --- | --- |\n");
    for (const struct command *command = command_list(); command->words != NULL; command++)
        if (!is_alias(command))
            print_index_row(command);
    for (const struct command *command = command_list(); command->words != NULL; command++)
        if (!is_alias(command))
            print_command(command);
    return fflush(stdout) == 0 && !ferror(stdout) ? EXIT_OK : EXIT_ERROR;
}
