/* json_scan_text() validates everything once. The iterators rely on that, but still never
 * read beyond their slice. An escaped NUL is rejected: no valid name or value has one, and
 * later code could take it for the end of the string. */
#include "base/json_scan.h"

#define DEPTH_MAX 16u

/* Unlike slice_from(), an empty result points to the end of the input. */
static struct slice behind(struct slice rest, size_t size)
{
    return slice_of(rest.data + size, rest.size - size);
}

static bool is_space(char c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

static void skip_space(struct slice *rest)
{
    while (rest->size > 0 && is_space(rest->data[0]))
        *rest = behind(*rest, 1);
}

static bool take(struct slice *rest, char c)
{
    if (rest->size == 0 || rest->data[0] != c)
        return false;
    *rest = behind(*rest, 1);
    return true;
}

/* The four digits of \uXXXX at `at`, or UINT32_MAX. */
static uint32_t unit_at(struct slice text, size_t at)
{
    uint64_t unit;

    return at + 4 <= text.size && slice_parse_hex(slice_sub(text, at, 4), &unit)
               ? (uint32_t)unit
               : UINT32_MAX;
}

/* Decodes the escape whose '\' is at `at`. Returns its size, or 0 if it is invalid. */
static size_t escape_at(struct slice text, size_t at, uint32_t *ret_code)
{
    static const char letters[] = "\"\\/bfnrt", meanings[] = "\"\\/\b\f\n\r\t";
    char c = at + 1 < text.size ? text.data[at + 1] : '\0';

    if (c != 'u') {
        const char *letter = c == '\0' ? NULL : strchr(letters, c);
        *ret_code = letter == NULL ? 0 : (uint32_t)meanings[letter - letters];
        return letter == NULL ? 0 : 2;
    }
    uint32_t unit = unit_at(text, at + 2);
    *ret_code = unit;
    if (unit == 0 || unit == UINT32_MAX || (unit >= 0xdc00 && unit < 0xe000))
        return 0;
    if (unit < 0xd800 || unit >= 0xe000)
        return 6;
    uint32_t low =
        at + 7 < text.size && text.data[at + 6] == '\\' && text.data[at + 7] == 'u'
            ? unit_at(text, at + 8)
            : UINT32_MAX;
    *ret_code = 0x10000 + ((unit - 0xd800) << 10) + (low - 0xdc00);
    return low >= 0xdc00 && low < 0xe000 ? 12 : 0;
}

static bool take_string(struct slice *rest, struct json_scan_value *ret_value)
{
    struct slice text = behind(*rest, 1);
    bool has_escapes = false;
    uint32_t code;

    for (size_t at = 0; at < text.size; at++) {
        unsigned char c = (unsigned char)text.data[at];
        if (c == '"') {
            *ret_value = (struct json_scan_value){JSON_SCAN_STRING, has_escapes,
                                                  slice_sub(text, 0, at)};
            *rest = behind(text, at + 1);
            return true;
        }
        if (c < 0x20)
            return false;
        if (c != '\\')
            continue;
        size_t size = escape_at(text, at, &code);
        if (size == 0)
            return false;
        has_escapes = true;
        at += size - 1;
    }
    return false;
}

static size_t digits_at(struct slice text, size_t at)
{
    size_t count = 0;

    while (at + count < text.size && text.data[at + count] >= '0' &&
           text.data[at + count] <= '9')
        count++;
    return count;
}

static bool take_number(struct slice *rest, struct json_scan_value *ret_value)
{
    size_t at = rest->data[0] == '-', count = digits_at(*rest, at);

    if (count == 0 || (count > 1 && rest->data[at] == '0'))
        return false;
    at += count;
    if (at < rest->size && rest->data[at] == '.') {
        count = digits_at(*rest, at + 1);
        if (count == 0)
            return false;
        at += 1 + count;
    }
    if (at < rest->size && (rest->data[at] | 0x20) == 'e') {
        at++;
        at += at < rest->size && (rest->data[at] == '+' || rest->data[at] == '-');
        count = digits_at(*rest, at);
        if (count == 0)
            return false;
        at += count;
    }
    *ret_value = (struct json_scan_value){JSON_SCAN_NUMBER, false, slice_sub(*rest, 0, at)};
    *rest = behind(*rest, at);
    return true;
}

static bool take_word(struct slice *rest, struct slice word, enum json_scan_type type,
                      struct json_scan_value *ret_value)
{
    if (!slice_starts_with(*rest, word))
        return false;
    *ret_value =
        (struct json_scan_value){(uint8_t)type, false, slice_sub(*rest, 0, word.size)};
    *rest = behind(*rest, word.size);
    return true;
}

static bool take_value(struct slice *rest, unsigned depth,
                       struct json_scan_value *ret_value);

/* Scans an object or an array. The result is the text between the brackets. */
static bool take_many(struct slice *rest, unsigned depth, bool is_object,
                      struct json_scan_value *ret_value)
{
    const char end = is_object ? '}' : ']';
    struct json_scan_value part;
    struct slice inner = behind(*rest, 1);

    if (depth == DEPTH_MAX)
        return false;
    *rest = inner;
    skip_space(rest);
    for (bool is_first = true; !take(rest, end); is_first = false) {
        if (!is_first && !take(rest, ','))
            return false;
        skip_space(rest);
        if (is_object) {
            if (rest->size == 0 || rest->data[0] != '"' || !take_string(rest, &part))
                return false;
            skip_space(rest);
            if (!take(rest, ':'))
                return false;
        }
        if (!take_value(rest, depth + 1, &part))
            return false;
        skip_space(rest);
    }
    *ret_value = (struct json_scan_value){
        is_object ? JSON_SCAN_OBJECT : JSON_SCAN_ARRAY, false,
        slice_of(inner.data, (size_t)(rest->data - inner.data) - 1)};
    return true;
}

static bool take_value(struct slice *rest, unsigned depth,
                       struct json_scan_value *ret_value)
{
    skip_space(rest);
    switch (rest->size == 0 ? '\0' : rest->data[0]) {
    case '"':
        return take_string(rest, ret_value);
    case '{':
        return take_many(rest, depth, true, ret_value);
    case '[':
        return take_many(rest, depth, false, ret_value);
    case 't':
        return take_word(rest, SLICE("true"), JSON_SCAN_TRUE, ret_value);
    case 'f':
        return take_word(rest, SLICE("false"), JSON_SCAN_FALSE, ret_value);
    case 'n':
        return take_word(rest, SLICE("null"), JSON_SCAN_NULL, ret_value);
    case '\0':
        return false;
    default:
        return take_number(rest, ret_value);
    }
}

bool json_scan_text(struct slice text, struct json_scan_value *ret_value)
{
    if (!slice_is_utf8(text) || !take_value(&text, 0, ret_value))
        return false;
    skip_space(&text);
    return text.size == 0;
}

bool json_scan_item(struct slice *rest, struct json_scan_value *ret_value)
{
    skip_space(rest);
    take(rest, ',');
    return take_value(rest, 0, ret_value);
}

bool json_scan_member(struct slice *rest, struct json_scan_value *ret_name,
                      struct json_scan_value *ret_value)
{
    skip_space(rest);
    take(rest, ',');
    skip_space(rest);
    if (rest->size == 0 || rest->data[0] != '"' || !take_string(rest, ret_name))
        return false;
    skip_space(rest);
    return take(rest, ':') && take_value(rest, 0, ret_value);
}

struct slice json_scan_string(const struct json_scan_value *value, struct arena *arena)
{
    struct slice text = value->text;
    size_t size = 0;
    uint32_t code;

    if (!value->has_escapes)
        return text;
    char *out = arena_alloc(arena, text.size + 1); /* unescaping never lengthens a string */
    for (size_t at = 0; out != NULL && at < text.size;) {
        size_t escape = text.data[at] == '\\' ? escape_at(text, at, &code) : 0;
        if (escape == 0) {
            out[size++] = text.data[at++];
            continue;
        }
        size += slice_from_code_point(code, out + size).size;
        at += escape;
    }
    return slice_of(out, out == NULL ? 0 : size);
}
