/* Every attempt starts from the request body, because the effect of a PATCH or a prune
 * depends on the catalog. A retry therefore decodes the body again, but retries are
 * rare. */
#include "node/control/config/write.h"

#include "base/injected_bug.h"
#include "model/catalog/config_limits.h"
#include "model/catalog/resource_list.h"
#include "model/review/catalog_check.h"
#include "node/control/config/node_files.h"
#include "node/control/config/prune_guard.h"
#include "node/control/config/secret_rights.h"
#include "node/control/util/internal_ca.h"
#include "store/format.h"

void write_init(struct write *write)
{
    memset(write, 0, sizeof *write);
    diagnostics_init(&write->diagnostics);
    change_init(&write->change);
    buffer_init(&write->command, 0);
    buffer_init(&write->detail, 0);
    arena_init(&write->arena, 0, 0);
}

void write_deinit(struct write *write)
{
    if (write == NULL)
        return;
    secret_keys_wipe(&write->keys);
    diagnostics_deinit(&write->diagnostics);
    change_deinit(&write->change);
    buffer_deinit(&write->command);
    buffer_deinit(&write->detail);
    arena_deinit(&write->arena);
}

void write_reset(struct write *write)
{
    diagnostics_deinit(&write->diagnostics);
    diagnostics_init(&write->diagnostics);
    change_deinit(&write->change);
    change_init(&write->change);
    buffer_reset(&write->command);
    buffer_reset(&write->detail);
    arena_reset(&write->arena);
    write->result = GW_OK;
    write->err = ERROR_NONE;
    write->changed_count = 0;
    write->is_noop = write->is_session_known = write->rests_on_state = false;
    write->region_count = 0;
}

static enum result fail(struct write *write, enum result result)
{
    write->result = result;
    return result;
}

/* Whether the only errors are deletions of objects that do not exist. */
static bool all_not_found(const struct diagnostics *diagnostics)
{
    for (size_t i = 0; i < diagnostics->count; i++) {
        const struct problem *problem = &diagnostics->items[i];
        if (!problem->is_warning && !slice_equal(problem->code, SLICE("not_found")))
            return false;
    }
    return true;
}

/* The message of a rejection is its first error. */
static enum result fail_diagnostics(struct write *write)
{
    struct slice first = diagnostics_first(&write->diagnostics);
    size_t more = write->diagnostics.errors - 1;
    enum result code = all_not_found(&write->diagnostics) ? GW_NOT_FOUND : GW_INVALID;

    if (more == 0)
        error_set(&write->err, code, "%.*s", SLICE_ARG(first));
    else
        error_set(&write->err, code, "%.*s (and %zu more)", SLICE_ARG(first), more);
    return fail(write, code);
}

static enum result no_memory(struct write *write)
{
    return fail(write, error_set(&write->err, GW_NO_MEMORY, "check the change"));
}

/* ETags are compared by modRevision, before any other check (RFC 9110 §13). */
static enum result check_preconditions(struct write *write, const struct resource *old)
{
    if (write->is_session_known)
        return GW_OK; /* it held on the first attempt */
    if (write->if_none_match && old != NULL)
        return fail(write, error_set(&write->err, GW_PRECONDITION,
                                     "%s/%.*s already exists (If-None-Match: *)",
                                     kind_name(write->kind), SLICE_ARG(write->name)));
    if (!write->has_if_match || GW_INJECTED_BUG("cas-skipped"))
        return GW_OK;
    if (old == NULL)
        return fail(write, error_set(&write->err, GW_PRECONDITION,
                                     "%s/%.*s does not exist (If-Match)",
                                     kind_name(write->kind), SLICE_ARG(write->name)));
    if (old->mod_revision != write->if_match)
        return fail(write,
                    error_set(&write->err, GW_PRECONDITION,
                              "%s/%.*s was changed at revision %llu, not %llu: read it "
                              "again",
                              kind_name(write->kind), SLICE_ARG(write->name),
                              (unsigned long long)old->mod_revision,
                              (unsigned long long)write->if_match));
    return GW_OK;
}

/* After a decoding error the other checks still run, so that one response lists all
 * errors. */
static enum result fail_decoded(struct write *write, const struct catalog_version *base)
{
    struct catalog after;
    struct diagnostics ignored;
    size_t changed;

