/* A read uses the history to find what changed since the previous version, and reads
 * only those records. Unchanged resources are shared. At the start, or if the history
 * is too short, it merges two sorted runs: the records and the previous catalog. An
 * unchanged object then costs a comparison and a reference count, and only changed
 * ones are decoded. That walk costs a microsecond per record. */
#include "node/control/util/catalog_version.h"

#include "store/history.h"

#include <stdlib.h>

struct catalog_version *catalog_version_new(void)
{
    struct catalog_version *catalog_version = calloc(1, sizeof *catalog_version);
    if (catalog_version == NULL)
        return NULL;
    catalog_init(&catalog_version->catalog);
    atomic_init(&catalog_version->references, 1);
    return catalog_version;
}

struct catalog_version *catalog_version_ref(struct catalog_version *catalog_version)
{
    atomic_fetch_add_explicit(&catalog_version->references, 1, memory_order_relaxed);
    return catalog_version;
}

void catalog_version_unref(struct catalog_version *catalog_version)
{
    if (catalog_version == NULL || atomic_fetch_sub_explicit(&catalog_version->references,
                                                             1, memory_order_acq_rel) != 1)
        return;
    catalog_deinit(&catalog_version->catalog);
    free(catalog_version);
}

struct catalog_version *catalog_version_tentative(const struct catalog_version *visible)
{
    struct catalog_version *catalog_version = catalog_version_new();

    if (catalog_version == NULL)
        return NULL;
    catalog_clone(&visible->catalog, &catalog_version->catalog);
    catalog_version->applied = visible->applied;
    catalog_version->conf_sequence = visible->conf_sequence;
    return catalog_version;
}

struct reading {
    enum kind kind;
    struct cow_set_cursor before; /* the position in the previous catalog */
    const struct resource *ahead; /* the next of `before` */
    struct catalog *catalog;
    enum result result;
    struct error *err;
};

static const struct resource *kept(struct reading *reading, struct slice name,
                                   const struct record *record)
{
    const struct resource *old;

    while ((old = reading->ahead) != NULL) {
        int order = slice_compare(old->name, name);
        if (order > 0)
            return NULL;
        reading->ahead = cow_set_next(&reading->before);
        if (order == 0)
            return old->mod_revision == record->mod_revision ? old : NULL;
    }
    return NULL;
}

static enum result no_memory(struct error *err)
{
    return error_set(err, GW_NO_MEMORY, "read the catalog");
}

static enum result decode_record(struct catalog *catalog, struct slice key,
                                 const struct record *record, struct error *err)
{
    struct resource *resource = resource_unpack(key, record->value, record->create_revision,
                                                record->mod_revision, err);

    if (resource == NULL)
        return error_wrap(err, "read record '%.*s'", SLICE_ARG(key));
    bool ok = catalog_put(catalog, resource);
    resource_unref(resource);
    return ok ? GW_OK : no_memory(err);
}

static bool take_record(void *owner, struct slice key, const struct record *record)
{
    struct reading *reading = owner;
    enum kind kind;
    struct slice name;

    if (!resource_key_parse(key, &kind, &name) || kind != reading->kind)
        return true; /* a kind whose name begins with this one's */

    const struct resource *old = kept(reading, name, record);
    if (old == NULL)
        reading->result = decode_record(reading->catalog, key, record, reading->err);
    else if (!catalog_put(reading->catalog, old))
        reading->result = no_memory(reading->err);
    return reading->result == GW_OK;
}

static enum result read_kinds(struct txn *txn, const struct catalog_version *before,
                              struct catalog_version *catalog_version, struct error *err)
{
    for (int kind = 0; kind < KIND_COUNT; kind++) {
        struct reading reading = {
            .kind = (enum kind)kind, .catalog = &catalog_version->catalog, .err = err};
        if (before != NULL) {
            reading.before = cow_set_first(&before->catalog.by_kind[kind]);
            reading.ahead = cow_set_next(&reading.before);
        }
        char prefix[RESOURCE_KEY_MAX];
        size_t size = strlen(kind_key((enum kind)kind));
        memcpy(prefix, kind_key((enum kind)kind), size);
        prefix[size++] = '/';

        enum result result =
            record_walk(txn, slice_of(prefix, size), take_record, &reading);
        if (reading.result != GW_OK)
            return reading.result;
        if (result != GW_OK && result != GW_NOT_FOUND)
            return error_set(err, result, "read the records of kind %s: %s",
                             kind_name((enum kind)kind), result_text(result));
    }
    return GW_OK;
}

/* Limits the work of one read. */
struct budget {
    uint64_t records, bytes;
};

static const struct budget few = {.records = 256, .bytes = 256 << 10};

/* A NULL budget is unlimited. */
static bool spend(struct budget *budget, uint64_t records, uint64_t bytes)
{
    if (budget == NULL)
        return true;
    if (budget->records < records || budget->bytes < bytes)
        return false;
    budget->records -= records;
    budget->bytes -= bytes;
    return true;
}

/* Reads the current record of a key that a history entry changed. */
static enum result take_changed(struct txn *txn, struct slice key, struct catalog *catalog,
                                struct budget *budget, struct error *err)
{
    enum kind kind;
    struct slice name;
    struct record record;

