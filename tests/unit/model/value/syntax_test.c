/* Syntax errors in YAML and JSON name their cause and the line of the mistake. */
#include "tests/unit/model/fixture.h"

#define NBSP "\xc2\xa0"

struct mistake {
    const char *text;
    uint32_t line;
    const char *cause;
};

static void check_files(const struct mistake *mistakes, size_t count)
{
    size_t wrong = 0;

    for (const struct mistake *m = mistakes; m < mistakes + count; m++) {
        struct diagnostics diagnostics;
        struct arena arena;
        arena_init(&arena, 0, 0);
        diagnostics_init(&diagnostics);
        if (yaml_read(&arena, SLICE("file"), slice_from_string(m->text), &diagnostics) !=
                NULL ||
            diagnostics.items[0].line != m->line ||
            slice_find(diagnostics.items[0].message, slice_from_string(m->cause)) ==
                SIZE_MAX) {
            print_message("expected '%s' on line %u of:\n%s\n", m->cause, m->line, m->text);
            print_diagnostics(&diagnostics);
            wrong++;
        }
        diagnostics_deinit(&diagnostics);
        arena_deinit(&arena);
    }
    assert_int_equal(wrong, 0);
}

#define CHECK_FILES(mistakes) check_files(mistakes, sizeof(mistakes) / sizeof *(mistakes))

static void an_unclosed_quote_or_bracket_is_reported_where_it_opens(void **state)
{
    static const struct mistake mistakes[] = {
        {"a: 1\nb: \"x\nc: 2\nd: 3\n", 2, "unclosed quote"},
        {"a: 1\nb: 'x\nc: 2\n---\nd: 3\n", 2, "unclosed quote"},
        {"a: \"x\nb: 2\nc: \"y\"\n", 1, "unclosed quote"},
        {"a: \"x\nb: 2\nc: \":8080\"\n", 1, "unclosed quote"},
        {"a: {b: \"x}\nc: 2\nd: {e: \"y\"}\n", 1, "unclosed quote"},
        {"a: 1\nb: [1, 2\nc: 3\nd: [4]\n", 2, "closing ']'"},
        {"a: {b: {c: 1}\nd:\n  - e\n", 1, "closing '}'"},
        {"a: &x {b: 1,\n\n", 1, "closing '}'"},
        {"a: {b: [1, 2}\n", 1, "closing ']'"},
        {"a: {b: 1}}\n", 1, "without an opening"},
        {"a: {\n  b: \"1\"\n  c: 2}\n", 3, "missing comma"},
        {"a: \"x\" y\n", 1, "after the closing quote"},
    };

    (void)state;
    CHECK_FILES(mistakes);
}

static void indentation_and_colons_are_told_apart(void **state)
{
    static const struct mistake mistakes[] = {
        {"a:\n\tb: 1\n", 2, "tab"},
        {"a:\n  b: 1\n\tc: 2\n", 3, "tab"},
        {"a:\n  b: 1\n  \tc: 2\n", 3, "tab"},
        {"a:\n  b: 1\n c: 2\n", 3, "bad indentation"},
        {"a:\n  b: 1\n\n   c: 2\n", 4, "bad indentation"},
        {"a:\n  - b: 1\n  c: 2\n", 3, "bad indentation"},
        {"a:\n  b:1\n  c: 2\n", 2, "space after ':'"},
        {"a: 1\nb:2\n\nc: 3\n", 2, "space after ':'"},
        {"a: 1\nb\nc: 3\n", 2, "missing ':'"},
        {"a:\n  - x\n  -y\nb: 1\n", 3, "space after '-'"},
        {"a: note: this\n", 1, "in quotes"},
        {"a: - x\n", 1, "new line"},
        {"a: 1\rb: 2\ra: 3\r", 3, "duplicate key 'a', first on line 1"},
        {"{a: 1}\n{a: 2}\n", 2, "line of '---'"},
        {"{a: 1}\n--\n{a: 2}\n", 2, "line of '---'"},
        {"a:\n  <<: {b: 1}\n  <<: {c: 1}\n", 3, "<<: [*a, *b]"},
        {"```yaml\na: 1\n```\n", 1, "code fence"},
        {"apiVersion: 1\napiVersion: 1\n", 2, "---"},
        {"a: 1\n<<<<<<< HEAD\nb: 1\n=======\nb: 2\n>>>>>>> x\n", 2, "conflict"},
    };

    (void)state;
    CHECK_FILES(mistakes);
}

