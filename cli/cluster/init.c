/* gwctl cluster init and join: create a node's data directory. The node is not running
 * yet. */
#include "base/data_dir.h"
#include "base/text.h"
#include "cli/cluster/node_options.h"
#include "cli/core/command.h"

#include "cli/core/passphrase.h"
#include "cli/core/progress.h"
#include "model/formats/units.h"
#include "pki/keyfile.h"
#include "pki/seal.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define TOKEN_MAX 16384

int node_options_read(const struct invocation *invocation,
                      struct offline_options *ret_options)
{
    static struct offline_listener listeners[OFFLINE_LISTENERS_MAX];
    struct offline_options options = {
        .data_dir = option_value(invocation, "--data-dir"),
        .name = option_value(invocation, "--name"),
        .region = option_value(invocation, "--region"),
        .zone = option_value(invocation, "--zone"),
        .peer = option_value(invocation, "--peer"),
        .peer_listen = option_value(invocation, "--peer-listen"),
        .admin = option_value(invocation, "--admin"),
        .health = option_value(invocation, "--health"),
        .if_needed = option_value(invocation, "--if-needed") != NULL,
        .replace = option_value(invocation, "--replace") != NULL,
        .listeners = listeners,
    };
    const char *text;
    int position = 0;

    while ((text = option_next(invocation, "--listener", &position)) != NULL) {
        struct slice rest = slice_from_string(text), name;
        size_t equals = slice_find_byte(rest, '=');
        if (options.listener_count == OFFLINE_LISTENERS_MAX)
            return fail(GW_USAGE, "add the other Listeners with gwctl apply",
                        "--listener may be given at most %d times", OFFLINE_LISTENERS_MAX);
        if (equals == SIZE_MAX || equals == 0)
            return fail(GW_USAGE, "--listener http=127.0.0.1:8080",
                        "invalid --listener '%s': expected NAME=BIND", text);
        name = slice_sub(rest, 0, equals);
        listeners[options.listener_count++] =
            (struct offline_listener){name, slice_from(rest, equals + 1)};
    }
    *ret_options = options;
    return EXIT_OK;
}

/* Reads the node's options, and checks those that init and join require. */
static int read_options(const struct invocation *invocation,
                        struct offline_options *ret_options)
{
    int exit_code = node_options_read(invocation, ret_options);

    if (exit_code == EXIT_OK && ret_options->data_dir == NULL)
        ret_options->data_dir = data_dir_default();
    if (exit_code == EXIT_OK && ret_options->replace)
        return EXIT_OK; /* the other options default to those of the replaced node */
    if (exit_code == EXIT_OK && (ret_options->name == NULL || ret_options->region == NULL))
        return fail(GW_USAGE,
                    "gwctl cluster init|join … --data-dir DIR --name eu-1 --region eu",
                    "--name and --region are required");
    return exit_code;
}

static void print_created(const struct invocation *invocation,
                          const struct offline_options *options,
                          const struct offline_made *made, const char *what)
{
    if (invocation->output == OUTPUT_JSON) {
        printf("{\"clusterId\":\"%s\",\"id\":\"%llu\",\"name\":\"%s\",\"dataDir\":\"%s\","
               "\"created\":%s}\n",
               made->cluster_id, (unsigned long long)made->node_id, made->name,
               options->data_dir, made->was_there ? "false" : "true");
        return;
    }
    if (invocation->quiet)
        return;
    if (made->was_there)
        printf("%s already is node %llu '%s' of cluster %s\n", options->data_dir,
               (unsigned long long)made->node_id, made->name, made->cluster_id);
    else
        printf("%s cluster %s as node %llu '%s'\nnext: gwd --data-dir %s\n", what,
               made->cluster_id, (unsigned long long)made->node_id, made->name,
               options->data_dir);
}

static int run_cluster_init(struct invocation *invocation)
{
    const char *key_file = option_value(invocation, "--keys");
    struct seal_key key;
    struct offline_options options;
    struct offline_made made;
    struct error err = ERROR_NONE;
    int exit_code = read_options(invocation, &options);

    if (exit_code == EXIT_OK && key_file != NULL)
        exit_code = passphrase_open(invocation, key_file, &key, NULL);
    else if (exit_code == EXIT_OK && option_value(invocation, "--passphrase-file") != NULL)
        exit_code = fail_help(invocation->command, "--passphrase-file needs --keys");
    if (exit_code != EXIT_OK)
        return exit_code;
    options.cluster_key = key_file != NULL ? &key : NULL;
    options.cluster = option_value(invocation, "--cluster");
    options.ca_certificate = option_value(invocation, "--ca-cert");
    options.ca_key = option_value(invocation, "--ca-key");
    options.token_out = option_value(invocation, "--token-out");
    const enum result result = offline_init(&options, &made, &err);
    seal_key_wipe(&key);
    if (result != GW_OK)
        return fail_error(&err, "choose an empty --data-dir, or --if-needed");
    print_created(invocation, &options, &made, "founded");
    return EXIT_OK;
}

