/* The command line parser and --help. The leading words select the command, and options may
 * stand anywhere. There are about a hundred commands, so they are searched linearly. */
#include "cli/core/command.h"

#include "base/arena.h"
#include "cli/core/repeated_options.h"
#include "model/catalog/selector.h"
#include "model/formats/units.h"
#include "model/schema/spelling.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

const struct option global_options[] = {
    {"--context", 0, "NAME", "Use this context (default: the current one)."},
    {"--endpoint", 'e', "ENDPOINTS",
     "Connect to unix:PATH or https://HOST:PORT. Separate several with commas."},
    {"--output", 'o', "FORMAT",
     "Print as table, wide, json, yaml or name (default: table)."},
    {"--timeout", 0, "DURATION",
     "Give up after this long (default: 10s; commands that wait have their own)."},
    {"--stale", 0, NULL, "Read from the contacted node alone, even if it lags."},
    {"--quiet", 'q', NULL, "Print only results and errors."},
    {"--verbose", 'v', NULL, "Print each request to the admin API."},
    {"--no-color", 0, NULL, "Disable colours."},
    {"--yes", 0, NULL, "Skip the confirmation of destructive commands."},
    {"--help", 'h', NULL, "Show help."},
    {0},
};

/* Commands of other tools that users may type, and the gwctl equivalent to suggest. */
static const struct {
    const char *typed, *suggested;
} synonyms[] = {
    {"move-leader", "cluster transfer"},
    {"list-peers", "cluster members"},
    {"promote", "cluster promote"},
    {"demote", "cluster demote"},
    {"remove-peer", "cluster remove"},
    {"leave", "cluster remove"},
    {"member list", "cluster members"},
    {"members", "cluster members"},
    {"status", "cluster status"},
    {"rollout undo", "rollback"},
    {"create", "apply -f FILE"},
    {"replace", "apply -f FILE"},
    {"sync", "apply --prune -l SELECTOR -f FILE"},
    {"dump", "export"},
    {"lint", "validate -f FILE"},
    {"trace", "explain METHOD URL"},
    {"plan", "diff -f FILE"},
};

const char *option_next(const struct invocation *invocation, const char *name,
                        int *position)
{
    while (*position < invocation->option_count) {
        const struct given_option *given = &invocation->options[(*position)++];
        if (strcmp(given->option->name, name) == 0)
            return given->value;
    }
    return NULL;
}

const char *option_value(const struct invocation *invocation, const char *name)
{
    const char *last = NULL, *value;

    for (int position = 0; (value = option_next(invocation, name, &position)) != NULL;)
        last = value;
    return last;
}

static const struct option *find_option(const struct option *options, const char *text,
                                        size_t size)
{
    for (; options != NULL && options->name != NULL; options++) {
        bool is_letter = size == 2 && text[1] != '-' && options->letter == text[1] &&
                         options->letter != 0;
        if (is_letter ||
            (strlen(options->name) == size && strncmp(options->name, text, size) == 0))
            return options;
    }
    return NULL;
}

/* Reports a wrong number of arguments. */
static int fail_arguments(const struct invocation *invocation)
{
    const struct command *command = invocation->command;

    if (command->max_arguments != 0)
        return fail_help(command, "usage: gwctl %s %s", command->words, command->arguments);
    if (find_option(command->options, "--file", strlen("--file")) != NULL)
        return fail_help(command, "unexpected argument '%s'; usage: gwctl %s -f FILE",
                         invocation->arguments[0], command->words);
    return fail_help(command, "unexpected argument '%s'; usage: gwctl %s [options]",
                     invocation->arguments[0], command->words);
}

static void print_options(const struct option *options)
{
    for (; options != NULL && options->name != NULL; options++) {
        char left[64];
        snprintf(left, sizeof left, "%c%c%s %s%s", options->letter ? '-' : ' ',
                 options->letter ? options->letter : ' ', options->letter ? "," : " ",
                 options->name, options->value ? "" : "");
        if (options->value != NULL)
            snprintf(left + strlen(left), sizeof left - strlen(left), " %s",
                     options->value);
        printf("  %-34s %s\n", left, options->help);
    }
}

