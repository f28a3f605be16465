/* GW_ONLY=NAME runs that one test of a program of unit tests; `*` and `?` may stand in it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

__attribute__((constructor)) static void choose_tests(void)
{
    const char *only = getenv("GW_ONLY");

    if (only != NULL)
        cmocka_set_test_filter(only);
}
