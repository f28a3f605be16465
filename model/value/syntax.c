/* Syntax checks that the YAML and JSON parsers share. */
#include "model/value/syntax.h"

#include "base/table.h"

#include <stdio.h>

#define KEY_SHOWN     100 /* bytes */
#define SMALL_MAP_MAX 16  /* larger maps are searched through a table */

bool syntax_fail(struct syntax_error *error, struct text_position at, const char *code,
                 const char *format, ...)
{
    va_list args;

    *error = (struct syntax_error){.at = at, .code = code};
    va_start(args, format);
    vsnprintf(error->text, sizeof error->text, format, args);
    va_end(args);
    return false;
}

bool syntax_fail_no_memory(struct syntax_error *error)
{
    return syntax_fail(error, (struct text_position){0, 0}, "no_memory", "out of memory");
}

bool syntax_fail_too_deep(struct syntax_error *error, struct text_position at)
{
    return syntax_fail(error, at, "too_deep", "nested more than %d deep", VALUE_DEPTH_MAX);
}

static bool fail_duplicate(struct syntax_error *error, const struct value *first,
                           const struct value *second)
{
    const char *advice = "";

    if (slice_equal(second->key, SLICE("apiVersion")))
        advice = ": separate resources with a line of '---'";
    else if (slice_equal(second->key, SLICE("<<")))
        advice = ": merge several maps with one key, as in <<: [*a, *b]";
    syntax_fail(error, (struct text_position){second->key_line, second->key_column},
                "duplicate_key", "duplicate key '%.*s', first on line %u%s",
                SLICE_ARG(slice_sub(second->key, 0, KEY_SHOWN)), first->key_line, advice);
    error->width = (uint32_t)second->key.size;
    return false;
}

static bool check_keys_of_large_map(struct syntax_error *error, const struct value *map)
{
    struct table seen;
    bool ok = true;

    table_init(&seen);
    for (struct value *entry = map->first; entry != NULL && ok; entry = entry->next) {
        const struct value *first = table_get(&seen, entry->key);
        if (first != NULL)
            ok = fail_duplicate(error, first, entry);
        else if (!table_put(&seen, entry->key, entry))
            ok = syntax_fail_no_memory(error);
    }
    table_deinit(&seen);
    return ok;
}

bool syntax_check_keys(struct syntax_error *error, const struct value *map)
{
    if (map->count > SMALL_MAP_MAX)
        return check_keys_of_large_map(error, map);
    for (const struct value *entry = map->first; entry != NULL; entry = entry->next)
        for (const struct value *first = map->first; first != entry; first = first->next)
            if (slice_equal(entry->key, first->key))
                return fail_duplicate(error, first, entry);
    return true;
}

bool syntax_check_utf8(struct syntax_error *error, struct slice text)
{
    const size_t offset = text_find_invalid_utf8(text);

    return offset == SIZE_MAX ||
           syntax_fail(error, text_position_of(text, offset), "syntax",
                       "byte 0x%02x is invalid in UTF-8: save the file as UTF-8",
                       (unsigned char)text.data[offset]);
}

#define QUOTE_SIZE 3 /* bytes */

/* U+2018 to U+201F */
static bool starts_with_typographic_quote(struct slice text)
{
    return text.size >= QUOTE_SIZE && slice_starts_with(text, SLICE("\xe2\x80")) &&
           ((unsigned char)text.data[2] & 0xf8) == 0x98;
}

static const char *invisible_character(struct slice text)
{
    const struct slice first = slice_sub(text, 0, slice_utf8_size(text));

    if (first.size < 2 || text_trim(first).size > 0)
        return NULL;
    if (slice_equal(first, SLICE("\xc2\xa0")))
        return "non-breaking space (U+00A0): replace it with a plain space";
    return "invisible Unicode character: delete it, or replace it with a plain space";
}

const char *syntax_lookalike(struct slice text)
{
    return starts_with_typographic_quote(text)
               ? "typographic (smart) quotes: replace them with \" or '"
               : invisible_character(text);
}

const char *syntax_lookalike_in_scalar(struct slice scalar)
{
    const struct slice trimmed = text_trim(scalar);
    const char *found = invisible_character(scalar);

    if (found == NULL && trimmed.size > 0)
        found = invisible_character(
            slice_from(scalar, (size_t)(trimmed.data - scalar.data) + trimmed.size));
    /* A key is one word; after a longer text, a colon is punctuation. */
    const size_t colon = slice_find_byte(scalar, ':');
    if (found == NULL && colon < slice_find_byte(scalar, ' '))
        found = invisible_character(slice_from(scalar, colon + 1));
    if (found == NULL && starts_with_typographic_quote(scalar) &&
        scalar.size > QUOTE_SIZE &&
        starts_with_typographic_quote(slice_from(scalar, scalar.size - QUOTE_SIZE)))
        found = syntax_lookalike(scalar);
    return found;
}
