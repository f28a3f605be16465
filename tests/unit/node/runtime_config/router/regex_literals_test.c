/* The literals of a regex: examples, then random regexes against PCRE2. */
#include "node/runtime_config/router/regex_literals.h"

#include "base/buffer.h"
#include "base/rng.h"
#include "node/runtime_config/router/pattern.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static void only_text_that_every_match_has_is_a_literal(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"^/api/v1/svc123/[0-9]+$", "^/api/v1/svc123/ "},
        {"^/api/v[0-9]+/svc123/", "^/api/v /svc123/ "},
        {"(?i)\\A/Admin\\.php", "^/admin.php "},
        {"/a\\x2Fb\\Q.*\\E$", "/a/b.* "},
        {"^/items?/(new|old)/x", "^/item / /x "},
        {"^/a{0,2}b", "^/ b "},
        {"^/[[:alpha:]]+/(?<id>\\d+)/b", "^/ / /b "},
        {"^/a/(b+)+/c", "^/a/ "},
        {"x?^/a", "/a "},
        {"(^|/b)/a", "/a "},
        {"^/a|/b", ""},
        {"(?m)^/a", ""},
        {"(?x)^/a b", ""},
        {"^/a(*ACCEPT)b", ""},
        {"^/a\\057b", ""},
    };
    struct regex_literals literals;

    for (size_t i = 0; i < COUNT(cases); i++) {
        struct buffer found;
        buffer_init(&found, 0);
        regex_literals_find(slice_from_string(cases[i][0]), &literals);
        for (size_t n = 0; n < literals.count; n++)
            buffer_printf(&found, "%s%.*s ", literals.items[n].is_at_start ? "^" : "",
                          (int)literals.items[n].size, literals.items[n].text);
        if (!slice_equal(buffer_slice(&found), slice_from_string(cases[i][1])))
            fail_msg("'%s' has '%.*s'", cases[i][0], SLICE_ARG(buffer_slice(&found)));
        buffer_deinit(&found);
    }
}

static struct slice random_text(struct rng *rng, const char *const *pieces, size_t count,
                                uint64_t pieces_max, char *out)
{
    size_t size = 0;

    for (uint64_t n = rng_between(rng, 1, pieces_max); n-- > 0;) {
        const struct slice piece = slice_from_string(pieces[rng_below(rng, count)]);
        memcpy(out + size, piece.data, piece.size);
        size += piece.size;
    }
    return slice_of(out, size);
}

static bool has_literal(struct slice subject, const struct regex_literal *literal)
{
    char folded[64];

    for (size_t i = 0; i < subject.size; i++)
        folded[i] = regex_literals_fold(subject.data[i]);
    const size_t at =
        slice_find(slice_of(folded, subject.size), slice_of(literal->text, literal->size));
    return literal->is_at_start ? at == 0 : at != SIZE_MAX;
}

static void every_subject_that_pcre2_matches_has_the_literals(void **state)
{
    (void)state;
    static const char *const syntax[] = {
        "a",       "a",           "a",       "b",       "b",      "A",    "1",    "^",
        "^",       "^a",          "$",       ".",       "?",      "*",    "+",    "{0}",
        "{1,2}",   "{,1}",        "{",       "}",       "|",      "(",    ")",    "(a)",
        "(?:a|b)", "(?i)",        "(?m)",    "(?x)",    "(?x: )", "(?#)", " ",    "#",
        "(?=a)",   "(?!b)",       "(?<=a)",  "[",       "]",      "[ab]", "[^a]", "[]a]",
        "[[:a]",   "[[:alpha:]]", ":]",      "[\\E]a]", "\\",     "\\Q",  "\\E",  "\\x61",
        "\\x",     "\\141",       "\\1",     "\\g1",    "\\N",    "\\d",  "\\b",  "\\A",
        "\\K",     "(*ACCEPT)",   "\xc3\xa9"};
    static const char *const characters[] = {"a", "a",  "a", "b", "b",    "A",
                                             "1", "\n", " ", "]", "\xc3", "\xc3\xa9"};
    struct regex_literals literals;
    char regex_text[128], subject_text[64];
    size_t checked = 0;
    struct error err;
    struct rng rng;

    rng_init(&rng, 3);
    for (int round = 0; round < 60000; round++) {
        const struct slice regex = random_text(&rng, syntax, COUNT(syntax), 5, regex_text);
        struct pattern *pattern;
        regex_literals_find(regex, &literals);
        if (literals.count == 0 || pattern_new(regex, &pattern, &err) != GW_OK)
            continue;
        for (int n = 0; n < 60; n++) {
            const struct slice subject =
                random_text(&rng, characters, COUNT(characters), 5, subject_text);
            if (pattern_match(pattern, subject, NULL) == PATTERN_NO_MATCH)
                continue;
            checked++;
            for (size_t i = 0; i < literals.count; i++)
                if (!has_literal(subject, &literals.items[i]))
                    fail_msg("'%.*s' matches '%.*s'", SLICE_ARG(regex), SLICE_ARG(subject));
        }
        pattern_free(pattern);
    }
    assert_true(checked > 10000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_text_that_every_match_has_is_a_literal),
        cmocka_unit_test(every_subject_that_pcre2_matches_has_the_literals),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
