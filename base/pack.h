/* Writes msgpack to a buffer with msgpack-c's packer. Check the buffer's `failed` at the
 * end. Numbers and lengths use their shortest form, so equal values have equal bytes on
 * every node. The readers do not use msgpack-c (see base/unpack.h). Any
 * thread. */
#ifndef GW_BASE_PACK_H
#define GW_BASE_PACK_H

#include "base/buffer.h"

void pack_map(struct buffer *out, size_t count);
void pack_array(struct buffer *out, size_t count);
void pack_nil(struct buffer *out);
void pack_bool(struct buffer *out, bool value);
void pack_u64(struct buffer *out, uint64_t value);
void pack_i64(struct buffer *out, int64_t value);
/* Always writes nine bytes, so that the value can be overwritten later. */
void pack_fixed_u64(struct buffer *out, uint64_t value);
void pack_text(struct buffer *out, struct slice value);
void pack_bytes(struct buffer *out, struct slice value);

#endif
