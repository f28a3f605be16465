/* Validation of a large apply before its first part is sent. */
#include "cli/config/apply_check.h"

#include "cli/core/pages.h"
#include "cli/core/progress.h"
#include "model/catalog/config_limits.h"
#include "model/review/catalog_check.h"

static int conflict(const struct change_item *item, const char *revision)
{
    return fail(GW_CONFLICT,
                "get the changed objects, then apply again with the new revision",
                "%s/%.*s has changed since revision %s; nothing was applied",
                kind_name(item->kind), SLICE_ARG(item->name), revision);
}

/* An object that is to be created has changed if it existed at that revision. */
static int check_not_deleted(const struct invocation *invocation,
                             const struct change *change, const char *revision)
{
    struct catalog earlier;
    int exit_code = pages_catalog(invocation, revision, &earlier);

    for (size_t i = 0; i < change->count && exit_code == EXIT_OK; i++) {
        const struct change_item *item = &change->items[i];
        if (item->action == CHANGE_CREATED &&
            catalog_get(&earlier, item->kind, item->name) != NULL)
            exit_code = conflict(item, revision);
    }
    catalog_deinit(&earlier);
    return exit_code;
}

static int check_revision(const struct invocation *invocation, const struct change *change,
                          const struct catalog *stored)
{
    const char *text = option_value(invocation, "--if-revision");
    bool creates = false;
    uint64_t revision;

    if (!slice_parse_u64(slice_from_string(text), &revision) ||
        revision >= stored->revision)
        return EXIT_OK;
    for (size_t i = 0; i < change->count; i++) {
        const struct change_item *item = &change->items[i];
        if (item->action == CHANGE_CREATED)
            creates = true;
        else if (item->action != CHANGE_UNCHANGED && item->stored->mod_revision > revision)
            return conflict(item, text);
    }
    return creates ? check_not_deleted(invocation, change, text) : EXIT_OK;
}

int apply_check(const struct invocation *invocation, struct files *files,
                const struct catalog *stored, const char *selector)
{
    struct catalog after;
    size_t changed;

    progress_show("checking %zu objects against the cluster", files->change.count);
    if (selector != NULL &&
        !change_prune(&files->change, stored, slice_from_string(selector)))
        return fail(GW_NO_MEMORY, NULL, "out of memory");
    change_validate(&files->change, stored, NULL, 0, 0, SLICE(""), &after, &changed,
                    &files->diagnostics);
    /* The lower limits of an older stored format are left to the leader. */
    config_limits_check(&after, &files->change, CONFIG_LIMITS_RAISED_FORMAT,
                        &files->diagnostics);
    catalog_deinit(&after);
    progress_clear();
    if (option_value(invocation, "--strict") != NULL)
        diagnostics_promote_warnings(&files->diagnostics);
    if (diagnostics_failed(&files->diagnostics)) {
        files_print_diagnostics(files, invocation);
        return EXIT_INVALID;
    }
    return check_revision(invocation, &files->change, stored);
}
