/* Reads, checks and decodes the resource files of -f. */
#include "cli/core/files.h"

#include "cli/core/client.h"
#include "cli/core/progress.h"
#include "model/review/catalog_check.h"
#include "model/source/source_files.h"
#include "model/value/problem_document.h"
#include "pki/base64.h"
#include "pki/secret.h"

#include <stdio.h>

/* "-" is standard input. */
static int add_path(struct files *files, const char *path)
{
    const size_t before = files->source.object_count;
    struct error err = ERROR_NONE;

    if (strcmp(path, "-") == 0) {
        source_files_add_stream(&files->source, stdin, path, &files->diagnostics, &err);
        if (files->source.object_count == before)
            source_walk_note_empty(&files->walk, path);
    } else {
        source_walk_add(&files->walk, path, &files->source, &files->diagnostics, &err);
    }
    return err.code == GW_OK ? EXIT_OK : fail_error(&err, "gwctl … -f FILE");
}

/* Returns the names of --env as a NULL-terminated list. */
static const char **allowed_names(struct arena *arena, const char *names)
{
    struct slice rest = slice_from_string(names), name;
    const char **list = arena_zalloc(arena, (rest.size + 2) * sizeof *list);
    size_t count = 0;

    while (list != NULL && slice_next(&rest, ',', &name))
        list[count++] = arena_string(arena, slice_trim(name));
    return list;
}

static bool is_line_reported(const struct diagnostics *diagnostics, size_t count,
                             const struct problem *problem)
{
    for (size_t i = 0; i < count; i++) {
        if (diagnostics->items[i].line == problem->line &&
            slice_equal(diagnostics->items[i].file, problem->file))
            return true;
    }
    return false;
}

/* A value with an unset variable also has the wrong type, so each line gets one
 * diagnostic. */
static void decode(struct files *files)
{
    struct diagnostics found;
    size_t reported = files->diagnostics.count;
    char code[64];

    if (reported == 0) {
        source_decode(&files->source, &files->change, &files->diagnostics);
        return;
    }
    diagnostics_init(&found);
    source_decode(&files->source, &files->change, &found);
    for (size_t i = 0; i < found.count; i++) {
        const struct problem *problem = &found.items[i];
        if (is_line_reported(&files->diagnostics, reported, problem))
            continue;
        snprintf(code, sizeof code, "%.*s", SLICE_ARG(problem->code));
        diagnostics_add(&files->diagnostics, problem, code, "%.*s",
                        SLICE_ARG(problem->message));
    }
    diagnostics_deinit(&found);
}

/* --- secrets -------------------------------------------------------------- */

struct sealing {
    const struct invocation *invocation;
    bool has_key;
    struct seal_target target;
    int exit_code; /* of the failure to fetch the key, already printed */
};

bool files_seal_key(const struct invocation *invocation, struct seal_target *ret_target,
                    int *ret_exit)
{
    struct admin_reply response;
    struct buffer bytes;

    *ret_exit = client_get(invocation, SLICE("/v1/cluster/status"), &response);
    if (*ret_exit != EXIT_OK)
        return false;
    buffer_init(&bytes, 1024);
    bool exists = base64_decode(&bytes, value_text(response.root, "sealKey")) &&
                  bytes.size == SEAL_PUBLIC_SIZE;
    snprintf(ret_target->owner, sizeof ret_target->owner, "%.*s",
             SLICE_ARG(value_text(response.root, "sealFor")));
    if (exists)
        memcpy(ret_target->key, bytes.data, SEAL_PUBLIC_SIZE);
    else
        *ret_exit = fail(GW_FAILED, "gwctl cluster status",
                         "the cluster status has no public key to seal secrets with");
    buffer_deinit(&bytes);
    admin_reply_free(&response);
    return exists;
}

static bool seal(void *context, struct arena *arena, struct slice plain,
                 struct slice *ret_sealed, struct error *err)
{
    struct sealing *sealing = context;
    struct buffer text;

