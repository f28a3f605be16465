#include "base/escape.h"

#define INVALID UINT32_MAX

/* Returns the first code point of `text`, or INVALID, and its size in bytes. */
static uint32_t decode(struct slice text, size_t *ret_size)
{
    const unsigned char *bytes = (const unsigned char *)text.data;
    const size_t size = bytes[0] < 0x80 ? 1 : slice_utf8_size(text);

    *ret_size = size == 0 ? 1 : size;
    if (size <= 1)
        return size == 0 ? INVALID : bytes[0];
    uint32_t point = bytes[0] & (0x7fu >> size);
    for (size_t i = 1; i < size; i++)
        point = point << 6 | (bytes[i] & 0x3fu);
    return point;
}

static bool is_control(uint32_t point)
{
    return point < 0x20 || (point >= 0x7f && point <= 0x9f) ||
           (point >= 0x2028 && point <= 0x202e) || (point >= 0x2066 && point <= 0x2069) ||
           point == 0xfffe || point == 0xffff || point == INVALID;
}

/* The number of bytes at the start of `text` that need no escape. */
static size_t plain_size(struct slice text, enum escape_mode mode)
{
    size_t at = 0;

    for (size_t size; at < text.size; at += size) {
        const uint32_t point = decode(slice_from(text, at), &size);
        if (is_control(point) &&
            !(mode == ESCAPE_KEEP_LINES && (point == '\n' || point == '\t')))
            break;
    }
    return at;
}

bool escape_is_needed(struct slice text)
{
    return plain_size(text, ESCAPE_ONE_LINE) < text.size;
}

void escape_controls(struct buffer *out, struct slice text, enum escape_mode mode)
{
    while (text.size > 0) {
        size_t size = plain_size(text, mode);
        if (size > 0) {
            buffer_append(out, text.data, size);
        } else {
            const uint32_t point = decode(text, &size);
            if (point == INVALID)
                buffer_printf(out, "\\x%02x", (unsigned char)text.data[0]);
            else if (point == '\n' || point == '\r' || point == '\t')
                buffer_printf(out, "\\%c", point == '\n' ? 'n' : point == '\r' ? 'r' : 't');
            else
                buffer_printf(out, "\\u%04x", point);
        }
        text = slice_from(text, size);
    }
}
