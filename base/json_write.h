/* A streaming JSON writer (RFC 8259) that appends to a borrowed buffer. It handles commas,
 * quoting and nesting, and replaces invalid UTF-8 with U+FFFD. Check the buffer's `failed`
 * once, at the end. One thread at a time. */
#ifndef GW_BASE_JSON_WRITE_H
#define GW_BASE_JSON_WRITE_H

#include "base/buffer.h"

#define EMIT_DEPTH 80

struct emit {
    struct buffer *buffer; /* borrowed */
    unsigned depth;
    bool has_items[EMIT_DEPTH];
    bool after_key;
    bool pretty; /* two spaces of indent */
};

void emit_init(struct emit *emit, struct buffer *buffer, bool pretty);
void emit_object(struct emit *emit);     /* { */
void emit_object_end(struct emit *emit); /* } */
void emit_array(struct emit *emit);
void emit_array_end(struct emit *emit);
void emit_key(struct emit *emit, const char *key);
void emit_key_slice(struct emit *emit, struct slice key);
void emit_string(struct emit *emit, struct slice value);
void emit_cstring(struct emit *emit, const char *value); /* NULL: null */
void emit_u64(struct emit *emit, uint64_t value);
void emit_i64(struct emit *emit, int64_t value);
void emit_u64_string(struct emit *emit, uint64_t value); /* ids and revisions: "4182" */
void emit_bool(struct emit *emit, bool value);
void emit_null(struct emit *emit);
/* Writes a key and a string value, or null if `text` is empty. */
void emit_text(struct emit *emit, const char *key, struct slice text);
/* Writes a value that is already encoded as JSON. */
void emit_raw(struct emit *emit, struct slice json);

#endif
