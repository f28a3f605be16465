#include "tests/unit/model/fixture.h"

static struct arena arena;
static struct diagnostics diagnostics;

static int setup(void **state)
{
    (void)state;
    arena_init(&arena, 0, 0);
    diagnostics_init(&diagnostics);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    diagnostics_deinit(&diagnostics);
    arena_deinit(&arena);
    return 0;
}

static struct value *read_text(const char *text)
{
    return yaml_read(&arena, SLICE("t.yaml"), slice_from_string(text), &diagnostics);
}

static void a_document_becomes_a_tree_with_positions(void **state)
{
    (void)state;
    struct value *roots = read_text("a: 1\nb:\n  - x\n  - {c: \"y\"}\n---\nz: ~\n");
    assert_non_null(roots);
    assert_int_equal(roots->count, 2);
    struct value *b = value_get(roots->first, "b");
    assert_int_equal(b->type, VALUE_LIST);
    assert_int_equal(b->key_line, 2);
    const struct value *c = value_at(roots->first, SLICE("b[1].c"));
    assert_true(slice_equal(c->text, SLICE("y")));
    assert_true(c->quoted);
    assert_int_equal(c->line, 4);
    assert_int_equal(c->column, 9);
    assert_int_equal(c->key_column, 6);
    assert_int_equal(value_get(roots->last, "z")->type, VALUE_NULL);
}

static void a_double_key_is_an_error_with_its_place(void **state)
{
    (void)state;
    assert_null(read_text("a: 1\nb: 2\na: 3\n"));
    assert_int_equal(diagnostics.items[0].line, 3);
    assert_int_equal(diagnostics.items[0].column, 1);
    assert_true(has_problem(&diagnostics, "duplicate_key", "key 'a'"));
}

static void depth_of_64_is_let_through_and_65_is_not(void **state)
{
    (void)state;
    char text[200] = "";
    memset(text, '[', 64);
    memset(text + 64, ']', 64);
    assert_non_null(read_text(text));
    memset(text, '[', 65);
    memset(text + 65, ']', 65);
    assert_null(read_text(text));
}

static void an_alias_inside_its_anchor_is_refused(void **state)
{
    (void)state;
    assert_null(read_text("a: &a [1, *a]\n"));
    assert_true(has_problem(&diagnostics, "alias_of_itself", ""));
}

static void a_small_alias_is_a_copy(void **state)
{
    (void)state;
    struct value *roots = read_text("a: &a {x: 1}\nb: *a\n");
    assert_non_null(roots);
    assert_true(slice_equal(value_at(roots->first, SLICE("b.x"))->text, SLICE("1")));
}

static void assert_reads_as(struct slice text, const char *json)
{
    const struct value *documents = yaml_read(&arena, SLICE("t"), text, &diagnostics);
    struct buffer out;
    struct json_writer writer;

    print_diagnostics(&diagnostics);
    assert_non_null(documents);
    buffer_init(&out, 0);
    json_writer_init(&writer, &out, false);
    value_emit(&writer, documents->last);
    buffer_append_byte(&out, '\0');
    assert_string_equal(out.data, json);
    buffer_deinit(&out);
}

static void own_keys_override_merged_ones_and_earlier_merges_later_ones(void **state)
{
    (void)state;
    assert_reads_as(
        SLICE("- &a {x: 1, y: 1}\n- &b {<<: *a, y: 2, z: 2}\n"
              "- {x: 3, <<: [*b, *a]}\n- {'<<': 1}\n"),
        "[{\"x\":1,\"y\":1},{\"y\":2,\"z\":2,\"x\":1},{\"x\":3,\"y\":2,\"z\":2},"
        "{\"<<\":1}]");
    assert_reads_as(SLICE("- {<<: &a {x: 1, y: 1}, x: 2}\n- *a\n"),
                    "[{\"x\":2,\"y\":1},{\"x\":1,\"y\":1}]");
}

static void aliases_and_merges_cannot_expand_without_bound(void **state)
{
    struct buffer text;

    (void)state;
    buffer_init(&text, 0);
    buffer_printf(&text, "- &a0 {x: 1}\n");
    for (int i = 0; i < 30; i++)
        buffer_printf(&text, "- &a%d {a: {<<: *a%d}, b: {<<: *a%d}}\n", i + 1, i, i);
    assert_null(yaml_read(&arena, SLICE("t"), buffer_slice(&text), &diagnostics));
    assert_true(has_problem(&diagnostics, "too_many_aliases", "nodes"));
    buffer_reset(&text);
    buffer_printf(&text, "- &a %0*d\n", 1 << 20, 1);
    for (int i = 0; i < 65; i++)
        buffer_printf(&text, "- *a\n");
    assert_null(yaml_read(&arena, SLICE("t"), buffer_slice(&text), &diagnostics));
    assert_true(has_problem(&diagnostics, "too_many_aliases", "64 MiB"));
    buffer_deinit(&text);
}

