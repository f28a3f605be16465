/* Which files a resource may make a node read, and which it may serve. */
#include "base/node_file.h"

#include "base/path_denylist.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static char dir[] = "/tmp/gw-node-file.XXXXXX";
static struct error err;

static int set_up(void **state)
{
    static const char *const own[] = {"data", NULL};

    (void)state;
    path_denylist_set(own);
    return mkdtemp(dir) == NULL || chdir(dir) != 0 ||
           system(
               "umask 022 && chmod 755 . && mkdir -p www www2 closed/open search data && "
               "touch www/page www2/page closed/token closed/open/token search/page "
               "data/ca www/key && mkfifo www/pipe && chmod 600 www/key && "
               "chmod 750 closed && chmod 711 search && ln -s ../closed/token www/link && "
               "ln -s ../closed/open www/door && ln -s page www/current && "
               "ln -s /dev/null www/null && ln -s ../www2/page www/out && "
               "ln -s www site") != 0;
}

static int tear_down(void **state)
{
    char command[64];

    (void)state;
    snprintf(command, sizeof command, "rm -rf '%s'", dir);
    return system(command);
}

static void expect(const char *path, enum node_file_use use, enum result wanted,
                   const char *cause)
{
    err = ERROR_NONE;
    const enum result result = node_file_check(path, use, &err);
    if (result != wanted || strstr(err.text, cause) == NULL)
        fail_msg("%s: %s: %s", path, result_name(result), err.text);
}

static void a_public_file_is_served(void **state)
{
    (void)state;
    expect("www/page", NODE_FILE_SERVED, GW_OK, "");
    expect("www/current", NODE_FILE_SERVED, GW_OK, "");
    expect("site/page", NODE_FILE_SERVED, GW_OK, "");
    expect("search/page", NODE_FILE_SERVED, GW_OK, "");
    expect("www/later", NODE_FILE_SERVED, GW_NOT_FOUND, "No such file");
    expect("later/page", NODE_FILE_SERVED, GW_NOT_FOUND, "No such file");
}

static void a_closed_directory_hides_everything_below_it(void **state)
{
    static const char *const paths[] = {
        "closed/token",        "closed/open/token", "www/link",       "www/door/token",
        "www/../closed/token", "closed/missing",    "closed/no/such", NULL};

    (void)state;
    for (size_t i = 0; paths[i] != NULL; i++)
        expect(paths[i], NODE_FILE_SERVED, GW_FORBIDDEN, "/closed/' is closed");
    expect("closed/token", NODE_FILE_PRIVATE, GW_OK, "");
}

static void only_regular_public_files_are_served(void **state)
{
    (void)state;
    expect("www/key", NODE_FILE_SERVED, GW_FORBIDDEN, "chmod o+r");
    expect("www/key", NODE_FILE_PRIVATE, GW_OK, "");
    expect("www/pipe", NODE_FILE_SERVED, GW_FORBIDDEN, "not a regular file");
    expect("www/pipe", NODE_FILE_PRIVATE, GW_IO, "not a regular file");
    expect("www", NODE_FILE_SERVED, GW_FORBIDDEN, "not a regular file");
    expect("data/ca", NODE_FILE_SERVED, GW_FORBIDDEN, "reserved for the node");
    expect("www/null", NODE_FILE_SERVED, GW_FORBIDDEN, "never served");
    expect("/proc/self/status", NODE_FILE_SERVED, GW_FORBIDDEN, "never served");
    expect("/sys/no-such-file", NODE_FILE_SERVED, GW_FORBIDDEN, "never served");
}

static void the_settings_limit_every_use_to_directories(void **state)
{
    static char site[64];
    static struct slice listed;

    (void)state;
    snprintf(site, sizeof site, "%s/site/", dir);
    listed = slice_from_string(site);
    node_file_limit(&listed, 1);
    expect("www/page", NODE_FILE_SERVED, GW_OK, "");
    expect("www/key", NODE_FILE_PRIVATE, GW_OK, "");
    expect("www2/page", NODE_FILE_SERVED, GW_FORBIDDEN, "nodeFiles.directories");
    expect("www/out", NODE_FILE_PRIVATE, GW_FORBIDDEN, "nodeFiles.directories");
    expect("www/../www2/page", NODE_FILE_PRIVATE, GW_FORBIDDEN, "nodeFiles.directories");
    node_file_limit(NULL, 0);
    expect("www/page", NODE_FILE_PRIVATE, GW_FORBIDDEN, "nodeFiles.directories");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_public_file_is_served),
        cmocka_unit_test(a_closed_directory_hides_everything_below_it),
        cmocka_unit_test(only_regular_public_files_are_served),
        cmocka_unit_test(
            the_settings_limit_every_use_to_directories), /* sets it for good */
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