    if (!sealing->has_key && sealing->exit_code == EXIT_OK)
        sealing->has_key =
            files_seal_key(sealing->invocation, &sealing->target, &sealing->exit_code);
    if (!sealing->has_key) {
        error_set(err, GW_FAILED,
                  "cannot seal the secret without a connection to the cluster");
        return false;
    }
    buffer_init(&text, 0);
    bool is_sealed =
        secret_give_to(sealing->target.key, slice_from_string(sealing->target.owner), plain,
                       &text, err) == GW_OK;
    if (is_sealed)
        *ret_sealed = arena_copy(arena, buffer_slice(&text));
    buffer_deinit(&text);
    return is_sealed;
}

static void init(struct files *files, bool is_recursive)
{
    memset(files, 0, sizeof *files);
    source_init(&files->source);
    change_init(&files->change);
    diagnostics_init(&files->diagnostics);
    source_walk_init(&files->walk, is_recursive);
    source_init(&files->skipped);
    diagnostics_init(&files->skipped_diagnostics);
}

static int open_files(struct files *files, const struct invocation *invocation,
                      bool is_sealing)
{
    const char *path;
    int exit_code = EXIT_OK, position = 0;

    init(files, option_value(invocation, "--recursive") != NULL);
    while (exit_code == EXIT_OK &&
           (path = option_next(invocation, "--file", &position)) != NULL)
        exit_code = add_path(files, path);
    if (position == 0 || option_value(invocation, "--file") == NULL)
        exit_code =
            fail(GW_USAGE, "gwctl … -f FILE", "-f is required: a file, a directory or -");
    if (exit_code != EXIT_OK)
        return exit_code;
    source_walk_inspect(
        &files->walk, option_value(invocation, "--prune") != NULL ? &files->skipped : NULL,
        &files->skipped_diagnostics);
    const bool rejects_skipped =
        files->walk.skipped_count > 0 && option_value(invocation, "--strict") != NULL;
    if (rejects_skipped && source_walk_is_broken_link(files->walk.skipped[0]))
        return fail(GW_INVALID, "correct or remove the link",
                    "--strict: the symbolic link '%s' is broken", files->walk.skipped[0]);
    if (rejects_skipped)
        return fail(GW_INVALID, "add -R, or name the files with -f",
                    "--strict: the skipped directory '%s' holds resource files",
                    files->walk.skipped[0]);

    const char *names = option_value(invocation, "--env");
    struct environment environment = {
        .get = source_files_getenv,
        .allowed = names != NULL ? allowed_names(&files->source.arena, names) : NULL,
    };
    bool is_read = !diagnostics_failed(&files->diagnostics);
    progress_show("checking %zu objects", files->source.object_count);
    if (is_read && option_value(invocation, "--no-env") == NULL) {
        struct diagnostics ignored; /* only the names of skipped objects matter */
        source_substitute(&files->source, &environment, &files->diagnostics);
        diagnostics_init(&ignored);
        source_substitute(&files->skipped, &environment, &ignored);
        diagnostics_deinit(&ignored);
    }
    if (is_read)
        source_load_content(&files->source, source_files_read, NULL, &environment,
                            &files->diagnostics);
    struct sealing sealing = {.invocation = invocation};
    if (is_read)
        source_seal_secrets(&files->source, source_files_read, is_sealing ? seal : NULL,
                            &sealing, &environment, &files->diagnostics);
    if (is_read && sealing.exit_code == EXIT_OK)
        decode(files);
    progress_clear();
    files->is_decoded = is_read;
    return sealing.exit_code;
}

int files_open(struct files *files, const struct invocation *invocation)
{
    return open_files(files, invocation, false);
}

int files_open_sealing(struct files *files, const struct invocation *invocation)
{
    return open_files(files, invocation, true);
}

int files_open_one(struct files *files, const char *path)
{
    init(files, false);
    struct error err = ERROR_NONE;
    int exit_code =
        source_files_add_file(&files->source, path, &files->diagnostics, &err) == GW_OK
            ? EXIT_OK
            : fail_error(&err, "gwctl … -f FILE");
    files->is_decoded = exit_code == EXIT_OK && !diagnostics_failed(&files->diagnostics);
    if (files->is_decoded)
        decode(files);
    return exit_code;
}

