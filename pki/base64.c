/* Table-driven base64, one digit at a time. It favours clarity over speed, because it
 * handles keys and tokens, not bodies. OpenSSL's decoder is not used: it skips white space
 * and tolerates wrong padding, and a token must have only one encoding. */
#include "pki/base64.h"

static const char standard[65] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
static const char url[65] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

static bool encode(struct buffer *out, struct slice bytes, const char *digits, bool pad)
{
    const uint8_t *in = (const uint8_t *)bytes.data;
    size_t i = 0;

    if (bytes.size > SIZE_MAX / 2)
        return false;
    char *to = buffer_reserve(out, (bytes.size + 2) / 3 * 4);
    if (to == NULL)
        return bytes.size == 0;
    char *start = to;

    for (; i + 3 <= bytes.size; i += 3) {
        uint32_t bits = (uint32_t)in[i] << 16 | (uint32_t)in[i + 1] << 8 | in[i + 2];
        for (int shift = 18; shift >= 0; shift -= 6)
            *to++ = digits[bits >> shift & 63];
    }
    if (i < bytes.size) {
        bool two = bytes.size - i == 2;
        uint32_t bits = (uint32_t)in[i] << 16 | (two ? (uint32_t)in[i + 1] << 8 : 0);
        *to++ = digits[bits >> 18 & 63];
        *to++ = digits[bits >> 12 & 63];
        if (two)
            *to++ = digits[bits >> 6 & 63];
        if (pad) {
            if (!two)
                *to++ = '=';
            *to++ = '=';
        }
    }
    buffer_commit(out, (size_t)(to - start));
    return true;
}

/* A digit's value plus 1, or 0 for an invalid byte. Tokens are decoded on every request. */
#define COMMON_DIGITS                                                                   \
    ['A'] = 1, ['B'] = 2, ['C'] = 3, ['D'] = 4, ['E'] = 5, ['F'] = 6, ['G'] = 7,        \
    ['H'] = 8, ['I'] = 9, ['J'] = 10, ['K'] = 11, ['L'] = 12, ['M'] = 13, ['N'] = 14,   \
    ['O'] = 15, ['P'] = 16, ['Q'] = 17, ['R'] = 18, ['S'] = 19, ['T'] = 20, ['U'] = 21, \
    ['V'] = 22, ['W'] = 23, ['X'] = 24, ['Y'] = 25, ['Z'] = 26, ['a'] = 27, ['b'] = 28, \
    ['c'] = 29, ['d'] = 30, ['e'] = 31, ['f'] = 32, ['g'] = 33, ['h'] = 34, ['i'] = 35, \
    ['j'] = 36, ['k'] = 37, ['l'] = 38, ['m'] = 39, ['n'] = 40, ['o'] = 41, ['p'] = 42, \
    ['q'] = 43, ['r'] = 44, ['s'] = 45, ['t'] = 46, ['u'] = 47, ['v'] = 48, ['w'] = 49, \
    ['x'] = 50, ['y'] = 51, ['z'] = 52, ['0'] = 53, ['1'] = 54, ['2'] = 55, ['3'] = 56, \
    ['4'] = 57, ['5'] = 58, ['6'] = 59, ['7'] = 60, ['8'] = 61, ['9'] = 62
static const uint8_t standard_values[256] = {COMMON_DIGITS, ['+'] = 63, ['/'] = 64};
static const uint8_t url_values[256] = {COMMON_DIGITS, ['-'] = 63, ['_'] = 64};

/* Decodes digits without padding. `to` holds 3/4 of their number. */
static bool decode_digits(char *to, struct slice digits, bool is_url, size_t *ret_size)
{
    size_t made = 0;
    uint32_t bits = 0;
    unsigned count = 0;

    if (digits.size % 4 == 1)
        return false;
    const uint8_t *values = is_url ? url_values : standard_values;
    for (size_t i = 0; i < digits.size; i++) {
        uint8_t value = values[(unsigned char)digits.data[i]];
        if (value == 0)
            return false;
        bits = bits << 6 | (uint32_t)(value - 1);
        count += 6;
        if (count >= 8) {
            count -= 8;
            to[made++] = (char)(bits >> count & 255);
        }
    }
    *ret_size = made;
    return (bits & ((1u << count) - 1)) == 0;
}

static bool decode(struct buffer *out, struct slice text, bool is_url)
{
    size_t size = text.size, made;

    if (!is_url) {
        if (size % 4 != 0)
            return false;
        if (size > 0 && text.data[size - 1] == '=')
            size--;
        if (size > 0 && size % 4 == 3 && text.data[size - 1] == '=')
            size--;
    }
    if (size == 0)
        return true;
    char *to = buffer_reserve(out, size / 4 * 3 + 3);
    if (to == NULL || !decode_digits(to, slice_sub(text, 0, size), is_url, &made))
        return false;
    buffer_commit(out, made);
    return true;
}

bool base64_encode(struct buffer *out, struct slice bytes)
{
    return encode(out, bytes, standard, true);
}

bool base64url_encode(struct buffer *out, struct slice bytes)
{
    return encode(out, bytes, url, false);
}

bool base64_decode(struct buffer *out, struct slice text)
{
    return decode(out, text, false);
}

bool base64url_decode(struct buffer *out, struct slice text)
{
    return decode(out, text, true);
}

struct slice base64url_decode_in(struct arena *arena, struct slice text)
{
    char *to = arena_alloc(arena, text.size + 1);
    size_t size;

    return to != NULL && decode_digits(to, text, true, &size) ? slice_of(to, size)
                                                              : (struct slice){NULL, 0};
}

struct slice base64_decode_in(struct arena *arena, struct slice text)
{
    char *to = arena_alloc(arena, text.size + 1);
    size_t size;

    for (int i = 0; i < 2 && text.size > 0 && text.data[text.size - 1] == '='; i++)
        text.size--;
    return to != NULL && decode_digits(to, text, false, &size) ? slice_of(to, size)
                                                               : (struct slice){NULL, 0};
}
