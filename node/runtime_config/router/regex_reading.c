/* An escape may be spelled with syntax, as in "%3[Aa]" or "%(40|3A)". PCRE2 itself then
 * tells which escapes that part of the regex matches. */
#include "node/runtime_config/router/regex_reading.h"

#include "base/buffer.h"
#include "http/fields.h"
#include "http/path_reading.h"
#include "model/formats/regex_token.h"
#include "node/runtime_config/router/pattern.h"

#include <stdio.h>

#define ESCAPE_TOKENS_MAX 64u /* after the '%' */

static bool is_percent(const struct regex_token *token)
{
    return token->type == REGEX_LITERAL && token->bytes[0] == '%';
}

static bool is_reserved(int byte)
{
    char escape[4];

    snprintf(escape, sizeof escape, "%%%02X", (unsigned)byte & 0xffu);
    return !fields_is((char)byte, FIELDS_UNRESERVED) &&
           (path_reading_steps(slice_of(escape, 3)) & PATH_DECODE_RESERVED) != 0;
}

/* Moves past one item and its quantifiers. False: the enclosing group or branch ends. */
static bool skip_item(struct regex_scanner *scanner)
{
    int depth = 0;

    for (unsigned i = 0; i < ESCAPE_TOKENS_MAX; i++) {
        const enum regex_token_type type = regex_token_next(scanner).type;
        struct regex_scanner ahead = *scanner;
        depth += (type == REGEX_OPEN) - (type == REGEX_CLOSE);
        if (type == REGEX_END || depth < 0 || (type == REGEX_BAR && depth == 0))
            return false;
        if (depth == 0 && regex_token_next(&ahead).type != REGEX_QUANTIFIER)
            return true;
    }
    return false;
}

/* If '%' and `digits` match escapes of reserved characters, writes a group that matches
 * those characters as well. A part that also matches an escaped letter, as "%.." does, is
 * about the encoding and names no character. */
static bool write_alternatives(struct buffer *out, struct arena *arena, struct slice digits)
{
    const struct slice text = arena_printf(arena, "(?i)^%%%.*s$", SLICE_ARG(digits));
    struct error err = ERROR_NONE;
    struct pattern *pattern;
    bool has_any = false;

    if (text.data == NULL || pattern_new(text, &pattern, &err) != GW_OK) {
        out->failed |= text.data == NULL || err.code == GW_NO_MEMORY;
        return false;
    }
    const bool is_generic = pattern_match(pattern, SLICE("%61"), NULL) == PATTERN_MATCH;
    for (int byte = '!'; byte <= '~' && !is_generic; byte++) {
        char escape[4];
        snprintf(escape, sizeof escape, "%%%02X", (unsigned)byte);
        if (!is_reserved(byte) ||
            pattern_match(pattern, slice_of(escape, 3), NULL) == PATTERN_NO_MATCH)
            continue;
        buffer_printf(out, "%s\\x%02X", has_any ? "" : "(?:[", (unsigned)byte);
        has_any = true;
    }
    if (has_any)
        buffer_printf(out, "]|%%%.*s)", SLICE_ARG(digits));
    pattern_free(pattern);
    return has_any;
}

/* `scanner` stands after a '%'. Returns false, and leaves it there, if no escape of a
 * reserved character starts with that '%'. */
static bool write_decoded(struct buffer *out, struct arena *arena,
                          struct regex_scanner *scanner)
{
    struct regex_scanner ahead = *scanner;
    const int byte = regex_token_read_escape(&ahead);

    if (byte >= 0) {
        if (!is_reserved(byte))
            return false;
        buffer_printf(out, "\\x%02X", (unsigned)byte);
        *scanner = ahead;
        return true;
    }
    /* The two digits are one item or two. */
    for (unsigned items = 0; items < 2 && skip_item(&ahead); items++) {
        const size_t size = scanner->rest.size - ahead.rest.size;
        if (write_alternatives(out, arena, slice_sub(scanner->rest, 0, size))) {
            *scanner = ahead;
            return true;
        }
    }
    return false;
}

struct slice regex_reading_decode(struct arena *arena, struct slice regex)
{
    struct regex_scanner scanner = {.rest = regex};
    struct regex_token token;
    struct buffer out;
    bool is_changed = false;

    if (slice_find_byte(regex, '%') == SIZE_MAX &&
        slice_find(regex, SLICE("\\x25")) == SIZE_MAX)
        return regex;
    buffer_init(&out, 0);
    while ((token = regex_token_next(&scanner)).type != REGEX_END) {
        if (is_percent(&token) && write_decoded(&out, arena, &scanner))
            is_changed = true;
        else
            buffer_append_slice(&out, token.text);
    }
    if (out.failed)
        regex = (struct slice){NULL, 0};
    else if (is_changed)
        regex = arena_copy(arena, buffer_slice(&out));
    buffer_deinit(&out);
    return regex;
}

bool regex_reading_has_loose_percent(struct slice regex)
{
    struct regex_scanner scanner = {.rest = regex};
    struct regex_token token;

    while ((token = regex_token_next(&scanner)).type != REGEX_END)
        if (is_percent(&token)
                ? regex_token_read_escape(&scanner) < 0
                : token.type == REGEX_CLASS && slice_find_byte(token.text, '%') != SIZE_MAX)
            return true;
    return false;
}
