/* gwctl snapshot save, inspect and restore: backups of the cluster's state. */
#include "cli/offline/snapshot.h"

#include "base/fd.h"
#include "base/time.h"
#include "cli/cluster/node_options.h"
#include "cli/core/client.h"
#include "cli/core/credential_file.h"
#include "cli/core/output.h"
#include "cli/core/passphrase.h"
#include "cli/core/progress.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define SAVE_TIMEOUT_MS 300000

/* ---- save ---- */

struct saving {
    char part[4200];
    int fd;
};

static void save_begin(void *owner)
{
    struct saving *saving = owner;

    /* An earlier endpoint may have failed after sending a part of the snapshot. */
    if (ftruncate(saving->fd, 0) != 0 || lseek(saving->fd, 0, SEEK_SET) != 0)
        close(saving->fd), saving->fd = -1;
}

static bool save_piece(void *owner, struct slice piece, struct error *err)
{
    struct saving *saving = owner;

    if (!fd_write_all(saving->fd, piece)) {
        error_set(err, GW_IO, "write '%s': %s", saving->part, strerror(errno));
        return false;
    }
    progress_show("%lld KiB saved", (long long)lseek(saving->fd, 0, SEEK_CUR) >> 10);
    return true;
}

static void emit_facts(struct json_writer *writer, const struct snapshot_facts *facts)
{
    char when[TIME_TEXT_SIZE], checksum[17];

    time_format(facts->made_ms, when);
    snprintf(checksum, sizeof checksum, "%016llx", (unsigned long long)facts->checksum);
    json_write_key(writer, "clusterId");
    json_write_cstring(writer, facts->cluster_id);
    json_write_key(writer, "clusterName");
    json_write_cstring(writer, facts->cluster_name);
    json_write_key(writer, "taken");
    json_write_cstring(writer, when);
    json_write_key(writer, "node");
    json_write_cstring(writer, facts->node);
    json_write_key(writer, "region");
    json_write_cstring(writer, facts->region);
    json_write_key(writer, "version");
    json_write_cstring(writer, facts->version);
    json_write_key(writer, "format");
    json_write_u64(writer, facts->format);
    json_write_key(writer, "revision");
    json_write_u64_string(writer, facts->revision);
    json_write_key(writer, "index");
    json_write_u64_string(writer, facts->index);
    json_write_key(writer, "term");
    json_write_u64_string(writer, facts->term);
    json_write_key(writer, "objects");
    json_write_object(writer);
    for (size_t i = 0; i < facts->kind_count; i++) {
        json_write_key(writer, facts->kinds[i].name);
        json_write_u64(writer, facts->kinds[i].count);
    }
    json_write_object_end(writer);
    json_write_key(writer, "members");
    json_write_array(writer);
    for (size_t i = 0; i < facts->member_count; i++)
        json_write_cstring(writer, facts->members[i]);
    json_write_array_end(writer);
    json_write_key(writer, "sizeBytes");
    json_write_u64(writer, facts->size_bytes);
    json_write_key(writer, "checksum");
    json_write_cstring(writer, checksum);
}

/* Prints the JSON text with -o json or -o yaml. Otherwise returns false. */
static bool print_tree(const struct invocation *invocation, struct buffer *json)
{
    struct arena arena;
    struct error err = ERROR_NONE;

    arena_init(&arena, 0, 0);
    bool is_printed = output_tree(invocation, json_read(&arena, buffer_slice(json), &err));
    arena_deinit(&arena);
    return is_printed;
}

static bool print_facts(const struct invocation *invocation,
                        const struct snapshot_facts *facts, const char *file)
{
    struct buffer json;
    struct json_writer writer;

    buffer_init(&json, 0);
    json_writer_init(&writer, &json, false);
    json_write_object(&writer);
    json_write_key(&writer, "file");
    json_write_cstring(&writer, file);
    emit_facts(&writer, facts);
    json_write_object_end(&writer);
    bool is_printed = print_tree(invocation, &json);
    buffer_deinit(&json);
    return is_printed;
}

/* The snapshot is written to FILE.part.PID, verified and then renamed, so FILE is never
 * partial. */