/* Whether a file of `file_bytes` is read whose aliases expand to exactly `nodes` nodes. */
static bool reads_alias_nodes(size_t file_bytes, size_t nodes)
{
    struct buffer text;

    buffer_init(&text, 0);
    buffer_printf(&text, "- &one x\n- &hundred [x");
    for (int i = 0; i < 98; i++)
        buffer_printf(&text, ",x");
    buffer_printf(&text, "]\n");
    for (size_t i = 0; i < nodes / 100; i++)
        buffer_printf(&text, "- *hundred\n");
    for (size_t i = 0; i < nodes % 100; i++)
        buffer_printf(&text, "- *one\n");
    assert_true(text.size <= file_bytes);
    while (text.size < file_bytes)
        buffer_append_byte(&text, '#');
    teardown(NULL);
    setup(NULL);
    const bool is_read =
        yaml_read(&arena, SLICE("t"), buffer_slice(&text), &diagnostics) != NULL;
    buffer_deinit(&text);
    return is_read;
}

static void aliases_expand_to_exactly_the_limit_on_nodes(void **state)
{
    (void)state;
    assert_true(reads_alias_nodes(5000, 30000));
    assert_false(reads_alias_nodes(5000, 30001));
    assert_true(has_problem(&diagnostics, "too_many_aliases", "30000 nodes"));
    assert_true(reads_alias_nodes(600000, 2000000));
    assert_false(reads_alias_nodes(600000, 2000001));
    assert_true(has_problem(&diagnostics, "too_many_aliases", "2000000 nodes"));
}

static void aliases_expand_to_exactly_the_limit_on_text(void **state)
{
    struct buffer text;

    (void)state;
    buffer_init(&text, 0);
    buffer_printf(&text, "- &byte x\n- &mebibyte %0*d\n", 1 << 20, 1);
    for (int i = 0; i < 64; i++)
        buffer_printf(&text, "- *mebibyte\n");
    assert_non_null(yaml_read(&arena, SLICE("t"), buffer_slice(&text), &diagnostics));
    buffer_printf(&text, "- *byte\n");
    assert_null(yaml_read(&arena, SLICE("t"), buffer_slice(&text), &diagnostics));
    assert_true(has_problem(&diagnostics, "too_many_aliases", "64 MiB"));
    buffer_deinit(&text);
}

static void a_long_file_may_merge_into_every_item(void **state)
{
    struct buffer text;

    (void)state;
    buffer_init(&text, 0);
    buffer_printf(&text, "- &a {a: 1, b: 1, c: 1, d: 1}\n");
    for (int i = 0; i < 5000; i++)
        buffer_printf(&text, "- {<<: *a, name: item}\n");
    assert_non_null(yaml_read(&arena, SLICE("t"), buffer_slice(&text), &diagnostics));
    buffer_deinit(&text);
}

static void standard_tags_are_accepted(void **state)
{
    (void)state;
    assert_reads_as(SLICE("!!seq [!!str null, !!int 1]"), "[\"null\",1]");
}

static void a_file_may_hold_any_valid_json(void **state)
{
    (void)state;
    assert_reads_as(
        SLICE("\t{\"a\"\n:\t\"\\ud83d\\udea7\\/\\u0000\x7f\xc2\x85\",\"\":1.10e0}"),
        "{\"a\":\"🚧/\\u0000\x7f\xc2\x85\",\"\":\"1.10e0\"}");
    assert_reads_as(SLICE("{\"a\":1}{\"a\":2}\n---\n// note\n{\"a\":[3,],/**/}"),
                    "{\"a\":[3]}");
    const struct slice long_key = arena_printf(&arena, "{\"%02000d\":1}", 1);
    assert_reads_as(long_key, arena_string(&arena, long_key));
    const struct value *b =
        value_get(read_text("{\"ü\": 1,\r\n \"b\": \"x\"}")->first, "b");
    assert_int_equal(b->line, 2);
    assert_int_equal(b->column, 7);
}

static void files_and_request_bodies_may_have_any_encoding(void **state)
{
    struct error err;

    (void)state;
    assert_reads_as(SLICE("x\0:\0 \0|\0\r\0 \0y\0\r\0"), "{\"x\":\"y\\n\"}");
    assert_reads_as(SLICE("x: 1\n---\n\xef\xbb\xbfy: 2\n"), "{\"y\":2}");
    assert_non_null(json_read(&arena, SLICE("\xef\xbb\xbf{}"), &err));
    assert_non_null(json_read(&arena, SLICE("\xff\xfe{\0}\0"), &err));
}

