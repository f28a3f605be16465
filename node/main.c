/* gwd: one node of the gateway.
 *
 * Settings → environment → last configuration served → member → admin and status
 * listeners: in that order, so that a node alone serves at once, and whatever is
 * wrong with the start is one line and an exit code. The rooms beside this one are the only
 * ones that see both the control side and the data side. */
#include "net/tls_spares.h"
#include "node/confine.h"
#include "node/node.h"

#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

static const char usage[] =
    "usage: gwd --data-dir DIR [--config FILE]\n"
    "\n"
    "Runs the node whose data directory `gwctl cluster init` or `join` made.\n"
    "\n"
    "  --data-dir DIR   the node's directory\n"
    "  --config FILE    settings of this node (default: DIR/gwd.yaml)\n"
    "  --version        print the version\n"
    "  --help           print this\n"
    "\n"
    "Signals: TERM drains, INT drains without delay, HUP reads the settings again, USR2\n"
    "hands the listening sockets to the program, started anew.\n"
    "Exit: 0 drained, 1 error, 2 usage, 8 bad settings, 10 disk error (a restart may\n"
    "help), 11 data directory locked, foreign, damaged or of a newer format (it will\n"
    "not).\n";
/* ---- arguments ---- */

enum { GO_ON = -1 };

static bool take_option(int argc, char **argv, int *at, const char *name, const char **ret)
{
    size_t size = strlen(name);

    if (strncmp(argv[*at], name, size) != 0)
        return false;
    if (argv[*at][size] == '=') {
        *ret = argv[*at] + size + 1;
        return true;
    }
    if (argv[*at][size] != '\0')
        return false;
    *ret = *at + 1 < argc ? argv[++*at] : "";
    return true;
}

static int parse_arguments(int argc, char **argv, struct node *node)
{
    const char *data_dir = NULL, *config = NULL;

    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) {
            fputs(usage, stdout);
            return 0;
        }
        if (strcmp(argv[i], "--version") == 0) {
            puts("gwd " CONTROL_VERSION);
            return 0;
        }
        if (take_option(argc, argv, &i, "--data-dir", &data_dir) ||
            take_option(argc, argv, &i, "--config", &config))
            continue;
        fprintf(stderr, "gwd: unknown argument '%s'\nnext: gwd --help\n", argv[i]);
        return 2;
    }
    if (data_dir == NULL || data_dir[0] == '\0' || (config != NULL && config[0] == '\0')) {
        fputs(data_dir == NULL || data_dir[0] == '\0'
                  ? "gwd: --data-dir is needed\nnext: gwd --help\n"
                  : "gwd: --config needs a file\nnext: gwd --help\n",
              stderr);
        return 2;
    }
    if (strlen(data_dir) > sizeof node->data_dir - 64) {
        fputs("gwd: the path of the data directory is too long\n", stderr);
        return 2;
    }
    snprintf(node->data_dir, sizeof node->data_dir, "%s", data_dir);
    if (config != NULL)
        snprintf(node->config, sizeof node->config, "%s", config);
    else
        snprintf(node->config, sizeof node->config, "%.4000s/gwd.yaml", data_dir);
    return GO_ON;
}

/* ---- the process ---- */

static void raise_descriptor_limit(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max)
        return;
    limit.rlim_cur = limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
}

/* The main heap grows by megabytes. Threads keep heaps of their own: in a shared one a
 * worker's objects fall into the holes that a large configuration leaves, a page each,
 * and workers meet at its lock, since OpenSSL allocates for each record. */
static void tune_allocator(void)
{
#ifdef M_TOP_PAD
    mallopt(M_TOP_PAD, 1 << 20);
#endif
}

/* The path of the program as it was started, so that a file put in its place is what USR2
 * starts; /proc/self/exe would be the old one for ever. */
static void find_program(struct node *node, char **argv)
{
    node->argv = argv;
    if (strchr(argv[0], '/') != NULL) {
        snprintf(node->program, sizeof node->program, "%s", argv[0]);
        return;
    }
    ssize_t size = readlink("/proc/self/exe", node->program, sizeof node->program - 1);
    node->program[size > 0 ? size : 0] = '\0';
}

/* 10 and 11 speak of disk and data; all else that ends a start is 1. */
static int exit_code(enum result result)
{
    switch (result) {
    case GW_OK:
        return 0;
    case GW_IO:
    case GW_HALTED:
        return 10;
    case GW_DAMAGED:
    case GW_LOCKED:
    case GW_FOREIGN:
    case GW_NEWER:
        return 11;
    default:
        return 1;
    }
}

int main(int argc, char **argv)
{
    static struct node node;
    struct error err = ERROR_NONE;

    tls_spares_install();
    int code = parse_arguments(argc, argv, &node);
    if (code != GO_ON)
        return code;
    confine_process();
    find_program(&node, argv);
    node.inherited_fd = handover_inherited();
    node.kept = calloc(HANDOVER_SOCKETS, sizeof *node.kept);
    if (node.kept == NULL)
        return 1;
    enum result result = node_settings_load(&node, &err);
    if (result == GW_OK && node.inherited_fd >= 0 &&
        handover_take(node.inherited_fd, node.kept, &node.kept_count, &err) != GW_OK) {
        fprintf(stderr, "gwd: %s\n", err.text);
        return 1;
    }
    if (result != GW_OK) {
        if (err.text[0] != '\0')
            fprintf(stderr, "gwd: %s\n", err.text);
        return result == GW_INVALID || result == GW_MALFORMED ? 8 : exit_code(result);
    }
    tune_allocator();
    raise_descriptor_limit();
    signal(SIGPIPE, SIG_IGN);
    result = node_run(&node, &err);
    if (result != GW_OK)
        fprintf(stderr, "gwd: %s\n", err.text);
    node_settings_free(&node);
    free(node.kept);
    return exit_code(result);
}
