/* When a token with an unknown key id counts towards a ban. */
#include "node/policy/jwks_unknown_keys.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void a_key_is_absent_only_after_a_later_fetch_has_succeeded(void **state)
{
    struct jwks_unknown_keys demand = {0};
    (void)state;
    jwks_unknown_keys_begin_fetch(&demand);
    assert_false(jwks_unknown_keys_add(&demand, SLICE("new")));
    jwks_unknown_keys_end_fetch(&demand, false, true); /* it began too early to tell */
    assert_false(jwks_unknown_keys_add(&demand, SLICE("new")));
    jwks_unknown_keys_begin_fetch(&demand);
    jwks_unknown_keys_end_fetch(&demand, false, true);
    assert_true(jwks_unknown_keys_add(&demand, SLICE("new")));
    assert_false(jwks_unknown_keys_add(&demand, SLICE("newer")));
    jwks_unknown_keys_begin_fetch(&demand);
    jwks_unknown_keys_end_fetch(&demand, true, false);
    assert_false(jwks_unknown_keys_add(&demand, SLICE("new")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_is_absent_only_after_a_later_fetch_has_succeeded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
