#include "node/arguments.h"

#include "base/data_dir.h"
#include "model/formats/units.h"
#include "net/socket/address.h"
#include "node/control/core/control.h"

#include <getopt.h>
#include <stdarg.h>
#include <stdio.h>

#define DATA_DIR_MAX 4000

/* clang-format off */
static const char usage[] =
    "usage: gwd [--data-dir DIR] [--init] [--join-token-file FILE] [-f PATH]... [OPTION]...\n"
    "\n"
    "Run one Quorumgate node in the foreground.\n"
    "\n"
    "  --data-dir DIR          Keep the node's data in DIR\n"
    "                          (default: $GW_DATA_DIR, else " DATA_DIR_DEFAULT ")\n"
    "  --config FILE           Read the node's settings from FILE (default: DIR/gwd.yaml)\n"
    "  -f, --file PATH         Apply a resource file or directory at start and on SIGHUP,\n"
    "                          if it changed since this node last applied it; repeatable\n"
    "  -R, --recursive         Read the subdirectories of each -f too, except hidden ones\n"
    "  --peer-seed HOST:PORT   Look for members at this address if they have moved;\n"
    "                          repeatable, replaces peer.seeds and is not saved\n"
    "  --version               Print the version\n"
    "  -h, --help              Print this help\n"
    "\n"
    "First start (if DIR already holds a node, gwd just starts it):\n"
    "  --init                  Create a one-node cluster\n"
    "  --join-token-file FILE  Join the token's cluster; takes precedence over --init\n"
    "  --name NAME             Name the node (default: the host name)\n"
    "  --cluster NAME          Name the new cluster (default: quorumgate)\n"
    "  --token-out FILE        Write a join token of the new cluster (8 uses, 24h)\n"
    "  --wait DURATION         Wait for the token file and for the cluster\n"
    "                          (default: 10s, for the cluster only)\n"
    "  --replace               Join in place of a lost member of the same name\n"
    "  --no-start              Create the data directory and exit\n"
    "\n"
    "Settings (they override gwd.yaml and are saved in it):\n"
    "  --region NAME           Place the node in a region (default: default)\n"
    "  --zone NAME             Place the node in a zone of its region\n"
    "  --peer HOST:PORT        Advertise this address to other nodes (default:\n"
    "                          127.0.0.1:7000; when joining, the local address that\n"
    "                          reaches the cluster, port 7000)\n"
    "  --peer-listen ADDR      Listen for other nodes (default: --peer if it is a\n"
    "                          loopback address, else its port on all addresses)\n"
    "  --admin ADDR            Serve the admin API over TLS (default: 127.0.0.1:7001)\n"
    "  --health ADDR           Serve health checks and metrics (default: 127.0.0.1:7002)\n"
    "\n"
    "Signals: TERM drains and exits, INT does so without the drain delay, HUP reloads the\n"
    "settings and resource files, USR2 hands the listening sockets to a new process.\n"
    "Exit: 0 drained, 1 error, 2 usage, 8 bad settings, 10 disk error (a restart may\n"
    "help), 11 data directory locked, foreign, damaged or of a newer format (it will\n"
    "not). See gwd(8).\n";
/* clang-format on */

enum option_kind { TAKES_PATH, TAKES_NAME, TAKES_PEER, TAKES_LISTEN };

