/* Fuzzes what is read for rate limits and quotas: checkpoint pages, usage items, the file
 * of a clean stop, requests for tokens, and time zone files. The first byte chooses. */
#include "model/formats/time_zone.h"
#include "resilience/quota/token_message.h"
#include "resilience/quota/usage_backlog.h"
#include "resilience/quota/usage_page.h"
#include "tests/fuzz/fuzz.h"

#define WALL_MS UINT64_C(1800000000000)

static void read_items(struct slice bytes)
{
    static struct usage_item items[USAGE_ITEMS];
    struct usage_page page = {0};
    struct buffer out;
    struct unpack_reader in;
    uint32_t count;

    unpack_reader_init(&in, bytes);
    if (!usage_items_read(&in, WALL_MS * NS_IN_MS, items, &count))
        return;
    for (uint32_t i = 0; i < count; i++)
        usage_page_add(&page, &items[i], 3, WALL_MS);
    buffer_init(&out, 0);
    usage_page_pack(&out, &page);
    CHECK(usage_page_unpack(buffer_slice(&out), &page));
    buffer_deinit(&out);
}

static void read_zone(struct slice bytes)
{
    struct arena arena;

    arena_init(&arena, 8192, 16u << 20);
    const struct time_zone *zone = time_zone_parse(&arena, bytes);
    CHECK(time_zone_day_end_ms(zone, WALL_MS) > WALL_MS);
    CHECK(time_zone_month_end_ms(zone, WALL_MS) > WALL_MS);
    arena_deinit(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct token_ask asks[TOKEN_ITEMS];
    struct usage_backlog backlog;
    struct token_grant grant;
    struct usage_page page;
    uint32_t count;

    if (size == 0)
        return 0;
    char *copy = exact_copy(data + 1, size - 1);
    const struct slice bytes = slice_of(copy, size - 1);
    if (data[0] == 'z') {
        read_zone(bytes);
    } else if (data[0] == 'i') {
        read_items(bytes);
    } else {
        usage_page_unpack(bytes, &page);
        token_asks_unpack(bytes, asks, &count);
        token_grants_unpack(bytes, &grant, 1);
        usage_backlog_init(&backlog);
        usage_backlog_load(&backlog, bytes, 1, 0,
                           (struct usage_time){UINT64_C(1) << 57, WALL_MS});
        usage_backlog_deinit(&backlog);
    }
    free(copy);
    return 0;
}
