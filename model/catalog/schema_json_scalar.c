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

void schema_json_type(struct emit *emit, const char *types, struct json_style style)
{
    const bool is_list = style.is_nullable || strchr(types, ',') != NULL;
    char text[96];

    snprintf(text, sizeof text, "%s%s%s%s", is_list ? "[" : "", types,
             style.is_nullable ? ",\"null\"" : "", is_list ? "]" : "");
    emit_key(emit, "type");
    emit_raw(emit, slice_from_string(text));
}

static void emit_pattern(struct emit *emit, const char *pattern, struct json_style style)
{
    char text[256];

    snprintf(text, sizeof text, "%s%s", pattern, style.is_file ? "|" VARIABLE : "");
    emit_key(emit, "pattern");
    emit_cstring(emit, text);
}

static void emit_range(struct emit *emit, int64_t minimum, int64_t maximum)
{
    emit_key(emit, "minimum");
    emit_i64(emit, minimum);
    emit_key(emit, "maximum");
    emit_i64(emit, maximum);
}

/* Whether YAML reads the unquoted word as a number or a boolean. */
static bool is_typed_in_yaml(const char *word)
{
    return word[strspn(word, "0123456789.")] == '\0' || strcmp(word, "true") == 0 ||
           strcmp(word, "false") == 0;
}

static void emit_enum(struct emit *emit, const struct field *field, struct json_style style)
{
    emit_key(emit, "enum");
    emit_array(emit);
    for (const char *const *word = field->values; *word != NULL; word++) {
        emit_cstring(emit, *word);
        if (style.is_file && is_typed_in_yaml(*word))
            emit_raw(emit, slice_from_string(*word));
    }
    if (style.is_nullable)
        emit_null(emit);
    emit_array_end(emit);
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
static void emit_file_choice(struct emit *emit, const struct field *field,
                             struct json_style style)
{
    struct buffer pattern;

    buffer_init(&pattern, 0);
    if (!style.is_case_sensitive)
        append_words_in_any_case(&pattern, field->values);
    buffer_append_slice(&pattern, SLICE(VARIABLE));
    emit_key(emit, "anyOf");
    emit_array(emit);
    emit_object(emit);
    emit_enum(emit, field, style);
    emit_object_end(emit);
    emit_object(emit);
    emit_text(emit, "type", SLICE("string"));
    emit_text(emit, "pattern", buffer_slice(&pattern));
    emit_object_end(emit);
    emit_array_end(emit);
    emit->buffer->failed |= pattern.failed;
    buffer_deinit(&pattern);
}

/* A status (503 or 5xx), or a failure condition (503 or reset). */
static bool takes_status_or_word(const struct field *field)
{
    return field->type == FIELD_STATUS ||
           (field->check != NULL && field->check(SLICE("503")) &&
            field->check(SLICE("connect-failure")) && !field->check(SLICE("other")));
}

void schema_json_scalar(struct emit *emit, const struct field *field,
                        struct json_style style)
{
    const struct scalar_type *type = &scalar_types[field->type];
    const char *pattern = field->check == name_is_valid ? NAME : type->pattern;

    if (style.is_file && field->values != NULL) {
        emit_file_choice(emit, field, style);
        return;
    }
    if (!style.is_file && takes_status_or_word(field)) {
        emit_key(emit, "oneOf");
        emit_raw(emit, SLICE("[{\"type\":\"integer\"},{\"type\":\"string\"}]"));
        return;
    }
    if (style.is_file)
        schema_json_type(emit, type->file_types != NULL ? type->file_types : ANY, style);
    else
        schema_json_type(emit, type->api_type != NULL ? type->api_type : STRING, style);
    if (field->values != NULL)
        emit_enum(emit, field, style);
    else if (pattern != NULL && (style.is_file || type->api_type == NULL))
        emit_pattern(emit, pattern, style);

    if (field->type == FIELD_NUMBER && !style.is_file)
        emit_text(emit, "format", SLICE("int64"));
    if (field->type == FIELD_NUMBER && (field->min != 0 || field->max != 0))
        emit_range(emit, field->min, field->max);
    else if (field->type == FIELD_PORT)
        emit_range(emit, 1, UINT16_MAX);
    else if (field->type == FIELD_STATUS)
        emit_range(emit, 100, 599);
    else if (style.is_file && (field->type == FIELD_SIZE || field->type == FIELD_DURATION))
        emit_range(emit, 0, 0); /* only zero needs no unit */
}
