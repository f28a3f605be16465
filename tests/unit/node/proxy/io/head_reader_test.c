/* Blocks, heads in pieces, and lazy deadlines: no sockets, simulated time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/proxy/io/buffer_pool.h"
#include "node/proxy/io/deadline.h"
#include "node/proxy/io/head_reader.h"

#include <stdio.h>
#include <stdlib.h>

static void blocks_are_used_again(void **state)
{
    struct buffer_pool blocks;
    (void)state;
    buffer_pool_init(&blocks);
    struct block *first = block_take(&blocks, 1000);
    assert_int_equal(first->capacity, BLOCK_SMALL);
    block_give(&blocks, first);
    for (int i = 0; i < 100; i++) {
        struct block *block = block_take(&blocks, BLOCK_SMALL);
        assert_ptr_equal(block, first);
        block_give(&blocks, block);
    }
    assert_int_equal(blocks.allocated, 1);
    assert_int_equal(blocks.used_bytes, 0);
    assert_null(block_take(&blocks, BLOCK_HUGE + 1));
    buffer_pool_deinit(&blocks);
}

static void a_block_grows_to_its_limit_and_no_further(void **state)
{
    static char data[50000];
    struct buffer_pool blocks;
    struct block *block = NULL;
    (void)state;
    buffer_pool_init(&blocks);
    for (size_t i = 0; i < sizeof data; i++)
        data[i] = (char)i;
    assert_true(block_append(&blocks, &block, slice_of(data, 1000)));
    assert_true(block_append(&blocks, &block, slice_of(data + 1000, 49000)));
    assert_memory_equal(block->data, data, sizeof data);
    assert_true(block_append(&blocks, &block, slice_of(data, sizeof data)));
    assert_false(block_append(&blocks, &block, slice_of(data, sizeof data)));
    assert_int_equal(block->size, 2 * sizeof data);
    block_give(&blocks, block);
    assert_int_equal(blocks.used_bytes, 0);
    buffer_pool_deinit(&blocks);
}

static const struct head_reader_rules rules = {
    .limits = {.head_bytes = 8192, .target_bytes = 1024}, .header_count = 50};

static void a_head_cut_anywhere_is_the_same_head(void **state)
{
    static const char text[] = "GET /a/b?c HTTP/1.1\r\nHost: a.example\r\nX-One: "
                               "1\r\nX-Two: two words\r\n\r\nrest";
    struct buffer_pool blocks;
    struct head_reader_head *scratch = malloc(sizeof *scratch);
    (void)state;
    buffer_pool_init(&blocks);
    for (size_t cut = 0; cut <= sizeof text - 5; cut++) {
        struct head_reader head_reader = {NULL, NULL};
        const struct http_message *message;
        struct slice rest;
        enum h1_result result = H1_MORE;
        if (cut > 0 && cut < sizeof text - 5) {
            char *piece = malloc(cut); /* gone before the rest comes */
            memcpy(piece, text, cut);
            result = head_reader_feed(&head_reader, &blocks, scratch, &rules,
                                      slice_of(piece, cut), &message, &rest);
            free(piece);
            assert_int_equal(result, H1_MORE);
            memset(scratch, 0x5a, sizeof *scratch); /* others use it meanwhile */
        } else {
            cut = cut == 0 ? 0 : sizeof text - 5;
        }
        size_t from = cut == sizeof text - 5 ? 0 : cut;
        result = head_reader_feed(&head_reader, &blocks, scratch, &rules,
                                  slice_of(text + from, sizeof text - 1 - from), &message,
                                  &rest);
        assert_int_equal(result, H1_DONE);
        assert_int_equal(message->header_count, 3);
        assert_true(slice_equal(message->path, SLICE("/a/b")));
        assert_true(slice_equal(message->headers[2].value, SLICE("two words")));
        assert_true(slice_equal(rest, SLICE("rest")));
        head_reader_reset(&head_reader, &blocks);
    }
    assert_int_equal(blocks.used_bytes, 0);
    buffer_pool_deinit(&blocks);
    free(scratch);
}