static int verify_and_rename(const struct invocation *invocation, struct saving *saving,
                             const char *file)
{
    struct snapshot_facts facts;
    struct error err = ERROR_NONE;

    if (fsync(saving->fd) != 0)
        return fail(GW_IO, "free some disk space, then run the command again",
                    "write '%s': %s", saving->part, strerror(errno));
    if (offline_snapshot_inspect(saving->part, &facts, &err) != GW_OK) {
        error_wrap(&err, "the response is not a complete snapshot");
        return fail_error(&err, "run the command again");
    }
    bool is_replaced = access(file, F_OK) == 0;
    if (rename(saving->part, file) != 0)
        return fail(GW_IO, "choose another file", "rename '%s' to '%s': %s", saving->part,
                    file, strerror(errno));
    if (!print_facts(invocation, &facts, file) && !invocation->quiet)
        printf("%s: revision %llu of cluster %s, %llu bytes, checksum %016llx%s\n", file,
               (unsigned long long)facts.revision, facts.cluster_id,
               (unsigned long long)facts.size_bytes, (unsigned long long)facts.checksum,
               is_replaced ? "; it replaces the existing file" : "");
    return EXIT_OK;
}

static int run_snapshot_save(struct invocation *invocation)
{
    const char *file = invocation->arguments[0];
    struct saving saving = {.fd = -1};
    const struct body_taker taker = {save_begin, save_piece, &saving};
    struct admin_request request = {.method = "GET",
                                    .target = invocation->stale
                                                  ? SLICE("/v1/snapshot?consistency=stale")
                                                  : SLICE("/v1/snapshot"),
                                    .taker = &taker};
    struct client *client;
    struct admin_reply response;
    struct error err = ERROR_NONE;

    if (strcmp(file, "-") == 0)
        return fail(GW_USAGE, "gwctl snapshot save FILE",
                    "cannot save a snapshot to standard output: it is verified in a file "
                    "before it gets its final name");
    if (strlen(file) > sizeof saving.part - 16)
        return fail(GW_USAGE, "gwctl snapshot save FILE", "the path is too long");
    if (!invocation->has_timeout)
        invocation->timeout_ms = SAVE_TIMEOUT_MS;
    int exit_code = credential_file_protect(file);
    if (exit_code == EXIT_OK)
        exit_code = client_open(invocation, &client);
    if (exit_code != EXIT_OK)
        return exit_code;
    snprintf(saving.part, sizeof saving.part, "%s.part.%d", file, (int)getpid());
    saving.fd = open(saving.part, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (saving.fd < 0) {
        exit_code = fail(GW_IO, "choose another file", "write '%s': %s", saving.part,
                         strerror(errno));
    } else if (client_request(client, &request, &response, &err) != GW_OK) {
        exit_code = fail_error(&err, "gwctl cluster status");
    } else {
        exit_code = response.status == 200 ? verify_and_rename(invocation, &saving, file)
                                           : response_fail(invocation, &response);
        admin_reply_free(&response);
    }
    if (saving.fd >= 0)
        close(saving.fd);
    if (exit_code != EXIT_OK)
        unlink(saving.part);
    client_close(client);
    return exit_code;
}

/* ---- inspect ---- */

static const char *next_of_file(enum result code)
{
    switch (code) {
    case GW_DAMAGED:
        return "use another snapshot; gwctl snapshot save FILE takes a new one";
    case GW_NOT_FOUND:
        return "gwctl snapshot save FILE";
    default:
        return "gwctl snapshot --help";
    }
}

static int run_snapshot_inspect(struct invocation *invocation)
{
    const char *file = invocation->arguments[0];
    struct snapshot_facts facts;
    struct error err = ERROR_NONE;
    char when[TIME_TEXT_SIZE];

    if (offline_snapshot_inspect(file, &facts, &err) != GW_OK)
        return fail_error(&err, next_of_file(err.code));
    if (print_facts(invocation, &facts, file))
        return EXIT_OK;
    time_format(facts.made_ms, when);
    printf("cluster   %s (%s)\n", facts.cluster_id, facts.cluster_name);
    printf("taken     %s by %s, gwd %s\n", when, facts.node, facts.version);
    printf("revision  %llu (index %llu, term %llu)\n", (unsigned long long)facts.revision,
           (unsigned long long)facts.index, (unsigned long long)facts.term);
    printf("objects  ");
    for (size_t i = 0; i < facts.kind_count; i++)
        printf("%s %s %llu", i == 0 ? "" : ",", facts.kinds[i].name,
               (unsigned long long)facts.kinds[i].count);
    printf("%s\nmembers  ", facts.kind_count == 0 ? " none" : "");
    for (size_t i = 0; i < facts.member_count; i++)
        printf("%s %s", i == 0 ? "" : ",", facts.members[i]);
    printf("\nfile      %llu bytes, format %llu, checksum %016llx: intact\n",
           (unsigned long long)facts.size_bytes, (unsigned long long)facts.format,
           (unsigned long long)facts.checksum);
    return EXIT_OK;
}

/* ---- restore ---- */

static void print_restored(const struct invocation *invocation,
                           const struct offline_options *options,
                           const struct restored *restored, bool has_key)
{
    const struct offline_made *made = &restored->made;

    if (invocation->output == OUTPUT_JSON) {
        printf(
            "{\"clusterId\":\"%s\",\"id\":\"%llu\",\"name\":\"%s\",\"dataDir\":\"%s\","
            "\"revision\":\"%llu\",\"fromClusterId\":\"%s\",\"fromRevision\":\"%llu\"}\n",
            made->cluster_id, (unsigned long long)made->node_id, made->name,
            options->data_dir, (unsigned long long)restored->revision,
            restored->from_cluster, (unsigned long long)restored->from_revision);
        return;
    }
    if (invocation->quiet)
        return;
    printf("restored revision %llu of cluster %s as cluster %s, revision %llu\nnode %llu "
           "'%s' is its only member; credentials of the old cluster are no longer valid\n",
           (unsigned long long)restored->from_revision, restored->from_cluster,
           made->cluster_id, (unsigned long long)restored->revision,
           (unsigned long long)made->node_id, made->name);
    printf("the cluster key is %s\n", has_key
                                          ? "the old one: sealed secrets stay readable"
                                          : "new: secrets sealed in the old cluster are "
                                            "not readable (--keys FILE keeps the old one)");
    printf(
        "next: gwd --data-dir %s; gwctl context import %s/admin.yaml; gwctl cluster token "
        "create, and join the others in empty directories\n",
        options->data_dir, options->data_dir);
}

static int run_snapshot_restore(struct invocation *invocation)
{
    struct offline_options options;
    struct restored restored;
    struct error err = ERROR_NONE;
    const char *keys = option_value(invocation, "--keys");
    struct seal_key key;
    int exit_code = node_options_read(invocation, &options);

    if (exit_code != EXIT_OK)
        return exit_code;
    if (options.data_dir == NULL)
        return fail(GW_USAGE, "gwctl snapshot restore FILE --data-dir DIR",
                    "--data-dir is required");
    if (keys != NULL)
        exit_code = passphrase_open(invocation, keys, &key, NULL);
    if (exit_code != EXIT_OK)
        return exit_code;
    options.cluster = option_value(invocation, "--cluster");
    options.token_out = option_value(invocation, "--token-out");
    struct buffer warnings;
    buffer_init(&warnings, 0);
    enum result result =
        offline_snapshot_restore(&options, invocation->arguments[0],
                                 keys != NULL ? &key : NULL, &warnings, &restored, &err);
    if (result == GW_OK && !invocation->quiet)
        fprintf(stderr, "%.*s", SLICE_ARG(buffer_slice(&warnings)));
    buffer_deinit(&warnings);
    seal_key_wipe(&key);
    if (result != GW_OK)
        return fail_error(&err, err.code == GW_CONFLICT
                                    ? "give an empty directory as --data-dir"
                                    : next_of_file(err.code));
    print_restored(invocation, &options, &restored, keys != NULL);
    return EXIT_OK;
}

static const struct option restore_options[] = {
    {"--data-dir", 0, "DIR", "Create the node in this empty directory (required)."},
    OPTIONS_NODE,
    {"--keys", 0, "FILE",
     "Keep the old cluster's key, from a file of keys export (default: a new key)."},
    {"--passphrase-file", 0, "FILE",
     "Read the passphrase for --keys from the first line of FILE; - is standard input."},
    {"--cluster", 0, "NAME", "Set the cluster's name (default: the name in the snapshot)."},
    {"--token-out", 0, "FILE", "Write a join token that is valid for 8 uses."},
    {0},
};

static const struct command commands[] = {
    {.words = "snapshot save",
     .arguments = "FILE",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Save a snapshot of the cluster's state to a file.",
     .run = run_snapshot_save},
    {.words = "snapshot inspect",
     .arguments = "FILE",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Verify a snapshot file and summarize its contents.",
     .run = run_snapshot_inspect},
    {.words = "snapshot restore",
     .arguments = "FILE",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Create the first node of a new cluster from a snapshot file.",
     .options = restore_options,
     .run = run_snapshot_restore},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CLUSTER, 80);