/* Options that store their value as a string. */
static const struct text_option {
    const char *name;
    size_t offset;
    enum option_kind kind;
} text_options[] = {
    {"data-dir", offsetof(struct arguments, node.data_dir), TAKES_PATH},
    {"config", offsetof(struct arguments, config), TAKES_PATH},
    {"join-token-file", offsetof(struct arguments, join_token_file), TAKES_PATH},
    {"token-out", offsetof(struct arguments, node.token_out), TAKES_PATH},
    {"name", offsetof(struct arguments, node.name), TAKES_NAME},
    {"cluster", offsetof(struct arguments, node.cluster), TAKES_NAME},
    {"region", offsetof(struct arguments, node.region), TAKES_NAME},
    {"zone", offsetof(struct arguments, node.zone), TAKES_NAME},
    {"peer", offsetof(struct arguments, node.peer), TAKES_PEER},
    {"peer-listen", offsetof(struct arguments, node.peer_listen), TAKES_LISTEN},
    {"admin", offsetof(struct arguments, node.admin), TAKES_LISTEN},
    {"health", offsetof(struct arguments, node.health), TAKES_LISTEN},
};
#define TEXT_OPTION_COUNT (sizeof text_options / sizeof text_options[0])

enum {
    OPTION_INIT = 256,
    OPTION_NO_START,
    OPTION_REPLACE,
    OPTION_WAIT,
    OPTION_PEER_SEED,
    OPTION_VERSION,
    OPTION_TEXT /* plus the index in text_options */
};

static const struct option other_options[] = {
    {"init", no_argument, NULL, OPTION_INIT},
    {"no-start", no_argument, NULL, OPTION_NO_START},
    {"replace", no_argument, NULL, OPTION_REPLACE},
    {"wait", required_argument, NULL, OPTION_WAIT},
    {"peer-seed", required_argument, NULL, OPTION_PEER_SEED},
    {"file", required_argument, NULL, 'f'},
    {"recursive", no_argument, NULL, 'R'},
    {"version", no_argument, NULL, OPTION_VERSION},
    {"help", no_argument, NULL, 'h'},
    {NULL, 0, NULL, 0},
};

__attribute__((format(printf, 1, 2))) static int fail_usage(const char *format, ...)
{
    va_list args;

    fputs("gwd: ", stderr);
    va_start(args, format);
    vfprintf(stderr, format, args);
    va_end(args);
    fputs("\nnext: gwd --help\n", stderr);
    return 2;
}

/* Returns what was expected, or NULL if the value is valid. */
static const char *check_value(enum option_kind kind, struct slice value)
{
    struct slice host;
    uint16_t port;

    switch (kind) {
    case TAKES_PATH:
        return value.size > 0 && value.size <= DATA_DIR_MAX
                   ? NULL
                   : "a path of 1 to 4000 characters";
    case TAKES_NAME:
        return name_is_valid(value) ? NULL : "up to 63 characters of a-z, 0-9 and '-'";
    case TAKES_PEER:
        return host_port_parse(value, false, &host, &port) &&
                       !slice_equal(host, SLICE("0.0.0.0")) &&
                       !slice_equal(host, SLICE("::"))
                   ? NULL
                   : "an address that other nodes can connect to, such as 10.0.0.1:7000";
    case TAKES_LISTEN:
        return host_port_parse(value, true, &host, &port) && address_is_numeric(value)
                   ? NULL
                   : "IP:PORT, or :PORT for all addresses";
    }
    return NULL;
}

static int take_text(struct arguments *arguments, const struct text_option *option,
                     const char *value)
{
    const char *expected = check_value(option->kind, slice_from_string(value));

    if (expected != NULL)
        return fail_usage("invalid --%s '%s': expected %s", option->name, value, expected);
    memcpy((char *)arguments + option->offset, (const void *)&value, sizeof value);
    return ARGUMENTS_RUN;
}

static int take_file(struct arguments *arguments, const char *path)
{
    if (path[0] == '\0' || strcmp(path, "-") == 0)
        return fail_usage("invalid -f '%s': expected a file or a directory", path);
    if (arguments->file_count == ARGUMENTS_FILES_MAX)
        return fail_usage("more than %d -f options: give a directory instead",
                          ARGUMENTS_FILES_MAX);
    arguments->files[arguments->file_count++] = path;
    return ARGUMENTS_RUN;
}

