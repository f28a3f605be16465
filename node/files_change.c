#include "node/files_change.h"

#include "base/log.h"
#include "base/time.h"
#include "model/source/source_files.h"
#include "model/source/source_walk.h"
#include "net/http/admin_request.h"
#include "pki/base64.h"
#include "pki/key.h"
#include "pki/random.h"
#include "pki/secret.h"

#include <openssl/sha.h>
#include <sys/stat.h>

#define CALL_TIMEOUT_MS        30000
#define LOGGED_DIAGNOSTICS_MAX 20
#define LISTENER_WAIT_MS       "1000" /* for the nodes to report Listeners that failed */

void files_change_init(struct files_change *change, const struct files_options *options)
{
    memset(change, 0, sizeof *change);
    change->options = options;
    source_init(&change->source);
    diagnostics_init(&change->diagnostics);
    buffer_init(&change->body, 0);
}

void files_change_deinit(struct files_change *change)
{
    buffer_deinit(&change->body);
    diagnostics_deinit(&change->diagnostics);
    source_deinit(&change->source);
}

/* GW_OK: there is a response, of any status. The caller frees it in every case. */
static enum result call_node(const struct files_options *options,
                             const struct admin_request *call,
                             struct admin_reply *ret_response, struct error *err)
{
    const uint64_t deadline_ms = time_monotonic_ms() + CALL_TIMEOUT_MS;
    const struct admin_request_deadlines deadlines = {deadline_ms, deadline_ms,
                                                      deadline_ms};
    struct error ignored = ERROR_NONE;
    char endpoint[4200];
    bool was_sent;

    snprintf(endpoint, sizeof endpoint, "unix:%s", options->admin_socket);
    admin_reply_init(ret_response);
    enum result result =
        admin_request_run(call, slice_from_string(endpoint), NULL, call->request_id,
                          &deadlines, ret_response, &was_sent, err);
    if (result == GW_OK)
        ret_response->root =
            json_read(&ret_response->arena, buffer_slice(&ret_response->body), &ignored);
    return result;
}

/* Logs the problems with their file and line. Returns GW_INVALID if one is an error. */
static enum result report_diagnostics(struct files_change *change, struct error *err)
{
    enum result result = GW_OK;

    source_locate(&change->source, &change->diagnostics);
    for (size_t i = 0; i < change->diagnostics.count; i++) {
        const struct problem *problem = &change->diagnostics.items[i];
        if (i < LOGGED_DIAGNOSTICS_MAX)
            log_event(problem->is_warning ? LOG_WARN : LOG_ERROR, "main",
                      "problem in a resource file", LOG_SLICE("file", problem->file),
                      LOG_U64("line", problem->line), LOG_U64("column", problem->column),
                      LOG_SLICE("problem", problem->message),
                      LOG_SLICE("hint", problem->hint),
                      LOG_MESSAGE("a resource file has an error or a warning"));
        if (problem->is_warning || result != GW_OK)
            continue;
        result = error_set(err, GW_INVALID, "%.*s", SLICE_ARG(problem->message));
        if (problem->file.size > 0)
            error_wrap(err, "%.*s:%u", SLICE_ARG(problem->file), problem->line);
    }
    return result;
}

/* ---- reading ---- */

struct sealing {
    const struct files_options *options;
    struct buffer content; /* what the digest covers */
    struct buffer key;     /* the cluster's public key; empty until a secret needs it */
    struct error key_err;
};

static enum result fetch_key(struct sealing *sealing)
{
    const struct admin_request call = {.method = "GET",
                                       .target = SLICE("/v1/cluster/status")};
    struct admin_reply response;

    if (call_node(sealing->options, &call, &response, &sealing->key_err) == GW_OK &&
        (!base64_decode(&sealing->key, value_text(response.root, "sealKey")) ||
         sealing->key.size != SEAL_PUBLIC_SIZE))
        error_set(&sealing->key_err, GW_AGAIN, "the key for secrets is not available yet");
    admin_reply_free(&response);
    return sealing->key_err.code;
}

/* Sealing is randomised, so the digest covers a secret's plain text instead. */
static bool seal(void *context, struct arena *arena, struct slice plain,
                 struct slice *ret_sealed, struct error *err)
{
    struct sealing *sealing = context;
    uint8_t hash[SHA256_DIGEST_LENGTH];
    struct buffer text;

