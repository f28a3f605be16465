/* Checks and writes the output files that may hold credentials. */
#include "cli/core/credential_file.h"

#include "base/fd.h"
#include "base/text.h"
#include "cli/core/client.h"
#include "pki/key.h"
#include "pki/keyfile.h"
#include "pki/passphrase.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <openssl/sha.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_MAX (1u << 20) /* bytes; a larger file is not a credentials file */
#define NEXT     "choose another file, or remove this one first"

struct contents {
    struct context context; /* a file with a bare token fills only `token` */
    bool is_key;
};

/* A pipe, a device, or the name of an open descriptor. A rename would replace the name and
 * not reach the reader. */
static bool is_stream(const char *path)
{
    const struct slice name = slice_from_string(path);
    struct stat info;

    if (stat(path, &info) != 0 || S_ISDIR(info.st_mode))
        return false;
    return !S_ISREG(info.st_mode) || slice_starts_with(name, SLICE("/dev/std")) ||
           slice_starts_with(name, SLICE("/dev/fd/")) ||
           slice_starts_with(name, SLICE("/proc/self/fd/"));
}

static bool is_key_file(struct slice text)
{
    uint8_t cluster_key[SEAL_KEY_SIZE];
    const bool is_cluster_key = text.size == 2 * sizeof cluster_key &&
                                slice_from_hex(text, cluster_key, sizeof cluster_key);

    explicit_bzero(cluster_key, sizeof cluster_key);
    return is_cluster_key || passphrase_is_key_file(text) ||
           (slice_find(text, SLICE("PRIVATE KEY-----\n")) != SIZE_MAX &&
            slice_find_byte(text, '\0') == SIZE_MAX);
}

/* Fails only if a regular file exists and cannot be read. */
static enum result read_contents(const char *path, struct arena *arena,
                                 struct contents *ret_contents, struct error *err)
{
    struct error ignored = ERROR_NONE;
    struct buffer file;
    struct stat info;

    *ret_contents = (struct contents){.is_key = false};
    if (is_stream(path) || stat(path, &info) != 0 || !S_ISREG(info.st_mode) ||
        info.st_size == 0 || info.st_size > FILE_MAX)
        return GW_OK;
    buffer_init(&file, 0);
    const enum result result = keyfile_read(path, FILE_MAX, &file, err);
    if (result == GW_OK && text_normalize(&file, &ignored) == GW_OK) {
        const struct slice text = arena_copy(arena, buffer_slice(&file));
        if (slice_starts_with(text, SLICE(ADMIN_TOKEN_PREFIX)))
            ret_contents->context.token = text_trim(text);
        else
            context_parse(text, path, arena, &ret_contents->context, &ignored);
        ret_contents->is_key =
            ret_contents->context.key.size == 0 && is_key_file(text_trim(text));
    }
    buffer_wipe(&file);
    return result;
}

static bool has_credentials(const struct context *context)
{
    return context->token.size > 0 || context->key.size > 0;
}

int credential_file_protect(const char *path)
{
    struct error ignored = ERROR_NONE;
    struct contents contents;
    struct arena arena;

    /* A backup job may replace a snapshot that another user wrote and it cannot read. */
    arena_init(&arena, 0, 0);
    read_contents(path, &arena, &contents, &ignored);
    const bool is_protected = contents.is_key || has_credentials(&contents.context);
    arena_deinit(&arena);
    return is_protected ? fail(GW_CONFLICT, NEXT, "'%s' holds %s", path,
                               contents.is_key ? "a key" : "an Admin's credentials")
                        : EXIT_OK;
}

/* Asks the cluster which Admin has this token. *ret_admin is empty if none has. */
static int find_token_owner(const struct invocation *invocation, struct slice token,
                            struct arena *arena, struct slice *ret_admin)
{
    uint8_t hash[SHA256_DIGEST_LENGTH];
    char hex[2 * sizeof hash + 1];
    struct admin_reply response;
    const int exit_code = client_list(invocation, KIND_ADMIN, &response);