    if (!spend(budget, 1, 0))
        return GW_LIMIT;
    if (!resource_key_parse(key, &kind, &name))
        return GW_OK;
    const struct resource *old = catalog_get(catalog, kind, name);
    enum result result = record_get(txn, key, &record);
    if (result == GW_NOT_FOUND)
        return old == NULL || catalog_delete(catalog, kind, name) ? GW_OK : no_memory(err);
    if (result != GW_OK)
        return error_set(err, result, "read record '%.*s': %s", SLICE_ARG(key),
                         result_text(result));
    if (old != NULL && old->mod_revision == record.mod_revision)
        return GW_OK; /* changed more than once, and already read */
    if (!spend(budget, 0, record.value.size))
        return GW_LIMIT;
    return decode_record(catalog, key, &record, err);
}

/* Returns GW_NOT_FOUND if the history does not cover all changes. Only the oldest
 * entries are dropped, so if one that is no newer than `before` remains, no later one
 * is missing. */
static enum result read_changes(struct txn *txn, const struct catalog_version *before,
                                uint64_t revision, struct catalog_version *catalog_version,
                                struct budget *budget, struct error *err)
{
    uint64_t since = before->catalog.revision, oldest;
    struct cursor *cursor = NULL;
    enum result result = history_oldest(txn, &oldest);

    if (result == GW_OK &&
        (revision < since || (revision > since && (oldest == 0 || oldest > since))))
        return GW_NOT_FOUND;
    catalog_clone(&before->catalog, &catalog_version->catalog);
    catalog_drop_index(&catalog_version->catalog);
    if (result == GW_OK && revision > since)
        result = cursor_open_at(txn, ENV_HISTORY, since + 1, &cursor);
    while (result == GW_OK && cursor != NULL) {
        struct history_header header;
        struct history_item item;
        struct unpack in;

        if (!history_entry_open(cursor_value(cursor), &in, &header))
            result = GW_DAMAGED;
        for (uint32_t i = 0; result == GW_OK && i < header.item_count; i++)
            result =
                history_entry_next(&in, &item)
                    ? take_changed(txn, item.key, &catalog_version->catalog, budget, err)
                    : GW_DAMAGED;
        if (result == GW_OK)
            result = cursor_next(cursor);
    }
    cursor_close(cursor);
    if (result != GW_OK && result != GW_NOT_FOUND)
        return result;
    /* The index is updated last. A large change copies most of its nodes, and the next one
     * frees them. Between the resources, they would leave holes that cannot be trimmed. */
    if (before->catalog.is_indexed &&
        !catalog_index_from(&catalog_version->catalog, &before->catalog))
        return no_memory(err);
    return GW_OK;
}

static enum result read_catalog(struct txn *txn, const struct catalog_version *before,
                                uint64_t revision, struct catalog_version *catalog_version,
                                struct budget *budget, struct error *err)
{
    enum result result = GW_NOT_FOUND;

    if (before != NULL && !before->is_tentative)
        result = read_changes(txn, before, revision, catalog_version, budget, err);
    if (result == GW_OK || result == GW_LIMIT)
        return result;
    if (result == GW_NOT_FOUND && budget != NULL)
        return GW_LIMIT;
    if (result != GW_NOT_FOUND && err->code == GW_OK)
        error_set(err, result, "read the history: %s", result_text(result));
    if (result != GW_NOT_FOUND)
        return result;
    return read_kinds(txn, before, catalog_version, err);
}

static enum result read_catalog_version(struct env *env,
                                        const struct catalog_version *before,
                                        bool has_index, struct budget *budget,
                                        struct catalog_version **ret_catalog_version,
                                        struct error *err)
{
    struct catalog_version *catalog_version = catalog_version_new();
    struct txn *txn = NULL;
    struct record_state state = {0};
    enum result result;

    if (catalog_version == NULL)
        return no_memory(err);
    result = env_begin_read(env, &txn);
    if (result != GW_OK) {
        error_set(err, result, "read the catalog: %s", result_text(result));
        goto fail;
    }
    result = record_state_get(txn, &state);
    if (result != GW_OK && result != GW_NOT_FOUND) {
        error_set(err, result, "read the state: %s", result_text(result));
        goto fail;
    }
    result = read_catalog(txn, before, state.revision, catalog_version, budget, err);
    if (result != GW_OK)
        goto fail;
    txn_abort(txn);
    txn = NULL;
    if (has_index && !catalog_index(&catalog_version->catalog)) {
        result = no_memory(err);
        goto fail;
    }
    catalog_version->applied = state.applied;
    catalog_version->conf_sequence = state.conf_sequence;
    catalog_version->catalog.revision = state.revision;
    *ret_catalog_version = catalog_version;
    return GW_OK;

fail:
    txn_abort(txn);
    catalog_version_unref(catalog_version);
    return result;
}

enum result catalog_version_read(struct env *env, const struct catalog_version *before,
                                 bool has_index,
                                 struct catalog_version **ret_catalog_version,
                                 struct error *err)
{
    return read_catalog_version(env, before, has_index, NULL, ret_catalog_version, err);
}

enum result catalog_version_read_few(struct env *env, const struct catalog_version *before,
                                     bool has_index,
                                     struct catalog_version **ret_catalog_version,
                                     struct error *err)
{
    struct budget budget = few;

    if (before == NULL || (has_index && !before->catalog.is_indexed))
        return GW_LIMIT; /* a full scan is needed */
    return read_catalog_version(env, before, has_index, &budget, ret_catalog_version, err);
}
