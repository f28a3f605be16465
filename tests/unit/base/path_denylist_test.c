/* The node's own files are denied under every path that can name them. */
#include "base/path_denylist.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static char dir[] = "/tmp/gw-limits.XXXXXX";

static int set_up(void **state)
{
    static const char *const own[] = {"data", "gwd.yaml", "", NULL};

    (void)state;
    path_denylist_set(own);
    return mkdtemp(dir) == NULL || chdir(dir) != 0 ||
           system("mkdir -p data/store data2 && touch data/key data/store/log gwd.yaml "
                  "mounted page && ln -s data door && ln -s data/key soft && "
                  "ln data/key hard && ln -s ../mounted data/far && "
                  "ln -s data/new dangling && ln -s page current") != 0;
}

static int tear_down(void **state)
{
    char command[64];

    (void)state;
    snprintf(command, sizeof command, "rm -rf '%s'", dir);
    return system(command);
}

static enum result opening(const char *path)
{
    struct error err;
    int fd = -1;

    enum result result = path_denylist_open(path, O_RDONLY | O_CREAT, 0600, &fd, &err);
    if (result == GW_OK)
        close(fd);
    return result;
}

static void no_name_leads_to_what_is_the_node_s(void **state)
{
    static const char *const paths[] = {"data/key",
                                        "data/new",
                                        "data/store/log",
                                        "data2/../data/key",
                                        "door/key",
                                        "door/new",
                                        "soft",
                                        "hard",
                                        "mounted",
                                        "data/far",
                                        "gwd.yaml",
                                        "/proc/self/environ",
                                        "/proc/self/cwd/data/key",
                                        NULL};
    char by_number[32];

    (void)state;
    for (size_t i = 0; paths[i] != NULL; i++)
        if (opening(paths[i]) != GW_FORBIDDEN)
            fail_msg("%s", paths[i]);
    int fd = open("data/store/log", O_RDONLY);
    snprintf(by_number, sizeof by_number, "/proc/self/fd/%d", fd);
    assert_int_equal(opening(by_number), GW_FORBIDDEN);
    close(fd);
    assert_int_not_equal(opening("dangling"), GW_OK);
    assert_int_not_equal(access("data/new", F_OK), 0);
}

static void what_lies_beside_it_is_opened(void **state)
{
    (void)state;
    assert_int_equal(opening("page"), GW_OK);
    assert_int_equal(opening("current"), GW_OK);
    assert_int_equal(opening("data2/new"), GW_OK);
    assert_int_equal(opening("nowhere/new"), GW_NOT_FOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_name_leads_to_what_is_the_node_s),
        cmocka_unit_test(what_lies_beside_it_is_opened),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
