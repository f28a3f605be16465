/* Reads files and request bodies: converts the text to UTF-8 and chooses the parser. */
#include "model/value/diagnostics.h"
#include "model/value/syntax.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define JSON_START_SIZE 1024 /* bytes that are searched for the first key */

/* `storage` holds the converted text, if it needs a conversion. */
static bool normalize(struct slice *text, struct buffer *storage, struct error *err)
{
    if (text_is_normal(*text))
        return true;
    if (text_append_normalized(storage, *text, err) != GW_OK)
        return false;
    *text = buffer_slice(storage);
    return true;
}

/* Whether a syntax error should be explained in the terms of JSON. */
static bool is_meant_as_json(struct slice file, struct slice text)
{
    size_t at = 0;

    text = slice_sub(text, 0, JSON_START_SIZE);
    while (at < text.size && strchr("[{ \t\n", text.data[at]) != NULL)
        at++;
    const bool has_bracket = text_trim(slice_sub(text, 0, at)).size > 0;
    return has_bracket && (slice_ends_with(file, SLICE(".json")) ||
                           slice_starts_with(slice_from(text, at), SLICE("\"")));
}

/* Text that starts like JSON may still be YAML in flow style. */
static struct value *parse_file(struct arena *arena, struct slice file, struct slice text,
                                struct syntax_error *error)
{
    struct syntax_error json_error;
    struct value *documents = json_parse(arena, text, JSON_FILE, &json_error);

    if (documents == NULL)
        documents = yaml_parse(arena, text, error);
    if (documents == NULL && is_meant_as_json(file, text))
        *error = json_error;
    return documents;
}

struct value *yaml_read(struct arena *arena, struct slice file, struct slice text,
                        struct diagnostics *diagnostics)
{
    struct value *documents = NULL;
    struct syntax_error error;
    struct buffer storage;
    struct error err;

    buffer_init(&storage, 0);
    if (normalize(&text, &storage, &err))
        documents = parse_file(arena, file, text, &error);
    else
        syntax_fail(&error, (struct text_position){0, 0}, "syntax", "%s", err.text);
    buffer_deinit(&storage);
    if (documents == NULL) {
        const struct problem place = {.file = file,
                                      .line = error.at.line,
                                      .column = error.at.column,
                                      .width = error.width};
        diagnostics_add(diagnostics, &place, error.code, "%s", error.text);
    }
    return documents;
}

/* Uses as few digits as give the same number: 0.70 becomes 0.7, and 1e3 becomes 1000. */
static bool shorten_real(struct arena *arena, struct value *value)
{
    const char *given = arena_string(arena, value->text);
    char shortest[40];

    if (given == NULL)
        return false;
    const double number = strtod(given, NULL);
    if (!isfinite(number))
        return true;
    for (int digits = 15; digits <= 17; digits++) {
        snprintf(shortest, sizeof shortest, "%.*g", digits, number);
        if (strtod(shortest, NULL) == number)
            break;
    }
    value->text = arena_copy(arena, slice_from_string(shortest));
    return value->text.data != NULL;
}

static bool is_real(struct slice word)
{
    for (size_t i = 0; i + 1 < word.size; i++)
        if (word.data[i] == '.' || word.data[i] == 'e' || word.data[i] == 'E')
            return true;
    return false;
}

/* Drops the positions, because a server reports paths and gwctl finds their lines. */
static bool finish_json(struct arena *arena, struct value *value)
{
    value->line = value->column = value->key_line = value->key_column = 0;
    value->is_number = value->type == VALUE_SCALAR && !value->quoted;
    if (value->is_number && is_real(value->text))
        return shorten_real(arena, value);
    for (struct value *child = value->first; child != NULL; child = child->next)
        if (!finish_json(arena, child))
            return false;
    return true;
}

struct value *json_read(struct arena *arena, struct slice text, struct error *err)
{
    struct syntax_error error;
    struct buffer storage;

    buffer_init(&storage, 0);
    if (!normalize(&text, &storage, err)) {
        buffer_deinit(&storage);
        return NULL;
    }
    const struct value *documents = json_parse(arena, text, JSON_STRICT, &error);
    buffer_deinit(&storage);
    if (documents != NULL && finish_json(arena, documents->first))
        return documents->first;
    if (documents != NULL || error.at.line == 0)
        error_set(err, GW_NO_MEMORY, "read JSON: out of memory");
    else
        error_set(err, GW_MALFORMED, "invalid JSON: line %u, column %u: %s", error.at.line,
                  error.at.column, error.text);
    return NULL;
}
