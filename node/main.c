/* gwd: one gateway node.
 *
 * It reads the settings, opens the store, serves the last configuration, starts the Raft
 * member, and then opens the admin and status listeners. In this order an isolated node
 * serves at once, and a failed start gives one error line and an exit code. Only the files
 * in this folder see both the control plane and the data plane. */
#include "base/log.h"
#include "base/log_queue.h"
#include "net/tls/tls_alloc_cache.h"
#include "node/data_dir_owner.h"
#include "node/io_backend.h"
#include "node/node.h"
#include "node/sandbox.h"

#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

/* ---- the process ---- */

static void raise_descriptor_limit(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max)
        return;
    limit.rlim_cur = limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
}

/* The main heap grows in steps of megabytes. Each thread keeps its own heap. In a shared
 * heap, a worker's objects would be scattered over the holes that a large configuration
 * leaves, a page each, and workers would contend for its lock, since OpenSSL allocates for
 * each record. */
static void tune_allocator(void)
{
#ifdef M_TOP_PAD
    mallopt(M_TOP_PAD, 1 << 20);
#endif
}

/* Finds the path that the program was started with, so that SIGUSR2 starts a file that has
 * replaced it. /proc/self/exe would always be the old file. */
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

/* 10 and 11 are disk and data errors. Any other failed start is 1. */
static int exit_code(enum result result)
{
    switch (result) {
    case GW_OK:
        return 0;
    case GW_USAGE:
        return 2;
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

static void exit_at_once(int number)
{
    /* NOLINTNEXTLINE(bugprone-signal-handler): only atomics, poll and clock_gettime */
    log_queue_flush();
    _exit(128 + number);
}

/* Until the event loop handles signals. Process 1 of a container has no default action for
 * TERM and INT, and a join may wait for a long time. */
static void set_early_signals(void)
{
    if (getpid() == 1) {
        signal(SIGTERM, exit_at_once);
        signal(SIGINT, exit_at_once);
    }
    signal(SIGHUP, SIG_IGN);
    signal(SIGPIPE, SIG_IGN);
}

static void set_paths(struct node *node)
{
    const char *data_dir = node->arguments.node.data_dir;

    snprintf(node->data_dir, sizeof node->data_dir, "%s", data_dir);
    if (node->arguments.config != NULL)
        snprintf(node->config, sizeof node->config, "%s", node->arguments.config);
    else
        snprintf(node->config, sizeof node->config, "%.4000s/gwd.yaml", data_dir);
}

/* Returns the exit code. */
static int run(struct node *node, struct error *err)
{
    if (log_queue_start(err) != GW_OK) /* here, so that its thread is confined too */
        return 1;
    enum result result =
        bootstrap_run(&node->bootstrap, &node->arguments, node->inherited_fd >= 0, err);

    if (result == GW_OK)
        result = node_settings_load(node, err);
    if (result != GW_OK)
        return result == GW_INVALID || result == GW_MALFORMED ? 8 : exit_code(result);
    data_dir_owner_warn(node->data_dir);
    if (node->bootstrap.outcome != BOOTSTRAP_EXISTING)
        log_event(LOG_INFO, "main",
                  node->bootstrap.outcome == BOOTSTRAP_FOUNDED ? "created a new cluster"
                                                               : "joined the cluster",
                  LOG_STR("cluster", node->identity.cluster_id),
                  LOG_STR("data_dir", node->data_dir),
                  LOG_STR("peer", node->peer_advertise),
                  LOG_MESSAGE(node->bootstrap.outcome == BOOTSTRAP_FOUNDED
                                  ? "this node created a new cluster"
                                  : "this node joined the cluster"));
    if (node->arguments.no_start) {
        if (node->overridden != 0 && node->bootstrap.outcome == BOOTSTRAP_EXISTING)
            return exit_code(
                error_set(err, GW_USAGE,
                          "the options differ from '%s', and --no-start does not change an "
                          "existing node; next: remove --no-start",
                          node->config));
        bootstrap_finish(&node->bootstrap);
        return 0;
    }
    /* Before the hot restart, so that a failure does not disturb the old process. */
    if (io_backend_choose((enum settings_io)node->settings.document.io,
                          &node->worker_pool.io, err) != GW_OK)
        return 1;
    if (node->inherited_fd >= 0 &&
        hot_restart_take(node->inherited_fd, &node->kept, &node->kept_count, err) != GW_OK)
        return 1;
    tune_allocator();
    raise_descriptor_limit();
    return exit_code(node_run(node, err));
}

int main(int argc, char **argv)
{
    static struct node node;
    struct error err = ERROR_NONE;

    tls_alloc_cache_install();
    int code = arguments_parse(argc, argv, &node.arguments);
    if (code != ARGUMENTS_RUN)
        return code;
    set_paths(&node);
    set_early_signals();
    sandbox_process();
    find_program(&node, argv);
    node.inherited_fd = hot_restart_inherited();
    code = run(&node, &err);
    if (code != 0)
        data_dir_owner_explain(node.data_dir, &err);
    if (code != 0 && err.text[0] != '\0')
        fprintf(stderr, "gwd: %s\n", err.text);
    if (err.code == GW_LOCKED) /* another process uses the files: never delete them */
        bootstrap_finish(&node.bootstrap);
    bootstrap_abort(&node.bootstrap);
    node_settings_free(&node);
    free(node.kept);
    return code;
}