void command_help(const struct command *command)
{
    if (command != NULL) {
        printf("usage: gwctl %s%s%s%s\n\n%s\n", command->words,
               command->arguments[0] ? " " : "", command->arguments,
               command->options ? " [options]" : "", command->summary);
        if (command->options != NULL)
            printf("\nOptions:\n");
        print_options(command->options);
    } else {
        printf("usage: gwctl COMMAND [options]\n\nManage a Quorumgate "
               "cluster.\n\nCommands:\n");
        for (command = command_list(); command->words != NULL; command++) {
            char left[64];
            snprintf(left, sizeof left, "%s%s%s", command->words,
                     command->arguments[0] ? " " : "", command->arguments);
            printf("  %-34s %s\n", left, command->summary);
        }
    }
    printf("\nGlobal options:\n");
    print_options(global_options);
    printf("\nExit codes: " EXIT_CODES_TEXT);
}

/* Whether `typed` starts with all of `words`, at a word boundary. */
static bool begins_with(const char *typed, const char *words)
{
    size_t size = strlen(words);

    return strncmp(typed, words, size) == 0 && (typed[size] == '\0' || typed[size] == ' ');
}

/* Whether `typed` is a prefix of commands, such as "cluster keys". */
static bool is_group(const char *typed)
{
    for (const struct command *command = command_list(); command->words != NULL;
         command++) {
        if (begins_with(command->words, typed))
            return true;
    }
    return false;
}

static void group_help(FILE *out, const char *typed)
{
    fprintf(out, "usage: gwctl %s COMMAND [options]\n\nCommands:\n", typed);
    for (const struct command *command = command_list(); command->words != NULL;
         command++) {
        char left[64];
        if (!begins_with(command->words, typed))
            continue;
        snprintf(left, sizeof left, "%s%s%s", command->words,
                 command->arguments[0] ? " " : "", command->arguments);
        fprintf(out, "  %-34s %s\n", left, command->summary);
    }
}

static int incomplete_command(const char *typed)
{
    char next[128];

    snprintf(next, sizeof next, "gwctl %.100s --help", typed);
    if (failure_is_document())
        return fail(GW_USAGE, next, "'%s' needs a subcommand", typed);
    group_help(stderr, typed);
    return fail(GW_USAGE, next, "'%s' needs one of these subcommands", typed);
}

static int unknown_command(const char *typed)
{
    const char *best = NULL, *own = typed;
    size_t best_distance = 4;
    char next[128];

    if (strncmp(typed, "cluster ", 8) == 0)
        own += 8;
    for (size_t i = 0; i < sizeof synonyms / sizeof synonyms[0]; i++) {
        bool is_synonym = begins_with(typed, synonyms[i].typed) ||
                          (own != typed && begins_with(own, synonyms[i].typed) &&
                           begins_with(synonyms[i].suggested, "cluster"));
        if (is_synonym) {
            snprintf(next, sizeof next, "gwctl %s", synonyms[i].suggested);
            return fail(GW_USAGE, next, "there is no command '%s' here", synonyms[i].typed);
        }
    }
    for (const struct command *command = command_list(); command->words != NULL;
         command++) {
        size_t distance = slice_distance(slice_from_string(typed),
                                         slice_from_string(command->words), best_distance);
        if (distance < best_distance) {
            best = command->words;
            best_distance = distance;
        }
    }
    snprintf(next, sizeof next, "gwctl %s", best != NULL ? best : "--help");
    return fail(GW_USAGE, next, "unknown command '%s'", typed);
}

/* Returns the command that matches the most leading words, or NULL. */
static const struct command *match(char *const *words, int count, int *ret_used)
{
    const struct command *best = NULL;

    *ret_used = 0;
    for (const struct command *command = command_list(); command->words != NULL;
         command++) {
        struct slice rest = slice_from_string(command->words), word;
        int used = 0;
        bool is_match = true;
        while (is_match && slice_next(&rest, ' ', &word)) {
            is_match = used < count && slice_equal(word, slice_from_string(words[used]));
            used++;
        }
        if (is_match && used > *ret_used) {
            best = command;
            *ret_used = used;
        }
    }
    return best;
}

