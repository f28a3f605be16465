/* The pages of docs/reference/resources are generated from the schema tables. This test
 * fails if one is out of date, and writes them if GW_WRITE_REFERENCE is set. */
#include "model/catalog/reference.h"
#include "tests/unit/model/fixture.h"

#include <glob.h>

#define PAGES GW_SOURCE "docs/reference/resources/"

/* Frees `page`. */
static void check_page(const char *name, struct buffer *page)
{
    char path[4096];

    snprintf(path, sizeof path, PAGES "%s.md", name);
    if (getenv("GW_WRITE_REFERENCE") != NULL) {
        FILE *file = fopen(path, "wb");
        assert_non_null(file);
        assert_int_equal(fwrite(page->data, 1, page->size, file), page->size);
        fclose(file);
    }
    char *text = read_whole(path);
    const bool is_current =
        text != NULL && slice_equal(slice_from_string(text), buffer_slice(page));
    if (!is_current)
        fprintf(stderr, "%s is out of date: run this test with GW_WRITE_REFERENCE=1\n",
                path);
    free(text);
    buffer_deinit(page);
    assert_true(is_current);
}

static void the_reference_is_what_the_tables_say(void **state)
{
    (void)state;
    struct buffer page;
    glob_t pages;

    for (enum kind kind = 0; kind < KIND_COUNT; kind++) {
        assert_non_null(kind_schema(kind)->help);
        buffer_init(&page, 0);
        reference_write_kind(kind, &page);
        check_page(kind_key(kind), &page);
    }
    buffer_init(&page, 0);
    reference_write_index(&page);
    check_page("README", &page);
    assert_int_equal(glob(PAGES "*.md", 0, NULL, &pages), 0);
    assert_int_equal(pages.gl_pathc, KIND_COUNT + 1);
    globfree(&pages);
}

static bool has_secret_field(const struct schema *schema)
{
    for (const struct field *field = schema->fields; field->name != NULL; field++)
        if (field->type == FIELD_SECRET || field->takes_secrets ||
            (field->schema != NULL && has_secret_field(field->schema)))
            return true;
    return false;
}

static void a_kind_with_a_secret_field_declares_it(void **state)
{
    (void)state;
    for (enum kind kind = 0; kind < KIND_COUNT; kind++)
        assert_true(kind_has_secrets(kind) || !has_secret_field(kind_schema(kind)));
}

static void check_table(const struct schema *schema)
{
    uint64_t seen = 0;
    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        assert_in_range(field->number, 1, 63);
        assert_false(seen >> field->number & 1);
        seen |= (uint64_t)1 << field->number;
        if (field->type == FIELD_CHOICE)
            assert_non_null(field->values);
        if (field->schema != NULL) {
            assert_int_equal(field->item_size, field->schema->size);
            check_table(field->schema);
        } else if (field->type != FIELD_RESERVED && field->help == NULL) {
            fprintf(stderr, "%s.%s has no help\n", schema->name, field->name);
            assert_non_null(field->help);
        }
    }
    void *object = calloc(1, schema->size);
    schema_defaults(schema, object); /* aborts on a bad default */
    free(object);
}

static void every_table_has_numbers_once_and_help(void **state)
{
    (void)state;
    for (int kind = 0; kind < KIND_COUNT; kind++)
        check_table(kind_schema((enum kind)kind));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_reference_is_what_the_tables_say),
        cmocka_unit_test(a_kind_with_a_secret_field_declares_it),
        cmocka_unit_test(every_table_has_numbers_once_and_help),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
