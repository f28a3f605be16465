/* Converts alternative spellings of values to the canonical one. */
#include "model/schema/spelling.h"

#include "model/formats/endpoint_url.h"
#include "model/formats/units.h"
#include "model/schema/schema_internal.h"

#include <inttypes.h>
#include <stdio.h>

/* Changes ASCII letters only, whatever the locale. */
static struct slice change_case(struct slice text, bool is_upper, char *out)
{
    const char first = is_upper ? 'a' : 'A', last = is_upper ? 'z' : 'Z';

    if (text.size > UNIT_TEXT_SIZE)
        return text;
    for (size_t i = 0; i < text.size; i++) {
        const char c = text.data[i];
        out[i] = (char)(c >= first && c <= last ? c ^ 0x20 : c);
    }
    return slice_of(out, text.size);
}

/* The words of YAML 1.1. They are booleans only in a boolean field. */
static struct slice boolean_of(struct slice text, char *out)
{
    const struct slice lower = change_case(text, false, out);

    return has_word("true yes on", lower)    ? SLICE("true")
           : has_word("false no off", lower) ? SLICE("false")
                                             : text;
}

static struct slice choice_of(const char *const *values, struct slice text)
{
    for (; *values != NULL; values++)
        if (slice_equal_nocase(text, slice_from_string(*values)))
            return slice_from_string(*values);
    return text;
}

static struct slice integer_of(struct slice text, char *out)
{
    int64_t number;

    if (!number_parse(text, &number))
        return text;
    snprintf(out, UNIT_TEXT_SIZE, "%" PRId64, number);
    return slice_from_string(out);
}

struct slice spelling_of_word(const struct field *field, struct slice text, char *out)
{
    switch (field->type) {
    case FIELD_BOOL:
        return boolean_of(text, out);
    case FIELD_METHOD:
        return change_case(text, true, out);
    case FIELD_NUMBER:
    case FIELD_PORT:
        return integer_of(text, out);
    case FIELD_STATUS:
        return slice_ends_with(text, SLICE("XX")) ? change_case(text, false, out)
                                                  : integer_of(text, out);
    default:
        return field->values != NULL ? choice_of(field->values, text) : text;
    }
}

const char *spelling_hint(const struct field *field, struct slice text)
{
    int64_t number;

    switch (field->type) {
    case FIELD_NUMBER:
        return slice_find_byte(text, '.') != SIZE_MAX ||
                       slice_find_byte(text, ',') != SIZE_MAX
                   ? "write a whole number without separators"
                   : NULL;
    case FIELD_DURATION:
        return quantity_hint(QUANTITY_DURATION, text);
    case FIELD_SIZE:
        return quantity_hint(QUANTITY_SIZE, text);
    case FIELD_RATE:
        return quantity_hint(QUANTITY_RATE, text);
    case FIELD_ADDRESS:
        return field->convert == endpoint_url_convert ? endpoint_url_hint(text) : NULL;
    case FIELD_BIND:
        return number_parse(text, &number) ? "put a colon before the port" : NULL;
    case FIELD_METHOD:
        return slice_find_byte(text, ',') != SIZE_MAX ? "write a list as [GET, POST]"
                                                      : NULL;
    default:
        return NULL;
    }
}

static struct slice canonical_of(const struct field *field, struct slice text, char *out)
{
    struct rate rate;
    uint64_t amount;
    uint32_t share;

    if (field->type == FIELD_DURATION && duration_parse(text, &amount))
        return scalar_text(field, &amount, out);
    if (field->type == FIELD_SIZE && size_parse(text, &amount))
        return scalar_text(field, &amount, out);
    if (field->type == FIELD_RATE && rate_parse(text, &rate))
        return scalar_text(field, &rate, out);
    if (field->type == FIELD_SHARE && share_parse(text, &share))
        return scalar_text(field, &share, out);
    return spelling_of_word(field, text, out);
}

static void canonicalize_one(struct arena *arena, const struct field *field,
                             struct value *value)
{
    char out[UNIT_TEXT_SIZE];

    if (value->type != VALUE_SCALAR) {
        spelling_canonicalize(arena, field->schema, value);
        return;
    }
    const struct slice canonical = canonical_of(field, value->text, out);
    if (slice_equal(canonical, value->text))
        return;
    const struct slice copy = arena_copy(arena, canonical);
    if (copy.data != NULL) { /* the given spelling means the same */
        value->text = copy;
        value->is_number = false;
    }
}

void spelling_canonicalize(struct arena *arena, const struct schema *schema,
                           struct value *map)
{
    if (schema == NULL || map == NULL || map->type != VALUE_MAP)
        return;
    for (struct value *entry = map->first; entry != NULL; entry = entry->next) {
        const struct field *field = schema_field(schema, entry->key, NULL);
        if (field != NULL && field->shape == FIELD_ONE)
            canonicalize_one(arena, field, entry);
        else if (field != NULL)
            for (struct value *item = entry->first; item != NULL; item = item->next)
                canonicalize_one(arena, field, item);
    }
}

const char *spelling_of_duration(struct arena *arena, const char *text)
{
    const struct slice unit = slice_from_string(text + strspn(text, "0123456789"));
    char out[UNIT_TEXT_SIZE];
    uint64_t ms;

    if (has_word("ms s m h d", unit) || !duration_parse(slice_from_string(text), &ms))
        return text;
    duration_print(ms, out);
    const char *copy = arena_string(arena, slice_from_string(out));
    return copy != NULL ? copy : text;
}
