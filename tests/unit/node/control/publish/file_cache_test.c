/* When the cache reads a file again, and when it forgets one. */
#include "node/control/publish/file_cache.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define MANY (FILE_CACHE_CHECKED_MAX + 1)

static struct file_cache cache;
static char directory[32];

static const char *path_of(unsigned number)
{
    static char path[64];

    snprintf(path, sizeof path, "%s/%u", directory, number);
    return path;
}

static void write_file(unsigned number, const char *content)
{
    FILE *file = fopen(path_of(number), "w");

    assert_non_null(file);
    assert_true(fputs(content, file) >= 0);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(chmod(path_of(number), 0644), 0);
}

static int set_up(void **state)
{
    (void)state;
    strcpy(directory, "/tmp/file_cache.XXXXXX");
    assert_non_null(mkdtemp(directory));
    assert_int_equal(chmod(directory, 0755), 0);
    for (unsigned i = 0; i < MANY; i++)
        write_file(i, "old");
    file_cache_init(&cache);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    file_cache_deinit(&cache);
    for (unsigned i = 0; i < MANY; i++)
        unlink(path_of(i));
    return rmdir(directory);
}

/* Reads the first `count` files as a compile does. Returns how many have `content`. */
static unsigned compile(unsigned count, struct slice content)
{
    unsigned matches = 0;

    file_cache_begin(&cache, &(struct secret_keys){0});
    for (unsigned i = 0; i < count; i++) {
        struct error err = ERROR_NONE;
        struct slice found;
        matches += cache.hooks.read(cache.hooks.owner, slice_from_string(path_of(i)),
                                    &found, &err) == GW_OK &&
                   slice_equal(found, content);
    }
    return matches;
}

static void one_of_few_files_is_read_again_by_the_next_compile(void **state)
{
    (void)state;
    assert_int_equal(compile(FILE_CACHE_CHECKED_MAX, SLICE("old")), FILE_CACHE_CHECKED_MAX);
    write_file(3, "changed");
    assert_int_equal(compile(FILE_CACHE_CHECKED_MAX, SLICE("changed")), 1);
    assert_false(file_cache_is_stale(&cache));
}

static void one_of_many_files_is_read_again_after_the_periodic_check(void **state)
{
    (void)state;
    assert_int_equal(compile(MANY, SLICE("old")), MANY);
    assert_false(file_cache_is_stale(&cache));
    write_file(3, "changed");
    write_file(7, "changed");
    assert_int_equal(compile(MANY, SLICE("old")), MANY);
    assert_true(file_cache_is_stale(&cache));
    assert_int_equal(compile(MANY, SLICE("changed")), 2);
    assert_false(file_cache_is_stale(&cache));
}

static void one_of_many_files_is_not_served_once_it_is_private(void **state)
{
    (void)state;
    assert_int_equal(compile(MANY, SLICE("old")), MANY);
    assert_int_equal(chmod(path_of(3), 0600), 0);
    assert_true(file_cache_is_stale(&cache));
    assert_int_equal(compile(MANY, SLICE("old")), MANY - 1);
}

static void a_deleted_file_keeps_its_content_while_it_is_in_use(void **state)
{
    (void)state;
    assert_int_equal(compile(1, SLICE("old")), 1);
    assert_int_equal(unlink(path_of(0)), 0);
    assert_int_equal(compile(1, SLICE("old")), 1);
    assert_int_equal(compile(0, SLICE("old")), 0);
    assert_int_equal(compile(1, SLICE("old")), 0);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(one_of_few_files_is_read_again_by_the_next_compile),
        TEST(one_of_many_files_is_read_again_after_the_periodic_check),
        TEST(one_of_many_files_is_not_served_once_it_is_private),
        TEST(a_deleted_file_keeps_its_content_while_it_is_in_use),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