    if (sealing->key_err.code != GW_OK ||
        (sealing->key.size == 0 && fetch_key(sealing) != GW_OK)) {
        *err = sealing->key_err;
        return false;
    }
    SHA256((const unsigned char *)plain.data, plain.size, hash);
    buffer_append(&sealing->content, hash, sizeof hash);
    buffer_init(&text, 0);
    const bool is_sealed = secret_seal_for_cluster((const uint8_t *)sealing->key.data,
                                                   plain, &text, err) == GW_OK;
    if (is_sealed)
        *ret_sealed = arena_copy(arena, buffer_slice(&text));
    buffer_deinit(&text);
    return is_sealed;
}

/* Resolves variables, referenced files and secrets, and computes the digest. The digest
 * includes the cluster's id: a node that moves to another cluster applies its files. */
static enum result resolve(struct files_change *change, struct error *err)
{
    const struct environment environment = {.get = source_files_getenv};
    struct sealing sealing = {.options = change->options};
    uint8_t hash[SHA256_DIGEST_LENGTH];
    struct json_writer writer;

    buffer_init(&sealing.content, 0);
    buffer_init(&sealing.key, 1024);
    source_substitute(&change->source, &environment, &change->diagnostics);
    source_load_content(&change->source, source_files_read, NULL, &environment,
                        &change->diagnostics);
    buffer_printf(&sealing.content, "%s", change->options->cluster_id);
    json_writer_init(&writer, &sealing.content, false);
    source_emit_objects(&writer, &change->source);
    source_seal_secrets(&change->source, source_files_read, seal, &sealing, &environment,
                        &change->diagnostics);
    SHA256((const unsigned char *)sealing.content.data, sealing.content.size, hash);
    slice_to_hex(slice_of(hash, sizeof hash), change->digest);
    *err = sealing.key_err;
    if (sealing.content.failed)
        error_set(err, GW_NO_MEMORY, "out of memory");
    buffer_wipe(&sealing.content);
    buffer_deinit(&sealing.key);
    return err->code;
}

static void log_skipped(struct source_walk *walk)
{
    struct diagnostics ignored;

    diagnostics_init(&ignored);
    source_walk_inspect(walk, NULL, &ignored);
    diagnostics_deinit(&ignored);
    for (size_t i = 0; i < walk->skipped_count; i++)
        if (source_walk_is_broken_link(walk->skipped[i]))
            log_event(
                LOG_WARN, "main", "a broken symbolic link was skipped",
                LOG_STR("path", walk->skipped[i]),
                LOG_MESSAGE("a broken symbolic link among the resource files was skipped"));
        else
            log_event(LOG_WARN, "main", "a directory with resource files was skipped",
                      LOG_STR("directory", walk->skipped[i]),
                      LOG_STR("next", "start gwd with -R, or name the directory with -f"),
                      LOG_MESSAGE("a subdirectory that holds resource files was skipped"));
}

static enum result read_paths(struct files_change *change, struct error *err)
{
    struct source_walk walk;

    source_walk_init(&walk, change->options->is_recursive);
    for (size_t i = 0; i < change->options->path_count && err->code == GW_OK; i++) {
        const char *path = change->options->paths[i];
        struct stat info;

        /* A pipe could block, and cannot be read again on SIGHUP. */
        if (stat(path, &info) == 0 && !S_ISREG(info.st_mode) && !S_ISDIR(info.st_mode))
            error_set(err, GW_INVALID, "%s: not a regular file or a directory", path);
        else if (source_walk_add(&walk, path, &change->source, &change->diagnostics, err) !=
                 GW_OK)
            err->code = GW_INVALID;
    }
    if (err->code == GW_OK)
        log_skipped(&walk);
    source_walk_deinit(&walk);
    return err->code;
}

/* The admin API checks everything else, but it cannot name the file of the first copy. */
static void check_duplicates(struct files_change *change)
{
    struct diagnostics found;
    struct change decoded;

    diagnostics_init(&found);
    change_init(&decoded);
    source_decode(&change->source, &decoded, &found);
    for (size_t i = 0; i < found.count; i++)
        if (slice_equal(found.items[i].code, SLICE("duplicate_object")))
            diagnostics_add(&change->diagnostics, &found.items[i], "duplicate_object",
                            "%.*s", SLICE_ARG(found.items[i].message));
    change_deinit(&decoded);
    diagnostics_deinit(&found);
}

enum result files_change_load(struct files_change *change, struct error *err)
{
    struct json_writer writer;
    char message[128];

