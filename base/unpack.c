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

static bool fail(struct unpack_reader *reader)
{
    reader->failed = true;
    return false;
}

static bool peek(const struct unpack_reader *reader, uint8_t *ret_code)
{
    if (reader->failed || reader->rest.size == 0)
        return false;
    *ret_code = (uint8_t)reader->rest.data[0];
    return true;
}

/* Consumes a code and the big-endian number after it. */
static bool take_sized(struct unpack_reader *reader, unsigned bytes, uint64_t *ret_value)
{
    if (reader->rest.size < 1 + (size_t)bytes)
        return fail(reader);
    uint64_t value = 0;
    for (unsigned i = 0; i < bytes; i++)
        value = value << 8 | (uint8_t)reader->rest.data[1 + i];
    reader->rest = slice_from(reader->rest, 1 + bytes);
    *ret_value = value;
    return true;
}

/* In strict mode, a value that would fit a shorter form is an error. */
static bool take_header(struct unpack_reader *reader, const struct family *family,
                        uint64_t *ret_value)
{
    uint64_t smallest = family->fix_count;
    uint8_t code;

    if (!peek(reader, &code))
        return fail(reader);
    if (code >= family->fix && code - family->fix < family->fix_count) {
        reader->rest = slice_from(reader->rest, 1);
        *ret_value = (uint64_t)(code - family->fix);
        return true;
    }
    for (unsigned i = 0; i < 4; i++) {
        if (family->sized[i] == 0)
            continue;
        if (family->sized[i] == code)
            return take_sized(reader, 1u << i, ret_value) &&
                   (!reader->is_strict || *ret_value >= smallest || fail(reader));
        if (i < 3)
            smallest = (uint64_t)1 << (8u << i);
    }
    return fail(reader);
}

/* Every item takes at least one byte, so a count above the bytes left is invalid. */
static bool take_count(struct unpack_reader *reader, const struct family *family,
                       size_t *ret_count)
{
    uint64_t count;

    if (!take_header(reader, family, &count) || count > reader->rest.size)
        return fail(reader);
    *ret_count = (size_t)count;
    return true;
}

static bool take_string(struct unpack_reader *reader, const struct family *family,
                        struct slice *ret_value)
{
    size_t size;

    if (!take_count(reader, family, &size))
        return false;
    *ret_value = slice_sub(reader->rest, 0, size);
    reader->rest = slice_from(reader->rest, size);
    return true;
}

bool unpack_read_map(struct unpack_reader *reader, size_t *ret_count)
{
    return take_count(reader, &map_family, ret_count);
}

bool unpack_read_array(struct unpack_reader *reader, size_t *ret_count)
{
    return take_count(reader, &array_family, ret_count);
}

bool unpack_open_array(struct unpack_reader *reader, size_t count)
{
    size_t found;
    return unpack_read_array(reader, &found) && (found == count || fail(reader));
}

bool unpack_read_bool(struct unpack_reader *reader, bool *ret_value)
{
    uint8_t code;
    if (!peek(reader, &code) || (code != 0xc2 && code != 0xc3))
        return fail(reader);
    reader->rest = slice_from(reader->rest, 1);
    *ret_value = code == 0xc3;
    return true;
}

bool unpack_read_u64(struct unpack_reader *reader, uint64_t *ret_value)
{
    return take_header(reader, &uint_family, ret_value);
}

bool unpack_read_u32(struct unpack_reader *reader, uint32_t *ret_value)
{
    uint64_t value;
    if (!unpack_read_u64(reader, &value))
        return false;
    if (value > UINT32_MAX)
        return fail(reader);
    *ret_value = (uint32_t)value;
    return true;
}

bool unpack_read_i64(struct unpack_reader *reader, int64_t *ret_value)
{
    uint8_t code;
    uint64_t bits;
    if (!peek(reader, &code))
        return fail(reader);
    if (code >= 0xe0) {
        reader->rest = slice_from(reader->rest, 1);
        *ret_value = (int8_t)code;
        return true;
    }
    if (code >= 0xd0 && code <= 0xd3) {
        unsigned bytes = 1u << (code - 0xd0);
        if (!take_sized(reader, bytes, &bits))
            return false;
        if (bytes < 8 && bits >> (8 * bytes - 1) != 0)
            bits |= ~(uint64_t)0 << 8 * bytes;
        *ret_value = (int64_t)bits;
        return true;
    }
    if (!unpack_read_u64(reader, &bits))
        return false;
    if (bits > INT64_MAX)
        return fail(reader);
    *ret_value = (int64_t)bits;
    return true;
}

bool unpack_read_string(struct unpack_reader *reader, struct slice *ret_value)
{
    uint8_t code;
    const bool is_bin = peek(reader, &code) && code >= 0xc4 && code <= 0xc6;

    return take_string(reader, is_bin ? &bin_family : &str_family, ret_value);
}