    catalog_clone(&base->catalog, &after);
    if (!catalog_apply(&after, &write->change, NULL, NULL)) {
        catalog_deinit(&after);
        return no_memory(write);
    }
    diagnostics_init(&ignored); /* so that the review knows which objects are unchanged */
    change_compare(&write->change, &base->catalog, write->wall_ms, write->actor, &changed,
                   &ignored);
    diagnostics_deinit(&ignored);
    catalog_check(&after, &write->change, write->regions, write->region_count,
                  &write->diagnostics);
    catalog_deinit(&after);
    return fail_diagnostics(write);
}

/* "preconditions": [{"kind", "name", "revision"}] may name any resources, whether or not
 * the change touches them. Revision 0 means that the resource must not exist. They are
 * checked only here: the entry applies only to the configuration that it was checked
 * against. */
static enum result check_conditions(struct write *write, const struct catalog_version *base,
                                    const struct value *list)
{
    struct command_detail detail = {.text = SLICE("not at the expected revision")};

    if (list == NULL || write->is_session_known || GW_INJECTED_BUG("cas-skipped"))
        return GW_OK;
    if (base->is_tentative) {
        write->needs_visible = true;
        return fail(write, GW_AGAIN);
    }
    if (list->type != VALUE_LIST)
        return fail(write, error_set(&write->err, GW_MALFORMED,
                                     "invalid preconditions: expected a list of objects "
                                     "with kind, name and revision"));
    for (const struct value *item = list->first; item != NULL; item = item->next) {
        enum kind kind = kind_by_name(value_text(item, "kind"));
        struct slice name = value_text(item, "name");
        char key[RESOURCE_KEY_MAX];
        uint64_t expected;
        if (kind == KIND_NONE || !resource_key(kind, name, key) ||
            !slice_parse_u64(value_text(item, "revision"), &expected))
            return fail(
                write,
                error_set(&write->err, GW_MALFORMED,
                          "a precondition needs kind, name and revision, as in the "
                          "object's metadata; revision 0 means that it must not exist"));
        const struct resource *now = catalog_get(&base->catalog, kind, name);
        if ((now == NULL ? 0 : now->mod_revision) == expected)
            continue;
        if (detail.key_listed < COMMAND_DETAIL_KEYS)
            detail.keys[detail.key_listed++] =
                arena_copy(&write->arena, slice_from_string(key));
        detail.key_count++;
    }
    if (detail.key_count == 0)
        return GW_OK;
    command_detail_pack(&write->detail, &detail);
    return fail(write, GW_PRECONDITION);
}

static enum result put_value(struct write *write, const struct catalog_version *base,
                             const struct value *root)
{
    const struct change_item *twin;
    const struct resource *resource = change_decode_object(
        &write->change, root, (struct slice){0}, 0, &twin, &write->diagnostics);

    if (resource == NULL || resource->is_broken)
        return fail_decoded(write, base);
    if (resource->kind != write->kind || !slice_equal(resource->name, write->name)) {
        error_set(&write->err, GW_INVALID,
                  "the body is %s/%.*s, but the URL names %s/%.*s: they must match",
                  kind_name(resource->kind), SLICE_ARG(resource->name),
                  kind_name(write->kind), SLICE_ARG(write->name));
        return fail(write, GW_INVALID);
    }
    return GW_OK;
}

static enum result patch(struct write *write, const struct catalog_version *base,
                         const struct resource *old, const struct value *body)
{
    if (old == NULL)
        return fail(write, error_set(&write->err, GW_NOT_FOUND, "%s/%.*s does not exist",
                                     kind_name(write->kind), SLICE_ARG(write->name)));
    write->rests_on_state = true; /* also for decoding errors */
    write->change.is_merged = true;
    struct value *target = resource_value(&write->arena, old);
    struct value *merged = target == NULL ? NULL : value_merge(&write->arena, target, body);
    if (merged == NULL)
        return no_memory(write);
    return put_value(write, base, merged);
}

/* Builds the change from the body and the base catalog. */
static enum result read_change(struct write *write, const struct catalog_version *base)
{
    const struct catalog *before = &base->catalog;
    struct value *body = NULL;

