/* A streaming JSON writer (RFC 8259) that appends to a borrowed buffer. It handles commas,
 * quoting and nesting, and replaces invalid UTF-8 with U+FFFD. Check the buffer's `failed`
 * once, at the end. One thread at a time. */
#ifndef GW_BASE_JSON_WRITE_H
#define GW_BASE_JSON_WRITE_H

#include "base/buffer.h"

#define JSON_WRITER_DEPTH 80

struct json_writer {
    struct buffer *buffer; /* borrowed */
    unsigned depth;
    bool has_items[JSON_WRITER_DEPTH];
    bool after_key;
    bool pretty; /* two spaces of indent */
};

void json_writer_init(struct json_writer *writer, struct buffer *buffer, bool pretty);
void json_write_object(struct json_writer *writer);     /* { */
void json_write_object_end(struct json_writer *writer); /* } */
void json_write_array(struct json_writer *writer);
void json_write_array_end(struct json_writer *writer);
void json_write_key(struct json_writer *writer, const char *key);
void json_write_key_slice(struct json_writer *writer, struct slice key);
void json_write_string(struct json_writer *writer, struct slice value);
void json_write_cstring(struct json_writer *writer, const char *value); /* NULL: null */
void json_write_u64(struct json_writer *writer, uint64_t value);
void json_write_i64(struct json_writer *writer, int64_t value);
void json_write_u64_string(struct json_writer *writer,
                           uint64_t value); /* ids and revisions: "4182" */
void json_write_bool(struct json_writer *writer, bool value);
void json_write_null(struct json_writer *writer);
/* Writes a key and a string value, or null if `text` is empty. */
void json_write_text(struct json_writer *writer, const char *key, struct slice text);
/* Writes a value that is already encoded as JSON. */
void json_write_raw(struct json_writer *writer, struct slice json);

#endif
