/* gwctl set, patch and edit: change one object in place. patch is merged on the server. set
 * and edit read the object, change it locally and write it back if its revision is
 * unchanged. On a conflict, set retries on the newer object, and edit keeps the user's
 * file. */
#include "cli/core/options.h"
#include "cli/core/output.h"
#include "cli/core/submit.h"
#include "model/schema/spelling.h"
#include "model/value/assign.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define SET_TRIES 8

/* Fetches the object in its export form, with its revision as the ETag. */
static int fetch(const struct invocation *invocation, enum kind kind,
                 struct admin_reply *ret_response)
{
    struct buffer target;

    buffer_init(&target, 8192);
    target_object(&target, kind, invocation->arguments[1]);
    buffer_append_slice(&target, SLICE("?export=true"));
    int exit_code = client_get(invocation, buffer_slice(&target), ret_response);
    buffer_deinit(&target);
    return exit_code;
}

static void write_condition(struct json_writer *writer, enum kind kind, const char *name,
                            const struct admin_reply *response)
{
    struct slice etag = slice_from_string(response->etag);

    if (etag.size > 2)
        etag = slice_sub(etag, 1, etag.size - 2);
    submit_emit_precondition(writer, kind, name, etag);
}

static void write_message(struct json_writer *writer, const struct invocation *invocation)
{
    const char *message = option_value(invocation, "--message");

    if (message == NULL)
        return;
    json_write_key(writer, "message");
    json_write_cstring(writer, message);
}

/* ---- set ---- */

static int set_once(const struct invocation *invocation, enum kind kind, bool is_last,
                    bool *ret_again)
{
    struct admin_reply response, applied;
    struct error err = ERROR_NONE;
    struct submission submission;
    struct json_writer writer;
    int exit_code = fetch(invocation, kind, &response);

    *ret_again = false;
    if (exit_code != EXIT_OK)
        return exit_code;
    for (int i = 2; i < invocation->argument_count && err.code == GW_OK; i++)
        assign(&response.arena, response.root, slice_from_string(invocation->arguments[i]),
               &err);
    if (err.code != GW_OK) {
        admin_reply_free(&response);
        return fail_error(&err, "gwctl set KIND NAME FIELD=VALUE; gwctl schema KIND");
    }
    spelling_canonicalize(&response.arena, kind_schema(kind),
                          value_get(response.root, "spec"));
    submit_init(&submission, invocation, "POST", SLICE("/v1/apply"));
    json_writer_init(&writer, &submission.body, false);
    json_write_object(&writer);
    json_write_key(&writer, "objects");
    json_write_array(&writer);
    value_emit(&writer, response.root);
    json_write_array_end(&writer);
    write_condition(&writer, kind, invocation->arguments[1], &response);
    write_message(&writer, invocation);
    json_write_object_end(&writer);
    if (submit_send(&submission, &applied, &exit_code) == GW_OK) {
        *ret_again = applied.status == 412 && !is_last;
        if (*ret_again)
            admin_reply_free(&applied);
        else
            exit_code = submit_report(&submission, &applied);
    }
    submit_deinit(&submission);
    admin_reply_free(&response);
    return exit_code;
}

static int run_set(struct invocation *invocation)
{
    enum kind kind = kind_by_name(slice_from_string(invocation->arguments[0]));
    int exit_code = kind == KIND_NONE ? fail_kind(invocation->arguments[0])
                                      : submit_check_options(invocation);
    bool again = exit_code == EXIT_OK;

    for (int i = 1; again; i++)
        exit_code = set_once(invocation, kind, i == SET_TRIES, &again);
    return exit_code;
}

/* ---- patch ---- */

static int run_patch(struct invocation *invocation)
{
    enum kind kind = kind_by_name(slice_from_string(invocation->arguments[0]));
    const char *patch = option_value(invocation, "--patch");
    const char *message = option_value(invocation, "--message");
    struct error err = ERROR_NONE;
    struct buffer path;
    struct arena arena;
    struct submission submission;
    struct json_writer writer;
    int exit_code = kind == KIND_NONE ? fail_kind(invocation->arguments[0])
                                      : submit_check_options(invocation);

    if (exit_code != EXIT_OK)
        return exit_code;
    if (patch == NULL)
        return fail_help(invocation->command, "-p is required: a JSON merge patch");
    arena_init(&arena, 0, 0);
    const struct value *value = json_read(&arena, slice_from_string(patch), &err);
    if (value == NULL || value->type != VALUE_MAP) {
        arena_deinit(&arena);
        return fail(GW_USAGE,
                    "gwctl patch route NAME -p '{\"spec\": {\"timeout\": \"2s\"}}'",
                    "invalid -p: expected a JSON object%s%s",
                    err.text[0] != '\0' ? ": " : "", err.text);
    }
    spelling_canonicalize(&arena, kind_schema(kind), value_get(value, "spec"));
    buffer_init(&path, 4096);
    target_object(&path, kind, invocation->arguments[1]);
    submit_init(&submission, invocation, "PATCH", buffer_slice(&path));
    if (message != NULL)
        submit_add_query(&submission, "message", slice_from_string(message));
    json_writer_init(&writer, &submission.body, false);
    value_emit(&writer, value);
    arena_deinit(&arena);
    exit_code = submit_run(&submission);
    submit_deinit(&submission);
    buffer_deinit(&path);
    return exit_code;
}

/* ---- edit ---- */

