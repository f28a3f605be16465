/* Checks that --prune does not delete objects because of incomplete input. */
#include "cli/config/prune.h"

#include "cli/core/pages.h"
#include "model/formats/units.h"

#define IGNORED_SELECTOR \
    "--selector has no effect without --prune: it does not filter the input"

#define SKIPPED_ADVICE "add -R, or name the directory with -f; nothing was applied"
#define EMPTY_ADVICE   "check the input, or add --yes if it is meant to be empty"

struct guard {
    const struct files *files;
    struct table defined; /* "route/shop" to its struct source_object */
    struct slice doubt;   /* why the skipped objects are not all known; empty: they are */
    const char *empty_input; /* if set, nothing may be deleted */
};

int prune_selector(const struct invocation *invocation, const char **ret_selector)
{
    const bool prunes = option_value(invocation, "--prune") != NULL;

    *ret_selector = option_value(invocation, "--selector");
    if (prunes && *ret_selector == NULL)
        return fail(GW_USAGE, "gwctl apply --prune -l team=apps -f FILE",
                    "--prune needs a selector, which limits what it deletes");
    if (prunes || *ret_selector == NULL)
        return EXIT_OK;
    *ret_selector = NULL;
    if (option_value(invocation, "--strict") != NULL)
        return fail(GW_USAGE, "add --prune, or remove the selector", IGNORED_SELECTOR);
    failure_warn(IGNORED_SELECTOR);
    return EXIT_OK;
}

static int check_page(void *owner, const struct admin_reply *page, bool is_first)
{
    const struct guard *guard = owner;

    (void)is_first;
    for (const struct value *item = value_get(page->root, "items")->first; item != NULL;
         item = item->next) {
        const enum kind kind = kind_by_name(value_text(item, "kind"));
        const struct slice name = value_text(value_get(item, "metadata"), "name");
        char key[RESOURCE_KEY_MAX];
        if (kind == KIND_NONE || change_find(&guard->files->change, kind, name) != NULL ||
            !resource_key(kind, name, key))
            continue;
        if (guard->empty_input != NULL)
            return fail(GW_USAGE, EMPTY_ADVICE,
                        "refusing to prune '%s': the input '%s' has no objects; nothing "
                        "was applied",
                        key, guard->empty_input);
        const struct source_object *object =
            table_get(&guard->defined, slice_from_string(key));
        if (object != NULL)
            return fail(
                GW_USAGE, SKIPPED_ADVICE,
                "refusing to prune '%s': it is defined in '%.*s', in a skipped directory",
                key, SLICE_ARG(object->file));
        if (guard->doubt.size > 0)
            return fail(GW_USAGE, "correct or remove that path; nothing was applied",
                        "refusing to prune '%s': a skipped path may define it (%.*s)", key,
                        SLICE_ARG(guard->doubt));
    }
    return EXIT_OK;
}

static int check_deletes(const struct invocation *invocation, const char *selector,
                         struct guard *guard)
{
    return pages_read(invocation,
                      &(struct pages_query){.kind = KIND_NONE, .selector = selector},
                      check_page, guard);
}

int prune_check_empty(const struct invocation *invocation, const struct files *files,
                      const char *selector)
{
    if (invocation->yes || option_value(invocation, "--dry-run") != NULL)
        return EXIT_OK;
    if (files->source.object_count == 0)
        return fail(
            GW_USAGE, EMPTY_ADVICE,
            "the input has no objects, so --prune would delete all that match '%s'; "
            "nothing was applied",
            selector);
    if (files->walk.first_empty == NULL)
        return EXIT_OK;
    return check_deletes(
        invocation, selector,
        &(struct guard){.files = files, .empty_input = files->walk.first_empty});
}

int prune_check_skipped(const struct invocation *invocation, const struct files *files,
                        const char *selector)
{
    const struct diagnostics *diagnostics = &files->skipped_diagnostics;
    struct guard guard = {.files = files};
    struct arena arena;

    if (files->walk.skipped_count == 0)
        return EXIT_OK;
    arena_init(&arena, 0, 0);
    table_init(&guard.defined);
    for (size_t i = 0; i < diagnostics->count && guard.doubt.size == 0; i++) {
        const struct problem *problem = &diagnostics->items[i];
        if (!problem->is_warning)
            guard.doubt = arena_printf(&arena, "%.*s%s%.*s", SLICE_ARG(problem->file),
                                       problem->file.size > 0 ? ": " : "",
                                       SLICE_ARG(problem->message));
    }
    for (size_t i = 0; i < files->skipped.object_count; i++) {
        struct source_object *object = &files->skipped.objects[i];
        if (object->kind == KIND_NONE ||
            !slice_equal(value_text(object->root, "apiVersion"), SLICE(GW_API_VERSION)))
            continue;
        if (name_is_valid(object->name))
            table_put(&guard.defined,
                      arena_printf(&arena, "%s/%.*s", kind_key(object->kind),
                                   SLICE_ARG(object->name)),
                      object);
        else
            guard.doubt = arena_printf(&arena, "%.*s: cannot resolve the name '%.*s'",
                                       SLICE_ARG(object->file), SLICE_ARG(object->name));
    }
    const int exit_code = check_deletes(invocation, selector, &guard);
    table_deinit(&guard.defined);
    arena_deinit(&arena);
    return exit_code;
}