    if (read_paths(change, err) != GW_OK ||
        (!diagnostics_failed(&change->diagnostics) && resolve(change, err) != GW_OK))
        return err->code;
    if (!diagnostics_failed(&change->diagnostics))
        check_duplicates(change);
    if (diagnostics_failed(&change->diagnostics))
        return report_diagnostics(change, err);
    snprintf(message, sizeof message, "gwd -f on %s", change->options->node_name);
    json_writer_init(&writer, &change->body, false);
    source_emit_objects(&writer, &change->source);
    json_write_key(&writer, "message");
    json_write_cstring(&writer, message);
    json_write_object_end(&writer);
    if (change->body.size > VALUE_DOCUMENT_MAX)
        return error_set(err, GW_INVALID,
                         "the files are larger than one transaction (16 MiB of JSON); "
                         "gwctl apply can apply them in parts");
    return change->body.failed ? error_set(err, GW_NO_MEMORY, "out of memory") : GW_OK;
}

/* ---- applying ---- */

/* Returns the number of failures. */
static size_t log_failed_listeners(const struct value *failures)
{
    if (failures == NULL)
        return 0;
    for (const struct value *failure = failures->first; failure != NULL;
         failure = failure->next)
        log_event(LOG_ERROR, "main", "a Listener of the resource files is not open",
                  LOG_SLICE("listener", value_text(failure, "name")),
                  LOG_SLICE("on", value_text(failure, "node")),
                  LOG_SLICE("why", value_text(failure, "error")),
                  LOG_STR("effect", "the change is stored, and the node keeps retrying"),
                  LOG_MESSAGE("a Listener from the resource files could not be opened"));
    return failures->count;
}

static enum result read_response(struct files_change *change,
                                 const struct admin_reply *response, struct error *err)
{
    const struct slice detail = value_text(response->root, "detail");

    if (response->status == 200) {
        diagnostics_read(&change->diagnostics, value_get(response->root, "warnings"), true);
        report_diagnostics(change, err);
        const size_t failed =
            log_failed_listeners(value_get(response->root, "failedListeners"));
        log_event(failed == 0 ? LOG_INFO : LOG_WARN, "main", "resource files applied",
                  LOG_U64("failed_listeners", failed),
                  LOG_U64("objects", change->source.object_count),
                  LOG_SLICE("revision", value_text(response->root, "revision")),
                  LOG_MESSAGE("the resource files were applied"));
        return GW_OK;
    }
    if (response->status == 408 || response->status == 429 || response->status >= 500)
        return error_set(err, GW_AGAIN, "%.*s", SLICE_ARG(detail));
    diagnostics_read(&change->diagnostics, value_get(response->root, "errors"), false);
    if (report_diagnostics(change, err) != GW_OK)
        return GW_INVALID;
    return error_set(err, GW_INVALID, "%.*s", SLICE_ARG(detail));
}

static enum result send_change(struct files_change *change, const char *request_id,
                               struct error *err)
{
    const struct admin_request call = {.method = "POST",
                                       .target = SLICE("/v1/apply?wait=" LISTENER_WAIT_MS),
                                       .body = buffer_slice(&change->body),
                                       .request_id = request_id};
    struct admin_reply response;

    enum result result = call_node(change->options, &call, &response, err);
    if (result == GW_OK)
        result = read_response(change, &response, err);
    admin_reply_free(&response);
    return result;
}

enum result files_change_apply(struct files_change *change, struct error *err)
{
    const char *data_dir = change->options->data_dir;
    struct files_record record;

    if (change->source.object_count == 0) {
        log_event(LOG_WARN, "main", "resource files contain no resources",
                  LOG_MESSAGE("the resource files contain no resources"));
        return GW_OK;
    }
    if (files_record_read(data_dir, &record, err) != GW_OK)
        return err->code;
    if (record.pending[0] == '\0' && strcmp(record.applied, change->digest) == 0) {
        log_event(LOG_INFO, "main", "resource files unchanged",
                  LOG_MESSAGE(
                      "the resource files have not changed since they were last applied"));
        return GW_OK;
    }
    if (strcmp(record.pending, change->digest) != 0) {
        /* Another pending change may have been committed: what was last applied is unknown.
         */
        if (record.pending[0] != '\0')
            record.applied[0] = '\0';
        memcpy(record.pending, change->digest, sizeof record.pending);
        random_hex(record.request_id, 16);
        if (files_record_write(data_dir, &record, err) != GW_OK)
            return err->code;
    }
    const enum result result = send_change(change, record.request_id, err);
    if (result != GW_OK && result != GW_INVALID)
        return result;
    if (result == GW_OK)
        memcpy(record.applied, change->digest, sizeof record.applied);
    record.pending[0] = record.request_id[0] = '\0';
    return files_record_write(data_dir, &record, err) != GW_OK ? err->code : result;
}