/* Reads the token from the argument, standard input or --token-file. */
static int read_token(const struct invocation *invocation, struct buffer *token)
{
    const char *file = option_value(invocation, "--token-file");
    const char *argument = invocation->argument_count > 0 ? invocation->arguments[0] : NULL;
    struct error err = ERROR_NONE;
    char chunk[1024];
    size_t size;

    if ((file == NULL) == (argument == NULL))
        return fail(GW_USAGE, "gwctl cluster token create, on a node of the cluster",
                    "a token is required: give it as an argument, as - for standard input, "
                    "or with --token-file");
    if (file != NULL && keyfile_read_text(file, TOKEN_MAX, token, &err) != GW_OK)
        return fail_error(&err, "gwctl cluster token create > FILE");
    if (argument != NULL && strcmp(argument, "-") != 0)
        buffer_append_slice(token, slice_from_string(argument));
    if (argument != NULL && strcmp(argument, "-") == 0) {
        while ((size = fread(chunk, 1, sizeof chunk, stdin)) > 0)
            buffer_append(token, chunk, size);
        if (text_normalize(token, &err) != GW_OK)
            return fail_error(&err, NULL);
    }
    return EXIT_OK;
}

/* When containers start together, the first node may not have written the token file
 * yet. */
static void await_token_file(const struct invocation *invocation, uint64_t wait_ms)
{
    const char *file = option_value(invocation, "--token-file");

    for (uint64_t waited_ms = 0;
         file != NULL && access(file, R_OK) != 0 && waited_ms < wait_ms; waited_ms += 100)
        progress_pause(100 * 1000, "waiting for %s", file);
}

static const char *next_of_join(enum result code)
{
    switch (code) {
    case GW_UNAUTHORISED:
    case GW_FORBIDDEN:
    case GW_MALFORMED:
    case GW_NOT_FOUND:
        return "gwctl cluster token create, on a node of the cluster";
    case GW_CONFLICT:
        return "choose a name and an address that are not in use; gwctl cluster members, "
               "on a node of the cluster";
    case GW_UNREACHABLE:
    case GW_TIMEOUT:
    case GW_NO_QUORUM:
        return "gwctl cluster status, on a node of the cluster; then run the command again";
    default:
        return "gwctl cluster join --help";
    }
}

static int run_cluster_join(struct invocation *invocation)
{
    const char *wait = option_value(invocation, "--wait");
    struct offline_options options;
    struct offline_made made;
    struct buffer token;
    struct error err = ERROR_NONE;
    int exit_code = read_options(invocation, &options);

    if (exit_code != EXIT_OK)
        return exit_code;
    if (wait != NULL && !duration_parse(slice_from_string(wait), &options.wait_ms))
        return fail(GW_USAGE, "--wait 60s",
                    "invalid --wait '%s': expected a duration such as 60s", wait);
    await_token_file(invocation, options.wait_ms);
    buffer_init(&token, TOKEN_MAX);
    exit_code = read_token(invocation, &token);
    if (exit_code == EXIT_OK) {
        options.token = slice_trim(buffer_slice(&token));
        if (offline_join(&options, &made, &err) != GW_OK)
            exit_code = fail_error(&err, next_of_join(err.code));
        else
            print_created(invocation, &options, &made, "joined");
    }
    buffer_deinit(&token);
    return exit_code;
}

#define OPTION_DATA_DIR                                                                   \
    {                                                                                     \
        "--data-dir", 0, "DIR",                                                           \
            "Use this data directory (default: $GW_DATA_DIR, else " DATA_DIR_DEFAULT ")." \
    }

static const struct option init_options[] = {
    OPTION_DATA_DIR,
    OPTIONS_NODE,
    {"--cluster", 0, "NAME", "Set the cluster's name (default: quorumgate)."},
    {"--ca-cert", 0, "FILE", "Use this CA certificate (default: a new CA)."},
    {"--ca-key", 0, "FILE", "Use this private key for --ca-cert."},
    {"--keys", 0, "FILE", "Use the cluster key from keys export (default: a new key)."},
    {"--passphrase-file", 0, "FILE",
     "Read the passphrase for --keys from the first line of FILE; - is standard input."},
    {"--token-out", 0, "FILE", "Write a join token that is valid for 8 uses."},
    {0},
};

static const struct option join_options[] = {
    OPTION_DATA_DIR,
    OPTIONS_NODE,
    {"--token-file", 0, "FILE", "Read the token from a file."},
    {"--wait", 0, "DURATION", "Retry for this long."},
    {"--replace", 0, NULL, "Replace the node of this name, and move its old data aside."},
    {0},
};

static const struct command commands[] = {
    {.words = "cluster init",
     .summary = "Create the first node of a new cluster.",
     .options = init_options,
     .run = run_cluster_init},
    {.words = "cluster join",
     .arguments = "[TOKEN|-]",
     .max_arguments = 1,
     .summary = "Create a node that joins an existing cluster.",
     .options = join_options,
     .run = run_cluster_join},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CLUSTER, 10);
