/* The status has "limits": an array of [kind, name, count, age in ms]. Nodes of other
 * versions skip the key, or the kinds that they do not know. */
#include "node/control/traffic/limit_status.h"

#include "base/time.h"
#include "node/control/core/node_status.h"
#include "node/control/core/request.h"

struct walk {
    void (*visit)(void *owner, const struct limit_status *status);
    void *owner;
};

static void visit_hit(void *owner, const struct limit_hit *hit)
{
    const struct walk *walk = owner;
    const struct limit_status status = {.kind = hit->kind,
                                        .name = slice_from_string(hit->name),
                                        .count = hit->count,
                                        .age_ms = time_monotonic_ms() - hit->last_ms};

    walk->visit(walk->owner, &status);
}

static void each_own(const struct control *control, struct walk walk)
{
    if (control->has_side && control->side.limit_hits != NULL)
        limit_hits_each_recent(control->side.limit_hits, time_monotonic_ms(), visit_hit,
                               &walk);
}

struct packing {
    struct buffer entries;
    unsigned count;
    enum limit_level level;
};

static void pack_entry(void *owner, const struct limit_status *status)
{
    struct packing *packing = owner;

    if (packing->count == LIMIT_STATUS_MAX ||
        limit_hits_describe(status->kind)->level != packing->level)
        return;
    packing->count++;
    pack_array(&packing->entries, 4);
    pack_u64(&packing->entries, status->kind);
    pack_text(&packing->entries, status->name);
    pack_u64(&packing->entries, status->count);
    pack_u64(&packing->entries, status->age_ms);
}

/* Appends the keys and their values to this node's status. */
static void limit_status_pack(struct control *control, struct buffer *blob)
{
    struct packing packing = {.level = LIMIT_LEVEL_WARNING};

    buffer_init(&packing.entries, 0);
    each_own(control, (struct walk){pack_entry, &packing});
    packing.level = LIMIT_LEVEL_NOTICE;
    each_own(control, (struct walk){pack_entry, &packing});
    if (packing.entries.failed)
        packing.count = 0;
    pack_text(blob, SLICE("limits"));
    pack_array(blob, packing.count);
    if (packing.count > 0)
        buffer_append_slice(blob, buffer_slice(&packing.entries));
    buffer_deinit(&packing.entries);
}

void limit_status_each(const struct control *control, uint64_t id,
                       void (*visit)(void *owner, const struct limit_status *status),
                       void *owner)
{
    struct limit_status status;
    struct unpack_reader reader;
    size_t count;
    uint64_t kind;

    if (id == control->options.identity.node_id) {
        each_own(control, (struct walk){visit, owner});
        return;
    }
    if (!peer_status_find(control, id, SLICE("limits"), &reader) ||
        !unpack_read_array(&reader, &count))
        return;
    for (; count > 0 && unpack_open_array(&reader, 4) && unpack_read_u64(&reader, &kind) &&
           unpack_read_string(&reader, &status.name) &&
           unpack_read_u64(&reader, &status.count) &&
           unpack_read_u64(&reader, &status.age_ms);
         count--) {
        if (kind >= LIMIT_KIND_COUNT)
            continue;
        status.kind = (enum limit_kind)kind;
        visit(owner, &status);
    }
}

static struct control_module limit_status_module = {
    .name = "limit_status",
    .pack_status = limit_status_pack,
    .status_keys = 1,
};
CONTROL_MODULE(limit_status_module);
