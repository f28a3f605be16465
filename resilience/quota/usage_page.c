/* A page is small enough to be searched in order and rewritten as a whole. */
#include "resilience/quota/usage_page.h"

#define ROW_FIELDS  8u
#define TIME_MAX_NS (UINT64_MAX / 2)
/* A reservation's tokens may be used this much later: the largest Cluster.quotas.grant,
 * plus 5 %. */
#define RESERVATION_GRACE_MS 630000u

void usage_page_pack(struct buffer *out, const struct usage_page *page)
{
    pack_array(out, page->count);
    for (uint32_t i = 0; i < page->count; i++) {
        const struct usage_row *row = &page->rows[i];
        pack_array(out, ROW_FIELDS);
        pack_u64(out, row->key);
        pack_u64(out, row->domain);
        pack_u64(out, row->type);
        pack_u64(out, row->bucket.due_ns);
        pack_u64(out, row->bucket.interval_ns);
        pack_u64(out, row->bucket.burst);
        pack_u64(out, row->bucket.start_ns);
        pack_u64(out, row->bucket.touched_ns);
    }
}

static bool read_row(struct unpack_reader *in, struct usage_row *row)
{
    struct bucket *bucket = &row->bucket;
    uint64_t type;

    if (!unpack_open_array(in, ROW_FIELDS) || !unpack_read_u64(in, &row->key) ||
        !unpack_read_u64(in, &row->domain) || !unpack_read_u64(in, &type) ||
        !unpack_read_u64(in, &bucket->due_ns) ||
        !unpack_read_u64(in, &bucket->interval_ns) ||
        !unpack_read_u64(in, &bucket->burst) || !unpack_read_u64(in, &bucket->start_ns) ||
        !unpack_read_u64(in, &bucket->touched_ns) || type > USAGE_CALENDAR)
        return false;
    row->type = (enum usage_type)type;
    return usage_rule_is_valid(bucket->interval_ns, bucket->burst);
}

bool usage_page_unpack(struct slice bytes, struct usage_page *ret_page)
{
    struct unpack_reader in;
    size_t count;

    unpack_reader_init(&in, bytes);
    if (!unpack_read_array(&in, &count) || count > USAGE_PAGE_ROWS)
        return false;
    for (ret_page->count = 0; ret_page->count < count; ret_page->count++) {
        if (!read_row(&in, &ret_page->rows[ret_page->count]))
            return false;
    }
    return in.rest.size == 0;
}

static bool is_expired(const struct usage_row *row, uint64_t wall_ms)
{
    if (row->type == USAGE_CALENDAR)
        return row->bucket.interval_ns <= wall_ms;
    return row->bucket.due_ns / NS_IN_MS +
               (row->type == USAGE_RESERVATION ? RESERVATION_GRACE_MS : 0) <
           wall_ms;
}

bool usage_page_expire(struct usage_page *page, uint64_t wall_ms)
{
    const uint32_t before = page->count;

    page->count = 0;
    for (uint32_t i = 0; i < before; i++) {
        if (!is_expired(&page->rows[i], wall_ms))
            page->rows[page->count++] = page->rows[i];
    }
    return page->count != before;
}

/* False: the item belongs to no current period. */
static bool add_to_row(struct usage_row *row, const struct usage_item *item, uint32_t nodes,
                       uint64_t wall_ms)
{
    const uint64_t now_ns = wall_ms * NS_IN_MS;
    struct bucket *bucket = &row->bucket;

    if (item->type == USAGE_CALENDAR) {
        if (!period_enter(bucket, item->interval_ns, item->burst, wall_ms))
            return false;
        if (bucket->due_ns < BUCKET_ROOM_MAX)
            bucket->due_ns += item->amount;
        return true;
    }
    if (bucket->touched_ns > now_ns) /* the previous leader's clock was ahead */
        bucket_shift(bucket, bucket->touched_ns, now_ns);
    if (item->type == USAGE_RATE) {
        bucket_convert(bucket, item->interval_ns, item->burst,
                       (struct bucket_change){bucket->touched_ns, now_ns});
        bucket_add(bucket, item->amount, item->at_ns, nodes, now_ns);
    } else if (bucket->interval_ns != item->interval_ns || bucket->burst != item->burst ||
               bucket->due_ns < item->at_ns + item->amount) {
        *bucket = (struct bucket){.due_ns = item->at_ns + item->amount,
                                  .interval_ns = item->interval_ns,
                                  .burst = item->burst,
                                  .touched_ns = item->at_ns};
    }
    return true;
}

/* The part of its burst that a client has used, in 1/65,536. */
static uint64_t used_part(const struct usage_row *row, uint64_t wall_ms)
{
    const struct bucket *bucket = &row->bucket;

    if (row->type == USAGE_CALENDAR)
        return bucket->due_ns;
    return (
        uint64_t)(((unsigned __int128)bucket_level_ns(bucket, wall_ms * NS_IN_MS) << 16) /
                  (bucket->burst * bucket->interval_ns));
}

static bool is_less(const struct usage_row *a, const struct usage_row *b, uint64_t wall_ms)
{
    return a->type != b->type ? a->type < b->type
                              : used_part(a, wall_ms) < used_part(b, wall_ms);
}

bool usage_page_add(struct usage_page *page, const struct usage_item *item, uint32_t nodes,
                    uint64_t wall_ms)
{
    struct usage_row added = {.key = item->key, .domain = item->domain, .type = item->type};

    if (wall_ms > TIME_MAX_NS / NS_IN_MS / 2)
        return true; /* the time is out of range */
    for (uint32_t i = 0; i < page->count; i++) {
        struct usage_row *row = &page->rows[i];
        if (row->key == item->key && row->domain == item->domain &&
            row->type == item->type) {
            add_to_row(row, item, nodes, wall_ms);
            return true;
        }
    }
    if (!add_to_row(&added, item, nodes, wall_ms) || is_expired(&added, wall_ms))
        return true;
    if (page->count < USAGE_PAGE_ROWS) {
        page->rows[page->count++] = added;
        return true;
    }
    struct usage_row *least = &page->rows[0];
    for (uint32_t i = 1; i < page->count; i++) {
        if (is_less(&page->rows[i], least, wall_ms))
            least = &page->rows[i];
    }
    if (is_less(least, &added, wall_ms))
        *least = added;
    return false;
}

struct bucket usage_row_bucket(const struct usage_row *row, struct usage_time time)
{
    struct bucket bucket = row->bucket;
    const uint64_t wall_ns = time.wall_ms * NS_IN_MS;

    if (row->type != USAGE_CALENDAR)
        bucket_shift(&bucket, wall_ns > bucket.touched_ns ? wall_ns : bucket.touched_ns,
                     time.now_ns);
    return bucket;
}
