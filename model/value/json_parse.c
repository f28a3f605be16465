/* JSON into the document tree, with positions.
 *
 * Neither library does this alone: jansson reports no position for a value, and libyaml
 * rejects some valid JSON (surrogate pairs, tabs, long keys). This file reads the
 * structure, and jansson decodes the strings that have escapes. */
#include "model/value/syntax.h"

#include <jansson.h>

struct parser {
    struct arena *arena;
    enum json_dialect dialect;
    struct slice rest;
    struct text_position at; /* of `rest` */
    unsigned depth;
    struct syntax_error *error;
};

static bool parse_value(struct parser *parser, struct value *value);

static int peek(const struct parser *parser)
{
    return parser->rest.size > 0 ? (unsigned char)parser->rest.data[0] : -1;
}

static void advance(struct parser *parser, size_t size)
{
    const struct text_position moved = text_position_of(parser->rest, size);

    parser->at.column = moved.column + (moved.line == 1 ? parser->at.column - 1 : 0);
    parser->at.line += moved.line - 1;
    parser->rest = slice_from(parser->rest, size);
}

static bool take(struct parser *parser, char byte)
{
    if (peek(parser) != byte)
        return false;
    advance(parser, 1);
    return true;
}

/* 0 if `text` does not start with a whole comment. */
static size_t comment_size(struct slice text)
{
    if (slice_starts_with(text, SLICE("#")) || slice_starts_with(text, SLICE("//")))
        return slice_sub(text, 0, slice_find_byte(text, '\n')).size;
    if (!slice_starts_with(text, SLICE("/*")))
        return 0;
    const size_t end = slice_find(slice_from(text, 2), SLICE("*/"));
    return end == SIZE_MAX ? 0 : end + 4;
}

static size_t span(struct slice text, size_t from, const char *bytes)
{
    while (from < text.size && text.data[from] != '\0' &&
           strchr(bytes, text.data[from]) != NULL)
        from++;
    return from;
}

static void skip_space(struct parser *parser)
{
    for (;;) {
        const int next = peek(parser);
        size_t size = 0;
        if (next <= ' ')
            size = span(parser->rest, 0, " \t\r\n");
        else if (parser->dialect == JSON_FILE)
            size = comment_size(parser->rest);
        if (size == 0)
            return;
        advance(parser, size);
    }
}

static bool fail_at(struct parser *parser, struct text_position at, const char *cause)
{
    return syntax_fail(parser->error, at, "syntax", "%s", cause);
}

static bool fail_expecting(struct parser *parser, const char *expected)
{
    const char *cause = syntax_lookalike(parser->rest);

    if (peek(parser) == '\'')
        cause = "single quotes: JSON strings need double quotes";
    else if (slice_starts_with(parser->rest, SLICE("```")))
        cause = "Markdown code fence: delete this line";
    else if (comment_size(parser->rest) > 0)
        cause = "comment: JSON has no comments";
    if (cause != NULL)
        return fail_at(parser, parser->at, cause);
    return syntax_fail(parser->error, parser->at, "syntax", "%sexpected %s",
                       peek(parser) < 0 ? "unexpected end of input: " : "", expected);
}

/* `literal` includes its quotes. */
static bool unescape(struct parser *parser, struct slice literal, struct slice *ret_text)
{
    json_error_t problem;
    json_t *string =
        json_loadb(literal.data, literal.size, JSON_DECODE_ANY | JSON_ALLOW_NUL, &problem);

    /* The message of jansson is not shown, because it may quote a secret. */
    if (string == NULL && json_error_code(&problem) == json_error_out_of_memory)
        return syntax_fail_no_memory(parser->error);
    if (string == NULL && !slice_is_utf8(literal))
        return fail_at(parser, parser->at,
                       "this string is invalid in UTF-8: save the file as UTF-8");
    if (string == NULL)
        return fail_at(parser, parser->at,
                       strstr(problem.text, "invalid Unicode") == problem.text
                           ? "a \\u escape in this string is half of a surrogate pair"
                           : "invalid escape in this string: write \\\\ for a backslash");
    *ret_text = arena_copy(parser->arena,
                           slice_of(json_string_value(string), json_string_length(string)));
    json_decref(string);
    return true;
}

static bool parse_string(struct parser *parser, struct slice *ret_text)
{
    const struct slice rest = parser->rest;
    bool has_escape = false;
    size_t end = 1;

    for (; end < rest.size && rest.data[end] != '"' && (unsigned char)rest.data[end] >= ' ';
         end++)
        if (rest.data[end] == '\\') {
            has_escape = true;
            end++;
        }
    if (end >= rest.size || rest.data[end] == '\n' || rest.data[end] == '\r')
        return fail_at(parser, parser->at,
                       "unclosed quote: end the string on its line, and write a line "
                       "break as \\n");
    if (rest.data[end] != '"') {
        advance(parser, end);
        return syntax_fail(parser->error, parser->at, "syntax",
                           "tab or control character in a string: write it as \\u%04x",
                           (unsigned)peek(parser));
    }
    if (!has_escape)
        *ret_text =
            end == 1 ? SLICE("") : arena_copy(parser->arena, slice_sub(rest, 1, end - 1));
    else if (!unescape(parser, slice_sub(rest, 0, end + 1), ret_text))
        return false;
    advance(parser, end + 1);
    return ret_text->data != NULL || syntax_fail_no_memory(parser->error);
}

