/* JSON Schema keywords for scalar fields.
 *
 * The decoder reads every scalar as text, and gwctl substitutes environment variables
 * first. So in a file, a number may be quoted, a string may look like a number, and any
 * value may contain ${NAME}. The patterns are ECMA-262 regular expressions. They may accept
 * more than the parsers in units.c and quantity.c, but never less. */
#include "model/catalog/schema_json_internal.h"

#include "model/formats/units.h"

#include <ctype.h>
#include <stdio.h>

#define VARIABLE "\\$\\{[A-Z_][A-Z0-9_]*(:-[^}]*)?\\}"
#define DECIMAL  "[0-9]*\\.?[0-9]+"
#define NUMBER   "[-+]?" DECIMAL "([eE][-+]?[0-9]+)?"
#define DURATION "(" DECIMAL "\\s*[mMsShHdDwW][A-Za-z]*\\s*)+"
#define SIZE     DECIMAL "\\s*([kKmMgGtT]([iI][bB]?|[bB])|[bB][A-Za-z]*)\\s*"
#define TOKEN    "^[!#$%&'*+.^_`|~0-9A-Za-z-]+$"
#define NAME     "^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$"

#define STRING  "\"string\""
#define INTEGER "\"integer\""
#define ANY     STRING ",\"number\",\"boolean\""

static const struct scalar_type {
    const char *api_type;   /* NULL: string */
    const char *file_types; /* NULL: any scalar */
    const char *pattern;    /* of the value as a string */
    const char *syntax;
} scalar_types[FIELD_RESERVED + 1] = {
    [FIELD_BOOL] = {"\"boolean\"", "\"boolean\"," STRING,
                    "^([tT][rR][uU][eE]|[fF][aA][lL][sS][eE]|[yY][eE][sS]|[nN][oO]|"
                    "[oO][nN]|[oO][fF][fF])$"},
    [FIELD_NUMBER] = {INTEGER, INTEGER "," STRING, "^" NUMBER "$"},
    [FIELD_PORT] = {INTEGER, INTEGER "," STRING, "^" NUMBER "$"},
    [FIELD_STATUS] = {NULL, INTEGER "," STRING, "^(" NUMBER "|[1-5][xX][xX])$",
                      "A status such as 503, or a class such as 5xx."},
    [FIELD_DURATION] = {NULL, STRING "," INTEGER, "^(0|" DURATION ")$",
                        "A duration such as 500ms or 30s."},
    [FIELD_SIZE] = {NULL, STRING "," INTEGER, "^(0|" SIZE ")$",
                    "A size such as 64KiB or 10MiB."},
    [FIELD_RATE] = {NULL, STRING, "^\\s*[0-9.][^/]*/\\s*(" DURATION "|[A-Za-z]+\\s*)$",
                    "A rate such as 100/1s."},
    [FIELD_SHARE] = {NULL, STRING, "^\\s*[0-9]+(\\.[0-9]{1,2})?\\s*%$",
                     "A percentage such as 2.5%."},
    [FIELD_CIDR] = {NULL, STRING, "^[0-9A-Fa-f:.]+(/[0-9]{1,3})?$",
                    "An IP address or a prefix such as 10.0.0.0/8."},
    [FIELD_ADDRESS] = {.syntax = "An address as host:port."},
    [FIELD_BIND] = {.syntax = "An address as address:port or :port."},
    [FIELD_URL] = {NULL, STRING, NULL, "A URL."},
    [FIELD_TIME] = {NULL, STRING, NULL, "An RFC 3339 time."},
    [FIELD_REGEX] = {.syntax = "A PCRE2 regular expression."},
    [FIELD_PATH] = {NULL, STRING, "^/"},
    [FIELD_TOKEN] = {.pattern = TOKEN},
    [FIELD_HEADER] = {.pattern = TOKEN},
    [FIELD_METHOD] = {.pattern = TOKEN},
    [FIELD_REF] = {.pattern = NAME},
};

const char *schema_json_syntax(const struct field *field)
{
    return scalar_types[field->type].syntax;
}

void schema_json_type(struct json_writer *writer, const char *types,
                      struct json_style style)
{
    const bool is_list = style.is_nullable || strchr(types, ',') != NULL;
    char text[96];

    snprintf(text, sizeof text, "%s%s%s%s", is_list ? "[" : "", types,
             style.is_nullable ? ",\"null\"" : "", is_list ? "]" : "");
    json_write_key(writer, "type");
    json_write_raw(writer, slice_from_string(text));
}

static void emit_pattern(struct json_writer *writer, const char *pattern,
                         struct json_style style)
{
    char text[256];

