/* The command registry and the command line parser of gwctl.
 *
 * A file that implements commands describes them in an array of `struct command` and passes
 * it to COMMANDS_REGISTER(). Parsing, --help, completion, the manual pages and the
 * reference all come from these descriptions (docs/internals/extending.md). gwctl has one
 * thread, and everything here lives until the process ends. */
#ifndef GW_CLI_CORE_COMMAND_H
#define GW_CLI_CORE_COMMAND_H

#include "cli/core/failure.h"

#define COMMAND_OPTIONS_MAX   256
#define COMMAND_ARGUMENTS_ANY (-1) /* as max_arguments: no limit */

struct option {
    const char *name;  /* "--data-dir" */
    char letter;       /* 'f' for -f, or 0 */
    const char *value; /* "DIR" when it takes one, NULL for a flag */
    const char *help;
};

struct invocation;

struct command {
    const char *words;     /* "cluster token create" */
    const char *alias;     /* other words for the same command; may be NULL */
    const char *arguments; /* for help, such as "KIND [NAME…]"; may be NULL */
    int min_arguments, max_arguments;
    /* The first argument may be "route/shop", as -o name prints it. It then counts as
     * two. */
    bool accepts_kind_slash_name;
    /* The exit code when memory runs out or the output cannot be written; 0: EXIT_ERROR. */
    int failure_exit_code;
    const char *summary;          /* one sentence that starts with a verb */
    const struct option *options; /* ends with {0}; NULL: none */
    /* Returns an exit code (failure.h), after printing any error. */
    int (*run)(struct invocation *invocation);
};

/* The subjects by which --help groups the commands, in order. */
enum command_section {
    COMMAND_SECTION_CLUSTER,
    COMMAND_SECTION_CONFIG,
    COMMAND_SECTION_ACCESS,
    COMMAND_SECTION_TRAFFIC,
    COMMAND_SECTION_INSPECT,
    COMMAND_SECTION_CLIENT,
};

/* The commands of one file. */
struct command_table {
    const struct command *commands;
    size_t count;
    enum command_section section;
    int rank;
    struct command_table *next;
};

/* Registers the array `rows` before main() runs. Within a section, the arrays are listed by
 * ascending rank, and those of equal rank alphabetically, whatever the link order. It uses
 * a constructor and not a linker section, because AddressSanitizer pads globals. */
#define COMMANDS_REGISTER(rows, section, rank)                                          \
    static struct command_table rows##_table;                                           \
    __attribute__((constructor)) static void register_##rows(void)                      \
    {                                                                                   \
        command_register(&rows##_table);                                                \
    }                                                                                   \
    static struct command_table rows##_table = {rows, sizeof(rows) / sizeof((rows)[0]), \
                                                section, rank, NULL}

struct given_option {
    const struct option *option;
    const char *value;
};

struct invocation {
    const struct command *command;
    const char **arguments; /* ends with NULL */
    int argument_count;
    struct given_option options[COMMAND_OPTIONS_MAX];
    int option_count;
    /* The global options. */
    const char *context, *endpoints;
    enum output_format output;
    uint64_t timeout_ms;
    bool has_endpoints; /* given by -e, not by the environment */
    bool has_output;    /* given by -o, not by the environment */
    bool has_timeout, stale, quiet, verbose, yes, color;
    bool retries_no_quorum; /* until timeout_ms; set by a command, not by an option */
};

/* For COMMANDS_REGISTER(). Borrows the table. */
void command_register(struct command_table *table);
/* Returns all commands in the order of --help, followed by an entry whose `words` is NULL.
 * An alias has an entry of its own, before its command. `arguments` is never NULL here. */
const struct command *command_list(void);

/* The options that every command accepts. */
extern const struct option global_options[];

/* Finds the command and parses its options and arguments. Returns EXIT_OK, or an exit code
 * after printing the error. Sets *ret_help if --help was given; the help has been
 * printed. */
int command_parse(int argc, char **argv, struct invocation *ret_invocation, bool *ret_help);
/* Prints the help of a command, or the list of commands if `command` is NULL. */
void command_help(const struct command *command);
/* Returns the last value given for an option (see repeated_options.h): "" for a flag, NULL
 * if the option was not given. */
const char *option_value(const struct invocation *invocation, const char *name);
/* Returns each value of a repeated option in turn, then NULL. Start with *position 0. */
const char *option_next(const struct invocation *invocation, const char *name,
                        int *position);

#endif