    if (exit_code != EXIT_OK)
        return exit_code;
    SHA256((const unsigned char *)token.data, token.size, hash);
    slice_to_hex(slice_of(hash, sizeof hash), hex);
    *ret_admin = SLICE("");
    const struct value *admins = value_get(response.root, "items");
    for (const struct value *admin = admins != NULL ? admins->first : NULL; admin != NULL;
         admin = admin->next) {
        const struct value *tokens = value_get(value_get(admin, "spec"), "tokens");
        for (const struct value *item = tokens != NULL ? tokens->first : NULL; item != NULL;
             item = item->next)
            if (slice_equal_nocase(value_text(item, "sha256"),
                                   slice_of(hex, 2 * sizeof hash)))
                *ret_admin =
                    arena_copy(arena, value_text(value_get(admin, "metadata"), "name"));
    }
    admin_reply_free(&response);
    return EXIT_OK;
}

static int check_owner(const struct invocation *invocation, const char *path,
                       const struct context *stored, const struct context *context,
                       const char *admin, struct arena *arena)
{
    const bool names_cluster = stored->cluster_id.size > 0 || stored->ca.size > 0;
    const bool is_same_cluster = stored->cluster_id.size > 0
                                     ? slice_equal(stored->cluster_id, context->cluster_id)
                                     : slice_equal(stored->ca, context->ca);
    struct slice owner = context_admin(stored, arena);

    if (names_cluster && !is_same_cluster)
        return fail(GW_CONFLICT, NEXT, "'%s' holds credentials for another cluster", path);
    if (owner.size == 0 && stored->key.size == 0) {
        const int exit_code = find_token_owner(invocation, stored->token, arena, &owner);
        /* A token that its own cluster no longer knows is of no use. */
        if (exit_code != EXIT_OK || (owner.size == 0 && names_cluster))
            return exit_code;
    }
    if (owner.size == 0)
        return fail(GW_CONFLICT, NEXT, "'%s' holds credentials of an unknown Admin", path);
    if (!slice_equal(owner, slice_from_string(admin)))
        return fail(GW_CONFLICT, NEXT, "'%s' holds the credentials of Admin '%.*s'", path,
                    SLICE_ARG(owner));
    return EXIT_OK;
}

/* Returns the errno that a write would fail with, or 0. */
static int find_write_error(const char *path, struct arena *arena)
{
    struct stat info;

    if (credential_file_is_stdout(path))
        return 0;
    if (path[0] == '\0')
        return ENOENT;
    if (path[strlen(path) - 1] == '/' || (stat(path, &info) == 0 && S_ISDIR(info.st_mode)))
        return EISDIR;
    const char *written =
        is_stream(path) ? path : dirname(arena_string(arena, slice_from_string(path)));
    return faccessat(AT_FDCWD, written, W_OK, AT_EACCESS) == 0 ? 0 : errno;
}

int credential_file_check(const struct invocation *invocation, const char *path,
                          const struct context *context, const char *admin)
{
    struct error err = ERROR_NONE;
    struct contents contents;
    struct arena arena;
    int exit_code = EXIT_OK;

    arena_init(&arena, 0, 0);
    const int cause = find_write_error(path, &arena);
    if (cause != 0)
        exit_code = fail(GW_IO, "choose another file", "cannot write '%s': %s", path,
                         strerror(cause));
    else if (read_contents(path, &arena, &contents, &err) != GW_OK)
        exit_code = fail_error(&err, NEXT);
    else if (contents.is_key)
        exit_code = fail(GW_CONFLICT, NEXT, "'%s' holds a key", path);
    else if (has_credentials(&contents.context))
        exit_code =
            check_owner(invocation, path, &contents.context, context, admin, &arena);
    arena_deinit(&arena);
    return exit_code;
}

bool credential_file_is_stdout(const char *path)
{
    struct stat file, output;

    return is_stream(path) && stat(path, &file) == 0 &&
           fstat(STDOUT_FILENO, &output) == 0 && file.st_dev == output.st_dev &&
           file.st_ino == output.st_ino;
}

enum result credential_file_write(const char *path, struct slice text, struct error *err)
{
    if (!is_stream(path))
        return keyfile_write(path, text, 0600, err);
    /* Standard output may be a socket, which cannot be opened by name. */
    const int fd = credential_file_is_stdout(path)
                       ? dup(STDOUT_FILENO)
                       : open(path, O_WRONLY | O_APPEND | O_NOCTTY | O_CLOEXEC);
    int cause = fd >= 0 && fd_write_all(fd, text) ? 0 : errno;
    if (fd >= 0 && close(fd) != 0 && cause == 0)
        cause = errno;
    return cause == 0 ? GW_OK
                      : error_set(err, GW_IO, "write '%s': %s", path, strerror(cause));
}
