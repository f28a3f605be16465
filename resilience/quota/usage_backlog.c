/* A flood of new keys must not keep heavy users out of the checkpoints, so keys are sealed
 * by rank, and the lowest rank is evicted first. */
#include "resilience/quota/usage_backlog.h"

#include <stdlib.h>
#include <string.h>

#define FILE_FORMAT 1

enum rank { RANK_EXACT, RANK_REPEATED, RANK_SINGLE, RANKS };

struct open_item {
    struct list_link link;
    uint64_t name[3]; /* key, domain and type */
    struct usage_item item;
};

void usage_backlog_init(struct usage_backlog *backlog)
{
    *backlog = (struct usage_backlog){0};
    table_init(&backlog->open);
    list_init(&backlog->batches);
    for (unsigned i = 0; i < RANKS; i++)
        list_init(&backlog->ranks[i]);
}

static struct slice name_of(const uint64_t name[3])
{
    return slice_of((const char *)name, 3 * sizeof *name);
}

static struct open_item *first_of(struct usage_backlog *backlog, unsigned rank)
{
    return list_is_empty(&backlog->ranks[rank])
               ? NULL
               : container_of(backlog->ranks[rank].next, struct open_item, link);
}

static void forget(struct usage_backlog *backlog, struct open_item *open)
{
    backlog->reservations -= open->item.type == USAGE_RESERVATION;
    table_remove(&backlog->open, name_of(open->name));
    list_remove(&open->link);
    free(open);
}

void usage_backlog_deinit(struct usage_backlog *backlog)
{
    struct open_item *open;

    for (unsigned i = 0; i < RANKS; i++) {
        while ((open = first_of(backlog, i)) != NULL)
            forget(backlog, open);
    }
    while (backlog->batch_count > 0)
        usage_backlog_remove_first(backlog);
    table_deinit(&backlog->open);
}

/* Whether `sum` has no effect any more once `item` has happened. */
static bool is_superseded(const struct usage_item *sum, const struct usage_item *item,
                          uint64_t wall_ms)
{
    struct bucket counter = {.due_ns = 1, .interval_ns = sum->interval_ns};

    if (item->type == USAGE_CALENDAR)
        return period_enter(&counter, item->interval_ns, item->burst, wall_ms) &&
               counter.due_ns == 0;
    return item->type == USAGE_RESERVATION ||
           sum->at_ns + (unsigned __int128)sum->amount * sum->interval_ns <= item->at_ns;
}

static void merge(struct usage_item *sum, const struct usage_item *item, uint64_t wall_ms)
{
    if (is_superseded(sum, item, wall_ms)) {
        *sum = *item;
        return;
    }
    if (item->type == USAGE_RATE &&
        (sum->interval_ns != item->interval_ns || sum->burst != item->burst)) {
        struct bucket bucket = {.interval_ns = sum->interval_ns, .burst = sum->burst};
        bucket_add(&bucket, sum->amount, sum->at_ns, 1, item->at_ns);
        bucket_convert(&bucket, item->interval_ns, item->burst,
                       (struct bucket_change){sum->at_ns, item->at_ns});
        sum->amount = bucket_level_ns(&bucket, item->at_ns) / item->interval_ns;
        sum->at_ns = item->at_ns;
    }
    sum->amount += item->amount;
    sum->interval_ns = item->interval_ns;
    sum->burst = item->burst;
}

static enum rank rank_of(const struct usage_item *item)
{
    return item->type != USAGE_RATE ? RANK_EXACT
           : item->amount > 1       ? RANK_REPEATED
                                    : RANK_SINGLE;
}

static bool make_room(struct usage_backlog *backlog, enum rank rank)
{
    if (backlog->open.count < USAGE_BACKLOG_KEYS)
        return true;
    struct open_item *oldest = first_of(backlog, RANK_SINGLE);
    if (oldest == NULL)
        return rank == RANK_EXACT && backlog->open.count < 2 * USAGE_BACKLOG_KEYS;
    forget(backlog, oldest);
    backlog->dropped++;
    return true;
}

bool usage_backlog_add(struct usage_backlog *backlog, const struct usage_item *item,
                       struct usage_time time)
{
    const uint64_t name[3] = {item->key, item->domain, item->type};
    struct open_item *open = table_get(&backlog->open, name_of(name));

