/* Writes a struct as JSON: the fields that are set, in table order, with units in canonical
 * form. The output decodes to the same struct, except that secrets in clear text are
 * masked. */
#include "model/schema/schema.h"

#include "model/formats/units.h"
#include "model/schema/content.h"
#include "model/schema/schema_internal.h"

struct slice scalar_text(const struct field *field, const void *slot, char *out)
{
    switch ((enum field_type)field->type) {
    case FIELD_DURATION:
        duration_print(*(const uint64_t *)slot, out);
        break;
    case FIELD_SIZE:
        size_print(*(const uint64_t *)slot, out);
        break;
    case FIELD_RATE:
        rate_print(*(const struct rate *)slot, out);
        break;
    case FIELD_SHARE:
        share_print(*(const uint32_t *)slot, out);
        break;
    case FIELD_STATUS:
        status_print(*(const uint16_t *)slot, out);
        break;
    case FIELD_CIDR:
        cidr_print(slot, out);
        break;
    case FIELD_CHOICE: {
        const char *text = choice_text(field, *(const int *)slot);
        return text == NULL ? SLICE("") : slice_from_string(text);
    }
    default:
        return *(const struct slice *)slot;
    }
    return slice_from_string(out);
}

void schema_emit_text(struct json_writer *writer, struct slice text)
{
    if (slice_find(text, SLICE("${")) == SIZE_MAX) {
        json_write_string(writer, text);
        return;
    }
    struct buffer out;
    buffer_init(&out, 0);
    for (size_t i = 0; i < text.size; i++) {
        if (slice_starts_with(slice_from(text, i), SLICE("${")))
            buffer_append_byte(&out, '$');
        buffer_append_byte(&out, text.data[i]);
    }
    if (out.failed)
        writer->buffer->failed = true;
    json_write_string(writer, buffer_slice(&out));
    buffer_deinit(&out);
}

static void emit_blob(struct json_writer *writer, const struct field *field,
                      const struct blob *blob)
{
    static const char *const names[] = {
        [BLOB_NONE] = NULL,       [BLOB_FILE] = "file",          [BLOB_ENV] = "env",
        [BLOB_SEALED] = "sealed", [BLOB_NODE_FILE] = "nodeFile", [BLOB_INLINE] = "inline",
    };
    json_write_object(writer);
    if (field->has_variables && blob->form == BLOB_INLINE && !slice_is_utf8(blob->value)) {
        json_write_key(writer, "base64");
        content_emit_base64(writer, blob->value);
    } else if (blob->form != BLOB_NONE) {
        json_write_key(writer, names[blob->form]);
        if (field->type == FIELD_SECRET && blob->form == BLOB_INLINE)
            json_write_cstring(writer, "(secret)");
        else if (field->has_variables && blob->form == BLOB_INLINE)
            json_write_string(writer, blob->value);
        else
            schema_emit_text(writer, blob->value);
    }
    json_write_object_end(writer);
}

static void emit_one(struct json_writer *writer, const struct field *field,
                     const void *slot, bool effective)
{
    char text[UNIT_TEXT_SIZE];
    switch ((enum field_type)field->type) {
    case FIELD_BOOL:
        json_write_bool(writer, *(const bool *)slot);
        break;
    case FIELD_NUMBER:
        json_write_i64(writer, *(const int64_t *)slot);
        break;
    case FIELD_PORT:
        json_write_u64(writer, *(const uint16_t *)slot);
        break;
    case FIELD_STATUS:
        if (*(const uint16_t *)slot >= 100)
            json_write_u64(writer, *(const uint16_t *)slot);
        else
            json_write_string(writer, scalar_text(field, slot, text));
        break;
    case FIELD_BLOB:
    case FIELD_SECRET:
        emit_blob(writer, field, slot);
        break;
    case FIELD_STRUCT:
        schema_emit(writer, field->schema, slot, effective);
        break;
    case FIELD_SECTION:
        schema_emit(writer, field->schema, *(const void *const *)slot, effective);
        break;
    case FIELD_TEMPLATE:
        json_write_string(writer, *(const struct slice *)slot);
        break;
    case FIELD_DURATION:
    case FIELD_SIZE:
    case FIELD_RATE:
    case FIELD_SHARE:
    case FIELD_CIDR:
    case FIELD_CHOICE:
        json_write_string(writer, scalar_text(field, slot, text));
        break;
    default:
        schema_emit_text(writer, *(const struct slice *)slot);
        break;
    }
}

static void emit_value(struct json_writer *writer, const struct field *field,
                       const void *slot, bool effective)
{
    const ARRAY(char) *run = slot;
    switch ((enum field_shape)field->shape) {
    case FIELD_ONE:
        emit_one(writer, field, slot, effective);
        break;
    case FIELD_LIST:
        json_write_array(writer);
        for (size_t i = 0; i < run->count; i++)
            emit_one(writer, field, run->items + i * field->item_size, effective);
        json_write_array_end(writer);
        break;
    case FIELD_MAP:
        json_write_object(writer);
        for (size_t i = 0; i < run->count; i++) {
            const char *item = run->items + i * field->item_size;
            json_write_key_slice(writer, *(const struct slice *)(const void *)item);
            const struct pair *pair = (const void *)item;
            if (field->takes_secrets && pair->secret != NULL) {
                emit_blob(writer, &schema_secret_value, pair->secret);
                continue;
            }
            emit_one(writer, field,
                     item + (field->type == FIELD_SECRET
                                 ? offsetof(struct secret_pair, value)
                                 : offsetof(struct pair, value)),
                     effective);
        }
        json_write_object_end(writer);
        break;
    }
}

/* Whether an unset field has a default value. */
static bool has_default(const struct field *field, const void *slot)
{
    if (field->shape != FIELD_ONE)
        return ((const ARRAY(char) *)slot)->count > 0;
    return field->initial != NULL || field->type == FIELD_STRUCT;
}

void schema_emit_field(struct json_writer *writer, const struct field *field,
                       const void *object, bool effective)
{
    emit_value(writer, field, (const char *)object + field->offset, effective);
}

static void emit_fields(struct json_writer *writer, const struct schema *schema,
                        const void *object, bool effective)
{
    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        const void *slot = (const char *)object + field->offset;
        if (field->type == FIELD_INLINE) {
            emit_fields(writer, field->schema, field_inline(slot), effective);
            continue;
        }
        bool shown =
            field_is_set(object, field->number) ||
            (effective && field->type != FIELD_RESERVED && has_default(field, slot));
        if (!shown)
            continue;
        json_write_key(writer, field->name);
        emit_value(writer, field, slot, effective);
    }
}

void schema_emit(struct json_writer *writer, const struct schema *schema,
                 const void *object, bool effective)
{
    json_write_object(writer);
    emit_fields(writer, schema, object, effective);
    json_write_object_end(writer);
}