    if (write->has_only_at && before->revision != write->only_at)
        return fail(write, GW_AGAIN);
    if (write->type != WRITE_DELETE) {
        body = json_read(&write->arena, write->body, &write->err);
        if (body == NULL)
            return fail(write, write->err.code == GW_OK ? GW_MALFORMED : write->err.code);
    }
    if (write->type == WRITE_APPLY) {
        body = resource_list_to_apply_body(&write->arena, body, &write->diagnostics);
        if (body == NULL)
            return fail_decoded(write, base);
        enum result conditions =
            check_conditions(write, base, value_get(body, "preconditions"));
        if (conditions != GW_OK)
            return conditions;
        if (!change_decode(&write->change, body, &write->diagnostics))
            return fail_decoded(write, base);
        if (write->has_prune && !change_prune(&write->change, before, write->prune))
            return no_memory(write);
        if (write->is_from_format_6_gwctl &&
            prune_guard_check(&write->change, before, &write->err) != GW_OK)
            return fail(write, write->err.code);
        return GW_OK;
    }

    const struct resource *old = catalog_get(before, write->kind, write->name);
    enum result result = check_preconditions(write, old);
    if (result != GW_OK)
        return result;
    switch (write->type) {
    case WRITE_PUT:
        return put_value(write, base, body);
    case WRITE_PATCH:
        return patch(write, base, old, body);
    default:
        if (old == NULL)
            return fail(write,
                        error_set(&write->err, GW_NOT_FOUND, "%s/%.*s does not exist",
                                  kind_name(write->kind), SLICE_ARG(write->name)));
        return change_delete(&write->change, write->kind, write->name) ? GW_OK
                                                                       : no_memory(write);
    }
}

#define CLUSTER_UNNAMED "quorumgate" /* the default name of `init` without --cluster */

/* Rejects a file that is meant for another cluster before any of its objects is stored. A
 * cluster that was created without a name takes the name of the first Cluster object. */
static void check_cluster_name(struct write *write)
{
    if (write->cluster_name.size == 0 ||
        slice_equal(write->cluster_name, SLICE(CLUSTER_UNNAMED)))
        return;
    for (size_t i = 0; i < write->change.count; i++) {
        const struct change_item *item = &write->change.items[i];
        if (item->kind != KIND_CLUSTER || item->resource == NULL ||
            slice_equal(item->name, write->cluster_name))
            continue;
        struct problem place = {
            .item = item->place,
            .path = SLICE("metadata.name"),
            .object = arena_printf(&write->arena, "Cluster/%.*s", SLICE_ARG(item->name))};
        diagnostics_add(&write->diagnostics, &place, "other_cluster",
                        "Cluster/%.*s: this cluster is named '%.*s'; check that the file "
                        "is meant for this cluster",
                        SLICE_ARG(item->name), SLICE_ARG(write->cluster_name));
    }
}

struct newer_field_report {
    struct write *write;
    const struct change_item *item;
};

static void report_newer_field(void *context, const char *path, uint64_t needed)
{
    const struct newer_field_report *report = context;
    const struct change_item *item = report->item;

    diagnostics_add(
        &report->write->diagnostics,
        &(struct problem){.item = item->place, .path = slice_from_string(path)}, "format",
        "%s/%.*s %s needs stored format %llu: upgrade every node, then run "
        "gwctl cluster upgrade finalize",
        kind_name(item->kind), SLICE_ARG(item->name), path, (unsigned long long)needed);
}

static void check_formats(struct write *write)
{
    for (size_t i = 0; i < write->change.count; i++) {
        const struct change_item *item = &write->change.items[i];
        if (item->resource != NULL && write->format < FORMAT_NEWEST)
            schema_newer_fields(kind_schema(item->kind), item->resource->spec, "spec",
                                write->format, report_newer_field,
                                &(struct newer_field_report){write, item});
        uint64_t needed = item->resource == NULL
                              ? 1
                              : kind_format_needed(item->kind, item->resource->spec);
        if (write->format >= needed)
            continue;
        const bool is_policy = item->kind == KIND_POLICY || item->kind == KIND_ROUTE;
        const struct problem place = {.item = item->place,
                                      .path = is_policy ? SLICE("spec") : SLICE("kind")};
        diagnostics_add(&write->diagnostics, &place, "format",
                        "%s %s needs stored format %llu: gwctl cluster upgrade finalize",
                        is_policy ? "such a denyList, auth or authorize in a" : "a",
                        kind_name(item->kind), (unsigned long long)needed);
    }
}

