/* Generates the resource reference. tests/unit/model/schema/reference_test.c writes the
 * pages and checks that they are current. */
#include "model/catalog/reference.h"

#include "model/kinds/kind_type.h"
#include "model/schema/schema_internal.h"

#include <stdio.h>

#define GENERATED "<!-- Generated from the schema tables in model/kinds. Do not edit. -->\n"

/* Escapes '|', which would end a cell of the table. */
static void append_cell(struct buffer *out, struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '|')
            buffer_append_byte(out, '\\');
        buffer_append_byte(out, text.data[i]);
    }
}

static void document_rows(const struct schema *schema, struct buffer *out,
                          const char *prefix)
{
    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        if (field->type == FIELD_INLINE) {
            buffer_printf(out, "| `%s...` | | | Any field of a %s, written inline. |\n",
                          prefix, field->schema->name);
            continue;
        }
        char name[256];
        snprintf(name, sizeof name, "%s%s", prefix, field->name);
        buffer_printf(out, "| `%s`%s | ", name, field->required ? " (required)" : "");
        struct buffer type;
        buffer_init(&type, 0);
        field_type_print(field, &type);
        append_cell(out, buffer_slice(&type));
        buffer_deinit(&type);
        buffer_printf(out, " | ");
        if (field->initial != NULL)
            buffer_printf(out, "`%s`", field->initial);
        buffer_printf(out, " | ");
        if (field->help != NULL)
            append_cell(out, slice_from_string(field->help));
        field_bounds_print(field, out);
        buffer_printf(out, " |\n");
        if (field->schema == NULL)
            continue;
        char inner[280];
        snprintf(inner, sizeof inner, "%s%s.", name,
                 field->shape == FIELD_LIST ? "[]" : "");
        document_rows(field->schema, out, inner);
    }
}

void reference_write_index(struct buffer *out)
{
    buffer_printf(out, GENERATED
                  "# Resources\n\n"
                  "The configuration consists of resources. Each page lists the fields of "
                  "one kind's `spec`.\n"
                  "`gwctl schema KIND` prints the same text.\n"
                  "[File formats](../file-formats.md) explains how to write the values.\n\n"
                  "| Kind | Description |\n| --- | --- |\n");
    for (enum kind kind = 0; kind < KIND_COUNT; kind++)
        buffer_printf(out, "| [%s](%s.md) | %s |\n", kind_name(kind), kind_key(kind),
                      kind_schema(kind)->help);
}

void reference_write_kind(enum kind kind, struct buffer *out)
{
    const struct schema *schema = kind_schema(kind);

    buffer_printf(out,
                  GENERATED
                  "# %s\n\n%s\n\n"
                  "The table lists the fields of `spec`. See [File "
                  "formats](../file-formats.md) for the types,\n"
                  "and [Resources](README.md) for the other kinds.\n\n"
                  "| Field | Type | Default | Description |\n| --- | --- | --- | --- |\n",
                  kind_name(kind), schema->help);
    document_rows(schema, out, "");
}
