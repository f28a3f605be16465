#include "cli/local_node.h"

#include "base/data_dir.h"
#include "model/problems.h"
#include "model/value.h"
#include "pki/keyfile.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define SETTINGS_MAX (1u << 20)

/* admin.socket of gwd.yaml. Empty if it is not set or the file cannot be read. */
static struct slice configured_socket(struct arena *arena, const char *data_dir)
{
    const struct slice path = arena_printf(arena, "%s/gwd.yaml", data_dir);
    const struct value *documents = NULL;
    struct error ignored = ERROR_NONE;
    struct problems problems;
    struct buffer text;

    buffer_init(&text, 0);
    problems_init(&problems);
    if (path.size > 0 &&
        keyfile_read(arena_string(arena, path), SETTINGS_MAX, &text, &ignored) == GW_OK)
        documents = yaml_read(arena, path, buffer_slice(&text), &problems);
    problems_deinit(&problems);
    buffer_deinit(&text);
    return value_text(value_get(documents != NULL ? documents->first : NULL, "admin"),
                      "socket");
}

enum result local_node_find(struct arena *arena, struct slice *ret_endpoint,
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
