/* The main() of every unit test program.
 *
 *   unit_FOLDER              runs every test file of the folder
 *   unit_FOLDER NAME_test    runs one file
 *
 * Each file runs in a process of its own, because tests change process-wide state such as
 * resource limits and signal handlers. GW_ONLY=PATTERN selects test cases by name; `*` and
 * `?` are wildcards. */
#define UNIT_RUNNER
#include "tests/unit/register.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

static struct unit_file *files;

void unit_register(struct unit_file *file)
{
    file->next = files;
    files = file;
}

static bool has_name(const struct unit_file *file, const char *name)
{
    const char *base = basename(file->path);
    size_t size = strlen(name);

    return strncmp(base, name, size) == 0 && strcmp(base + size, ".c") == 0;
}

static bool passes_in_child(const struct unit_file *file)
{
    int status;
    pid_t child = fork();

    if (child == 0)
        exit(file->run() != 0);
    return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

static int run_all(void)
{
    int status = 0;

    for (const struct unit_file *file = files; file != NULL; file = file->next) {
        if (!passes_in_child(file)) {
            fprintf(stderr, "FAILED: %s\n", file->path);
            status = 1;
        }
    }
    return status;
}

int main(int argc, char **argv)
{
    const char *only = getenv("GW_ONLY");

    if (only != NULL)
        cmocka_set_test_filter(only);
    if (argc == 1)
        return run_all();
    for (const struct unit_file *file = files; argc == 2 && file != NULL; file = file->next)
        if (has_name(file, argv[1]))
            return file->run() != 0;
    fprintf(stderr, "usage: %s [NAME_test], where NAME_test.c is one of:\n", argv[0]);
    for (const struct unit_file *file = files; file != NULL; file = file->next)
        fprintf(stderr, "  %s\n", basename(file->path));
    return 2;
}