static int take_peer_seed(struct arguments *arguments, const char *address)
{
    const char *expected = check_value(TAKES_PEER, slice_from_string(address));

    if (expected != NULL)
        return fail_usage("invalid --peer-seed '%s': expected %s", address, expected);
    if (arguments->peer_seed_count == SETTINGS_SEEDS_MAX)
        return fail_usage("more than %d --peer-seed options", SETTINGS_SEEDS_MAX);
    arguments->peer_seeds[arguments->peer_seed_count++] = slice_from_string(address);
    return ARGUMENTS_RUN;
}

/* `word` is the element of argv that holds the option. */
static int take_option(struct arguments *arguments, int option, const char *word)
{
    switch (option) {
    case 'h':
        fputs(usage, stdout);
        return 0;
    case OPTION_VERSION:
        puts("gwd " CONTROL_VERSION);
        return 0;
    case 'f':
        return take_file(arguments, optarg);
    case 'R':
        arguments->is_recursive = true;
        return ARGUMENTS_RUN;
    case OPTION_PEER_SEED:
        return take_peer_seed(arguments, optarg);
    case OPTION_INIT:
        arguments->init = true;
        return ARGUMENTS_RUN;
    case OPTION_NO_START:
        arguments->no_start = true;
        return ARGUMENTS_RUN;
    case OPTION_REPLACE:
        arguments->node.replace = true;
        return ARGUMENTS_RUN;
    case OPTION_WAIT:
        if (!duration_parse(slice_from_string(optarg), &arguments->node.wait_ms))
            return fail_usage("invalid --wait '%s': expected a duration such as 60s",
                              optarg);
        return ARGUMENTS_RUN;
    case ':':
        return fail_usage("option '%s' needs a value", word);
    case '?':
        return fail_usage("unknown argument '%s'", word);
    default:
        return take_text(arguments, &text_options[option - OPTION_TEXT], optarg);
    }
}

static int check_combination(const struct arguments *arguments)
{
    const struct offline_options *node = &arguments->node;
    const bool joins = arguments->join_token_file != NULL;

    if (!joins && (node->replace || node->wait_ms != 0))
        return fail_usage("--replace and --wait need --join-token-file");
    if ((joins || !arguments->init) && (node->cluster != NULL || node->token_out != NULL))
        return fail_usage(
            "--cluster and --token-out need --init without --join-token-file");
    if (arguments->no_start && !joins && !arguments->init)
        return fail_usage("--no-start needs --init or --join-token-file");
    if (arguments->no_start && arguments->file_count > 0)
        return fail_usage("-f needs a running node and cannot be used with --no-start");
    return ARGUMENTS_RUN;
}

int arguments_parse(int argc, char **argv, struct arguments *ret_arguments)
{
    struct option
        options[TEXT_OPTION_COUNT + sizeof other_options / sizeof other_options[0]];

    for (size_t i = 0; i < TEXT_OPTION_COUNT; i++)
        options[i] = (struct option){text_options[i].name, required_argument, NULL,
                                     OPTION_TEXT + (int)i};
    memcpy(&options[TEXT_OPTION_COUNT], other_options, sizeof other_options);
    memset(ret_arguments, 0, sizeof *ret_arguments);
    for (;;) {
        const char *word = argv[optind];
        const int option = getopt_long(argc, argv, "+:Rf:h", options, NULL);
        if (option == -1)
            break;
        const int code = take_option(ret_arguments, option, word);
        if (code != ARGUMENTS_RUN)
            return code;
    }
    if (optind < argc)
        return fail_usage("unknown argument '%s'", argv[optind]);
    ret_arguments->has_data_dir = ret_arguments->node.data_dir != NULL;
    if (!ret_arguments->has_data_dir)
        ret_arguments->node.data_dir = data_dir_default();
    if (strlen(ret_arguments->node.data_dir) > DATA_DIR_MAX)
        return fail_usage("GW_DATA_DIR is longer than %d characters", DATA_DIR_MAX);
    return check_combination(ret_arguments);
}
