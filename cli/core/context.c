/* Context files, and the gwctl context commands. */
#include "cli/core/context.h"

#include "base/buffer.h"
#include "base/json_write.h"
#include "cli/core/command.h"
#include "cli/core/endpoints.h"
#include "model/value/diagnostics.h"
#include "model/value/value.h"
#include "pki/certificate.h"
#include "pki/key.h"
#include "pki/keyfile.h"

#include <dirent.h>
#include <openssl/sha.h>
#include <openssl/x509.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define CONTEXT_FILE_MAX (1u << 20)
#define PATH_SIZE        1024
#define ID_IN_NAME       8

/* Writes the path of the contexts' directory, which need not exist. False without a
 * home. */
static bool folder(char out[PATH_SIZE])
{
    const char *base = getenv("XDG_CONFIG_HOME");
    const char *home = getenv("HOME");
    int size;

    if (base != NULL && base[0] == '/')
        size = snprintf(out, PATH_SIZE, "%s", base);
    else if (home != NULL && home[0] == '/')
        size = snprintf(out, PATH_SIZE, "%s/.config", home);
    else
        return false;
    if (size < 0 || size > PATH_SIZE - 256)
        return false;
    strcat(out, "/gwctl");
    return true;
}

/* Only an import creates the directory, so that other commands leave the home directory
 * untouched. A failure shows when the file is written. */
static void make_folder(void)
{
    char path[PATH_SIZE];

    if (!folder(path))
        return;
    char *last = strrchr(path, '/');
    *last = '\0';
    mkdir(path, 0700);
    *last = '/';
    mkdir(path, 0700);
}

static bool is_context_name(const char *name)
{
    return name[0] != '\0' && name[0] != '.' && strlen(name) < 100 &&
           strpbrk(name, "/\\\n") == NULL && strcmp(name, "current") != 0;
}

static bool path_of(const char *name, char out[PATH_SIZE])
{
    if (!folder(out) || !is_context_name(name))
        return false;
    snprintf(out + strlen(out), PATH_SIZE - strlen(out), "/%s.yaml", name);
    return true;
}

static bool current_name(char *out, size_t size)
{
    char path[PATH_SIZE];
    struct buffer text;
    struct error err = ERROR_NONE;

    if (!folder(path))
        return false;
    strcat(path, "/current");
    buffer_init(&text, 4096);
    bool has = keyfile_read_text(path, 256, &text, &err) == GW_OK && text.size > 0 &&
               text.size < size;
    if (has)
        snprintf(out, size, "%.*s", SLICE_ARG(slice_trim(buffer_slice(&text))));
    buffer_deinit(&text);
    if (has)
        out[strcspn(out, "\n")] = '\0';
    return has;
}

static enum result set_current(const char *name, struct error *err)
{
    char path[PATH_SIZE];

    if (!folder(path))
        return error_set(err, GW_FAILED, "no home directory; set XDG_CONFIG_HOME");
    strcat(path, "/current");
    return keyfile_write(path, slice_from_string(name), 0600, err);
}

enum result context_parse(struct slice text, const char *path, struct arena *arena,
                          struct context *ret_context, struct error *err)
{
    struct diagnostics diagnostics;
    struct buffer endpoints;

    diagnostics_init(&diagnostics);
    struct value *list = yaml_read(arena, slice_from_string(path), text, &diagnostics);
    if (list == NULL)
        error_set(err, GW_MALFORMED, "%s:%u: %.*s", path,
                  diagnostics.count > 0 ? diagnostics.items[0].line : 0,
                  SLICE_ARG(diagnostics_first(&diagnostics)));
    diagnostics_deinit(&diagnostics);
    if (list == NULL)
        return GW_MALFORMED;
    const struct value *root = list->first;
    *ret_context = (struct context){
        .cluster_id = value_text(root, "clusterId"),
        .cluster_name = value_text(root, "clusterName"),
        .ca = value_text(root, "ca"),
        .certificate = value_text(root, "certificate"),
        .key = value_text(root, "key"),
        .token = value_text(root, "token"),
        .admin = value_text(root, "admin"),
    };
    const struct value *items = value_get(root, "endpoints");
    buffer_init(&endpoints, 8192);
    for (const struct value *item = items != NULL ? items->first : NULL; item != NULL;
         item = item->next)
        buffer_printf(&endpoints, "%s%.*s", endpoints.size > 0 ? "," : "",
                      SLICE_ARG(item->text));
    ret_context->endpoints = arena_copy(arena, buffer_slice(&endpoints));
    buffer_deinit(&endpoints);
    bool has_certificate = ret_context->certificate.size > 0 && ret_context->key.size > 0;
    if (ret_context->ca.size == 0 || ret_context->endpoints.size == 0 ||
        (!has_certificate && ret_context->token.size == 0))
        return error_set(err, GW_MALFORMED,
                         "invalid admin.yaml '%s': expected ca, endpoints, and either "
                         "certificate and key or a token",
                         path);
    return GW_OK;
}

