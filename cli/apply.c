/* validate, diff, apply: what is in files against what is in the cluster. */
#include "cli/pages.h"
#include "cli/prune.h"
#include "cli/send.h"
#include "model/diff.h"

#include <stdio.h>

int run_validate(struct invocation *invocation)
{
    struct files files;
    struct catalog known = {0};
    bool has_server = option_value(invocation, "--server") != NULL;
    int exit_code = files_open(&files, invocation);

    if (exit_code == EXIT_OK && has_server)
        exit_code = pages_catalog(invocation, NULL, &known);
    if (exit_code == EXIT_OK) {
        files_check(&files, has_server ? &known : NULL);
        if (option_value(invocation, "--strict") != NULL)
            problems_promote_warnings(&files.problems);
        if (files_complain(&files, invocation))
            exit_code = EXIT_INVALID;
        else if (!invocation->quiet)
            printf("%zu objects valid\n", files.change.count);
    }
    catalog_deinit(&known);
    return files_finish(&files, exit_code);
}

static void write_body(struct buffer *body, const struct files *files, const char *message);

static void note_sealed(void *context, const char *path, const struct field *field,
                        struct blob *blob)
{
    bool *has_sealed = context;

    (void)path;
    (void)field;
    *has_sealed |= blob->form == BLOB_SEALED;
}

/* Sealing is by chance, and only the cluster can open what it has: so it is asked which of
 * the objects that hold secrets an apply would leave as they are. */
static int ask_unchanged(struct invocation *invocation, const struct files *files,
                         struct answer *ret_answer)
{
    struct buffer body;
    bool is_needed = false;

    for (size_t i = 0; i < files->change.count; i++) {
        const struct resource *resource = files->change.items[i].resource;
        if (resource != NULL)
            schema_blobs(kind_schema(resource->kind), (void *)(uintptr_t)resource->spec,
                         "spec", note_sealed, &is_needed);
    }
    *ret_answer = (struct answer){.root = NULL};
    if (!is_needed)
        return EXIT_OK;
    buffer_init(&body, 0);
    write_body(&body, files, NULL);
    int exit_code = client_post(invocation, SLICE("/v1/apply?dryRun=true"),
                                buffer_slice(&body), ret_answer);
    buffer_deinit(&body);
    return exit_code;
}

static bool is_unchanged(const struct answer *answer, const struct change_item *item)
{
    const struct value *objects =
        answer->root == NULL ? NULL : value_get(answer->root, "objects");

    for (const struct value *object = objects == NULL ? NULL : objects->first;
         object != NULL; object = object->next)
        if (kind_by_name(value_text(object, "kind")) == item->kind &&
            slice_equal(value_text(object, "name"), item->name))
            return kind_has_secrets(item->kind) &&
                   slice_equal(value_text(object, "action"), SLICE("unchanged"));
    return false;
}

int run_diff(struct invocation *invocation)
{
    struct files files;
    struct catalog known = {0};
    struct answer asked;
    struct buffer text;
    size_t lines = 0;
    const char *selector;
    int exit_code = prune_selector(invocation, &selector);

    if (exit_code != EXIT_OK)
        return exit_code;
    exit_code = files_open_sealing(&files, invocation);
    if (exit_code == EXIT_OK && files_complain(&files, invocation))
        exit_code = EXIT_INVALID;
    if (exit_code == EXIT_OK && selector != NULL)
        exit_code = prune_check_skipped(invocation, &files, selector);
    if (exit_code == EXIT_OK)
        exit_code = pages_catalog(invocation, NULL, &known);
    if (exit_code == EXIT_OK)
        exit_code = ask_unchanged(invocation, &files, &asked);
    if (exit_code != EXIT_OK) {
        catalog_deinit(&known);
        files_close(&files);
        return exit_code == EXIT_ERROR ? EXIT_USAGE
                                       : exit_code; /* above 1: diff's own "trouble" */
    }
    if (selector != NULL)
        change_prune(&files.change, &known, slice_from_string(selector));
    buffer_init(&text, 0);
    for (size_t i = 0; i < files.change.count; i++) {
        const struct change_item *item = &files.change.items[i];
        const struct resource *before = catalog_get(&known, item->kind, item->name);
        size_t start = text.size;
        bool is_same =
            before != NULL && item->resource != NULL &&
            (resource_equal(before, item->resource) || is_unchanged(&asked, item));
        if (is_same)
            continue;
        buffer_printf(&text, "%s %s/%.*s\n",
                      item->resource == NULL ? "-"
                      : before == NULL       ? "+"
                                             : "~",
                      kind_name(item->kind), SLICE_ARG(item->name));
        size_t printed = diff_print(&text, before, item->resource);
        if (printed == 0 && before != NULL && item->resource != NULL)
            text.size = start;
        else
            lines++;
    }
    if (text.size > 0)
        fwrite(text.data, 1, text.size, stdout);
    buffer_deinit(&text);
    catalog_deinit(&known);
    if (asked.root != NULL)
        answer_free(&asked);
    files_finish(&files, EXIT_OK);
    return lines == 0 ? EXIT_OK : 1;
}

static void write_body(struct buffer *body, const struct files *files, const char *message)
{
    struct emit emit;

    emit_init(&emit, body, false);
    source_emit_objects(&emit, &files->source);
    if (message != NULL) {
        emit_key(&emit, "message");
        emit_cstring(&emit, message);
    }
    emit_object_end(&emit);
}

int run_apply(struct invocation *invocation)
{
    struct files files;
    struct send send;
    const char *selector;
    int exit_code = prune_selector(invocation, &selector);

    if (exit_code == EXIT_OK)
        exit_code = send_check(invocation);
    if (exit_code != EXIT_OK)
        return exit_code;
    exit_code = files_open_sealing(&files, invocation);
    if (exit_code == EXIT_OK && problems_failed(&files.problems)) {
        files_check_alone(&files);
        files_complain(&files, invocation);
        exit_code = EXIT_INVALID;
    }
    if (exit_code == EXIT_OK && selector != NULL)
        exit_code = prune_check_skipped(invocation, &files, selector);
    if (exit_code == EXIT_OK && selector != NULL)
        exit_code = prune_check_empty(invocation, &files, selector);
    if (exit_code == EXIT_OK) {
        send_init(&send, invocation, "POST", SLICE("/v1/apply"));
        if (selector != NULL)
            send_query(&send, "prune", slice_from_string(selector));
        write_body(&send.body, &files, option_value(invocation, "--message"));
        /* What the files warn of, the server says too. */
        files.problems.count = 0;
        files.problems.warnings = 0;
        send.files = &files;
        exit_code = send_run(&send);
        send_deinit(&send);
    }
    return files_finish(&files, exit_code);
}
