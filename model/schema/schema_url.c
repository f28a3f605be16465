/* Converts hosts and paths during decoding, and explains misplaced URLs. */
#include "model/schema/schema_url.h"

#include "http/uri.h"
#include "http/uri_path.h"
#include "model/formats/idn.h"
#include "model/formats/password_mask.h"
#include "model/formats/units.h"
#include "model/schema/schema_internal.h"

#include <stdio.h>

#define HINT_SIZE  400
#define SHOWN_SIZE 120 /* of a value in a message */

struct slice schema_url_escape(struct arena *arena, struct slice target)
{
    /* A leading or trailing space is a mistake, so it is kept and then rejected. */
    if (target_is_valid(target) || slice_trim(target).size != target.size)
        return target;
    char *out = arena_alloc(arena, URI_PATH_CAPACITY(target.size));
    size_t size = 0;

    if (out == NULL)
        return target;
    for (size_t i = 0; i < target.size; i++)
        if (target.data[i] == ' ' || (unsigned char)target.data[i] >= 0x80)
            size += uri_path_normalise_escapes(slice_sub(target, i, 1), out + size).size;
        else
            out[size++] = target.data[i];
    return slice_of(out, size);
}

struct slice schema_url_drop_dot(struct arena *arena, struct slice host)
{
    (void)arena;
    if (slice_ends_with(host, SLICE(".")) && !slice_ends_with(host, SLICE("..")))
        host.size--;
    return host;
}

static struct slice convert_host(struct arena *arena, struct slice host)
{
    struct uri_host parts;

    if (slice_ends_with(host, SLICE("]")) && uri_host_split(host, &parts))
        return slice_sub(host, 1, host.size - 2);
    return idn_to_ascii(arena, host);
}

/* These two return what is wrong with a value and fill `hint`, or return NULL. */

static const char *find_host_mistake(const struct field *field, struct slice text,
                                     char *hint)
{
    const bool is_pattern = field->type == FIELD_PATTERN;
    const size_t scheme_end = slice_find(text, SLICE("://"));
    const struct slice rest =
        scheme_end == SIZE_MAX ? text : slice_from(text, scheme_end + 3);
    const struct slice authority = slice_sub(rest, 0, slice_find_byte(rest, '/'));
    struct uri_host parts;

    if (host_is_valid(text, is_pattern))
        return NULL;
    if (is_pattern && slice_equal(text, SLICE("*"))) {
        snprintf(hint, HINT_SIZE, "leave the list out to cover every host");
        return "is not a host or *.suffix";
    }
    if (is_pattern && (slice_find_byte(slice_from(text, 1), '*') != SIZE_MAX ||
                       slice_starts_with(text, SLICE(".")))) {
        snprintf(hint, HINT_SIZE, "a wildcard is the whole first label: '*.example.com'");
        return "is not a host or *.suffix";
    }
    if (!uri_host_split(authority, &parts) ||
        (!parts.is_ipv6 && !host_is_valid(parts.host, is_pattern)))
        return NULL;
    snprintf(hint, HINT_SIZE, "write '%.*s'%s", SLICE_ARG(parts.host),
             is_pattern && parts.port != 0 ? "; the Listener decides the port" : "");
    return scheme_end != SIZE_MAX       ? "is a URL, not a host"
           : authority.size < rest.size ? "is not a host: it has a path"
                                        : "is not a host: it has a port";
}

static const char *find_path_mistake(struct slice text, char *hint)
{
    const size_t scheme_end = slice_find(text, SLICE("://"));
    const struct slice shown = slice_sub(text, 0, SHOWN_SIZE);

    if (text.size == 0 || text.data[0] == '/' || !header_value_is_valid(text))
        return NULL;
    if (scheme_end != SIZE_MAX) {
        const struct slice rest = slice_from(shown, scheme_end + 3);
        const struct slice path = slice_from(rest, slice_find_byte(rest, '/'));
        snprintf(hint, HINT_SIZE, "write '%.*s', without the scheme and the host",
                 SLICE_ARG(path.size > 0 ? path : SLICE("/")));
        return "is a URL, not a path";
    }
    if (strchr("^~*", text.data[0]) != NULL)
        snprintf(hint, HINT_SIZE, "patterns belong in a Route's match.path.regex");
    else
        snprintf(hint, HINT_SIZE, "write '/%.*s'", SLICE_ARG(shown));
    return "is not a path: it does not start with '/'";
}

bool schema_url_decode(struct decode *decode, const struct field *field,
                       const struct value *value, void *slot)
{
    struct value converted = *value;
    const char *mistake = NULL;
    char hint[HINT_SIZE];

    if (field->type == FIELD_HOST || field->type == FIELD_PATTERN) {
        converted.text = convert_host(decode->arena, value->text);
        mistake = find_host_mistake(field, converted.text, hint);
    } else if (field->type == FIELD_PATH) {
        mistake = find_path_mistake(value->text, hint);
    }
    if (mistake != NULL) {
        char shown[SHOWN_SIZE];
        const struct slice excerpt = password_mask(value->text, shown, sizeof shown);
        return decode_report(decode, value, false, "bad_value", hint, "'%.*s' %s",
                             SLICE_ARG(excerpt), mistake);
    }
    if (field->convert != NULL)
        converted.text = field->convert(decode->arena, converted.text);
    return decode_scalar(decode, field, &converted, slot);
}
