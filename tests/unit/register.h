/* Lets all test files of a folder share one program. The build includes this header before
 * each *_test.c: it renames that file's main() and registers it under the file's name.
 * It includes no other header, so it does not change what a test sees. */
#ifndef GW_TESTS_UNIT_REGISTER_H
#define GW_TESTS_UNIT_REGISTER_H

struct unit_file {
    const char *path; /* of the source file */
    int (*run)(void);
    struct unit_file *next;
};

/* Borrows `file` for the life of the process. */
void unit_register(struct unit_file *file);

#ifndef UNIT_RUNNER
#define main unit_file_main
static int main(void);

__attribute__((constructor)) static void unit_register_this_file(void)
{
    static struct unit_file this_file = {.path = __BASE_FILE__, .run = main};

    unit_register(&this_file);
}
#endif

#endif
