/* Finds the local node's admin socket, and waits for a node that is starting. */
#include "cli/core/local_node.h"

#include "base/data_dir.h"
#include "base/time.h"
#include "cli/core/progress.h"
#include "model/value/diagnostics.h"
#include "model/value/value.h"
#include "net/http/admin_request.h"
#include "net/socket/listener.h"
#include "pki/keyfile.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define SETTINGS_MAX    (1u << 20)
#define START_GRACE_MS  1000 /* for a gwd that has not locked its data directory yet */
#define FIRST_LEADER_MS 3000 /* counted from the creation of the admin socket */
#define POLL_US         (50 * 1000)

/* admin.socket of gwd.yaml. Empty if it is not set or the file cannot be read. */
static struct slice configured_socket(struct arena *arena, const char *data_dir)
{
    const struct slice path = arena_printf(arena, "%s/gwd.yaml", data_dir);
    const struct value *documents = NULL;
    struct error ignored = ERROR_NONE;
    struct diagnostics diagnostics;
    struct buffer text;

    buffer_init(&text, 0);
    diagnostics_init(&diagnostics);
    if (path.size > 0 &&
        keyfile_read(arena_string(arena, path), SETTINGS_MAX, &text, &ignored) == GW_OK)
        documents = yaml_read(arena, path, buffer_slice(&text), &diagnostics);
    diagnostics_deinit(&diagnostics);
    buffer_deinit(&text);
    return value_text(value_get(documents != NULL ? documents->first : NULL, "admin"),
                      "socket");
}

static enum result locate(struct arena *arena, struct slice *ret_endpoint,
                          struct error *err)
{
    const char *data_dir = data_dir_default();
    struct slice socket = configured_socket(arena, data_dir);

    if (socket.size == 0)
        socket = SLICE("admin.sock");
    if (socket.data[0] != '/')
        socket = arena_printf(arena, "%s/%.*s", data_dir, SLICE_ARG(socket));
    const char *path = arena_string(arena, socket);
    *ret_endpoint = arena_printf(arena, "unix:%.*s", SLICE_ARG(socket));
    if (path == NULL || ret_endpoint->size == 0)
        return error_set(err, GW_NO_MEMORY, "out of memory");
    if (faccessat(AT_FDCWD, path, W_OK, AT_EACCESS) != 0 && errno == EACCES)
        return error_set(
            err, GW_FORBIDDEN,
            "this user may not open the admin socket '%s': permission denied; "
            "next: run gwctl with sudo or as the user that runs gwd, or import "
            "credentials with 'gwctl context import'",
            path);
    if (access(data_dir, F_OK) != 0 && errno == ENOENT)
        return error_set(err, GW_UNREACHABLE,
                         "no local node: cannot connect to 'unix:%s' because the data "
                         "directory does not exist; next: start a node with 'gwd --init', "
                         "set GW_DATA_DIR to a node's data directory, or use --endpoint or "
                         "a context",
                         path);
    return GW_OK;
}

/* gwd holds a flock on the data directory while it starts. Testing the lock with flock()
 * could make that start fail, so this reads the kernel's list. Only the inode is compared:
 * btrfs and overlayfs report another device there than in stat(). */
static bool is_node_starting(void)
{
    char line[256], inode[32];
    struct stat info;
    bool is_locked = false;

    if (stat(data_dir_default(), &info) != 0)
        return false;
    FILE *locks = fopen("/proc/locks", "re");
    if (locks == NULL)
        return false;
    snprintf(inode, sizeof inode, ":%llu ", (unsigned long long)info.st_ino);
    while (!is_locked && fgets(line, sizeof line, locks) != NULL)
        is_locked = strstr(line, "FLOCK") != NULL && strstr(line, inode) != NULL;
    fclose(locks);
    return is_locked;
}

static bool is_leader_missing(struct slice endpoint, uint64_t deadline_ms)
{
    const struct admin_request request = {.method = "GET",
                                          .target = SLICE("/v1/cluster/status")};
    const struct admin_request_deadlines by = {deadline_ms, deadline_ms, deadline_ms};
    struct error ignored = ERROR_NONE;
    struct admin_reply response;
    bool was_sent, is_missing = false;

    admin_reply_init(&response);
    if (admin_request_run(&request, endpoint, NULL, NULL, &by, &response, &was_sent,
                          &ignored) == GW_OK) {
        const struct value *root =
            json_read(&response.arena, buffer_slice(&response.body), &ignored);
        const struct value *leader = value_get(root, "leader");
        is_missing = leader == NULL || leader->type == VALUE_NULL;
    }
    admin_reply_free(&response);
    return is_missing;
}

static bool is_socket_new(const char *path)
{
    struct stat info;

    if (stat(path, &info) != 0)
        return false;
    const uint64_t created_ms =
        (uint64_t)info.st_mtim.tv_sec * 1000 + (uint64_t)info.st_mtim.tv_nsec / 1000000;
    return time_wall_ms() - created_ms < FIRST_LEADER_MS;
}

/* Locates the socket on every call, because a first start writes gwd.yaml. */
static bool should_wait(struct arena *arena, struct local_node_wait wait,
                        uint64_t started_ms)
{
    const uint64_t waited_ms = time_monotonic_ms() - started_ms;
    struct error err = ERROR_NONE;
    struct slice endpoint;
    const char *path = NULL;
    int fd;

    if (waited_ms >= wait.limit_ms)
        return false;
    enum result result = locate(arena, &endpoint, &err);
    if (result == GW_OK) {
        path = arena_string(arena, slice_from(endpoint, strlen("unix:")));
        result = path == NULL ? GW_NO_MEMORY : listener_connect_unix(path, &fd, &err);
    }
    if (result != GW_OK)
        return result == GW_UNREACHABLE &&
               (waited_ms < START_GRACE_MS || is_node_starting());
    close(fd);
    return wait.needs_leader && is_socket_new(path) &&
           is_leader_missing(endpoint, started_ms + wait.limit_ms);
}

enum result local_node_find(struct arena *arena, struct local_node_wait wait,
                            struct slice *ret_endpoint, struct error *err)
{
    const uint64_t started_ms = time_monotonic_ms();

    for (;;) {
        struct arena scratch;
        arena_init(&scratch, 0, 0);
        const bool waits = should_wait(&scratch, wait, started_ms);
        arena_deinit(&scratch);
        if (!waits)
            return locate(arena, ret_endpoint, err);
        progress_pause(POLL_US, "waiting for the local node to start");
    }
}