static int set_global(struct invocation *invocation, const struct option *option,
                      const char *value, bool *ret_help)
{
    static const char *const formats[] = {"table", "wide", "json", "yaml", "name"};

    /* An unset shell variable must not select the current cluster. */
    if (value[0] == '\0' &&
        (strcmp(option->name, "--context") == 0 || strcmp(option->name, "--endpoint") == 0))
        return fail(GW_USAGE, "gwctl context list", "the value of '%s' is empty",
                    option->name);
    if (strcmp(option->name, "--context") == 0)
        invocation->context = value;
    else if (strcmp(option->name, "--endpoint") == 0) {
        invocation->endpoints = value;
        invocation->has_endpoints = true;
    } else if (strcmp(option->name, "--stale") == 0)
        invocation->stale = true;
    else if (strcmp(option->name, "--quiet") == 0)
        invocation->quiet = true;
    else if (strcmp(option->name, "--verbose") == 0)
        invocation->verbose = true;
    else if (strcmp(option->name, "--no-color") == 0)
        invocation->color = false;
    else if (strcmp(option->name, "--yes") == 0)
        invocation->yes = true;
    else if (strcmp(option->name, "--help") == 0)
        *ret_help = true;
    else if (strcmp(option->name, "--timeout") == 0) {
        invocation->has_timeout = true;
        if (!duration_parse(slice_from_string(value), &invocation->timeout_ms) ||
            invocation->timeout_ms == 0)
            return fail(GW_USAGE, "gwctl … --timeout 10s",
                        "invalid --timeout '%s': expected a duration such as 5s", value);
    } else {
        for (size_t i = 0; i < sizeof formats / sizeof formats[0]; i++) {
            if (strcmp(formats[i], value) == 0) {
                invocation->output = (enum output_format)i;
                invocation->has_output = true;
                failure_format(invocation->output);
                return EXIT_OK;
            }
        }
        return fail(GW_USAGE, "gwctl … -o json", "unknown output format '%s' in %s", value,
                    option->name);
    }
    return EXIT_OK;
}

/* Splits argv into words and options. If `command` is NULL, only the global options are
 * known, and the value of any other option is taken for a word. */
static int split_arguments(int argc, char **argv, const struct command *command,
                           char **words, int *ret_words, struct invocation *invocation,
                           bool *ret_help)
{
    struct given_option globals[COMMAND_OPTIONS_MAX];
    bool only_words = false;
    int count = 0, global_count = 0;

    for (int i = 1; i < argc; i++) {
        char *text = argv[i];
        if (only_words || text[0] != '-' || text[1] == '\0') {
            words[count++] = text;
            continue;
        }
        if (strcmp(text, "--") == 0) {
            only_words = true;
            continue;
        }
        size_t size = text[1] == '-' ? strcspn(text, "=") : 2;
        const struct option *own =
            command != NULL ? find_option(command->options, text, size) : NULL;
        const struct option *option =
            own != NULL ? own : find_option(global_options, text, size);
        if (option == NULL) {
            if (command == NULL)
                continue; /* parsed once the command is known */
            return fail_help(command, "unknown option '%.*s'", (int)size, text);
        }
        const char *value = "";
        if (option->value != NULL) {
            if (text[size] == '=')
                value = text + size + 1;
            else if (text[size] != '\0')
                value = text + size;
            else if (i + 1 < argc)
                value = argv[++i];
            else
                return fail(GW_USAGE, "gwctl --help", "option '%s' needs a value: %s",
                            option->name, option->value);
        } else if (text[size] != '\0') {
            return fail(GW_USAGE, "gwctl --help", "option '%s' takes no value",
                        option->name);
        }
        if (invocation->option_count + global_count == COMMAND_OPTIONS_MAX)
            return fail(GW_USAGE, "gwctl --help", "more than %d options",
                        COMMAND_OPTIONS_MAX);
        if (own != NULL) {
            invocation->options[invocation->option_count++] =
                (struct given_option){own, value};
            continue;
        }
        globals[global_count++] = (struct given_option){option, value};
        const int exit_code = set_global(invocation, option, value, ret_help);
        if (exit_code != EXIT_OK)
            return exit_code;
    }
    *ret_words = count;
    /* No global option is a list, so they need no arena. */
    if (command != NULL)
        repeated_options_resolve(globals, global_count, NULL);
    return EXIT_OK;
}

