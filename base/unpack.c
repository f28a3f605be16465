/* The msgpack reader. take_header() decodes every unsigned integer, length and count, in
 * strict or lenient mode. Each read checks how many bytes are left before it consumes any.
 */
#include "base/unpack.h"

#define WIRE_DEPTH_MAX 64

/* The encodings of one msgpack type. */
struct family {
    uint8_t fix; /* first code of the one-byte form */
    uint8_t
        fix_count; /* number of values that the one-byte form holds; 0 if there is none */
    uint8_t sized[4]; /* codes followed by 1, 2, 4 and 8 bytes; 0 if there is none */
};

static const struct family uint_family = {0x00, 128, {0xcc, 0xcd, 0xce, 0xcf}};
static const struct family map_family = {0x80, 16, {0, 0xde, 0xdf, 0}};
static const struct family array_family = {0x90, 16, {0, 0xdc, 0xdd, 0}};
static const struct family str_family = {0xa0, 32, {0xd9, 0xda, 0xdb, 0}};
static const struct family bin_family = {0x00, 0, {0xc4, 0xc5, 0xc6, 0}};

static bool fail(struct wire *wire)
{
    wire->failed = true;
    return false;
}

static bool peek(const struct wire *wire, uint8_t *ret_code)
{
    if (wire->failed || wire->rest.size == 0)
        return false;
    *ret_code = (uint8_t)wire->rest.data[0];
    return true;
}

/* Consumes a code and the big-endian number after it. */
static bool take_sized(struct wire *wire, unsigned bytes, uint64_t *ret_value)
{
    if (wire->rest.size < 1 + (size_t)bytes)
        return fail(wire);
    uint64_t value = 0;
    for (unsigned i = 0; i < bytes; i++)
        value = value << 8 | (uint8_t)wire->rest.data[1 + i];
    wire->rest = slice_from(wire->rest, 1 + bytes);
    *ret_value = value;
    return true;
}

/* In strict mode, a value that would fit a shorter form is an error. */
static bool take_header(struct wire *wire, const struct family *family, uint64_t *ret_value)
{
    uint64_t smallest = family->fix_count;
    uint8_t code;

    if (!peek(wire, &code))
        return fail(wire);
    if (code >= family->fix && code - family->fix < family->fix_count) {
        wire->rest = slice_from(wire->rest, 1);
        *ret_value = (uint64_t)(code - family->fix);
        return true;
    }
    for (unsigned i = 0; i < 4; i++) {
        if (family->sized[i] == 0)
            continue;
        if (family->sized[i] == code)
            return take_sized(wire, 1u << i, ret_value) &&
                   (!wire->is_strict || *ret_value >= smallest || fail(wire));
        if (i < 3)
            smallest = (uint64_t)1 << (8u << i);
    }
    return fail(wire);
}

/* Every item takes at least one byte, so a count above the bytes left is invalid. */
static bool take_count(struct wire *wire, const struct family *family, size_t *ret_count)
{
    uint64_t count;

    if (!take_header(wire, family, &count) || count > wire->rest.size)
        return fail(wire);
    *ret_count = (size_t)count;
    return true;
}

static bool take_string(struct wire *wire, const struct family *family,
                        struct slice *ret_value)
{
    size_t size;

    if (!take_count(wire, family, &size))
        return false;
    *ret_value = slice_sub(wire->rest, 0, size);
    wire->rest = slice_from(wire->rest, size);
    return true;
}

bool wire_read_map(struct wire *wire, size_t *ret_count)
{
    return take_count(wire, &map_family, ret_count);
}

bool wire_read_array(struct wire *wire, size_t *ret_count)
{
    return take_count(wire, &array_family, ret_count);
}

bool wire_open_array(struct wire *wire, size_t count)
{
    size_t found;
    return wire_read_array(wire, &found) && (found == count || fail(wire));
}

bool wire_read_bool(struct wire *wire, bool *ret_value)
{
    uint8_t code;
    if (!peek(wire, &code) || (code != 0xc2 && code != 0xc3))
        return fail(wire);
    wire->rest = slice_from(wire->rest, 1);
    *ret_value = code == 0xc3;
    return true;
}

bool wire_read_u64(struct wire *wire, uint64_t *ret_value)
{
    return take_header(wire, &uint_family, ret_value);
}

bool wire_read_u32(struct wire *wire, uint32_t *ret_value)
{
    uint64_t value;
    if (!wire_read_u64(wire, &value))
        return false;
    if (value > UINT32_MAX)
        return fail(wire);
    *ret_value = (uint32_t)value;
    return true;
}

bool wire_read_i64(struct wire *wire, int64_t *ret_value)
{
    uint8_t code;
    uint64_t bits;
    if (!peek(wire, &code))
        return fail(wire);
    if (code >= 0xe0) {
        wire->rest = slice_from(wire->rest, 1);
        *ret_value = (int8_t)code;
        return true;
    }
    if (code >= 0xd0 && code <= 0xd3) {
        unsigned bytes = 1u << (code - 0xd0);
        if (!take_sized(wire, bytes, &bits))
            return false;
        if (bytes < 8 && bits >> (8 * bytes - 1) != 0)
            bits |= ~(uint64_t)0 << 8 * bytes;
        *ret_value = (int64_t)bits;
        return true;
    }
    if (!wire_read_u64(wire, &bits))
        return false;
    if (bits > INT64_MAX)
        return fail(wire);
    *ret_value = (int64_t)bits;
    return true;
}

bool wire_read_string(struct wire *wire, struct slice *ret_value)
{
    uint8_t code;
    const bool is_bin = peek(wire, &code) && code >= 0xc4 && code <= 0xc6;

    return take_string(wire, is_bin ? &bin_family : &str_family, ret_value);
}