static void a_head_that_drips_holds_little_while_it_is_short(void **state)
{
    static struct head_reader_head scratch;
    struct buffer_pool blocks;
    struct head_reader head_reader = {NULL, NULL};
    const struct http_message *message = NULL;
    struct slice rest;
    char text[6000];
    const size_t size = (size_t)snprintf(
        text, sizeof text, "GET /a HTTP/1.1\r\nHost: a\r\nX: %05000d\r\n\r\n", 0);
    (void)state;
    buffer_pool_init(&blocks);
    for (size_t at = 0; at < size; at++) {
        memset(&scratch, 0x5a, sizeof scratch);
        assert_int_equal(head_reader_feed(&head_reader, &blocks, &scratch, &rules,
                                          slice_of(text + at, 1), &message, &rest),
                         at + 1 < size ? H1_MORE : H1_DONE);
        assert_true(at >= BLOCK_TINY || blocks.used_bytes == BLOCK_TINY);
    }
    assert_true(slice_equal(message->path, SLICE("/a")));
    assert_int_equal(message->headers[1].value.size, 5000);
    head_reader_reset(&head_reader, &blocks);
    buffer_pool_deinit(&blocks);
}

static void a_head_over_the_limit_is_refused_also_in_pieces(void **state)
{
    struct buffer_pool blocks;
    struct head_reader head_reader = {NULL, NULL};
    struct head_reader_head *scratch = malloc(sizeof *scratch);
    const struct http_message *message;
    struct slice rest;
    enum h1_result result;
    (void)state;
    buffer_pool_init(&blocks);
    result = head_reader_feed(&head_reader, &blocks, scratch, &rules,
                              SLICE("GET / HTTP/1.1\r\nHost: a\r\nX: "), &message, &rest);
    for (int i = 0; i < 10000 && result == H1_MORE; i++)
        result = head_reader_feed(&head_reader, &blocks, scratch, &rules, SLICE("xxxxxxxx"),
                                  &message, &rest);
    assert_int_equal(result, H1_HEADER_TOO_LARGE);
    head_reader_reset(&head_reader, &blocks);
    assert_int_equal(blocks.used_bytes, 0);
    buffer_pool_deinit(&blocks);
    free(scratch);
}

static uint64_t passed_ms;

static void on_passed(struct deadline *deadline, uint64_t now_ms)
{
    (void)deadline;
    passed_ms = now_ms;
}

static void a_deadline_moved_later_fires_once_and_in_time(void **state)
{
    struct loop loop = {.uv = NULL}; /* not open: only its wheel is used */
    struct deadline deadline;
    (void)state;
    wheel_init(&loop.wheel, 0);
    deadline_init(&deadline, &loop, on_passed);
    passed_ms = 0;
    deadline_set(&deadline, 100);
    deadline_set(&deadline, 5000); /* the wheel still holds 100 */
    wheel_run(&loop.wheel, 4999);
    assert_int_equal(passed_ms, 0);
    wheel_run(&loop.wheel, 5000);
    assert_int_equal(passed_ms, 5000);
    deadline_set(&deadline, 9000);
    deadline_set(&deadline, 6000); /* sooner: the wheel is touched */
    wheel_run(&loop.wheel, 6000);
    assert_int_equal(passed_ms, 6000);
    passed_ms = 0;
    deadline_set(&deadline, 7000);
    deadline_set(&deadline, UINT64_MAX);
    wheel_run(&loop.wheel, 20000);
    assert_int_equal(passed_ms, 0);
    deadline_stop(&deadline);
    assert_int_equal(loop.wheel.count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(blocks_are_used_again),
        cmocka_unit_test(a_block_grows_to_its_limit_and_no_further),
        cmocka_unit_test(a_head_cut_anywhere_is_the_same_head),
        cmocka_unit_test(a_head_that_drips_holds_little_while_it_is_short),
        cmocka_unit_test(a_head_over_the_limit_is_refused_also_in_pieces),
        cmocka_unit_test(a_deadline_moved_later_fires_once_and_in_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
