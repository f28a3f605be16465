/* The storage of slot keys. */
#include "node/health_state/key_pool.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SIZES (KEY_POOL_CLASSES * KEY_POOL_STEP + 20)

static struct slice key_of(size_t size)
{
    static char text[SIZES];

    return slice_of(memset(text, 'a' + (int)(size % 26), size), size);
}

static void keys_of_all_sizes_keep_their_text(void **state)
{
    struct key_pool pool = {0};
    char *copies[SIZES] = {0};
    (void)state;

    /* The first round copies all keys, and the others replace some. */
    for (size_t step = 1; step <= 3; step++) {
        for (size_t size = 0; size < SIZES; size += step)
            key_pool_free(&pool, copies[size], size);
        for (size_t size = 0; size < SIZES; size += step)
            copies[size] = key_pool_copy(&pool, key_of(size));
        for (size_t size = 0; size < SIZES; size++)
            assert_true(slice_equal(slice_from_string(copies[size]), key_of(size)));
    }
    for (size_t size = 0; size < SIZES; size++)
        key_pool_free(&pool, copies[size], size);
    key_pool_deinit(&pool);
}

static void a_freed_key_is_reused(void **state)
{
    struct key_pool pool = {0};
    char *first = key_pool_copy(&pool, key_of(20));
    (void)state;

    key_pool_free(&pool, first, 20);
    assert_ptr_equal(key_pool_copy(&pool, key_of(22)), first);
    key_pool_free(&pool, first, 22);
    key_pool_deinit(&pool);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_of_all_sizes_keep_their_text),
        cmocka_unit_test(a_freed_key_is_reused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