/* Objects that the change leaves as they are need no write permission. */
static enum result check_rights(struct write *write, const struct catalog *before)
{
    for (size_t i = 0; write->rights != NULL && i < write->change.count; i++) {
        const struct change_item *item = &write->change.items[i];
        if (item->action != CHANGE_UNCHANGED &&
            (!rbac_may_write(write->rights, item->kind, &write->err) ||
             !rbac_may_name_files(write->rights,
                                  catalog_get(before, item->kind, item->name),
                                  item->resource, &write->err)))
            return fail(write, write->err.code);
    }
    return GW_OK;
}

/* Seals the secrets, finds what changes, and checks that the client may change it. */
static enum result compare_and_authorize(struct write *write, const struct catalog *before)
{
    struct secret_author author = {.operator_name = rbac_operator_name(write->rights),
                                   .is_rotation = write->is_rotation,
                                   .stores_owners = write->format >= 7};

    table_init(&author.supplied);
    if (write->has_keys)
        secrets_seal_change(&write->keys, &write->change, before, &author,
                            &write->diagnostics);
    enum result result =
        change_compare(&write->change, before, write->wall_ms, write->actor,
                       &write->changed_count, &write->diagnostics)
            ? check_rights(write, before)
            : fail_diagnostics(write);
    if (result == GW_OK && secret_rights_check(&author, before, &write->change,
                                               write->is_restore, &write->err) != GW_OK)
        result = fail(write, write->err.code);
    table_deinit(&author.supplied);
    return result;
}

static bool has_kind(const struct change *change, enum kind kind)
{
    for (size_t i = 0; i < change->count; i++)
        if (change->items[i].kind == kind)
            return true;
    return false;
}

/* With the change applied to `base`. */
static enum result check_after(struct write *write, struct catalog_version *base,
                               struct catalog_undo *undo)
{
    struct catalog before = {0};
    bool has_admins = has_kind(&write->change, KIND_ADMIN);

    if (has_admins)
        catalog_clone(&base->catalog, &before);
    if (!catalog_apply(&base->catalog, &write->change, &write->arena, undo)) {
        base->is_broken = true;
        catalog_deinit(&before);
        return no_memory(write);
    }
    enum result last =
        has_admins ? rbac_check_last(&before, &base->catalog, write->wall_ms, &write->err)
                   : GW_OK;
    catalog_deinit(&before);
    if (last != GW_OK)
        return fail(write, last);
    check_cluster_name(write);
    check_formats(write);
    internal_ca_check(&base->catalog, &write->change, &write->diagnostics);
    write->change.is_restore = write->is_restore || write->is_rotation;
    config_limits_check(&base->catalog, &write->change, write->format, &write->diagnostics);
    node_files_review(&write->change, &write->diagnostics);
    const bool is_valid = catalog_check(&base->catalog, &write->change, write->regions,
                                        write->region_count, &write->diagnostics);
    if (write->is_strict)
        diagnostics_promote_warnings(&write->diagnostics);
    return is_valid && !diagnostics_failed(&write->diagnostics) ? GW_OK
                                                                : fail_diagnostics(write);
}

static void item_key(struct arena *arena, const struct change_item *item,
                     struct slice *ret_key)
{
    char key[RESOURCE_KEY_MAX];
    if (resource_key(item->kind, item->name, key))
        *ret_key = arena_copy(arena, slice_from_string(key));
}

/* Encodes the change as one atomic entry. Values are packed into one buffer first, and
 * slices are taken only when it can no longer be reallocated. */
static enum result encode(struct write *write, const struct catalog_version *base)
{
    struct transaction_item *items =
        arena_zalloc(&write->arena, (write->changed_count + 1) * sizeof *items);
    size_t *ends = arena_zalloc(&write->arena, (write->changed_count + 1) * sizeof *ends);
    struct buffer values;
    size_t count = 0;

    if (items == NULL || ends == NULL)
        return no_memory(write);
    buffer_init(&values, 0);
    for (size_t i = 0; i < write->change.count; i++) {
        const struct change_item *item = &write->change.items[i];
        if (item->action == CHANGE_UNCHANGED || count == write->changed_count)
            continue;
        item_key(&write->arena, item, &items[count].key);
        items[count].is_delete = item->resource == NULL;
        if (item->resource != NULL)
            resource_pack(&values, item->resource);
        if ((write->has_if_match && !GW_INJECTED_BUG("cas-skipped")) ||
            write->if_none_match) {
            items[count].has_expected = true;
            items[count].expected_mod_revision = write->has_if_match ? write->if_match : 0;
        }
        ends[count++] = values.size;
    }
    for (size_t i = 0, start = 0; i < count; start = ends[i++])
        items[i].value = slice_sub(buffer_slice(&values), start, ends[i] - start);

