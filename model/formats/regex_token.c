/* The syntax is that of pcre2pattern(3). What follows "(?" in a group's opening, such as
 * ":" or "<name>", comes out as literals inside the group. (?x) is taken to last until
 * (?-x), whatever the groups. */
#include "model/formats/regex_token.h"

#include <ctype.h>

/* The size of `text` up to and including `byte`, or all of it. */
static size_t size_through(struct slice text, char byte)
{
    const size_t at = slice_find_byte(text, byte);

    return at == SIZE_MAX ? text.size : at + 1;
}

static size_t skip_bytes(struct slice text, size_t at, const char *set)
{
    while (at < text.size && text.data[at] != '\0' && strchr(set, text.data[at]) != NULL)
        at++;
    return at;
}

static struct regex_token token_of(enum regex_token_type type, struct slice rest,
                                   size_t size)
{
    return (struct regex_token){.type = type, .text = slice_sub(rest, 0, size)};
}

/* The character at `offset`, which is 1 after a backslash. */
static struct regex_token read_literal(struct slice rest, size_t offset)
{
    const size_t utf8_size = slice_utf8_size(slice_from(rest, offset));
    const size_t size = utf8_size > 0 ? utf8_size : 1;
    struct regex_token token = token_of(REGEX_LITERAL, rest, offset + size);

    memcpy(token.bytes, rest.data + offset, size);
    token.byte_count = size;
    return token;
}

static struct regex_token read_backslash(struct slice rest)
{
    struct regex_token token = token_of(REGEX_LITERAL, rest, 4);

    if (rest.size < 2)
        return token_of(REGEX_OTHER, rest, 1);
    if (!isalnum((unsigned char)rest.data[1]))
        return read_literal(rest, 1);
    if (rest.data[1] == 'x' && slice_from_hex(slice_sub(rest, 2, 2), token.bytes, 1)) {
        token.byte_count = 1;
        return token;
    }
    if (rest.size > 2 && rest.data[2] == '{' && strchr("xopPgk", rest.data[1]) != NULL)
        return token_of(REGEX_OTHER, rest, size_through(rest, '}'));
    return token_of(REGEX_OTHER, rest, strchr("cpP", rest.data[1]) != NULL ? 3 : 2);
}

static struct regex_token read_class(struct slice rest)
{
    size_t at = slice_starts_with(rest, SLICE("[^")) ? 2 : 1;

    at += at < rest.size && rest.data[at] == ']';
    while (at < rest.size && rest.data[at] != ']') {
        const struct slice here = slice_from(rest, at);
        const bool is_posix = slice_starts_with(here, SLICE("[:"));
        const size_t end = is_posix || slice_starts_with(here, SLICE("\\Q"))
                               ? slice_find(here, is_posix ? SLICE(":]") : SLICE("\\E"))
                               : SIZE_MAX;
        at += end != SIZE_MAX ? end + 2 : here.data[0] == '\\' ? 2 : 1;
    }
    return token_of(REGEX_CLASS, rest, at + 1);
}

static struct regex_token read_parenthesis(struct regex_scanner *scanner)
{
    const struct slice rest = scanner->rest;

    if (slice_starts_with(rest, SLICE("(?#")) ||
        (slice_starts_with(rest, SLICE("(*")) && rest.size > 2 &&
         !islower((unsigned char)rest.data[2])))
        return token_of(REGEX_SETTING, rest, size_through(rest, ')'));
    if (!slice_starts_with(rest, SLICE("(?")))
        return token_of(REGEX_OPEN, rest, 1);
    const size_t end = skip_bytes(rest, 2, "imnsxJU^-");
    const struct slice flags = slice_sub(rest, 0, end);
    if (slice_find_byte(flags, 'x') != SIZE_MAX)
        scanner->is_extended = slice_find_byte(flags, 'x') < slice_find_byte(flags, '-');
    return end < rest.size && rest.data[end] == ')' ? token_of(REGEX_SETTING, rest, end + 1)
                                                    : token_of(REGEX_OPEN, rest, end);
}

static struct regex_token read_brace(struct slice rest)
{
    const size_t end = skip_bytes(rest, 1, "0123456789, ");

    return end > 1 && end < rest.size && rest.data[end] == '}'
               ? token_of(REGEX_QUANTIFIER, rest, end + 1)
               : read_literal(rest, 0);
}

static struct regex_token read_syntax(struct regex_scanner *scanner)
{
    const struct slice rest = scanner->rest;

    if (scanner->is_extended && isspace((unsigned char)rest.data[0]))
        return token_of(REGEX_SETTING, rest, 1);
    switch (rest.data[0]) {
    case '\\':
        return read_backslash(rest);
    case '[':
        return read_class(rest);
    case '(':
        return read_parenthesis(scanner);
    case ')':
        return token_of(REGEX_CLOSE, rest, 1);
    case '|':
        return token_of(REGEX_BAR, rest, 1);
    case '{':
        return read_brace(rest);
    case '*':
    case '+':
    case '?':
        return token_of(REGEX_QUANTIFIER, rest, 1);
    case '.':
    case '^':
    case '$':
        return token_of(REGEX_OTHER, rest, 1);
    case '#':
        return scanner->is_extended
                   ? token_of(REGEX_SETTING, rest, size_through(rest, '\n'))
                   : read_literal(rest, 0);
    default:
        return read_literal(rest, 0);
    }
}

struct regex_token regex_token_next(struct regex_scanner *scanner)
{
    while (slice_starts_with(scanner->rest, SLICE("\\E")) ||
           (!scanner->is_quoting && slice_starts_with(scanner->rest, SLICE("\\Q")))) {
        scanner->is_quoting = scanner->rest.data[1] == 'Q';
        scanner->rest = slice_from(scanner->rest, 2);
    }
    if (scanner->rest.size == 0)
        return (struct regex_token){.type = REGEX_END};
    struct regex_token token =
        scanner->is_quoting ? read_literal(scanner->rest, 0) : read_syntax(scanner);
    token.is_quoted = scanner->is_quoting;
    scanner->rest = slice_from(scanner->rest, token.text.size);
    return token;
}

bool regex_token_is_optional(struct regex_scanner scanner)
{
    struct regex_token next = regex_token_next(&scanner);

    while (next.type == REGEX_SETTING)
        next = regex_token_next(&scanner);
    return next.type == REGEX_QUANTIFIER && next.text.data[0] != '+' &&
           (next.text.size == 1 || next.text.data[1] == '0' || next.text.data[1] == ',');
}

int regex_token_read_escape(struct regex_scanner *scanner)
{
    struct regex_scanner ahead = *scanner;
    char digits[2];
    unsigned char byte;

    for (size_t i = 0; i < sizeof digits; i++) {
        const struct regex_token token = regex_token_next(&ahead);
        if (token.type != REGEX_LITERAL)
            return -1;
        digits[i] = token.bytes[0];
    }
    if (!slice_from_hex(slice_of(digits, sizeof digits), &byte, 1))
        return -1;
    *scanner = ahead;
    return byte;
}

bool regex_token_has_alternatives(struct slice regex)
{
    struct regex_scanner scanner = {.rest = regex};
    struct regex_token token;
    int depth = 0;

    while ((token = regex_token_next(&scanner)).type != REGEX_END) {
        depth += (token.type == REGEX_OPEN) - (token.type == REGEX_CLOSE);
        if (token.type == REGEX_BAR && depth == 0)
            return true;
    }
    return false;
}