static bool make_file(char *path, size_t size, const struct value *root, enum kind kind)
{
    const char *folder = getenv("TMPDIR");
    struct buffer text;

    snprintf(path, size, "%s/gwctl-%s-XXXXXX.yaml",
             folder != NULL && folder[0] != '\0' ? folder : "/tmp", kind_key(kind));
    int fd = mkstemps(path, 5);
    if (fd < 0)
        return false;
    buffer_init(&text, 0);
    output_yaml_text(&text, root);
    const bool is_written = dprintf(fd, "%.*s", SLICE_ARG(buffer_slice(&text))) >= 0;
    buffer_deinit(&text);
    return close(fd) == 0 && is_written;
}

/* The editor may be a command with options, so the shell runs it. */
static int run_editor(const char *path)
{
    const char *editor = getenv("VISUAL");
    char command[4096];

    if (editor == NULL || editor[0] == '\0')
        editor = getenv("EDITOR");
    if (editor == NULL || editor[0] == '\0')
        editor = "vi";
    snprintf(command, sizeof command, "%s '%s'", editor, path);
    int status = system(command);
    if (status == 0)
        return EXIT_OK;
    return fail(GW_FAILED, "set EDITOR to an editor, or: gwctl set KIND NAME FIELD=VALUE",
                "the editor '%s' failed; nothing was changed", editor);
}

static bool is_untouched(const struct files *files, enum kind kind,
                         const struct value *root)
{
    struct diagnostics diagnostics;

    diagnostics_init(&diagnostics);
    struct resource *before = resource_decode(root, SLICE(""), 0, &diagnostics);
    const struct resource *after =
        files->change.count == 1 ? files->change.items[0].resource : NULL;
    bool same = before != NULL && after != NULL && after->kind == kind &&
                slice_equal(before->name, after->name) && resource_equal(before, after);
    resource_unref(before);
    diagnostics_deinit(&diagnostics);
    return same;
}

/* Checks the edited file and submits it. */
static int send_edited(const struct invocation *invocation, struct files *files,
                       enum kind kind, const struct admin_reply *response)
{
    const char *name = invocation->arguments[1];
    struct submission submission;
    struct json_writer writer;

    if (diagnostics_failed(&files->diagnostics)) {
        files_check_alone(files);
        files_print_diagnostics(files, invocation);
        return EXIT_INVALID;
    }
    if (files->change.count != 1 || files->change.items[0].kind != kind ||
        !slice_equal(files->change.items[0].name, slice_from_string(name)))
        return fail(GW_INVALID, "use gwctl apply -f FILE to create other objects",
                    "the edited file must hold exactly one object, %s/%s", kind_name(kind),
                    name);
    submit_init(&submission, invocation, "POST", SLICE("/v1/apply"));
    json_writer_init(&writer, &submission.body, false);
    source_emit_objects(&writer, &files->source);
    write_condition(&writer, kind, name, response);
    write_message(&writer, invocation);
    json_write_object_end(&writer);
    files->diagnostics.count = 0;
    files->diagnostics.warnings = 0;
    submission.files = files;
    int exit_code = submit_run(&submission);
    submit_deinit(&submission);
    return exit_code;
}

static int run_edit(struct invocation *invocation)
{
    enum kind kind = kind_by_name(slice_from_string(invocation->arguments[0]));
    struct admin_reply response;
    struct files files;
    char path[1024];
    int exit_code = kind == KIND_NONE ? fail_kind(invocation->arguments[0])
                                      : submit_check_options(invocation);

    if (exit_code == EXIT_OK)
        exit_code = fetch(invocation, kind, &response);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (!make_file(path, sizeof path, response.root, kind)) {
        admin_reply_free(&response);
        return fail(GW_FAILED, "set TMPDIR to a writable directory with free space",
                    "%s: %s", path, strerror(errno));
    }
    exit_code = run_editor(path);
    if (exit_code != EXIT_OK) {
        unlink(path);
        admin_reply_free(&response);
        return exit_code;
    }
    exit_code = files_open_one(&files, path);
    if (exit_code == EXIT_OK && is_untouched(&files, kind, response.root)) {
        if (!invocation->quiet)
            printf("%s/%s unchanged\n", kind_key(kind), invocation->arguments[1]);
    } else if (exit_code == EXIT_OK) {
        exit_code = send_edited(invocation, &files, kind, &response);
    }
    files_close(&files);
    admin_reply_free(&response);
    if (exit_code == EXIT_OK || exit_code == EXIT_TIMEOUT)
        unlink(path);
    else
        fprintf(stderr, "your edits are saved: gwctl apply -f %s\n", path);
    return exit_code;
}

static const struct option change_options[] = {
    OPTIONS_CHANGE,
    {0},
};

static const struct option patch_options[] = {
    {"--patch", 'p', "JSON",
     "Apply this merge patch, such as {\"spec\": {\"timeout\": \"2s\"}}."},
    OPTION_STRICT,
    OPTIONS_CHANGE,
    {0},
};

static const struct command commands[] = {
    {.words = "set",
     .arguments = "KIND NAME FIELD=VALUE…",
     .min_arguments = 3,
     .max_arguments = COMMAND_ARGUMENTS_ANY,
     .accepts_kind_slash_name = true,
     .summary = "Change fields of an object.",
     .options = change_options,
     .run = run_set},
    {.words = "patch",
     .arguments = "KIND NAME",
     .min_arguments = 2,
     .max_arguments = 2,
     .accepts_kind_slash_name = true,
     .summary = "Merge JSON into an object.",
     .options = patch_options,
     .run = run_patch},
    {.words = "edit",
     .arguments = "KIND NAME",
     .min_arguments = 2,
     .max_arguments = 2,
     .accepts_kind_slash_name = true,
     .summary = "Edit an object in your editor.",
     .options = change_options,
     .run = run_edit},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CONFIG, 60);
