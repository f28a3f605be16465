/* Items are dated by their age and the leader's wall time in the entry's envelope. */
#include "raft/fsm/usage.h"

#include "raft/fsm/refusal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SWEPT_PAGES   16u /* with each entry */
#define PAGE_KEY_SIZE 16

struct checkpoint {
    uint64_t node, sequence;
    uint32_t nodes, count;
    struct usage_item items[USAGE_ITEMS];
    uint32_t order[USAGE_ITEMS]; /* page << 16 | index of the item, sorted */
};

void usage_body_pack(struct buffer *out, uint64_t node, uint64_t sequence, uint32_t nodes,
                     const struct usage_item *items, uint32_t count, uint64_t now_ns)
{
    pack_array(out, 4);
    pack_u64(out, node);
    pack_u64(out, sequence);
    pack_u64(out, nodes);
    usage_items_pack(out, items, count, now_ns);
}

uint64_t usage_body_node(struct slice body)
{
    struct unpack_reader in;
    uint64_t node;

    unpack_reader_init(&in, body);
    return unpack_open_array(&in, 4) && unpack_read_u64(&in, &node) ? node : 0;
}

bool usage_encode(struct buffer *out, const struct command_header *header,
                  struct slice body)
{
    struct command_header numbered = *header;

    numbered.number = COMMAND_USAGE;
    command_begin(out, &numbered);
    buffer_append_slice(out, body);
    return !out->failed;
}

static bool decode(const struct command_context *call, struct checkpoint *checkpoint)
{
    struct unpack_reader in;

    unpack_reader_init(&in, call->body);
    return unpack_open_array(&in, 4) && unpack_read_u64(&in, &checkpoint->node) &&
           unpack_read_u64(&in, &checkpoint->sequence) &&
           unpack_read_u32(&in, &checkpoint->nodes) && checkpoint->nodes > 0 &&
           usage_items_read(&in, call->header->wall_ms * NS_IN_MS, checkpoint->items,
                            &checkpoint->count) &&
           in.rest.size == 0;
}

static enum result put_packed(struct command_context *call, struct slice key,
                              struct buffer *out)
{
    enum result result = out->failed
                             ? GW_NO_MEMORY
                             : record_put(call->txn, key, buffer_slice(out), call->index);

    buffer_deinit(out);
    return result;
}

/* ---- the mark ---- */

enum result usage_mark_get(struct txn *txn, struct usage_mark *ret_mark)
{
    struct record record;
    struct unpack_reader in;
    size_t count;
    enum result result = record_get(txn, USAGE_KEY, &record);

    *ret_mark = (struct usage_mark){0};
    if (result != GW_OK)
        return result == GW_NOT_FOUND ? GW_OK : result;
    unpack_reader_init(&in, record.value);
    if (!unpack_open_array(&in, 4) || !unpack_read_u64(&in, &ret_mark->wall_ms) ||
        !unpack_read_u64(&in, &ret_mark->dropped) ||
        !unpack_read_u32(&in, &ret_mark->swept) || !unpack_read_array(&in, &count) ||
        count > USAGE_WRITERS)
        return GW_DAMAGED;
    for (; ret_mark->writer_count < count; ret_mark->writer_count++) {
        struct usage_writer *writer = &ret_mark->writers[ret_mark->writer_count];
        if (!unpack_open_array(&in, 2) || !unpack_read_u64(&in, &writer->node) ||
            !unpack_read_u64(&in, &writer->sequence))
            return GW_DAMAGED;
    }
    ret_mark->changed = record.mod_revision;
    return GW_OK;
}

static enum result put_mark(struct command_context *call, const struct usage_mark *mark)
{
    struct buffer out;

    buffer_init(&out, 0);
    pack_array(&out, 4);
    pack_u64(&out, mark->wall_ms);
    pack_u64(&out, mark->dropped);
    pack_u64(&out, mark->swept);
    pack_array(&out, mark->writer_count);
    for (uint32_t i = 0; i < mark->writer_count; i++) {
        pack_array(&out, 2);
        pack_u64(&out, mark->writers[i].node);
        pack_u64(&out, mark->writers[i].sequence);
    }
    return put_packed(call, USAGE_KEY, &out);
}

