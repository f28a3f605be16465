#include "base/text.h"

#define UTF8_BOM SLICE("\xef\xbb\xbf")

struct encoding {
    size_t unit_bytes; /* 1: UTF-8 */
    bool is_big_endian;
};

static uint32_t unit_at(struct slice text, size_t offset, struct encoding encoding)
{
    uint32_t unit = 0;

    for (size_t i = 0; i < encoding.unit_bytes; i++) {
        const size_t at = encoding.is_big_endian ? i : encoding.unit_bytes - 1 - i;
        unit = unit << 8 | (unsigned char)text.data[offset + at];
    }
    return unit;
}

/* Without a byte order mark, the zero bytes of a leading ASCII character show the encoding
 * (YAML 1.2 §5.2). */
static struct encoding detect_encoding(struct slice text)
{
    static const struct encoding wide[] = {{4, false}, {4, true}, {2, false}, {2, true}};

    for (size_t i = 0; i < sizeof wide / sizeof *wide; i++) {
        if (text.size < wide[i].unit_bytes)
            continue;
        const uint32_t first = unit_at(text, 0, wide[i]);
        if (first == 0xfeff ||
            (first >= '\t' && first < 0x7f && text.size % wide[i].unit_bytes == 0))
            return wide[i];
    }
    return (struct encoding){1, false};
}

static bool decode_wide(struct buffer *out, struct slice text, struct encoding encoding)
{
    size_t at = 0;
    char bytes[4];

    for (; at + encoding.unit_bytes <= text.size; at += encoding.unit_bytes) {
        uint32_t code = unit_at(text, at, encoding);
        if (encoding.unit_bytes == 2 && code >> 10 == 0xd800 >> 10 && at + 4 <= text.size) {
            at += 2;
            const uint32_t low = unit_at(text, at, encoding);
            if (low >> 10 != 0xdc00 >> 10)
                return false;
            code = 0x10000 + ((code & 0x3ff) << 10 | (low & 0x3ff));
        }
        if (code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff))
            return false;
        buffer_append_slice(out, slice_from_code_point(code, bytes));
    }
    return at == text.size;
}

bool text_next_line(struct slice *rest, struct slice *ret_line)
{
    size_t size = 0;

    while (slice_starts_with(*rest, UTF8_BOM))
        *rest = slice_from(*rest, UTF8_BOM.size);
    if (rest->size == 0)
        return false;
    while (size < rest->size && rest->data[size] != '\n' && rest->data[size] != '\r')
        size++;
    *ret_line = slice_sub(*rest, 0, size);
    *rest = slice_from(*rest, size);
    /* CR CR LF is one line ending that was converted twice. */
    *rest = slice_from(*rest, slice_starts_with(*rest, SLICE("\r\r\n")) ? 3
                              : slice_starts_with(*rest, SLICE("\r\n")) ? 2
                                                                        : 1);
    return true;
}

static void append_lines(struct buffer *out, struct slice text)
{
    struct slice rest = text, line;

    buffer_reserve(out, text.size); /* a reallocation would leave a copy of a secret */
    while (text_next_line(&rest, &line)) {
        buffer_append_slice(out, line);
        if (line.data + line.size < text.data + text.size)
            buffer_append_byte(out, '\n');
    }
}

enum result text_append_normalized(struct buffer *out, struct slice text, struct error *err)
{
    const struct encoding encoding = detect_encoding(text);
    enum result result = GW_OK;
    struct buffer decoded;

    buffer_init(&decoded, 0);
    if (encoding.unit_bytes > 1) {
        buffer_reserve(&decoded, text.size / 2 * 3);
        if (!decode_wide(&decoded, text, encoding))
            result = error_set(err, GW_MALFORMED,
                               "invalid UTF-%zu on line %u: save the file as UTF-8",
                               encoding.unit_bytes * 8,
                               text_position_of(buffer_slice(&decoded), decoded.size).line);
        text = buffer_slice(&decoded);
    }
    if (result == GW_OK && text.size > 0)
        append_lines(out, text);
    if (result == GW_OK && (decoded.failed || out->failed))
        result = error_set(err, GW_NO_MEMORY, "convert text to UTF-8: out of memory");
    buffer_wipe(&decoded);
    return result;
}

enum result text_normalize(struct buffer *text, struct error *err)
{
    struct buffer normal;

    if (text_is_normal(buffer_slice(text)))
        return GW_OK;
    buffer_init(&normal, 0);
    const enum result result = text_append_normalized(&normal, buffer_slice(text), err);
    if (result != GW_OK) {
        buffer_wipe(&normal);
        return result;
    }
    normal.limit = text->limit;
    buffer_wipe(text);
    *text = normal;
    return GW_OK;
}

static bool is_utf8_without_bom(struct slice text)
{
    return detect_encoding(text).unit_bytes == 1 && !slice_starts_with(text, UTF8_BOM) &&
           slice_find(text, SLICE("\n\xef\xbb\xbf")) == SIZE_MAX;
}

bool text_is_normal(struct slice text)
{
    return is_utf8_without_bom(text) && slice_find_byte(text, '\r') == SIZE_MAX;
}

bool text_is_normal_or_crlf(struct slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] == '\r' && (i + 1 == text.size || text.data[i + 1] != '\n'))
            return false;
    return is_utf8_without_bom(text);
}

struct slice text_trim(struct slice text)
{
    static const char *const spaces[] = {
        " ",
        "\t",
        "\n",
        "\r",
        "\xc2\xa0",     /* U+00A0 no-break space */
        "\xe2\x80\xaf", /* U+202F narrow no-break space */
        "\xe2\x80\x8b", /* U+200B zero-width space */
        "\xe3\x80\x80", /* U+3000 ideographic space */
        "\xef\xbb\xbf", /* U+FEFF byte order mark */
    };

    /* Most text begins and ends with visible ASCII. */
    while (text.size > 0 && ((signed char)text.data[0] <= ' ' ||
                             (signed char)text.data[text.size - 1] <= ' ')) {
        const size_t before = text.size;
        for (size_t i = 0; i < sizeof spaces / sizeof *spaces; i++) {
            const struct slice space = slice_from_string(spaces[i]);
            if (slice_starts_with(text, space))
                text = slice_from(text, space.size);
            if (slice_ends_with(text, space))
                text.size -= space.size;
        }
        if (text.size == before)
            break;
    }
    return text;
}

size_t text_find_invalid_utf8(struct slice text)
{
    for (size_t at = 0, size; at < text.size; at += size)
        if ((size = slice_utf8_size(slice_from(text, at))) == 0)
            return at;
    return SIZE_MAX;
}

static bool is_continuation(char byte)
{
    return ((unsigned char)byte & 0xc0) == 0x80;
}

struct text_position text_position_of(struct slice text, size_t offset)
{
    struct text_position position = {1, 1};

    for (size_t i = 0; i < offset && i < text.size; i++) {
        if (text.data[i] == '\n')
            position = (struct text_position){position.line + 1, 1};
        else
            position.column += !is_continuation(text.data[i]);
    }
    return position;
}

size_t text_offset_of(struct slice text, struct text_position position)
{
    size_t at = 0;

    for (; position.line > 1 && at < text.size; at++)
        position.line -= text.data[at] == '\n';
    for (; position.column > 1 && at < text.size; position.column--)
        do
            at++;
        while (at < text.size && is_continuation(text.data[at]));
    return at;
}
