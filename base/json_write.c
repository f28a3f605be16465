/* Writes JSON, streaming, RFC 8259. Runs of bytes that need no escape are
 * copied in one go. */
#include "base/json_write.h"

static void line_break(struct json_writer *writer)
{
    if (!writer->pretty)
        return;
    buffer_append_byte(writer->buffer, '\n');
    for (unsigned i = 0; i < writer->depth; i++)
        buffer_append(writer->buffer, "  ", 2);
}

static void before_item(struct json_writer *writer)
{
    if (writer->depth == 0)
        return;
    if (writer->has_items[writer->depth - 1])
        buffer_append_byte(writer->buffer, ',');
    writer->has_items[writer->depth - 1] = true;
    line_break(writer);
}

static void before_value(struct json_writer *writer)
{
    if (writer->after_key)
        writer->after_key = false;
    else
        before_item(writer);
}

static void begin(struct json_writer *writer, char bracket)
{
    before_value(writer);
    buffer_append_byte(writer->buffer, bracket);
    if (writer->depth == JSON_WRITER_DEPTH) {
        writer->buffer->failed = true;
        return;
    }
    writer->has_items[writer->depth++] = false;
}

static void end(struct json_writer *writer, char bracket)
{
    if (writer->depth == 0) {
        writer->buffer->failed = true;
        return;
    }
    writer->depth--;
    if (writer->has_items[writer->depth])
        line_break(writer);
    buffer_append_byte(writer->buffer, bracket);
}

static void quoted(struct buffer *buffer, struct slice s)
{
    size_t run = 0; /* bytes of s that need no escape */

    buffer_append_byte(buffer, '"');
    while (run < s.size) {
        unsigned char c = (unsigned char)s.data[run];
        if (c >= 0x20 && c < 0x80 && c != '"' && c != '\\') {
            run++;
            continue;
        }
        size_t size = slice_utf8_size(slice_from(s, run));
        if (size > 1) {
            run += size;
            continue;
        }
        buffer_append(buffer, s.data, run);
        if (size == 0)
            buffer_append(buffer, "\xef\xbf\xbd", 3);
        else if (c == '"')
            buffer_append(buffer, "\\\"", 2);
        else if (c == '\\')
            buffer_append(buffer, "\\\\", 2);
        else if (c == '\n')
            buffer_append(buffer, "\\n", 2);
        else if (c == '\r')
            buffer_append(buffer, "\\r", 2);
        else if (c == '\t')
            buffer_append(buffer, "\\t", 2);
        else
            buffer_printf(buffer, "\\u%04x", c);
        s = slice_from(s, run + 1);
        run = 0;
    }
    buffer_append(buffer, s.data, run);
    buffer_append_byte(buffer, '"');
}

void json_writer_init(struct json_writer *writer, struct buffer *buffer, bool pretty)
{
    *writer = (struct json_writer){.buffer = buffer, .pretty = pretty};
}

void json_write_object(struct json_writer *writer)
{
    begin(writer, '{');
}

void json_write_object_end(struct json_writer *writer)
{
    end(writer, '}');
}

void json_write_array(struct json_writer *writer)
{
    begin(writer, '[');
}

void json_write_array_end(struct json_writer *writer)
{
    end(writer, ']');
}

void json_write_key(struct json_writer *writer, const char *key)
{
    json_write_key_slice(writer, slice_from_string(key));
}

void json_write_key_slice(struct json_writer *writer, struct slice key)
{
    before_item(writer);
    quoted(writer->buffer, key);
    buffer_append(writer->buffer, ": ", writer->pretty ? 2 : 1);
    writer->after_key = true;
}

void json_write_string(struct json_writer *writer, struct slice value)
{
    before_value(writer);
    quoted(writer->buffer, value);
}

void json_write_cstring(struct json_writer *writer, const char *value)
{
    if (value == NULL)
        json_write_null(writer);
    else
        json_write_string(writer, slice_from_string(value));
}

void json_write_u64(struct json_writer *writer, uint64_t value)
{
    before_value(writer);
    buffer_printf(writer->buffer, "%llu", (unsigned long long)value);
}

void json_write_i64(struct json_writer *writer, int64_t value)
{
    before_value(writer);
    buffer_printf(writer->buffer, "%lld", (long long)value);
}

void json_write_u64_string(struct json_writer *writer, uint64_t value)
{
    before_value(writer);
    buffer_printf(writer->buffer, "\"%llu\"", (unsigned long long)value);
}

void json_write_bool(struct json_writer *writer, bool value)
{
    json_write_raw(writer, value ? SLICE("true") : SLICE("false"));
}

void json_write_null(struct json_writer *writer)
{
    json_write_raw(writer, SLICE("null"));
}

void json_write_text(struct json_writer *writer, const char *key, struct slice text)
{
    json_write_key(writer, key);
    if (text.size > 0)
        json_write_string(writer, text);
    else
        json_write_null(writer);
}

void json_write_raw(struct json_writer *writer, struct slice json)
{
    before_value(writer);
    buffer_append_slice(writer->buffer, json);
}