/* False: the checkpoint was applied before. */
static bool note_writer(struct usage_mark *mark, const struct checkpoint *checkpoint)
{
    uint32_t at = 0;

    while (at < mark->writer_count && mark->writers[at].node != checkpoint->node)
        at++;
    if (at < mark->writer_count && checkpoint->sequence <= mark->writers[at].sequence)
        return false;
    if (at == USAGE_WRITERS)
        at--;
    else if (at == mark->writer_count)
        mark->writer_count++;
    memmove(&mark->writers[1], &mark->writers[0], at * sizeof *mark->writers);
    mark->writers[0] = (struct usage_writer){checkpoint->node, checkpoint->sequence};
    return true;
}

/* ---- pages ---- */

static struct slice page_key(uint32_t number, char key[PAGE_KEY_SIZE])
{
    int size = snprintf(key, PAGE_KEY_SIZE, "_usage/%03x", number % USAGE_PAGES);

    return slice_of(key, (size_t)size);
}

enum result usage_page_get(struct txn *txn, uint32_t number, struct usage_page *ret_page)
{
    char key[PAGE_KEY_SIZE];
    struct record record;
    enum result result = record_get(txn, page_key(number, key), &record);

    ret_page->count = 0;
    if (result != GW_OK)
        return result == GW_NOT_FOUND ? GW_OK : result;
    return usage_page_unpack(record.value, ret_page) ? GW_OK : GW_DAMAGED;
}

/* Adds the `count` items that `order` names. */
static enum result update_page(struct command_context *call, struct usage_mark *mark,
                               uint32_t number, const struct checkpoint *checkpoint,
                               const uint32_t *order, uint32_t count)
{
    const uint64_t wall_ms = call->header->wall_ms;
    char key[PAGE_KEY_SIZE];
    struct usage_page page;
    struct buffer out;
    enum result result = usage_page_get(call->txn, number, &page);

    if (result != GW_OK)
        return result;
    const bool has_expired = usage_page_expire(&page, wall_ms);
    for (uint32_t i = 0; i < count; i++)
        mark->dropped += !usage_page_add(&page, &checkpoint->items[order[i] & 0xffff],
                                         checkpoint->nodes, wall_ms);
    if (page.count == 0)
        return has_expired ? record_delete(call->txn, page_key(number, key), call->index)
                           : GW_OK;
    if (count == 0 && !has_expired)
        return GW_OK;
    buffer_init(&out, 0);
    usage_page_pack(&out, &page);
    return put_packed(call, page_key(number, key), &out);
}

static int compare_numbers(const void *a, const void *b)
{
    const uint32_t left = *(const uint32_t *)a, right = *(const uint32_t *)b;

    return (left > right) - (left < right);
}

static enum result apply_checkpoint(struct command_context *call,
                                    struct checkpoint *checkpoint)
{
    uint32_t *order = checkpoint->order;
    struct usage_mark mark;
    enum result result = usage_mark_get(call->txn, &mark);

    if (result != GW_OK || !note_writer(&mark, checkpoint))
        return result;
    mark.wall_ms = call->header->wall_ms;
    for (uint32_t i = 0; i < checkpoint->count; i++)
        order[i] = usage_page_of(checkpoint->items[i].key) << 16 | i;
    qsort(order, checkpoint->count, sizeof *order, compare_numbers);
    for (uint32_t first = 0, end = 0; result == GW_OK && end < checkpoint->count;
         first = end) {
        while (end < checkpoint->count && order[end] >> 16 == order[first] >> 16)
            end++;
        result = update_page(call, &mark, order[first] >> 16, checkpoint, &order[first],
                             end - first);
    }
    for (unsigned i = 0; result == GW_OK && i < SWEPT_PAGES; i++) {
        result = update_page(call, &mark, mark.swept, checkpoint, NULL, 0);
        mark.swept = (mark.swept + 1) % USAGE_PAGES;
    }
    return result == GW_OK ? put_mark(call, &mark) : result;
}

enum result usage_apply(struct command_context *call)
{
    struct checkpoint *checkpoint = malloc(sizeof *checkpoint);

    if (checkpoint == NULL)
        return GW_NO_MEMORY;
    enum result result = decode(call, checkpoint) ? apply_checkpoint(call, checkpoint)
                                                  : command_malformed(call);
    free(checkpoint);
    return result;
}
