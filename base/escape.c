#include "base/escape.h"

static bool is_control(uint32_t point)
{
    return point < 0x20 || (point >= 0x7f && point <= 0x9f) ||
           (point >= 0x2028 && point <= 0x202e) || (point >= 0x2066 && point <= 0x2069) ||
           point == 0xfffe || point == 0xffff;
}

struct escape_character escape_first_character(struct slice text)
{
    const unsigned char *bytes = (const unsigned char *)text.data;
    const size_t size = bytes[0] < 0x80 ? 1 : slice_utf8_size(text);

    if (size == 0)
        return (struct escape_character){ESCAPE_INVALID, 1, true};
    uint32_t point = size == 1 ? bytes[0] : bytes[0] & (0x7fu >> size);
    for (size_t i = 1; i < size; i++)
        point = point << 6 | (bytes[i] & 0x3fu);
    return (struct escape_character){point, size, is_control(point)};
}

/* The number of bytes at the start of `text` that need no escape. */
static size_t plain_size(struct slice text, enum escape_mode mode)
{
    size_t at = 0;

    while (at < text.size) {
        const struct escape_character next = escape_first_character(slice_from(text, at));
        if (next.is_control &&
            !(mode == ESCAPE_KEEP_LINES && (next.point == '\n' || next.point == '\t')))
            break;
        at += next.size;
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
            const struct escape_character next = escape_first_character(text);
            const uint32_t point = next.point;
            size = next.size;
            if (point == ESCAPE_INVALID)
                buffer_printf(out, "\\x%02x", (unsigned char)text.data[0]);
            else if (point == '\n' || point == '\r' || point == '\t')
                buffer_printf(out, "\\%c", point == '\n' ? 'n' : point == '\r' ? 'r' : 't');
            else
                buffer_printf(out, "\\u%04x", point);
        }
        text = slice_from(text, size);
    }
}