static void a_value_that_needs_quotes_is_named(void **state)
{
    static const struct mistake mistakes[] = {
        {"a:\n  - *.example.com\n", 2, "'*' must be in quotes"},
        {"a: [x, *.example.com]\n", 1, "'*' must be in quotes"},
        {"a: 1\nb: *\n", 2, "'*' must be in quotes"},
        {"a: *b\n", 1, "unknown alias '*b'"},
        {"a: 1\nb: {bind: :8080}\n", 2, "':' must be in quotes"},
        {"a: [::1]:8080\n", 1, "IPv6"},
        {"a: [2001:db8::1]:8080\n", 1, "IPv6"},
        {"a: @x\n", 1, "'@' must be in quotes"},
        {"a: >x\n", 1, "'>' must be in quotes"},
        {"a: !x\n", 1, "'!' in quotes"},
        {"a: {b: ${GW_B}}\n", 1, "${...}"},
        {"a: {{ b }}\n", 1, "templates"},
        {"a: 1\nb: \"^/\\d+\"\n", 2, "backslash"},
        {"a: \"\\ud83d\\udea7\"\n", 1, "surrogate"},
        {"a: !!binary AA==\n", 1, "base64"},
        {"a: {<<: 1}\n", 1, "merge key"},
    };

    (void)state;
    CHECK_FILES(mistakes);
}

static void characters_from_word_processors_are_named(void **state)
{
    static const struct mistake mistakes[] = {
        {"a: 1\nb: “x”\n", 2, "smart"},
        {"a: 1\nb: [‘x’]\n", 2, "smart"},
        {"a: 1\nb: “x: y”\n", 2, "smart"},
        {"a:\n" NBSP NBSP "b: 1\n", 2, "non-breaking space"},
        {"a: 1\nb:" NBSP "2\nc: 3\n", 2, "non-breaking space"},
        {"a:\n  b:" NBSP "2\n  c: 3\n", 2, "non-breaking space"},
        {"a:\n  b:" NBSP "2\n", 2, "non-breaking space"},
        {"a: 1\nb: x" NBSP "\n", 2, "non-breaking space"},
        {"a: 1\nb: \xe2\x80\x8bx\n", 2, "invisible"},
        {"a: 1\n\n# caf\xe9\n", 3, "0xe9 is invalid in UTF-8"},
        {"a: 1\nb: \x1b\n", 2, "U+001B"},
    };

    (void)state;
    CHECK_FILES(mistakes);
}

static void a_json_file_is_explained_as_json(void **state)
{
    static const struct mistake mistakes[] = {
        {"{\n\t\"a\": \"x\"\n\t\"b\": 2\n}", 2, "missing comma"},
        {"{\n\"a\": \"x,\n\"b\": \"y\"\n}", 2, "unclosed quote"},
        {"{\n\"a\": [1,\n2\n}", 2, "unclosed bracket"},
        {"{\"a\": 1,\n\"a\": 2}", 2, "duplicate key"},
        {"{\"a\":\n\"\\ud83d\"}", 2, "surrogate"},
        {"{\"a\":\n\"C:\\dir\"}", 2, "backslash"},
        {"{\"a\": 1,\n\"b\": “x”}", 2, "smart"},
    };

    (void)state;
    CHECK_FILES(mistakes);
}

static void a_request_body_is_strict_json(void **state)
{
    static const char *const mistakes[][2] = {
        {"{\"a\": 1,\n}", "line 1, column 8: trailing comma"},
        {"[1,]", "trailing comma"},
        {"{'a': 1}", "single quotes"},
        {"{a: 1}", "a key in double quotes"},
        {"{\n// note\n}", "line 2, column 1: comment"},
        {"{\"a\": 01}", "expected a value"},
        {"{\"a\": 1.}", "expected a value"},
        {"{\"a\": \"\t\"}", "control character"},
        {"{\"a\": \"\xe9\"}", "invalid in UTF-8"},
        {"{\"a\": \"\\n\xe9\"}", "invalid in UTF-8"},
        {"{\"a\": \"\\", "unclosed quote"},
        {"{} {}", "the end of the input"},
        {"", "end of input"},
    };
    struct arena arena;
    struct error err;

    (void)state;
    arena_init(&arena, 0, 0);
    for (size_t i = 0; i < sizeof mistakes / sizeof *mistakes; i++) {
        assert_null(json_read(&arena, slice_from_string(mistakes[i][0]), &err));
        if (err.code != GW_MALFORMED || strstr(err.text, mistakes[i][1]) == NULL)
            fail_msg("%s: %s", mistakes[i][0], err.text);
    }
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_unclosed_quote_or_bracket_is_reported_where_it_opens),
        cmocka_unit_test(indentation_and_colons_are_told_apart),
        cmocka_unit_test(a_value_that_needs_quotes_is_named),
        cmocka_unit_test(characters_from_word_processors_are_named),
        cmocka_unit_test(a_json_file_is_explained_as_json),
        cmocka_unit_test(a_request_body_is_strict_json),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
