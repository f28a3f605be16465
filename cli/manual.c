/* gwctl man: manual pages, generated from the registered commands like --help. gwctl(1)
 * lists all commands. Commands with the same first word share a page, such as
 * gwctl-cluster(1). */
#include "base/buffer.h"
#include "base/data_dir.h"
#include "cli/core/command.h"
#include "pki/keyfile.h"

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

/* Escapes text for roff: it cannot start a request or hold an escape, and its dashes can be
 * pasted into a shell. */
static void put_text(struct buffer *page, const char *text)
{
    buffer_printf(page, "\\&");
    for (; *text != '\0'; text++) {
        if (slice_starts_with(slice_from_string(text), SLICE("…"))) {
            buffer_printf(page, "...");
            text += strlen("…") - 1;
        } else if (*text == '-' || *text == '\\') {
            buffer_printf(page, "\\%c", *text == '-' ? '-' : 'e');
        } else {
            buffer_append_byte(page, *text);
        }
    }
}

static void put_item(struct buffer *page, const char *name, const char *value,
                     const char *help)
{
    buffer_printf(page, ".TP\n\\fB");
    put_text(page, name);
    buffer_printf(page, " \\fI");
    put_text(page, value == NULL ? "" : value);
    buffer_printf(page, "\\fR\n");
    put_text(page, help);
    buffer_printf(page, "\n");
}

static void put_options(struct buffer *page, const struct option *option)
{
    for (; option != NULL && option->name != NULL; option++) {
        char both[64];
        snprintf(both, sizeof both, "-%c, %s", option->letter, option->name);
        put_item(page, option->letter != 0 ? both : option->name, option->value,
                 option->help);
    }
}

static struct slice group_of(const struct command *command)
{
    return slice_of(command->words, strcspn(command->words, " "));
}

static bool is_first_of_group(const struct command *command)
{
    const struct command *first = command_list();

    while (!slice_equal(group_of(first), group_of(command)))
        first++;
    return first == command;
}

static void put_group(struct buffer *page, struct slice group)
{
    buffer_printf(page, "the %.*s commands of Quorumgate\n.SH COMMANDS\n",
                  SLICE_ARG(group));
    for (const struct command *command = command_list(); command->words != NULL;
         command++) {
        char name[80];
        if (!slice_equal(group_of(command), group))
            continue;
        snprintf(name, sizeof name, "gwctl %s", command->words);
        put_item(page, name, command->arguments, command->summary);
        buffer_printf(page, ".RS\n");
        put_options(page, command->options);
        buffer_printf(page, ".RE\n");
    }
    buffer_printf(page, ".SH SEE ALSO\n.BR gwctl (1)\n");
}

static void put_overview(struct buffer *page)
{
    buffer_printf(page, "manage a Quorumgate cluster\n.SH SYNOPSIS\n.B gwctl\n.I "
                        "COMMAND\n[options]\n.SH COMMANDS\n");
    for (const struct command *command = command_list(); command->words != NULL; command++)
        put_item(page, command->words, command->arguments, command->summary);
    buffer_printf(page, ".SH OPTIONS\n");
    put_options(page, global_options);
    buffer_printf(page, ".SH ENVIRONMENT\n");
    put_item(page, "GWCTL_CONTEXT, GWCTL_ENDPOINTS, GWCTL_OUTPUT, NO_COLOR", NULL,
             "The same as --context, --endpoint, --output and --no-color.");
    put_item(page, "GW_DATA_DIR", NULL,
             "The data directory of the local node, which is used when there is no "
             "endpoint and no context (default: " DATA_DIR_DEFAULT ").");
    put_item(page, "GWCTL_TOKEN_FILE", NULL,
             "A file with an administrator's token. It replaces the credentials of the "
             "context at https:// endpoints. A UNIX socket needs no token.");
    put_item(page, "XDG_CONFIG_HOME", NULL,
             "Contexts are kept in its folder gwctl (default: ~/.config).");
    put_item(page, "VISUAL, EDITOR", NULL, "The editor for gwctl edit (default: vi).");
    buffer_printf(page, ".SH EXIT STATUS\n" EXIT_CODES_TEXT ".SH SEE ALSO\n");
    for (const struct command *command = command_list(); command->words != NULL; command++)
        if (is_first_of_group(command))
            buffer_printf(page, ".BR gwctl\\-%.*s (1)\n", SLICE_ARG(group_of(command)));
}

/* Writes the page of a group, or gwctl(1) if `group` is empty. */
static int write_page(const char *dir, struct slice group)
{
    struct error err = ERROR_NONE;
    char name[64], path[PATH_MAX];
    struct buffer page;

    snprintf(name, sizeof name, "gwctl%s%.*s", group.size > 0 ? "-" : "", SLICE_ARG(group));
    snprintf(path, sizeof path, "%s/%s.1", dir, name);
    buffer_init(&page, 0);
    buffer_printf(&page, ".TH %s 1 \"\" \"Quorumgate %s\"\n.nh\n.ad l\n.SH NAME\n%s \\- ",
                  name, GW_VERSION, name);
    if (group.size > 0)
        put_group(&page, group);
    else
        put_overview(&page);
    enum result result = page.failed ? error_set(&err, GW_NO_MEMORY, "write '%s'", path)
                                     : keyfile_write(path, buffer_slice(&page), 0644, &err);
    buffer_deinit(&page);
    return result == GW_OK ? EXIT_OK : fail_error(&err, "choose another directory");
}

static int run_man(struct invocation *invocation)
{
    const char *dir = invocation->arguments[0];

    mkdir(dir, 0755); /* a failure shows when the first page is written */
    int exit_code = write_page(dir, SLICE(""));
    for (const struct command *command = command_list(); command->words != NULL; command++)
        if (exit_code == EXIT_OK && is_first_of_group(command))
            exit_code = write_page(dir, group_of(command));
    return exit_code;
}

static const struct command commands[] = {
    {.words = "man",
     .arguments = "DIR",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Write the manual pages into DIR, such as /usr/local/share/man/man1.",
     .run = run_man},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CLIENT, 20);