void files_close(struct files *files)
{
    change_deinit(&files->change);
    diagnostics_deinit(&files->diagnostics);
    source_deinit(&files->source);
    source_walk_deinit(&files->walk);
    source_deinit(&files->skipped);
    diagnostics_deinit(&files->skipped_diagnostics);
}

int files_finish(struct files *files, int exit_code)
{
    /* Under -o json, a failure is one document with nothing beside it. */
    const bool warns =
        files->is_decoded && (exit_code == EXIT_OK || !failure_is_document());

    for (size_t i = 0; warns && i < files->walk.skipped_count; i++)
        if (source_walk_is_broken_link(files->walk.skipped[i]))
            fprintf(stderr, "warning: skipped the broken symbolic link '%s'\n",
                    files->walk.skipped[i]);
        else
            fprintf(stderr,
                    "warning: skipped the directory '%s', which %s resource files; -R "
                    "reads it\n",
                    files->walk.skipped[i],
                    diagnostics_failed(&files->skipped_diagnostics) ? "may hold" : "holds");
    files_close(files);
    return exit_code;
}

struct change_item *files_find_item(struct files *files, const struct value *entry)
{
    struct change *change = &files->change;
    const enum kind kind = kind_by_name(value_text(entry, "kind"));
    const struct change_item *item =
        kind == KIND_NONE ? NULL : change_find(change, kind, value_text(entry, "name"));

    return item == NULL ? NULL : &change->items[item - change->items];
}

/* Copies the diagnostics that are certain. An undefined name may exist in the cluster or in
 * an unreadable file, so it is reported only if it looks like a typo. */
static void copy_certain(struct diagnostics *into, const struct diagnostics *from)
{
    char code[64];

    for (size_t i = 0; i < from->count; i++) {
        const struct problem *problem = &from->items[i];
        if (slice_equal(problem->code, SLICE("not_defined")) && problem->hint.size == 0)
            continue;
        snprintf(code, sizeof code, "%.*s", SLICE_ARG(problem->code));
        diagnostics_add(into, problem, code, "%.*s", SLICE_ARG(problem->message));
    }
}

static void check(struct files *files, const struct catalog *known, bool is_all)
{
    struct catalog catalog;
    struct diagnostics found;

    if (known != NULL)
        catalog_clone(known, &catalog);
    else
        catalog_init(&catalog);
    catalog_apply(&catalog, &files->change, NULL, NULL);
    if (known != NULL) { /* so that the review knows which objects are unchanged */
        size_t changed;
        diagnostics_init(&found);
        change_compare(&files->change, known, 0, SLICE(""), &changed, &found);
        diagnostics_deinit(&found);
    }
    diagnostics_init(&found);
    catalog_check(&catalog, &files->change, NULL, 0, is_all ? &files->diagnostics : &found);
    if (!is_all)
        copy_certain(&files->diagnostics, &found);
    diagnostics_deinit(&found);
    catalog_deinit(&catalog);
}

void files_check(struct files *files, const struct catalog *known)
{
    check(files, known, files->is_decoded);
}

void files_check_alone(struct files *files)
{
    check(files, NULL, false);
}

bool files_print_diagnostics(struct files *files, const struct invocation *invocation)
{
    bool has_errors = diagnostics_failed(&files->diagnostics);
    struct buffer text;

    if (files->diagnostics.count == 0 || (invocation->quiet && !has_errors))
        return has_errors;
    buffer_init(&text, 0);
    source_locate(&files->source, &files->diagnostics);
    if (invocation->output == OUTPUT_JSON && has_errors) {
        struct error err;
        error_set(&err, GW_INVALID, "%.*s",
                  SLICE_ARG(diagnostics_first(&files->diagnostics)));
        problem_write(&text, &err,
                      &(struct problem_extra){.diagnostics = &files->diagnostics});
        buffer_append_byte(&text, '\n');
    } else {
        source_print(&files->source, &files->diagnostics, &text);
    }
    if (text.size > 0)
        fwrite(text.data, 1, text.size, stderr);
    buffer_deinit(&text);
    return has_errors;
}
