/* The text of `gwctl schema`, generated from the schema tables. */
#include "model/schema/schema.h"

#include "model/formats/units.h"
#include "model/schema/schema_internal.h"

#include <stdio.h>

static const char *const type_words[] = {
    [FIELD_BOOL] = "bool",         [FIELD_NUMBER] = "int",
    [FIELD_DURATION] = "dur",      [FIELD_SIZE] = "size",
    [FIELD_RATE] = "rate",         [FIELD_SHARE] = "share",
    [FIELD_STATUS] = "status",     [FIELD_CIDR] = "cidr",
    [FIELD_PORT] = "port",         [FIELD_STRING] = "string",
    [FIELD_HOST] = "host",         [FIELD_PATTERN] = "host",
    [FIELD_ADDRESS] = "host:port", [FIELD_BIND] = "address:port",
    [FIELD_URL] = "url",           [FIELD_TIME] = "time",
    [FIELD_REGEX] = "regex",       [FIELD_PATH] = "path",
    [FIELD_TOKEN] = "name",        [FIELD_HEADER] = "name",
    [FIELD_METHOD] = "METHOD",     [FIELD_TEMPLATE] = "string",
    [FIELD_BLOB] = "blob",         [FIELD_SECRET] = "secret",
    [FIELD_STRUCT] = "map",        [FIELD_SECTION] = "map",
    [FIELD_RESERVED] = "reserved",
};

void field_type_print(const struct field *field, struct buffer *out)
{
    if (field->shape == FIELD_LIST)
        buffer_append_byte(out, '[');
    if (field->shape == FIELD_MAP)
        buffer_printf(out, "{name: ");
    if (field->type == FIELD_REF)
        buffer_printf(out, "%s", kind_name((enum kind)field->ref));
    else if (field->values != NULL)
        for (int i = 0; field->values[i] != NULL; i++)
            buffer_printf(out, "%s%s", i > 0 ? "|" : "", field->values[i]);
    else
        buffer_printf(out, "%s", type_words[field->type]);
    if (field->takes_secrets)
        buffer_printf(out, " or %s", type_words[FIELD_SECRET]);
    if (field->shape == FIELD_LIST)
        buffer_append_byte(out, ']');
    if (field->shape == FIELD_MAP)
        buffer_append_byte(out, '}');
}

void field_bounds_print(const struct field *field, struct buffer *out)
{
    if (field->min == 0 && field->max == 0)
        return;
    char low[UNIT_TEXT_SIZE], high[UNIT_TEXT_SIZE];
    int64_t bounds[2] = {field->min, field->max};
    char *texts[2] = {low, high};
    for (int i = 0; i < 2; i++) {
        if (field->type == FIELD_DURATION)
            duration_print((uint64_t)bounds[i], texts[i]);
        else if (field->type == FIELD_SIZE)
            size_print((uint64_t)bounds[i], texts[i]);
        else if (field->type == FIELD_SHARE)
            share_print((uint32_t)bounds[i], texts[i]);
        else
            snprintf(texts[i], UNIT_TEXT_SIZE, "%lld", (long long)bounds[i]);
    }
    buffer_printf(out, " %s to %s.", low, high);
}

static void describe(const struct schema *schema, struct buffer *out, unsigned depth)
{
    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        if (field->type == FIELD_INLINE) {
            describe(field->schema, out, depth);
            continue;
        }
        buffer_printf(out, "%*s%s: ", (int)(2 * depth), "", field->name);
        field_type_print(field, out);
        if (field->required)
            buffer_append_byte(out, '!');
        if (field->initial != NULL)
            buffer_printf(out, " = %s", field->initial);
        if (field->help != NULL)
            buffer_printf(out, "  # %s", field->help);
        field_bounds_print(field, out);
        buffer_append_byte(out, '\n');
        if (field->schema != NULL)
            describe(field->schema, out, depth + 1);
    }
}

enum result schema_describe(const struct schema *schema, struct slice path,
                            struct buffer *out, struct error *err)
{
    struct slice rest = path, part;
    const struct field *field = NULL;
    while (slice_next(&rest, '.', &part)) {
        if (field == NULL && slice_equal(part, SLICE("spec")))
            continue;
        field = schema_field(schema, part, NULL);
        if (field == NULL)
            return error_set(err, GW_NOT_FOUND, "%s has no field '%.*s'", schema->name,
                             SLICE_ARG(part));
        if (field->schema != NULL)
            schema = field->schema;
        else if (rest.size > 0)
            return error_set(err, GW_NOT_FOUND, "'%.*s' has no fields", SLICE_ARG(part));
    }
    if (field != NULL && field->schema == NULL) {
        const struct field rows[] = {*field, {.name = NULL}};
        const struct schema one = {.name = field->name, .fields = rows};
        describe(&one, out, 0);
        return out->failed ? error_set(err, GW_NO_MEMORY, "describe") : GW_OK;
    }
    buffer_printf(out, "%s", schema->name);
    if (schema->help != NULL)
        buffer_printf(out, ": %s", schema->help);
    buffer_append_byte(out, '\n');
    describe(schema, out, 1);
    return out->failed ? error_set(err, GW_NO_MEMORY, "describe") : GW_OK;
}