enum result context_load(const char *name, struct arena *arena, struct context *ret_context,
                         struct error *err)
{
    char path[PATH_SIZE], current[128];
    struct buffer text;
    struct stat info;

    if (name == NULL || name[0] == '\0') {
        if (!current_name(current, sizeof current))
            return error_set(err, GW_NOT_FOUND, "no current context");
        name = current;
    }
    if (!path_of(name, path))
        return error_set(err, GW_USAGE, "invalid context name '%s'", name);
    if (stat(path, &info) != 0)
        return error_set(err, GW_NOT_FOUND, "no context '%s'", name);
    if ((info.st_mode & 077) != 0)
        return error_set(err, GW_FORBIDDEN,
                         "'%s' holds a key and may be read by others; next: chmod 600 '%s'",
                         path, path);
    buffer_init(&text, CONTEXT_FILE_MAX);
    enum result result = keyfile_read(path, CONTEXT_FILE_MAX, &text, err);
    if (result == GW_OK)
        result = context_parse(arena_copy(arena, buffer_slice(&text)), path, arena,
                               ret_context, err);
    buffer_deinit(&text);
    ret_context->name = arena_copy(arena, slice_from_string(name));
    return result;
}

static void emit_given(struct json_writer *writer, const char *key, struct slice text)
{
    if (text.size == 0)
        return;
    json_write_key(writer, key);
    json_write_string(writer, text);
}

/* Formats the context with other endpoints. Those may differ from the addresses that the
 * nodes know, as with the published ports of a container. */
static enum result with_endpoints(const struct context *context, struct slice endpoints,
                                  struct buffer *out, struct error *err)
{
    struct slice rest = endpoints, endpoint;
    struct json_writer writer;

    json_writer_init(&writer, out, true);
    json_write_object(&writer);
    json_write_key(&writer, "clusterId");
    json_write_string(&writer, context->cluster_id);
    if (context->cluster_name.size > 0) {
        json_write_key(&writer, "clusterName");
        json_write_string(&writer, context->cluster_name);
    }
    json_write_key(&writer, "endpoints");
    json_write_array(&writer);
    while (rest.size > 0 && slice_next(&rest, ',', &endpoint))
        json_write_string(&writer, slice_trim(endpoint));
    json_write_array_end(&writer);
    json_write_key(&writer, "ca");
    json_write_string(&writer, context->ca);
    emit_given(&writer, "certificate", context->certificate);
    emit_given(&writer, "key", context->key);
    emit_given(&writer, "admin", context->admin);
    emit_given(&writer, "token", context->token);
    json_write_object_end(&writer);
    buffer_append_byte(out, '\n');
    return out->failed ? error_set(err, GW_NO_MEMORY, "out of memory") : GW_OK;
}

enum result context_check_endpoints(const struct context *context, struct error *err)
{
    if (endpoints_check(context->endpoints, true, err) == GW_OK)
        return GW_OK;
    err->code = GW_MALFORMED;
    return err->code;
}

/* The endpoints are not checked: a refusal would lose the new key. */
enum result context_renew(const struct context *context, struct slice ca,
                          struct slice certificate, struct slice key, struct error *err)
{
    struct context fresh = *context;
    char path[PATH_SIZE], name[128];
    struct buffer out;

    fresh.ca = ca;
    fresh.certificate = certificate;
    fresh.key = key;
    snprintf(name, sizeof name, "%.*s", SLICE_ARG(context->name));
    if (!path_of(name, path))
        return error_set(err, GW_USAGE, "invalid context name '%s'", name);
    buffer_init(&out, CONTEXT_FILE_MAX);
    if (with_endpoints(&fresh, fresh.endpoints, &out, err) == GW_OK)
        keyfile_write(path, buffer_slice(&out), 0600, err);
    buffer_wipe(&out);
    return err->code;
}

enum result context_format_token(const struct context *context, const char *admin,
                                 struct slice token, struct buffer *out, struct error *err)
{
    struct context fresh = *context;

    fresh.certificate = fresh.key = (struct slice){0};
    fresh.token = token;
    fresh.admin = slice_from_string(admin);
    return with_endpoints(&fresh, fresh.endpoints, out, err);
}

struct slice context_admin(const struct context *context, struct arena *arena)
{
    struct error ignored = ERROR_NONE;
    struct identity identity;
    X509 *certificate = NULL;

