/* An ordinary path costs one scan, eight bytes at a time. Any other path is validated on
 * its decoded bytes, so that no rule depends on how a byte is spelled. */
#include "http/uri_path.h"

#include "base/injected_bug.h"
#include "http/fields.h"

#define ONES  UINT64_C(0x0101010101010101)
#define HIGHS UINT64_C(0x8080808080808080)

static bool is_visible(int byte)
{
    return byte > ' ' && byte < 0x7f;
}

bool uri_path_is_plain(struct slice path)
{
    size_t i = 0;

    if (path.size == 0 || path.data[0] != '/')
        return false;
    for (; path.size - i > 8; i += 8) {
        uint64_t word, next;
        memcpy(&word, path.data + i, 8);
        memcpy(&next, path.data + i + 1, 8);
        const uint64_t invisible = ((word - ONES * 0x21) | (word + ONES) | word) & HIGHS;
        const uint64_t after_slash =
            fields_equal_bytes(next, '/') | fields_equal_bytes(next, '.');
        if ((invisible | fields_equal_bytes(word, '%') | fields_equal_bytes(word, '\\') |
             fields_equal_bytes(word, ';') |
             (fields_equal_bytes(word, '/') & after_slash)) != 0)
            return false;
    }
    char before = i > 0 ? path.data[i - 1] : '\0';
    for (; i < path.size; i++) {
        const char c = path.data[i];
        if (!is_visible((unsigned char)c) || c == '%' || c == '\\' || c == ';' ||
            (before == '/' && (c == '/' || c == '.')))
            return false;
        before = c;
    }
    return true;
}

static int hex_value(char c)
{
    return c <= '9' ? c - '0' : (c | 0x20) - 'a' + 10;
}

int uri_path_next_byte(struct slice path, size_t *at)
{
    const size_t i = (*at)++;

    if (path.data[i] != '%')
        return (unsigned char)path.data[i];
    if (path.size - i < 3 || !fields_is(path.data[i + 1], FIELDS_HEX) ||
        !fields_is(path.data[i + 2], FIELDS_HEX))
        return -1;
    *at += 2;
    return hex_value(path.data[i + 1]) * 16 + hex_value(path.data[i + 2]);
}

int32_t uri_path_next_overlong(struct slice path, size_t *at)
{
    /* By the number of continuation bytes. RFC 2279 allowed up to five. */
    static const struct {
        int lead;
        int32_t least;
    } forms[] = {
        {0xc0, 0x80}, {0xe0, 0x800}, {0xf0, 0x10000}, {0xf8, 0x200000}, {0xfc, 0x4000000}};
    size_t i = *at, form = 0;
    const int lead = uri_path_next_byte(path, &i);

    if (lead < 0xc0 || lead > 0xfc)
        return -1;
    while (form + 1 < sizeof forms / sizeof *forms && lead >= forms[form + 1].lead)
        form++;
    int32_t code = lead - forms[form].lead;
    for (size_t count = 0; count <= form; count++) {
        const int byte = i < path.size ? uri_path_next_byte(path, &i) : -1;
        if (byte < 0x80 || byte > 0xbf)
            return -1;
        code = code * 64 + (byte - 0x80);
    }
    if (code >= forms[form].least)
        return -1;
    *at = i;
    return code;
}

/* Text in a legacy charset often looks like overlong UTF-8: C1 A4 is a common syllable in
 * EUC-KR, and in Shift JIS C1 may be the second byte of a character. Such a sequence passes
 * unless it spells a character that gives a path its structure. PATH_DECODE_OVERLONG covers
 * the letters that it may spell. */
static bool is_forbidden_overlong(struct slice path, size_t at, bool follows_non_ascii)
{
    size_t end = at;
    const int32_t code = uri_path_next_overlong(path, &end);

    if (code < 0)
        return false;
    if (code == 0 || code == '.' || code == '/' || code == '\\')
        return true;
    const bool is_euc_character =
        uri_path_next_byte(path, &at) <= 0xc1 && uri_path_next_byte(path, &at) >= 0xa1;
    return !follows_non_ascii && !is_euc_character;
}

static bool has_valid_bytes(struct slice path)
{
    int byte = 0;

    for (size_t at = 0; at < path.size;) {
        const size_t start = at;
        const bool follows_non_ascii = byte >= 0x80;
        byte = uri_path_next_byte(path, &at);
        if (byte <= 0 ||
            (byte >= 0xc0 && is_forbidden_overlong(path, start, follows_non_ascii)))
            return false;
    }
    return true;
}

enum { DOTS_VISIBLE = 1, DOTS_HIDDEN = 2 };

/* A dot segment is visible if it stands between real slashes. It is hidden if it takes a
 * server that cuts off parameters, or that treats "%2F" or a backslash as a slash. */