bool unpack_take_nil(struct unpack_reader *reader)
{
    uint8_t code;
    if (!peek(reader, &code) || code != 0xc0)
        return false;
    reader->rest = slice_from(reader->rest, 1);
    return true;
}

static bool skip_bytes(struct unpack_reader *reader, size_t size)
{
    if (reader->rest.size < size)
        return fail(reader);
    reader->rest = slice_from(reader->rest, size);
    return true;
}

static bool skip(struct unpack_reader *reader, unsigned depth)
{
    uint8_t code;
    size_t count;
    struct slice text;
    if (depth > WIRE_DEPTH_MAX || !peek(reader, &code))
        return fail(reader);
    if ((code & 0xf0) == 0x80 || code == 0xde || code == 0xdf) {
        if (!unpack_read_map(reader, &count))
            return false;
        for (size_t i = 0; i < count; i++)
            if (!skip(reader, depth + 1) || !skip(reader, depth + 1))
                return false;
        return true;
    }
    if ((code & 0xf0) == 0x90 || code == 0xdc || code == 0xdd) {
        if (!unpack_read_array(reader, &count))
            return false;
        for (size_t i = 0; i < count; i++)
            if (!skip(reader, depth + 1))
                return false;
        return true;
    }
    if ((code & 0xe0) == 0xa0 || (code >= 0xd9 && code <= 0xdb) ||
        (code >= 0xc4 && code <= 0xc6))
        return unpack_read_string(reader, &text);
    if (code < 0x80 || code >= 0xe0 || code == 0xc0 || code == 0xc2 || code == 0xc3)
        return skip_bytes(reader, 1);
    if (code >= 0xcc && code <= 0xcf)
        return skip_bytes(reader, 1 + ((size_t)1 << (code - 0xcc)));
    if (code >= 0xd0 && code <= 0xd3)
        return skip_bytes(reader, 1 + ((size_t)1 << (code - 0xd0)));
    if (code == 0xca || code == 0xcb)
        return skip_bytes(reader, code == 0xca ? 5 : 9);
    return fail(reader); /* ext: never written */
}

bool unpack_skip(struct unpack_reader *reader, struct slice *ret_bytes)
{
    struct slice before = reader->rest;
    if (!skip(reader, 0))
        return false;
    if (ret_bytes != NULL)
        *ret_bytes = slice_sub(before, 0, before.size - reader->rest.size);
    return true;
}

/* --- strict mode ------------------------------------------------------------ */

struct unpack unpack_init(struct slice bytes)
{
    const unsigned char *data = (const unsigned char *)bytes.data;

    return (struct unpack){.at = data, .end = bytes.size == 0 ? data : data + bytes.size};
}

static struct unpack_reader strict_wire(const struct unpack *in)
{
    return (struct unpack_reader){
        .rest = {(const char *)in->at, (size_t)(in->end - in->at)},
        .failed = in->failed,
        .is_strict = true};
}

/* Advances `in` past what `reader` has read, or fails it. Returns `is_valid`. */
static bool advance(struct unpack *in, const struct unpack_reader *reader, bool is_valid)
{
    if (is_valid)
        in->at = in->end - reader->rest.size;
    else
        in->failed = true;
    return is_valid;
}

uint32_t unpack_array_max(struct unpack *in, uint32_t limit)
{
    struct unpack_reader reader = strict_wire(in);
    size_t count = 0;

    return advance(in, &reader, unpack_read_array(&reader, &count) && count <= limit)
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
    struct unpack_reader reader = strict_wire(in);
    uint64_t value = 0;

    return advance(in, &reader, unpack_read_u64(&reader, &value) && value <= limit) ? value
                                                                                    : 0;
}

uint64_t unpack_fixed_u64(struct unpack *in)
{
    struct unpack_reader reader = strict_wire(in);
    uint64_t value = 0;
    uint8_t code;

    advance(in, &reader,
            peek(&reader, &code) && code == 0xcf && take_sized(&reader, 8, &value));
    return value;
}

bool unpack_bool(struct unpack *in)
{
    struct unpack_reader reader = strict_wire(in);
    bool value = false;

    advance(in, &reader, unpack_read_bool(&reader, &value));
    return value;
}

bool unpack_nil(struct unpack *in)
{
    struct unpack_reader reader = strict_wire(in);

    return unpack_take_nil(&reader) && advance(in, &reader, true);
}

static struct slice unpack_string(struct unpack *in, const struct family *family,
                                  size_t limit)
{
    struct unpack_reader reader = strict_wire(in);
    struct slice value = {"", 0};

    return advance(in, &reader, take_string(&reader, family, &value) && value.size <= limit)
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