    if (context->certificate.size == 0)
        return context->admin;
    const bool is_known =
        certificate_from_pem(context->certificate, &certificate, &ignored) == GW_OK &&
        identity_from_certificate(certificate, &identity, &ignored) == GW_OK;
    X509_free(certificate);
    return is_known ? arena_copy(arena, slice_from_string(identity.name)) : SLICE("");
}

enum occupant {
    OCCUPANT_NONE, /* the name is free, or the import renews its credentials */
    OCCUPANT_OTHER_CLUSTER,
    OCCUPANT_OTHER_ADMIN,
    OCCUPANT_UNKNOWN_TOKEN, /* two tokens, and at least one file does not name its Admin */
};

static enum occupant compare_admins(const struct context *stored,
                                    const struct context *imported, struct arena *arena)
{
    const struct slice before = context_admin(stored, arena),
                       after = context_admin(imported, arena);

    if (slice_equal(stored->certificate, imported->certificate) &&
        slice_equal(stored->token, imported->token))
        return OCCUPANT_NONE;
    if (before.size > 0 && after.size > 0)
        return slice_equal(before, after) ? OCCUPANT_NONE : OCCUPANT_OTHER_ADMIN;
    return stored->certificate.size == 0 && imported->certificate.size == 0
               ? OCCUPANT_UNKNOWN_TOKEN
               : OCCUPANT_OTHER_ADMIN;
}

/* What an import under this name would destroy. */
static enum occupant find_occupant(const char *name, const struct context *imported,
                                   struct arena *arena)
{
    struct error ignored = ERROR_NONE;
    struct context stored = {0};
    char path[PATH_SIZE];
    struct buffer text;

    if (!path_of(name, path) || access(path, F_OK) != 0)
        return OCCUPANT_NONE;
    buffer_init(&text, CONTEXT_FILE_MAX);
    if (keyfile_read(path, CONTEXT_FILE_MAX, &text, &ignored) == GW_OK)
        context_parse(arena_copy(arena, buffer_slice(&text)), path, arena, &stored,
                      &ignored);
    buffer_wipe(&text);
    const bool is_same_cluster = imported->cluster_id.size > 0
                                     ? slice_equal(stored.cluster_id, imported->cluster_id)
                                     : slice_equal(stored.ca, imported->ca);
    return is_same_cluster ? compare_admins(&stored, imported, arena)
                           : OCCUPANT_OTHER_CLUSTER;
}

/* Tells the contexts of one cluster apart: the Admin's name, or else a hash. */
static struct slice admin_suffix(const struct context *context, struct arena *arena)
{
    const struct slice admin = context_admin(context, arena);
    const struct slice credential =
        context->certificate.size > 0 ? context->certificate : context->token;
    uint8_t hash[SHA256_DIGEST_LENGTH];
    char hex[ID_IN_NAME + 1];

    if (admin.size > 0)
        return admin;
    SHA256((const unsigned char *)credential.data, credential.size, hash);
    slice_to_hex(slice_of(hash, ID_IN_NAME / 2), hex);
    return arena_copy(arena, slice_of(hex, ID_IN_NAME));
}

/* The cluster's name. If that is taken, the start of the cluster id or the Admin is
 * added. */
static void default_name(const struct context *context, struct arena *arena, char *out,
                         size_t size)
{
    const struct slice name =
        context->cluster_name.size > 0 ? context->cluster_name : SLICE("default");

    snprintf(out, size, "%.*s", SLICE_ARG(name));
    if (find_occupant(out, context, arena) == OCCUPANT_OTHER_CLUSTER &&
        context->cluster_id.size > 0)
        snprintf(out, size, "%.*s-%.*s", SLICE_ARG(name),
                 SLICE_ARG(slice_sub(context->cluster_id, 0, ID_IN_NAME)));
    const enum occupant occupant = find_occupant(out, context, arena);
    if (occupant == OCCUPANT_OTHER_ADMIN || occupant == OCCUPANT_UNKNOWN_TOKEN) {
        const struct slice suffix = admin_suffix(context, arena);
        snprintf(out + strlen(out), size - strlen(out), "-%.*s", SLICE_ARG(suffix));
    }
}

static enum result check_imported_endpoints(const struct invocation *invocation,
                                            const struct context *context,
                                            struct error *err)
{
    if (invocation->has_endpoints)
        return endpoints_check(slice_from_string(invocation->endpoints), false, err);
    if (context_check_endpoints(context, err) != GW_OK)
        return error_wrap(err, "import '%s'", invocation->arguments[0]);
    return GW_OK;
}