static void json_goes_in_and_double_keys_do_not(void **state)
{
    (void)state;
    struct error err;
    struct value *value =
        json_read(&arena, SLICE("{\"a\": [1, true, null, \"x\"], \"b\": {}}"), &err);
    assert_non_null(value);
    assert_true(slice_equal(value_at(value, SLICE("a[1]"))->text, SLICE("true")));
    assert_null(json_read(&arena, SLICE("{\"a\": 1, \"a\": 2}"), &err));
    assert_int_equal(err.code, GW_MALFORMED);
    char deep[400] = "";
    memset(deep, '[', 200);
    assert_null(json_read(&arena, slice_from_string(deep), &err));
    assert_non_null(strstr(err.text, "64"));
}

static void a_merge_patch_sets_replaces_and_removes(void **state)
{
    (void)state;
    struct error err;
    struct value *target =
        json_read(&arena, SLICE("{\"a\":{\"b\":1,\"c\":2},\"d\":[1]}"), &err);
    struct value *patch = json_read(
        &arena, SLICE("{\"a\":{\"b\":null,\"e\":{\"f\":null,\"g\":3}},\"d\":4}"), &err);
    struct buffer out;
    struct json_writer writer;
    buffer_init(&out, 0);
    json_writer_init(&writer, &out, false);
    value_emit(&writer, value_merge(&arena, target, patch));
    buffer_append_byte(&out, '\0');
    assert_string_equal(out.data, "{\"a\":{\"c\":2,\"e\":{\"g\":3}},\"d\":4}");
    buffer_deinit(&out);
}

static const char *environment_get(void *context, const char *name)
{
    (void)context;
    return strcmp(name, "GW_A") == 0       ? "one"
           : strcmp(name, "GW_EMPTY") == 0 ? ""
           : strcmp(name, "HOME") == 0     ? "/home"
                                           : NULL;
}

static void variables_are_filled_in_and_others_stay(void **state)
{
    (void)state;
    const struct environment environment = {.get = environment_get};
    struct value *roots = read_text("a: \"${GW_A}:${GW_B:-two}\"\nb: ${region} $${GW_A}\n"
                                    "c: ${GW_EMPTY:-three}\n${GW_A}: 1\n");
    assert_true(environment_substitute(&environment, &arena, SLICE("t.yaml"), roots->first,
                                       &diagnostics));
    assert_true(slice_equal(value_text(roots->first, "a"), SLICE("one:two")));
    assert_true(slice_equal(value_text(roots->first, "b"), SLICE("${region} $${GW_A}")));
    assert_true(slice_equal(value_text(roots->first, "c"), SLICE("three")));
    assert_non_null(value_get(roots->first, "${GW_A}"));
}

static void an_unset_variable_is_an_error_with_its_column(void **state)
{
    (void)state;
    const struct environment environment = {.get = environment_get};
    struct value *roots = read_text("a: 1\nb: x${GW_NONE}\nc: ${HOME}\n");
    assert_false(environment_substitute(&environment, &arena, SLICE("t.yaml"), roots->first,
                                        &diagnostics));
    assert_int_equal(diagnostics.errors, 2);
    assert_int_equal(diagnostics.items[0].line, 2);
    assert_int_equal(diagnostics.items[0].column, 5);
    assert_true(has_problem(&diagnostics, "variable_unset", "GW_NONE"));
    assert_true(has_problem(&diagnostics, "variable_not_allowed", "HOME"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_document_becomes_a_tree_with_positions),
        TEST(a_double_key_is_an_error_with_its_place),
        TEST(depth_of_64_is_let_through_and_65_is_not),
        TEST(an_alias_inside_its_anchor_is_refused),
        TEST(a_small_alias_is_a_copy),
        TEST(own_keys_override_merged_ones_and_earlier_merges_later_ones),
        TEST(aliases_expand_to_exactly_the_limit_on_nodes),
        TEST(aliases_expand_to_exactly_the_limit_on_text),
        TEST(aliases_and_merges_cannot_expand_without_bound),
        TEST(a_long_file_may_merge_into_every_item),
        TEST(standard_tags_are_accepted),
        TEST(a_file_may_hold_any_valid_json),
        TEST(files_and_request_bodies_may_have_any_encoding),
        TEST(json_goes_in_and_double_keys_do_not),
        TEST(a_merge_patch_sets_replaces_and_removes),
        TEST(variables_are_filled_in_and_others_stay),
        TEST(an_unset_variable_is_an_error_with_its_column),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
