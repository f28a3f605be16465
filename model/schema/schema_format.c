/* Finds the fields of an object that an older stored format cannot hold. */
#include "model/schema/schema.h"

#include "model/formats/claim_format.h"
#include "model/formats/variables.h"
#include "model/schema/content.h"

#include <stdio.h>

struct format_walk {
    uint64_t format;
    format_fn visit;
    void *context;
};

static void walk_object(const struct format_walk *walk, const struct schema *schema,
                        const void *object, const char *path);

/* An older node would expand ${jwt.a.b} to nothing. */
static uint64_t template_format(struct slice text)
{
    const struct slice prefix = SLICE("jwt.");
    struct slice piece;
    uint64_t needed = 0;
    bool is_variable;

    while (needed == 0 && variables_next(&text, &piece, &is_variable))
        if (is_variable && slice_starts_with(piece, prefix))
            needed = claim_format(slice_from(piece, prefix.size));
    return needed;
}

static uint64_t format_of(const struct field *field, const void *value)
{
    if (field->value_format != NULL)
        return field->value_format(value);
    if (field->has_variables) {
        const struct blob *blob = value;
        if (blob->form != BLOB_INLINE)
            return 0;
        return slice_is_utf8(blob->value) ? template_format(blob->value)
                                          : CONTENT_BINARY_FORMAT;
    }
    if (field->type != FIELD_TEMPLATE)
        return 0;
    if (field->shape != FIELD_MAP)
        return template_format(*(const struct slice *)value);
    const ARRAY(struct pair) *pairs = value;
    uint64_t needed = 0;
    for (size_t i = 0; needed == 0 && i < pairs->count; i++)
        needed =
            pairs->items[i].secret != NULL ? 7 : template_format(pairs->items[i].value);
    return needed;
}

static void walk_value(const struct format_walk *walk, const struct field *field,
                       const void *value, const char *path)
{
    const uint64_t needed = format_of(field, value);

    if (needed > walk->format)
        walk->visit(walk->context, path, needed);
    if (field->schema == NULL)
        return;
    if (field->type == FIELD_SECTION)
        value = *(const void *const *)value;
    if (value != NULL)
        walk_object(walk, field->schema, value, path);
}

static void walk_object(const struct format_walk *walk, const struct schema *schema,
                        const void *object, const char *path)
{
    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        const void *slot = (const char *)object + field->offset;
        char inner[512];

        if (field->type == FIELD_INLINE) {
            walk_object(walk, field->schema, field_inline(slot), path);
            continue;
        }
        if (!field_is_set(object, field->number))
            continue;
        snprintf(inner, sizeof inner, "%s.%s", path, field->name);
        if (field->format > walk->format) {
            walk->visit(walk->context, inner, field->format);
        } else if (field->shape == FIELD_LIST) {
            const ARRAY(char) *list = slot;
            for (size_t i = 0; i < list->count; i++) {
                char item[540];
                snprintf(item, sizeof item, "%s[%zu]", inner, i);
                walk_value(walk, field, list->items + i * field->item_size, item);
            }
        } else {
            walk_value(walk, field, slot, inner);
        }
    }
}

void schema_newer_fields(const struct schema *schema, const void *object, const char *path,
                         uint64_t format, format_fn visit, void *context)
{
    const struct format_walk walk = {.format = format, .visit = visit, .context = context};

    walk_object(&walk, schema, object, path);
}