static unsigned find_dot_segments(struct slice path)
{
    unsigned found = 0, dots = 0;
    bool is_candidate = false, follows_slash = false;

    for (size_t at = 0; at <= path.size;) {
        const bool is_end = at == path.size;
        const bool is_slash = is_end || path.data[at] == '/';
        const int byte = is_end ? '/' : uri_path_next_byte(path, &at);
        const bool is_separator = byte == '/' || byte == '\\';
        if (is_candidate && dots > 0 && (is_separator || byte == ';'))
            found |= follows_slash && is_slash ? DOTS_VISIBLE : DOTS_HIDDEN;
        if (is_end)
            break;
        if (is_separator) {
            is_candidate = true;
            follows_slash = is_slash;
            dots = 0;
        } else if (byte != '.' || ++dots > 2) {
            is_candidate = false;
        }
    }
    return found;
}

bool uri_path_has_dot_segment(struct slice path)
{
    return find_dot_segments(path) != 0;
}

/* Whether the normal form writes this byte as an escape. */
static bool is_escaped(int byte, bool was_escaped)
{
    if (GW_INJECTED_BUG("path-keeps-unreserved-escapes") && was_escaped)
        return true;
    if (GW_INJECTED_BUG("path-keeps-raw-utf8") && byte >= 0x80)
        return was_escaped;
    return was_escaped ? !fields_is((char)byte, FIELDS_UNRESERVED) : !is_visible(byte);
}

struct slice uri_path_normalise_escapes(struct slice path, char *out)
{
    static const char digits[] = "0123456789ABCDEF";
    size_t size = 0;

    for (size_t at = 0; at < path.size;) {
        const bool was_escaped = path.data[at] == '%';
        const unsigned char byte = (unsigned char)uri_path_next_byte(path, &at);
        if (is_escaped(byte, was_escaped)) {
            out[size++] = '%';
            out[size++] = digits[byte >> 4];
            out[size++] = digits[byte & 15];
        } else {
            out[size++] = (char)byte;
        }
    }
    return slice_of(out, size);
}

struct slice uri_path_merge_slashes(struct slice path, char *out)
{
    size_t size = 0;

    for (size_t i = 0; i < path.size; i++)
        if (path.data[i] != '/' || size == 0 || out[size - 1] != '/')
            out[size++] = path.data[i];
    return slice_of(out, size);
}

/* RFC 3986 §5.2.4, in place, on a path without repeated slashes. Returns the new size. */
static size_t remove_dot_segments(char *path, size_t path_size)
{
    size_t size = 1; /* path[0..size) ends with a slash until the last segment is added */

    for (size_t at = 1; at < path_size;) {
        const struct slice rest = slice_of(path + at, path_size - at);
        const struct slice segment = slice_sub(rest, 0, slice_find_byte(rest, '/'));
        const size_t taken = segment.size + (segment.size < rest.size);
        at += taken;
        if (slice_equal(segment, SLICE(".."))) {
            size -= size > 1;
            while (path[size - 1] != '/')
                size--;
        } else if (!slice_equal(segment, SLICE("."))) {
            memmove(path + size, segment.data, taken);
            size += taken;
        }
    }
    return size;
}

bool uri_path_normalise(struct slice path, char *out, struct slice *ret_path)
{
    if (path.size == 0 || uri_path_is_plain(path)) {
        *ret_path = path.size == 0 ? SLICE("/") : path;
        return true;
    }
    if (path.data[0] != '/' || !has_valid_bytes(path))
        return false;
    const unsigned dots = find_dot_segments(path);
    if ((dots & DOTS_HIDDEN) != 0)
        return false;
    struct slice normal =
        uri_path_merge_slashes(uri_path_normalise_escapes(path, out), out);
    if (dots != 0)
        normal.size = remove_dot_segments(out, normal.size);
    *ret_path = slice_equal(normal, path) ? path : normal;
    return true;
}

size_t uri_path_offset(struct slice path, size_t normal_offset)
{
    size_t at = 0;

    for (size_t normal = 0; normal < normal_offset && at < path.size;) {
        const char first = path.data[at];
        normal += is_escaped(uri_path_next_byte(path, &at), first == '%') ? 3 : 1;
        while (first == '/' && at < path.size && path.data[at] == '/')
            at++;
    }
    return at;
}

bool uri_path_is_conservative(struct slice path)
{
    int byte = 0;

    for (size_t at = 0; at < path.size;) {
        const bool starts_segment = byte == '/';
        byte = uri_path_next_byte(path, &at);
        if (byte == '\\' || byte == 0xc0 || byte == 0xc1 || (starts_segment && byte == ';'))
            return false;
    }
    return true;
}