    const struct command_header header = {
        .number = COMMAND_TRANSACTION,
        .wall_ms = write->wall_ms,
        .client = write->has_client ? slice_of(write->client, sizeof write->client)
                                    : (struct slice){0},
        .sequence = write->has_client ? 1 : 0,
        .actor = write->audit.size > 0 ? write->audit : write->actor};
    struct slice message =
        write->change.message.size != 0 ? write->change.message : write->message;
    if (write->format < 2 && message.size != 0) {
        diagnostics_add(
            &write->diagnostics, &(struct problem){.is_warning = true}, "format",
            "the message is not kept before stored format 2: gwctl cluster upgrade");
        message = (struct slice){0};
    }
    const struct transaction transaction = {.conf_sequence = base->conf_sequence,
                                            .has_if_revision = write->has_if_revision,
                                            .if_revision = write->if_revision,
                                            .items = items,
                                            .item_count = count,
                                            .message = message};
    bool encoded = !values.failed &&
                   transaction_encode(&write->command, &header, &transaction) &&
                   !write->command.failed;
    buffer_deinit(&values);
    /* A prune or a rollback can have more items than the body of a request. */
    if (!encoded && count > CHANGE_ITEMS_MAX)
        return fail(write, error_set(&write->err, GW_TOO_LARGE,
                                     "the change has %zu objects, more than a transaction "
                                     "holds: apply it in several parts",
                                     count));
    if (!encoded)
        return no_memory(write);
    if (write->command.size > WRITE_ENCODED_MAX)
        return fail(write, error_set(&write->err, GW_TOO_LARGE,
                                     "the change takes %.1f MiB, and a transaction holds "
                                     "8 MiB: apply it in several parts",
                                     (double)write->command.size / (1 << 20)));
    return GW_OK;
}

/* The client session already has this request's result, so nothing is checked or proposed
 * again. The items are read only for their names. */
static void read_names(struct write *write, const struct catalog_version *base)
{
    enum result result = write->result;

    if (read_change(write, base) == GW_OK)
        change_compare(&write->change, &base->catalog, write->wall_ms, write->actor,
                       &write->changed_count, &write->diagnostics);
    diagnostics_deinit(&write->diagnostics);
    diagnostics_init(&write->diagnostics);
    write->changed_count = 0;
    write->err = ERROR_NONE;
    write->result = result;
}

void write_check(struct write *write, struct catalog_version *base)
{
    struct catalog_undo undo = {0};

    write->base_revision = base->catalog.revision;
    write->is_on_tentative = base->is_tentative;
    if (base->is_broken) {
        no_memory(write);
        return;
    }
    if (write->is_session_known) {
        read_names(write, base);
        return;
    }
    if (read_change(write, base) != GW_OK)
        return;
    if (write->change.message.size > HISTORY_MESSAGE) {
        fail(write,
             error_set(&write->err, GW_INVALID, "message has %zu bytes: the limit is %d",
                       write->change.message.size, HISTORY_MESSAGE));
        return;
    }
    write->rests_on_state = true;
    if (internal_ca_provide(&write->change, &base->catalog, write->wall_ms, &write->err) !=
        GW_OK) {
        fail(write, write->err.code);
        return;
    }
    if (compare_and_authorize(write, &base->catalog) != GW_OK)
        return;
    if (write->changed_count == 0 && write->name.size != 0 && !write->dry_run) {
        /* The response needs an ETag, and entries in flight have none yet. */
        if (base->is_tentative) {
            write->needs_visible = true;
            fail(write, GW_AGAIN);
            return;
        }
        const struct resource *found =
            catalog_get(&base->catalog, write->kind, write->name);
        write->mod_revision = found == NULL ? 0 : found->mod_revision;
    }
    if (check_after(write, base, &undo) == GW_OK && write->changed_count != 0)
        encode(write, base);
    if (write->result == GW_OK && write->changed_count != 0 && !write->dry_run) {
        catalog_undo_forget(&undo);
        base->conf_sequence++;
        base->is_tentative = true;
    } else if (!base->is_broken && !catalog_undo(&base->catalog, &write->change, &undo)) {
        base->is_broken = true;
    } else {
        catalog_undo_forget(&undo);
    }
}
