/* Reads msgpack without allocating; base/pack.h writes it. msgpack-c's unpacker is not
 * used, because it allocates for a declared count before it has seen the items.
 *
 * One decoder has two interfaces. unpack_reader is lenient: it accepts any integer width
 * and can skip unknown items, for records and messages that a newer version may extend.
 * unpack is strict: numbers and lengths must have their shortest form, so that equal values
 * have equal bytes on every node.
 *
 * Both borrow the input. After the first error, `failed` stays set and every later read
 * fails. */
#ifndef GW_BASE_UNPACK_H
#define GW_BASE_UNPACK_H

#include "base/pack.h"

struct unpack_reader {
    struct slice rest; /* the unread bytes */
    bool failed;
    bool
        is_strict; /* unsigned integers, lengths and counts must have their shortest form */
};

static inline void unpack_reader_init(struct unpack_reader *reader, struct slice bytes)
{
    *reader = (struct unpack_reader){.rest = bytes};
}
/* These return false and set `failed` if the next item has another type, is truncated or is
 * out of range. A count never exceeds the number of bytes left. */
bool unpack_read_map(struct unpack_reader *reader, size_t *ret_count);
bool unpack_read_array(struct unpack_reader *reader, size_t *ret_count);
/* Reads the header of an array of exactly `count` items. */
bool unpack_open_array(struct unpack_reader *reader, size_t count);
bool unpack_read_bool(struct unpack_reader *reader, bool *ret_value);
bool unpack_read_u64(struct unpack_reader *reader, uint64_t *ret_value);
bool unpack_read_u32(struct unpack_reader *reader, uint32_t *ret_value);
bool unpack_read_i64(struct unpack_reader *reader, int64_t *ret_value);
/* Accepts str and bin. */
bool unpack_read_string(struct unpack_reader *reader, struct slice *ret_value);
/* Consumes a nil if it is next. Never sets `failed`. */
bool unpack_take_nil(struct unpack_reader *reader);
/* Skips one item, nested at most 64 deep. `ret_bytes`, if not NULL, gets its encoding. */
bool unpack_skip(struct unpack_reader *reader, struct slice *ret_bytes);

/* A failed strict read returns 0, false or an empty slice. A decoder can therefore read all
 * its fields and then check once, with unpack_done(). */
struct unpack {
    const unsigned char *at, *end;
    bool failed;
};

struct unpack unpack_init(struct slice bytes);
/* Reads the header of an array of exactly `count` items. */
void unpack_array(struct unpack *in, uint32_t count);
/* Reads the header of an array of at most `limit` items, and returns their number. */
uint32_t unpack_array_max(struct unpack *in, uint32_t limit);
uint64_t unpack_u64(struct unpack *in);
uint64_t unpack_u64_max(struct unpack *in, uint64_t limit);
/* Reads the 8-byte form that pack_fixed_u64() writes. */
uint64_t unpack_fixed_u64(struct unpack *in);
bool unpack_bool(struct unpack *in);
/* Consumes a nil if it is next. Never sets `failed`. */
bool unpack_nil(struct unpack *in);
/* Read a bin and a str of at most `limit` bytes. */
struct slice unpack_bytes(struct unpack *in, size_t limit);
struct slice unpack_text(struct unpack *in, size_t limit);
/* Consumes the remaining bytes without decoding them. */
struct slice unpack_rest(struct unpack *in);
/* Whether every read succeeded and no byte is left. */
bool unpack_done(const struct unpack *in);

#endif