/* RFC 8259 §6 */
static bool is_number(struct slice word)
{
    static const char digits[] = "0123456789";
    size_t start = slice_starts_with(word, SLICE("-")), end = span(word, start, digits);

    if (end == start || (word.data[start] == '0' && end > start + 1))
        return false;
    if (end < word.size && word.data[end] == '.') {
        start = end + 1;
        if ((end = span(word, start, digits)) == start)
            return false;
    }
    if (end < word.size && (word.data[end] | 0x20) == 'e') {
        start = end + 1 + (span(word, end + 1, "+-") > end + 1);
        if ((end = span(word, start, digits)) == start)
            return false;
    }
    return end == word.size;
}

/* A number, true, false or null. It keeps its spelling, like an unquoted YAML scalar. */
static bool parse_word(struct parser *parser, struct value *value)
{
    const struct slice word =
        slice_sub(parser->rest, 0, span(parser->rest, 0, "0123456789+-.Etruefalsn"));

    if (slice_equal(word, SLICE("null"))) {
        value->type = VALUE_NULL;
    } else if (is_number(word) || slice_equal(word, SLICE("true")) ||
               slice_equal(word, SLICE("false"))) {
        value->type = VALUE_SCALAR;
        value->text = arena_copy(parser->arena, word);
        if (value->text.data == NULL)
            return syntax_fail_no_memory(parser->error);
    } else {
        return fail_expecting(parser, "a value: a string in double quotes, a number, true, "
                                      "false, null, an object or an array");
    }
    advance(parser, word.size);
    return true;
}

static bool parse_key(struct parser *parser, struct value *entry)
{
    entry->key_line = parser->at.line;
    entry->key_column = parser->at.column;
    if (peek(parser) != '"')
        return fail_expecting(parser, "a key in double quotes");
    if (!parse_string(parser, &entry->key))
        return false;
    skip_space(parser);
    if (!take(parser, ':'))
        return fail_expecting(parser, "':' after the key");
    skip_space(parser);
    return true;
}

static bool parse_child(struct parser *parser, struct value *parent)
{
    struct value *child = value_new(parser->arena, VALUE_NULL);

    if (child == NULL)
        return syntax_fail_no_memory(parser->error);
    value_append(parent, child);
    return (parent->type != VALUE_MAP || parse_key(parser, child)) &&
           parse_value(parser, child);
}

/* Reads what follows an item, up to the next item or the closing bracket. */
static bool parse_separator(struct parser *parser, const struct value *parent, char closing)
{
    const struct text_position after_item = parser->at;

    skip_space(parser);
    const struct text_position comma = parser->at;
    if (take(parser, ',')) {
        skip_space(parser);
        return peek(parser) != closing || parser->dialect == JSON_FILE ||
               syntax_fail(parser->error, comma, "syntax",
                           "trailing comma before '%c': remove it", closing);
    }
    const int next = peek(parser);
    if (next == closing)
        return true;
    if (next < 0 || next == '}' || next == ']' || (next == ':' && closing == ']'))
        return syntax_fail(
            parser->error, (struct text_position){parent->line, parent->column}, "syntax",
            "unclosed bracket: expected '%c' by line %u", closing, after_item.line);
    if (next == '"' || next == '{' || next == '[')
        return fail_at(parser, after_item, "missing comma after this value");
    return fail_expecting(parser, closing == '}' ? "',' or '}'" : "',' or ']'");
}

static bool parse_container(struct parser *parser, struct value *value)
{
    const char closing = peek(parser) == '{' ? '}' : ']';

    if (++parser->depth > VALUE_DEPTH_MAX)
        return syntax_fail_too_deep(parser->error, parser->at);
    value->type = closing == '}' ? VALUE_MAP : VALUE_LIST;
    advance(parser, 1);
    skip_space(parser);
    while (!take(parser, closing))
        if (!parse_child(parser, value) || !parse_separator(parser, value, closing))
            return false;
    parser->depth--;
    return value->type == VALUE_LIST || syntax_check_keys(parser->error, value);
}

static bool parse_value(struct parser *parser, struct value *value)
{
    value->line = parser->at.line;
    value->column = parser->at.column;
    if (peek(parser) == '{' || peek(parser) == '[')
        return parse_container(parser, value);
    if (peek(parser) != '"')
        return parse_word(parser, value);
    value->type = VALUE_SCALAR;
    value->quoted = true;
    return parse_string(parser, &value->text);
}

/* Documents follow each other directly (jq, JSON Lines) or after a line of "---". */
static bool parse_file(struct parser *parser, struct value *documents)
{
    for (; peek(parser) >= 0; skip_space(parser)) {
        if (parser->at.column == 1 && slice_starts_with(parser->rest, SLICE("---\n")))
            advance(parser, 3);
        else if (peek(parser) != '{' && peek(parser) != '[')
            return fail_expecting(parser, documents->count == 0
                                              ? "an object or an array"
                                              : "the end of the file, or another object");
        else if (!parse_child(parser, documents))
            return false;
    }
    return true;
}

static bool parse_one(struct parser *parser, struct value *documents)
{
    if (!parse_child(parser, documents))
        return false;
    skip_space(parser);
    return peek(parser) < 0 || fail_expecting(parser, "the end of the input");
}

struct value *json_parse(struct arena *arena, struct slice text, enum json_dialect dialect,
                         struct syntax_error *error)
{
    struct parser parser = {
        .arena = arena, .dialect = dialect, .rest = text, .at = {1, 1}, .error = error};
    struct value *documents = value_new(arena, VALUE_LIST);

    if (documents == NULL) {
        syntax_fail_no_memory(error);
        return NULL;
    }
    skip_space(&parser);
    const bool ok = (dialect == JSON_FILE ? parse_file : parse_one)(&parser, documents);
    return ok && syntax_check_utf8(error, text) ? documents : NULL;
}