/* An older node accepts any selector, so it is checked here too. */
static int check_selector(const struct invocation *invocation)
{
    const char *selector = option_value(invocation, "--selector");
    struct error err = ERROR_NONE;

    if (selector == NULL || selector_check(slice_from_string(selector), &err) == GW_OK)
        return EXIT_OK;
    return fail_error(&err, "gwctl … -l 'team=apps,tier!=web'");
}

/* NULL if the variable is unset or empty. */
static const char *variable(const char *name)
{
    const char *value = getenv(name);

    return value != NULL && value[0] != '\0' ? value : NULL;
}

static bool takes_duration(const struct given_option *given)
{
    const struct option *option = given->option;

    if (strcmp(option->name, "--since") == 0) /* a bare number is an event's id */
        return strcmp(given->value, "0") != 0;
    return option->value != NULL && strcmp(option->value, "DURATION") == 0;
}

int command_parse(int argc, char **argv, struct invocation *ret_invocation, bool *ret_help)
{
    struct invocation invocation = {.timeout_ms = 10000,
                                    .color = getenv("NO_COLOR") == NULL};
    static struct arena arena;
    int count, used;

    arena_init(&arena, 0, 0);
    char **words = arena_zalloc(&arena, (size_t)argc * sizeof *words);
    invocation.arguments = arena_zalloc(&arena, ((size_t)argc + 2) * sizeof *words);

    invocation.context = variable("GWCTL_CONTEXT");
    invocation.endpoints = variable("GWCTL_ENDPOINTS");
    const char *output = variable("GWCTL_OUTPUT");
    if (output != NULL) {
        int exit_code = set_global(&invocation, &(struct option){.name = "GWCTL_OUTPUT"},
                                   output, ret_help);
        if (exit_code != EXIT_OK)
            return exit_code;
        invocation.has_output = false;
    }

    int exit_code = split_arguments(argc, argv, NULL, words, &count, &invocation, ret_help);
    if (exit_code != EXIT_OK)
        return exit_code;
    invocation.command = match(words, count, &used);
    if (invocation.command == NULL) {
        char typed[256] = "";
        for (int i = 0; i < count && i < 3; i++)
            snprintf(typed + strlen(typed), sizeof typed - strlen(typed), "%s%s",
                     i ? " " : "", words[i]);
        if (count != 0 && is_group(typed)) {
            if (!*ret_help)
                return incomplete_command(typed);
            group_help(stdout, typed);
            return EXIT_OK;
        }
        if (count == 0 || *ret_help) {
            command_help(NULL);
            return *ret_help ? EXIT_OK : EXIT_USAGE;
        }
        return unknown_command(typed);
    }
    if (*ret_help) {
        command_help(invocation.command);
        return EXIT_OK;
    }
    exit_code = split_arguments(argc, argv, invocation.command, words, &count, &invocation,
                                ret_help);
    if (exit_code == EXIT_OK) {
        repeated_options_resolve(invocation.options, invocation.option_count, &arena);
        exit_code = check_selector(&invocation);
    }
    if (exit_code != EXIT_OK)
        return exit_code;
    for (int i = 0; i < invocation.option_count; i++)
        if (takes_duration(&invocation.options[i]))
            invocation.options[i].value =
                spelling_of_duration(&arena, invocation.options[i].value);
    for (int i = used; i < count; i++) {
        const char *word = words[i], *slash = strchr(word, '/');
        /* What -o name prints, "route/shop", stands for two arguments. */
        if (i == used && slash != NULL && invocation.command->accepts_kind_slash_name) {
            invocation.arguments[invocation.argument_count++] =
                arena_string(&arena, slice_of(word, (size_t)(slash - word)));
            word = slash + 1;
        }
        invocation.arguments[invocation.argument_count++] = word;
    }
    if (invocation.argument_count < invocation.command->min_arguments ||
        (invocation.command->max_arguments != COMMAND_ARGUMENTS_ANY &&
         invocation.argument_count > invocation.command->max_arguments)) {
        return fail_arguments(&invocation);
    }
    *ret_invocation = invocation;
    return EXIT_OK;
}