    if (open != NULL) {
        const enum rank before = rank_of(&open->item);
        merge(&open->item, item, time.wall_ms);
        if (rank_of(&open->item) != before) {
            list_remove(&open->link);
            list_append(&backlog->ranks[rank_of(&open->item)], &open->link);
        }
        return true;
    }
    open = make_room(backlog, rank_of(item)) ? calloc(1, sizeof *open) : NULL;
    if (open != NULL) {
        memcpy(open->name, name, sizeof name);
        open->item = *item;
    }
    if (open == NULL || !table_put(&backlog->open, name_of(open->name), open)) {
        free(open);
        backlog->dropped++;
        return false;
    }
    list_append(&backlog->ranks[rank_of(item)], &open->link);
    backlog->reservations += item->type == USAGE_RESERVATION;
    return true;
}

static struct usage_batch *append_batch(struct usage_backlog *backlog, uint64_t sequence,
                                        size_t room)
{
    struct usage_batch *batch = calloc(1, sizeof *batch + room * sizeof *batch->items);

    if (batch == NULL)
        return NULL;
    if (backlog->batch_count == USAGE_BACKLOG_BATCHES) {
        backlog->dropped += usage_backlog_first(backlog)->count;
        usage_backlog_remove_first(backlog);
    }
    batch->sequence = sequence;
    list_append(&backlog->batches, &batch->link);
    backlog->batch_count++;
    return batch;
}

bool usage_backlog_seal(struct usage_backlog *backlog, uint64_t sequence)
{
    const size_t count =
        backlog->open.count < USAGE_ITEMS ? backlog->open.count : USAGE_ITEMS;
    struct usage_batch *batch = count == 0 ? NULL : append_batch(backlog, sequence, count);
    struct open_item *open;

    for (unsigned i = 0; batch != NULL && i < RANKS; i++) {
        while (batch->count < count && (open = first_of(backlog, i)) != NULL) {
            batch->items[batch->count++] = open->item;
            forget(backlog, open);
        }
    }
    return batch != NULL;
}

struct usage_batch *usage_backlog_first(const struct usage_backlog *backlog)
{
    return backlog->batch_count == 0
               ? NULL
               : container_of(backlog->batches.next, struct usage_batch, link);
}

void usage_backlog_remove_first(struct usage_backlog *backlog)
{
    struct usage_batch *batch = usage_backlog_first(backlog);

    list_remove(&batch->link);
    backlog->batch_count--;
    free(batch);
}

void usage_backlog_save(const struct usage_backlog *backlog, uint64_t node,
                        struct usage_time time, struct buffer *out)
{
    pack_array(out, 4);
    pack_u64(out, FILE_FORMAT);
    pack_u64(out, node);
    pack_u64(out, time.wall_ms);
    pack_array(out, backlog->batch_count);
    for (struct list_link *link = backlog->batches.next; link != &backlog->batches;
         link = link->next) {
        const struct usage_batch *batch = container_of(link, struct usage_batch, link);
        pack_array(out, 2);
        pack_u64(out, batch->sequence);
        usage_items_pack(out, batch->items, batch->count, time.now_ns);
    }
}

static bool load_batch(struct usage_backlog *backlog, struct unpack_reader *in,
                       uint64_t applied, uint64_t saved_ns, struct usage_item *items)
{
    uint64_t sequence;
    uint32_t count;

    if (!unpack_open_array(in, 2) || !unpack_read_u64(in, &sequence) ||
        !usage_items_read(in, saved_ns, items, &count))
        return false;
    if (sequence <= applied)
        return true;
    struct usage_batch *batch = append_batch(backlog, sequence, count);
    if (batch == NULL)
        return false;
    memcpy(batch->items, items, count * sizeof *items);
    batch->count = count;
    return true;
}

bool usage_backlog_load(struct usage_backlog *backlog, struct slice bytes, uint64_t node,
                        uint64_t applied, struct usage_time time)
{
    uint64_t format, writer, saved_ms;
    struct unpack_reader in;
    size_t count;

    unpack_reader_init(&in, bytes);
    if (!unpack_open_array(&in, 4) || !unpack_read_u64(&in, &format) ||
        format != FILE_FORMAT || !unpack_read_u64(&in, &writer) ||
        !unpack_read_u64(&in, &saved_ms) || !unpack_read_array(&in, &count))
        return false;
    const uint64_t down_ms = time.wall_ms > saved_ms ? time.wall_ms - saved_ms : 0;
    if (writer != node || down_ms >= time.now_ns / NS_IN_MS)
        return true;
    struct usage_item *items = malloc(USAGE_ITEMS * sizeof *items);
    bool is_good = items != NULL;
    for (size_t i = 0; is_good && i < count; i++)
        is_good =
            load_batch(backlog, &in, applied, time.now_ns - down_ms * NS_IN_MS, items);
    free(items);
    return is_good;
}
