/* Cache files in a temporary directory. */
#include "node/control/util/state_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static void assert_loads(uv_loop_t *loop, const char *directory, struct slice expected)
{
    struct state_file *file = state_file_open(loop, directory, "cache", 8);

    assert_true(slice_equal(state_file_content(file), expected));
    state_file_close(file);
}

static void the_last_content_survives_unless_the_file_is_damaged(void **state)
{
    char directory[] = "/tmp/gw-state-XXXXXX", path[64];
    uv_loop_t loop;
    (void)state;

    assert_non_null(mkdtemp(directory));
    snprintf(path, sizeof path, "%s/cache", directory);
    uv_loop_init(&loop);
    struct state_file *file = state_file_open(&loop, directory, "cache", 8);
    state_file_save(file, SLICE("one"));
    state_file_save(file, SLICE("two"));
    state_file_save(file, SLICE("above the limit"));
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_loads(&loop, directory, SLICE("two"));

    assert_int_equal(truncate(path, 19), 0);
    state_file_save(file, SLICE("two")); /* unchanged, so not written */
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_loads(&loop, directory, SLICE(""));

    state_file_save(file, SLICE("three"));
    state_file_close(file);
    assert_loads(&loop, directory, SLICE("three"));
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_int_equal(unlink(path), 0);
    assert_int_equal(rmdir(directory), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_last_content_survives_unless_the_file_is_damaged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