bool wire_take_nil(struct wire *wire)
{
    uint8_t code;
    if (!peek(wire, &code) || code != 0xc0)
        return false;
    wire->rest = slice_from(wire->rest, 1);
    return true;
}

static bool skip_bytes(struct wire *wire, size_t size)
{
    if (wire->rest.size < size)
        return fail(wire);
    wire->rest = slice_from(wire->rest, size);
    return true;
}

static bool skip(struct wire *wire, unsigned depth)
{
    uint8_t code;
    size_t count;
    struct slice text;
    if (depth > WIRE_DEPTH_MAX || !peek(wire, &code))
        return fail(wire);
    if ((code & 0xf0) == 0x80 || code == 0xde || code == 0xdf) {
        if (!wire_read_map(wire, &count))
            return false;
        for (size_t i = 0; i < count; i++)
            if (!skip(wire, depth + 1) || !skip(wire, depth + 1))
                return false;
        return true;
    }
    if ((code & 0xf0) == 0x90 || code == 0xdc || code == 0xdd) {
        if (!wire_read_array(wire, &count))
            return false;
        for (size_t i = 0; i < count; i++)
            if (!skip(wire, depth + 1))
                return false;
        return true;
    }
    if ((code & 0xe0) == 0xa0 || (code >= 0xd9 && code <= 0xdb) ||
        (code >= 0xc4 && code <= 0xc6))
        return wire_read_string(wire, &text);
    if (code < 0x80 || code >= 0xe0 || code == 0xc0 || code == 0xc2 || code == 0xc3)
        return skip_bytes(wire, 1);
    if (code >= 0xcc && code <= 0xcf)
        return skip_bytes(wire, 1 + ((size_t)1 << (code - 0xcc)));
    if (code >= 0xd0 && code <= 0xd3)
        return skip_bytes(wire, 1 + ((size_t)1 << (code - 0xd0)));
    if (code == 0xca || code == 0xcb)
        return skip_bytes(wire, code == 0xca ? 5 : 9);
    return fail(wire); /* ext: never written */
}

bool wire_skip(struct wire *wire, struct slice *ret_bytes)
{
    struct slice before = wire->rest;
    if (!skip(wire, 0))
        return false;
    if (ret_bytes != NULL)
        *ret_bytes = slice_sub(before, 0, before.size - wire->rest.size);
    return true;
}

/* --- strict mode ------------------------------------------------------------ */

struct unpack unpack_init(struct slice bytes)
{
    const unsigned char *data = (const unsigned char *)bytes.data;

    return (struct unpack){.at = data, .end = bytes.size == 0 ? data : data + bytes.size};
}

static struct wire strict_wire(const struct unpack *in)
{
    return (struct wire){.rest = {(const char *)in->at, (size_t)(in->end - in->at)},
                         .failed = in->failed,
                         .is_strict = true};
}

/* Advances `in` past what `wire` has read, or fails it. Returns `is_valid`. */
static bool advance(struct unpack *in, const struct wire *wire, bool is_valid)
{
    if (is_valid)
        in->at = in->end - wire->rest.size;
    else
        in->failed = true;
    return is_valid;
}

uint32_t unpack_array_max(struct unpack *in, uint32_t limit)
{
    struct wire wire = strict_wire(in);
    size_t count = 0;

    return advance(in, &wire, wire_read_array(&wire, &count) && count <= limit)
               ? (uint32_t)count
               : 0;
}

void unpack_array(struct unpack *in, uint32_t count)
{
    if (unpack_array_max(in, count) != count)
        in->failed = true;
}

uint64_t unpack_u64(struct unpack *in)
{
    return unpack_u64_max(in, UINT64_MAX);
}

uint64_t unpack_u64_max(struct unpack *in, uint64_t limit)
{
    struct wire wire = strict_wire(in);
    uint64_t value = 0;

    return advance(in, &wire, wire_read_u64(&wire, &value) && value <= limit) ? value : 0;
}

uint64_t unpack_fixed_u64(struct unpack *in)
{
    struct wire wire = strict_wire(in);
    uint64_t value = 0;
    uint8_t code;

    advance(in, &wire, peek(&wire, &code) && code == 0xcf && take_sized(&wire, 8, &value));
    return value;
}

bool unpack_bool(struct unpack *in)
{
    struct wire wire = strict_wire(in);
    bool value = false;

    advance(in, &wire, wire_read_bool(&wire, &value));
    return value;
}

bool unpack_nil(struct unpack *in)
{
    struct wire wire = strict_wire(in);

    return wire_take_nil(&wire) && advance(in, &wire, true);
}

static struct slice unpack_string(struct unpack *in, const struct family *family,
                                  size_t limit)
{
    struct wire wire = strict_wire(in);
    struct slice value = {"", 0};

    return advance(in, &wire, take_string(&wire, family, &value) && value.size <= limit)
               ? value
               : SLICE("");
}

struct slice unpack_bytes(struct unpack *in, size_t limit)
{
    return unpack_string(in, &bin_family, limit);
}

struct slice unpack_text(struct unpack *in, size_t limit)
{
    return unpack_string(in, &str_family, limit);
}

struct slice unpack_rest(struct unpack *in)
{
    struct slice rest = {"", 0};

    if (in->failed)
        return rest;
    rest = slice_of(in->at, (size_t)(in->end - in->at));
    in->at = in->end;
    return rest;
}

bool unpack_done(const struct unpack *in)
{
    return !in->failed && in->at == in->end;
}