static int run_context_import(struct invocation *invocation)
{
    const char *file = invocation->arguments[0];
    const char *name = option_value(invocation, "--name");
    struct error err = ERROR_NONE;
    struct context context;
    struct arena arena;
    struct buffer text, other;
    char path[PATH_SIZE], own[128], previous[128] = "";

    arena_init(&arena, 0, 0);
    buffer_init(&text, CONTEXT_FILE_MAX);
    buffer_init(&other, CONTEXT_FILE_MAX);
    current_name(previous, sizeof previous);
    if (keyfile_read_text(file, CONTEXT_FILE_MAX, &text, &err) == GW_OK &&
        context_parse(buffer_slice(&text), file, &arena, &context, &err) == GW_OK &&
        check_imported_endpoints(invocation, &context, &err) == GW_OK) {
        if (name == NULL) {
            default_name(&context, &arena, own, sizeof own);
            name = own;
        }
        const enum occupant occupant = find_occupant(name, &context, &arena);
        if (!path_of(name, path)) {
            error_set(&err, GW_USAGE, "invalid context name '%s'", name);
        } else if (occupant == OCCUPANT_OTHER_CLUSTER || occupant == OCCUPANT_OTHER_ADMIN) {
            error_set(&err, GW_CONFLICT,
                      "context '%s' is for another %s; next: choose another --name, "
                      "or run 'gwctl context rm %s' first",
                      name, occupant == OCCUPANT_OTHER_CLUSTER ? "cluster" : "Admin", name);
        } else if (!invocation->has_endpoints ||
                   with_endpoints(&context, slice_from_string(invocation->endpoints),
                                  &other, &err) == GW_OK) {
            make_folder();
            if (keyfile_write(path, buffer_slice(other.size > 0 ? &other : &text), 0600,
                              &err) == GW_OK)
                set_current(name, &err);
        }
    }
    buffer_wipe(&text);
    buffer_wipe(&other);
    arena_deinit(&arena);
    if (err.code != GW_OK)
        return fail_error(&err, "gwctl context import DATA_DIR/admin.yaml");
    if (!invocation->quiet)
        printf("context '%s' is now the current one\n", name);
    if (!invocation->quiet && previous[0] != '\0' && strcmp(previous, name) != 0)
        printf("to switch back: gwctl context use %s\n", previous);
    return EXIT_OK;
}

static int run_context_list(struct invocation *invocation)
{
    char path[PATH_SIZE], current[128] = "";
    struct dirent *entry;

    (void)invocation;
    if (!folder(path))
        return fail(GW_FAILED, "set XDG_CONFIG_HOME", "no home directory");
    current_name(current, sizeof current);
    DIR *dir = opendir(path);
    while (dir != NULL && (entry = readdir(dir)) != NULL) {
        size_t size = strlen(entry->d_name);
        if (size < 6 || strcmp(entry->d_name + size - 5, ".yaml") != 0)
            continue;
        entry->d_name[size - 5] = '\0';
        printf("%c %s\n", strcmp(entry->d_name, current) == 0 ? '*' : ' ', entry->d_name);
    }
    if (dir != NULL)
        closedir(dir);
    return EXIT_OK;
}

static int run_context_use(struct invocation *invocation)
{
    struct error err = ERROR_NONE;
    char path[PATH_SIZE];

    if (!path_of(invocation->arguments[0], path) || access(path, R_OK) != 0)
        return fail(GW_NOT_FOUND, "gwctl context list", "no context '%s'",
                    invocation->arguments[0]);
    if (set_current(invocation->arguments[0], &err) != GW_OK)
        return fail_error(&err, NULL);
    return EXIT_OK;
}

static int run_context_rm(struct invocation *invocation)
{
    const char *name = invocation->arguments[0];
    char path[PATH_SIZE], current[128] = "";

    if (!path_of(name, path) || unlink(path) != 0)
        return fail(GW_NOT_FOUND, "gwctl context list", "no context '%s'", name);
    if (current_name(current, sizeof current) && strcmp(current, name) == 0 &&
        !invocation->quiet)
        fprintf(stderr, "'%s' was the current context: commands go to the local node\n",
                name);
    return EXIT_OK;
}

static const struct option context_import_options[] = {
    {"--name", 0, "NAME", "Name the context (default: the cluster's name)."},
    {0},
};

static const struct command commands[] = {
    {.words = "context import",
     .arguments = "FILE",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Import an admin.yaml as a context, with the endpoints of -e if given.",
     .options = context_import_options,
     .run = run_context_import},
    {.words = "context list", .summary = "List contexts.", .run = run_context_list},
    {.words = "context use",
     .arguments = "NAME",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Make a context the current one.",
     .run = run_context_use},
    {.words = "context rm",
     .arguments = "NAME",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Remove a context.",
     .run = run_context_rm},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CLIENT, 10);
