/* Certificate chains: order and purpose. */
#include "pki/chain.h"

#include "base/time.h"
#include "pki/certificate.h"
#include "pki/key.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

static struct error err;
static struct buffer ca_pem, leaf_pem, key_pem;

static int setup(void **state)
{
    struct slice names[] = {SLICE("a.example.com"), SLICE("*.b.example.com")};
    struct certificate_names list = {names, 2};
    struct identity subject = {.kind = IDENTITY_NODE, .node_id = 1};
    EVP_PKEY *ca_key, *key;
    X509 *ca, *leaf;

    (void)state;
    memset(subject.cluster_id, 'a', 32);
    buffer_init(&ca_pem, 0), buffer_init(&leaf_pem, 0), buffer_init(&key_pem, 0);
    assert_int_equal(key_generate(&ca_key, &err), GW_OK);
    assert_int_equal(key_generate(&key, &err), GW_OK);
    assert_int_equal(
        certificate_make_ca(ca_key, subject.cluster_id, time_wall_ms(), &ca, &err), GW_OK);
    assert_int_equal(
        certificate_sign(ca, ca_key, key, &subject, &list, 0, time_wall_ms(), &leaf, &err),
        GW_OK);
    certificate_to_pem(ca, &ca_pem, &err);
    certificate_to_pem(leaf, &leaf_pem, &err);
    key_to_pem(key, &key_pem, &err);
    certificate_free(ca), certificate_free(leaf);
    key_free(ca_key), key_free(key);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    buffer_deinit(&ca_pem), buffer_deinit(&leaf_pem), buffer_deinit(&key_pem);
    return 0;
}

static enum result read_both(const struct buffer *one, const struct buffer *two,
                             struct chain *ret)
{
    struct buffer text;

    buffer_init(&text, 0);
    buffer_append_slice(&text, buffer_slice(one));
    buffer_append_slice(&text, buffer_slice(two));
    enum result result = chain_from_pem(buffer_slice(&text), ret, &err);
    buffer_deinit(&text);
    return result;
}

static void the_leaf_comes_first(void **state)
{
    struct chain chain;

    (void)state;
    assert_int_equal(read_both(&leaf_pem, &ca_pem, &chain), GW_OK);
    assert_int_equal(chain.count, 2);
    chain_deinit(&chain);
    assert_int_equal(read_both(&ca_pem, &leaf_pem, &chain), GW_INVALID);
    assert_non_null(strstr(err.text, "the leaf comes first"));
    assert_int_equal(read_both(&leaf_pem, &leaf_pem, &chain), GW_INVALID);
}

static void append_reformatted(struct buffer *out, const struct buffer *pem,
                               const char *const *format)
{
    struct slice rest = buffer_slice(pem), line;

    buffer_printf(out, "%s", format[0]);
    while (slice_next(&rest, '\n', &line))
        buffer_printf(out, "%s%.*s%s", format[1], SLICE_ARG(line),
                      rest.size > 0 ? format[2] : format[3]);
}

static void no_block_is_skipped_for_its_layout(void **state)
{
    /* Before the file, before each line, after each line, after the last line. */
    static const char *const formats[][4] = {
        {"\xef\xbb\xbf", "", "\r\n", "\r\n"}, {"", "", "\r", "\r"},   {"", "", "\n", ""},
        {"# note\n", "\t  ", " \n", "\n"},    {"", "", "\n\n", "\n"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++) {
        struct buffer text;
        struct chain chain;
        EVP_PKEY *key;
        buffer_init(&text, 0);
        append_reformatted(&text, &leaf_pem, formats[i]);
        append_reformatted(&text, &ca_pem, formats[i]);
        assert_int_equal(chain_from_pem(buffer_slice(&text), &chain, &err), GW_OK);
        assert_int_equal(chain.count, 2);
        assert_true(certificate_is_pem(buffer_slice(&text)));
        append_reformatted(&text, &key_pem, formats[i]);
        assert_int_equal(key_from_pem(buffer_slice(&text), &key, &err), GW_OK);
        key_free(key);
        chain_deinit(&chain);
        buffer_deinit(&text);
    }
}

static void what_is_no_certificate_is_refused(void **state)
{
    struct chain chain;

    (void)state;
    assert_int_equal(chain_from_pem(SLICE(""), &chain, &err), GW_MALFORMED);
    assert_int_equal(chain_from_pem(SLICE("hello"), &chain, &err), GW_MALFORMED);
    assert_int_equal(
        chain_from_pem(slice_sub(buffer_slice(&leaf_pem), 0, leaf_pem.size / 2), &chain,
                       &err),
        GW_MALFORMED);
    assert_int_equal(read_both(&leaf_pem, &key_pem, &chain), GW_INVALID);
    assert_non_null(strstr(err.text, "PRIVATE KEY"));
}

static void a_wildcard_is_for_one_label(void **state)
{
    struct chain chain;

    (void)state;
    assert_int_equal(chain_from_pem(buffer_slice(&leaf_pem), &chain, &err), GW_OK);
    assert_true(chain_covers(&chain, SLICE("A.example.com")));
    assert_true(chain_covers(&chain, SLICE("x.b.example.com")));
    assert_true(chain_covers(&chain, SLICE("*.b.example.com")));
    assert_false(chain_covers(&chain, SLICE("y.x.b.example.com")));
    assert_false(chain_covers(&chain, SLICE("b.example.com")));
    assert_false(chain_covers(&chain, SLICE("*.example.com")));
    chain_deinit(&chain);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_leaf_comes_first),
        cmocka_unit_test(no_block_is_skipped_for_its_layout),
        cmocka_unit_test(what_is_no_certificate_is_refused),
        cmocka_unit_test(a_wildcard_is_for_one_label),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