    snprintf(text, sizeof text, "%s%s", pattern, style.is_file ? "|" VARIABLE : "");
    json_write_key(writer, "pattern");
    json_write_cstring(writer, text);
}

static void emit_range(struct json_writer *writer, int64_t minimum, int64_t maximum)
{
    json_write_key(writer, "minimum");
    json_write_i64(writer, minimum);
    json_write_key(writer, "maximum");
    json_write_i64(writer, maximum);
}

/* Whether YAML reads the unquoted word as a number or a boolean. */
static bool is_typed_in_yaml(const char *word)
{
    return word[strspn(word, "0123456789.")] == '\0' || strcmp(word, "true") == 0 ||
           strcmp(word, "false") == 0;
}

static void emit_enum(struct json_writer *writer, const struct field *field,
                      struct json_style style)
{
    json_write_key(writer, "enum");
    json_write_array(writer);
    for (const char *const *word = field->values; *word != NULL; word++) {
        json_write_cstring(writer, *word);
        if (style.is_file && is_typed_in_yaml(*word))
            json_write_raw(writer, slice_from_string(*word));
    }
    if (style.is_nullable)
        json_write_null(writer);
    json_write_array_end(writer);
}

/* JSON Schema patterns have no flag that ignores case. */
static void append_words_in_any_case(struct buffer *pattern, const char *const *words)
{
    for (size_t i = 0; words[i] != NULL; i++) {
        buffer_printf(pattern, "%s", i == 0 ? "^(" : "|");
        for (const unsigned char *c = (const unsigned char *)words[i]; *c != '\0'; c++) {
            if (isalpha(*c))
                buffer_printf(pattern, "[%c%c]", tolower(*c), toupper(*c));
            else
                buffer_printf(pattern, "[%c]", *c);
        }
    }
    buffer_printf(pattern, ")$|");
}

/* Editors complete from the "enum". The pattern has the other spellings. */
static void emit_file_choice(struct json_writer *writer, const struct field *field,
                             struct json_style style)
{
    struct buffer pattern;

    buffer_init(&pattern, 0);
    if (!style.is_case_sensitive)
        append_words_in_any_case(&pattern, field->values);
    buffer_append_slice(&pattern, SLICE(VARIABLE));
    json_write_key(writer, "anyOf");
    json_write_array(writer);
    json_write_object(writer);
    emit_enum(writer, field, style);
    json_write_object_end(writer);
    json_write_object(writer);
    json_write_text(writer, "type", SLICE("string"));
    json_write_text(writer, "pattern", buffer_slice(&pattern));
    json_write_object_end(writer);
    json_write_array_end(writer);
    writer->buffer->failed |= pattern.failed;
    buffer_deinit(&pattern);
}

/* A status (503 or 5xx), or a failure condition (503 or reset). */
static bool takes_status_or_word(const struct field *field)
{
    return field->type == FIELD_STATUS ||
           (field->check != NULL && field->check(SLICE("503")) &&
            field->check(SLICE("connect-failure")) && !field->check(SLICE("other")));
}

void schema_json_scalar(struct json_writer *writer, const struct field *field,
                        struct json_style style)
{
    const struct scalar_type *type = &scalar_types[field->type];
    const char *pattern = field->check == name_is_valid ? NAME : type->pattern;

    if (style.is_file && field->values != NULL) {
        emit_file_choice(writer, field, style);
        return;
    }
    if (!style.is_file && takes_status_or_word(field)) {
        json_write_key(writer, "oneOf");
        json_write_raw(writer, SLICE("[{\"type\":\"integer\"},{\"type\":\"string\"}]"));
        return;
    }
    if (style.is_file)
        schema_json_type(writer, type->file_types != NULL ? type->file_types : ANY, style);
    else
        schema_json_type(writer, type->api_type != NULL ? type->api_type : STRING, style);
    if (field->values != NULL)
        emit_enum(writer, field, style);
    else if (pattern != NULL && (style.is_file || type->api_type == NULL))
        emit_pattern(writer, pattern, style);

    if (field->type == FIELD_NUMBER && !style.is_file)
        json_write_text(writer, "format", SLICE("int64"));
    if (field->type == FIELD_NUMBER && (field->min != 0 || field->max != 0))
        emit_range(writer, field->min, field->max);
    else if (field->type == FIELD_PORT)
        emit_range(writer, 1, UINT16_MAX);
    else if (field->type == FIELD_STATUS)
        emit_range(writer, 100, 599);
    else if (style.is_file && (field->type == FIELD_SIZE || field->type == FIELD_DURATION))
        emit_range(writer, 0, 0); /* only zero needs no unit */
}
