/* gwctl diff: what apply would change. It exits as diff(1) does: 1 if there are
 * differences, and above 1 on failure. */
#include "model/catalog/diff.h"
#include "cli/config/prune.h"
#include "cli/core/options.h"
#include "cli/core/pages.h"

#include <stdio.h>

#define BATCH_BYTES (2u << 20)

static void note_sealed(void *context, const char *path, const struct field *field,
                        struct blob *blob)
{
    bool *has_sealed = context;

    (void)path;
    (void)field;
    *has_sealed |= blob->form == BLOB_SEALED;
}

static bool has_sealed(const struct change *change)
{
    bool is_found = false;

    for (size_t i = 0; i < change->count && !is_found; i++) {
        const struct resource *resource = change->items[i].resource;
        if (resource != NULL)
            schema_blobs(kind_schema(resource->kind), (void *)(uintptr_t)resource->spec,
                         "spec", note_sealed, &is_found);
    }
    return is_found;
}

/* Whether two documents differ at most where `stored` is sealed. */
static bool may_be_equal(const struct value *stored, const struct value *given)
{
    if (slice_equal(stored->key, SLICE("sealed")))
        return true;
    if (stored->count != given->count || !slice_equal(stored->key, given->key) ||
        !slice_equal(stored->text, given->text))
        return false;
    for (const struct value *a = stored->first, *b = given->first; a != NULL;
         a = a->next, b = b->next)
        if (!may_be_equal(a, b))
            return false;
    return true;
}

static bool differs_in_secrets_only(const struct change_item *item)
{
    struct arena arena;

    if (item->action != CHANGE_CHANGED || !kind_has_secrets(item->kind))
        return false;
    arena_init(&arena, 0, 0);
    const struct value *stored = resource_value(&arena, item->stored);
    const struct value *given = resource_value(&arena, item->resource);
    const bool is_equal = stored != NULL && given != NULL && may_be_equal(stored, given);
    arena_deinit(&arena);
    return is_equal;
}

static void take_unchanged(struct files *files, const struct value *objects)
{
    for (const struct value *object = objects == NULL ? NULL : objects->first;
         object != NULL; object = object->next) {
        struct change_item *item = files_find_item(files, object);
        if (item != NULL && slice_equal(value_text(object, "action"), SLICE("unchanged")))
            item->action = CHANGE_UNCHANGED;
    }
}

/* Sealing is randomised and only the cluster can open a secret, so a dry run tells whether
 * it has changed. The objects sent are otherwise as stored, and so valid in any batches. */
static int compare_secrets(struct invocation *invocation, struct files *files)
{
    struct change *change = &files->change;
    int exit_code = EXIT_OK;
    struct buffer body;

    buffer_init(&body, 0);
    for (size_t i = 0; i < change->count && exit_code == EXIT_OK;) {
        size_t count = 0;
        struct admin_reply response;
        struct json_writer writer;
        buffer_reset(&body);
        json_writer_init(&writer, &body, false);
        json_write_object(&writer);
        json_write_key(&writer, "objects");
        json_write_array(&writer);
        for (; i < change->count && body.size < BATCH_BYTES; i++) {
            if (!differs_in_secrets_only(&change->items[i]))
                continue;
            value_emit(&writer, files->source.objects[change->items[i].place - 1].root);
            count++;
        }
        json_write_array_end(&writer);
        json_write_object_end(&writer);
        if (count == 0)
            break;
        exit_code = client_post(invocation, SLICE("/v1/apply?dryRun=true"),
                                buffer_slice(&body), &response);
        if (exit_code == EXIT_OK) {
            take_unchanged(files, value_get(response.root, "objects"));
            admin_reply_free(&response);
        }
    }
    buffer_deinit(&body);
    return exit_code;
}

/* Fills in the action of every item, and adds the deletes of `selector`. */
static int compare(struct invocation *invocation, struct files *files, const char *selector)
{
    struct catalog stored;
    size_t changed;

    int exit_code = pages_catalog(invocation, NULL, &stored);
    if (exit_code == EXIT_OK &&
        ((selector != NULL &&
          !change_prune(&files->change, &stored, slice_from_string(selector))) ||
         !change_compare(&files->change, &stored, 0, SLICE(""), &changed,
                         &files->diagnostics)))
        exit_code = fail(GW_NO_MEMORY, NULL, "out of memory");
    catalog_deinit(&stored);
    return exit_code == EXIT_OK && has_sealed(&files->change)
               ? compare_secrets(invocation, files)
               : exit_code;
}

/* Returns whether there are differences. */
static bool print_differences(const struct change *change)
{
    bool differs = false;
    struct buffer text;

    buffer_init(&text, 0);
    for (size_t i = 0; i < change->count; i++) {
        const struct change_item *item = &change->items[i];
        if (item->action == CHANGE_UNCHANGED)
            continue;
        buffer_reset(&text);
        buffer_printf(&text, "%s %s/%.*s\n",
                      item->action == CHANGE_DELETED   ? "-"
                      : item->action == CHANGE_CREATED ? "+"
                                                       : "~",
                      kind_name(item->kind), SLICE_ARG(item->name));
        if (diff_print(&text, item->stored, item->resource) == 0 &&
            item->action == CHANGE_CHANGED)
            continue;
        fwrite(text.data, 1, text.size, stdout);
        differs = true;
    }
    buffer_deinit(&text);
    return differs;
}

static int run_diff(struct invocation *invocation)
{
    struct files files;
    const char *selector;
    int exit_code = prune_selector(invocation, &selector);

    if (exit_code != EXIT_OK)
        return exit_code;
    exit_code = files_open_sealing(&files, invocation);
    if (exit_code == EXIT_OK && files_print_diagnostics(&files, invocation))
        exit_code = EXIT_INVALID;
    if (exit_code == EXIT_OK && selector != NULL)
        exit_code = prune_check_skipped(invocation, &files, selector);
    if (exit_code == EXIT_OK)
        exit_code = compare(invocation, &files, selector);
    if (exit_code != EXIT_OK)
        return files_finish(&files, exit_code == EXIT_ERROR ? EXIT_USAGE : exit_code);
    const bool differs = print_differences(&files.change);
    files_finish(&files, EXIT_OK);
    return differs ? 1 : EXIT_OK;
}

static const struct option diff_options[] = {
    OPTIONS_FILES,
    OPTION_SELECTOR,
    {"--prune", 0, NULL, "Show what apply --prune would delete."},
    OPTIONS_VARIABLES,
    {0},
};

static const struct command commands[] = {
    {.words = "diff",
     .failure_exit_code = EXIT_USAGE, /* 1 means differences, as in diff(1) */
     .summary = "Show what apply would change.",
     .options = diff_options,
     .run = run_diff},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CONFIG, 20);
