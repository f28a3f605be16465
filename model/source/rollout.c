/* Packs the ordered items of a change into transactions. */
#include "model/source/rollout.h"

#include "model/review/catalog_check.h"
#include "model/source/rollout_order.h"

#define SPLIT_ADVICE                                                                      \
    "; next: apply the changes to existing Listeners, Policies and Services separately, " \
    "or fewer Routes at a time"

struct packing {
    const struct rollout_input *input;
    struct rollout *rollout;
    struct rollout_size part; /* of the open part */
    struct error *err;
};

static void add_size(struct rollout_size *sum, const struct rollout_size *size)
{
    sum->objects += size->objects;
    sum->stored_bytes += size->stored_bytes;
    sum->request_bytes += size->request_bytes;
}

static bool fits(const struct rollout_size *size, const struct rollout_size *limit)
{
    return size->objects <= limit->objects && size->stored_bytes <= limit->stored_bytes &&
           size->request_bytes <= limit->request_bytes;
}

static void end_part(struct rollout *rollout)
{
    rollout->ends[rollout->part_count++] = rollout->item_count;
}

static void reject_group(struct packing *packing, size_t start)
{
    const struct rollout *rollout = packing->rollout;
    const struct change_item *items = packing->input->change->items;
    const struct change_item *named = &items[rollout->items[start]];
    const size_t others = rollout->item_count - start - 1;

    /* Name an object that is not a Route if there is one: it is the more likely cause. */
    for (size_t i = start; i < rollout->item_count && named->kind == KIND_ROUTE; i++)
        named = &items[rollout->items[i]];
    if (others == 0)
        error_set(packing->err, GW_TOO_LARGE,
                  "%s/%.*s is larger than a transaction (8 MiB)", kind_name(named->kind),
                  SLICE_ARG(named->name));
    else
        error_set(packing->err, GW_TOO_LARGE,
                  "%s/%.*s and %zu other objects can only change together safely, and "
                  "exceed one transaction" SPLIT_ADVICE,
                  kind_name(named->kind), SLICE_ARG(named->name), others);
}

static void take_group(void *owner, const uint32_t *nodes, size_t count)
{
    struct packing *packing = owner;
    const struct rollout_input *input = packing->input;
    struct rollout *rollout = packing->rollout;
    const size_t start = rollout->item_count;
    struct rollout_size group = {0};

    for (size_t i = 0; i < count; i++) {
        if (nodes[i] >= input->change->count)
            continue; /* a hub of rollout_order.c */
        add_size(&group, &input->sizes[nodes[i]]);
        rollout->items[rollout->item_count++] = nodes[i];
    }
    if (!fits(&group, &input->most) && packing->err->code == GW_OK)
        reject_group(packing, start);
    add_size(&packing->part, &group);
    if (group.objects > 0 && packing->part.objects > group.objects &&
        !fits(&packing->part, &input->usual)) {
        rollout->ends[rollout->part_count++] = start;
        packing->part = group;
    }
}

bool rollout_part_change(const struct rollout *rollout, const struct change *change,
                         size_t part, struct change *out)
{
    for (size_t i = rollout_part_start(rollout, part); i < rollout->ends[part]; i++) {
        const struct change_item *item = &change->items[rollout->items[i]];
        if (item->resource != NULL
                ? !change_put(out, resource_ref(item->resource), item->place)
                : !change_delete(out, item->kind, item->name))
            return false;
    }
    return true;
}

/* The order does not follow every rule of catalog_check(), so the parts are tried. */
static enum result rehearse(const struct rollout_input *input,
                            const struct rollout *rollout, struct error *err)
{
    struct catalog state;

    catalog_clone(input->before, &state);
    if (!catalog_index(&state))
        error_set(err, GW_NO_MEMORY, "out of memory");
    for (size_t part = 0; part + 1 < rollout->part_count && err->code == GW_OK; part++) {
        struct diagnostics diagnostics;
        struct change change;
        diagnostics_init(&diagnostics);
        change_init(&change);
        change.is_restore = true; /* the whole change has been reviewed */
        if (!rollout_part_change(rollout, input->change, part, &change) ||
            !catalog_apply(&state, &change, NULL, NULL))
            error_set(err, GW_NO_MEMORY, "out of memory");
        else if (!catalog_check(&state, &change, NULL, 0, &diagnostics))
            error_set(err, GW_TOO_LARGE,
                      "the change exceeds one transaction, and would be invalid after its "
                      "part %zu: %.*s" SPLIT_ADVICE,
                      part + 1, SLICE_ARG(diagnostics_first(&diagnostics)));
        change_deinit(&change);
        diagnostics_deinit(&diagnostics);
    }
    catalog_deinit(&state);
    return err->code;
}

enum result rollout_plan(const struct rollout_input *input, struct rollout *ret_rollout,
                         struct error *err)
{
    const struct change *change = input->change;
    struct packing packing = {.input = input, .rollout = ret_rollout, .err = err};
    struct rollout *rollout = ret_rollout;
    struct rollout_size total = {0};

    *err = ERROR_NONE;
    *rollout = (struct rollout){0};
    arena_init(&rollout->arena, 0, 0);
    rollout->items = arena_alloc(&rollout->arena, change->count * sizeof *rollout->items);
    rollout->ends =
        arena_alloc(&rollout->arena, (change->count + 1) * sizeof *rollout->ends);
    if (rollout->items == NULL || rollout->ends == NULL)
        return error_set(err, GW_NO_MEMORY, "out of memory");
    for (uint32_t i = 0; i < change->count; i++) {
        if (change->items[i].action == CHANGE_UNCHANGED)
            continue;
        add_size(&total, &input->sizes[i]);
        rollout->items[rollout->item_count++] = i;
    }
    if (fits(&total, &input->most)) {
        end_part(rollout);
        return GW_OK;
    }
    rollout->item_count = 0;
    const enum result result = rollout_order(input->before, change, take_group, &packing);
    if (result == GW_TOO_LARGE)
        return error_set(err, result,
                         "the change exceeds one transaction, and too many of its Routes "
                         "overlap to find a safe order" SPLIT_ADVICE);
    if (result != GW_OK)
        return error_set(err, result, "out of memory");
    end_part(rollout);
    return err->code != GW_OK ? err->code : rehearse(input, rollout, err);
}

void rollout_deinit(struct rollout *rollout)
{
    arena_deinit(&rollout->arena);
}
