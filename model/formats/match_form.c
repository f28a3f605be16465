/* Converts the paths, hosts and regexes of rules to their normal form. */
#define PCRE2_CODE_UNIT_WIDTH 8
#include "model/formats/match_form.h"

#include "base/buffer.h"
#include "base/injected_bug.h"
#include "http/uri.h"
#include "http/uri_path.h"
#include "model/formats/regex_token.h"

#include <ctype.h>
#include <pcre2.h>

struct slice match_form_path(struct arena *arena, struct slice path)
{
    struct slice normal;

    if (uri_path_is_plain(path) || GW_INJECTED_BUG("rule-path-as-written"))
        return path;
    char *out = arena_alloc(arena, URI_PATH_CAPACITY(path.size));
    if (out == NULL)
        return (struct slice){NULL, 0};
    if (!uri_path_normalise(path, out, &normal))
        return path;
    return GW_INJECTED_BUG("rule-path-keeps-segments")
               ? uri_path_normalise_escapes(path, out)
               : normal;
}

struct slice match_form_host(struct arena *arena, struct slice host)
{
    char out[URI_HOST_MAX + 1];
    struct uri_host parts;

    /* Requests write an IPv6 address in brackets. */
    if (slice_find_byte(host, ':') != SIZE_MAX && host.data[0] != '[')
        host = arena_printf(arena, "[%.*s]", SLICE_ARG(host));
    if (!uri_host_split(host, &parts) || GW_INJECTED_BUG("rule-host-as-written"))
        return host;
    const struct slice normal = uri_host_normalise(parts.host, out);
    return normal.data == out ? arena_copy(arena, normal) : normal;
}

bool match_form_is_escaped(char byte)
{
    return (unsigned char)byte <= ' ' || (unsigned char)byte >= 0x7f;
}

static bool is_repeated(struct regex_scanner scanner)
{
    struct regex_token next = regex_token_next(&scanner);

    while (next.type == REGEX_SETTING)
        next = regex_token_next(&scanner);
    return next.type == REGEX_QUANTIFIER;
}

/* Before a quantifier, escapes go into a group, so that it repeats the whole character.
 * Elsewhere they do not, so that "ü" and "%C3%BC" get the same text. */
static void write_literal(struct buffer *out, struct regex_scanner *scanner,
                          const struct regex_token *token)
{
    const char first = token->bytes[0];
    const int escape = first == '%' ? regex_token_read_escape(scanner) : -1;

    if (escape >= 0) {
        buffer_printf(out, GW_INJECTED_BUG("rule-regex-lower-case") ? "%%%02x" : "%%%02X",
                      (unsigned)escape);
    } else if (match_form_is_escaped(first)) {
        char escapes[URI_PATH_CAPACITY(sizeof token->bytes)];
        const struct slice normal =
            uri_path_normalise_escapes(slice_of(token->bytes, token->byte_count), escapes);
        buffer_printf(out, is_repeated(*scanner) ? "(?:%.*s)" : "%.*s", SLICE_ARG(normal));
    } else {
        if (token->is_quoted && !isalnum((unsigned char)first))
            buffer_append_byte(out, '\\');
        buffer_append_slice(out, token->text);
    }
}

static bool may_change(struct slice regex)
{
    for (size_t i = 0; i < regex.size; i++)
        if (match_form_is_escaped(regex.data[i]) || regex.data[i] == '%')
            return true;
    return slice_find(regex, SLICE("\\x")) != SIZE_MAX;
}

static bool compiles(struct slice regex)
{
    int code;
    PCRE2_SIZE offset;
    pcre2_code *compiled =
        pcre2_compile((PCRE2_SPTR)regex.data, regex.size, 0, &code, &offset, NULL);

    pcre2_code_free(compiled);
    return compiled != NULL;
}

struct slice match_form_regex(struct arena *arena, struct slice regex)
{
    struct regex_scanner scanner = {.rest = regex};
    struct regex_token token;
    struct buffer out;

    if (!may_change(regex))
        return regex;
    buffer_init(&out, 0);
    while ((token = regex_token_next(&scanner)).type != REGEX_END)
        if (token.type == REGEX_LITERAL)
            write_literal(&out, &scanner, &token);
        else
            buffer_append_slice(&out, token.text);
    const struct slice normal =
        out.failed ? (struct slice){NULL, 0} : arena_copy(arena, buffer_slice(&out));
    buffer_deinit(&out);
    return normal.data == NULL || compiles(normal) ? normal : regex;
}

bool match_form_covers(struct slice prefix, struct slice path)
{
    return slice_starts_with(path, prefix) &&
           (path.size == prefix.size || path.data[prefix.size] == '/' ||
            slice_ends_with(prefix, SLICE("/")));
}
