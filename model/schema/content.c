/* Normalizes, escapes and encodes the bytes of content fields. */
#include "model/schema/content.h"

#include "base/text.h"
#include "model/formats/variables.h"
#include "pki/base64.h"
#include "pki/key.h"
#include "pki/pem.h"

#define LIST_SPACES_FORMAT 7

/* Moves the buffer's bytes to `arena`. */
static struct slice finish(struct arena *arena, struct buffer *buffer)
{
    struct slice copy = {NULL, 0};

    if (!buffer->failed)
        copy = buffer->size > 0 ? arena_copy(arena, buffer_slice(buffer)) : SLICE("");
    buffer_wipe(buffer);
    return copy;
}

static bool differs_only_by_crlf(struct slice text, struct slice normal)
{
    size_t matched = 0;

    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '\r' && i + 1 < text.size && text.data[i + 1] == '\n')
            continue;
        if (matched == normal.size || text.data[i] != normal.data[matched++])
            return false;
    }
    return matched == normal.size;
}

static bool is_text_secret(struct slice secret, struct slice normal)
{
    const bool has_mark = slice_starts_with(secret, SLICE("\xef\xbb\xbf")) ||
                          slice_starts_with(secret, SLICE("\xff\xfe")) ||
                          slice_starts_with(secret, SLICE("\xfe\xff"));

    return has_mark || slice_find(normal, SLICE("PRIVATE KEY-----")) != SIZE_MAX;
}

/* Whether `normal` has received a text that should replace `secret`. */
static bool convert_secret(struct buffer *normal, struct slice secret)
{
    struct error ignored;

    return pem_append_normalized(normal, secret, &ignored) == GW_OK &&
           is_text_secret(secret, buffer_slice(normal)) &&
           !differs_only_by_crlf(secret, buffer_slice(normal));
}

bool content_normalize_secret(struct buffer *secret)
{
    struct buffer normal;

    buffer_init(&normal, 0);
    if (convert_secret(&normal, buffer_slice(secret))) {
        buffer_wipe(secret);
        buffer_append_slice(secret, buffer_slice(&normal));
    }
    const bool ok = !normal.failed && !secret->failed;
    buffer_wipe(&normal);
    return ok;
}

enum result content_normalize(struct arena *arena, const struct field *field,
                              struct slice *text, struct error *err)
{
    enum result result = GW_OK;
    struct buffer normal;
    bool is_changed;

    if (field->has_variables)
        return GW_OK;
    buffer_init(&normal, 0);
    if (field->type == FIELD_SECRET) {
        is_changed = convert_secret(&normal, *text);
    } else {
        result = pem_append_normalized(&normal, *text, err);
        is_changed = result == GW_OK && !differs_only_by_crlf(*text, buffer_slice(&normal));
    }
    if (!is_changed && !normal.failed) {
        buffer_wipe(&normal);
        return result;
    }
    const struct slice copy = finish(arena, &normal);
    if (copy.data == NULL)
        return error_set(err, GW_NO_MEMORY, "out of memory");
    *text = copy;
    return GW_OK;
}

struct slice content_escape(struct arena *arena, struct slice bytes)
{
    struct buffer out;

    if (slice_find(bytes, SLICE("${")) == SIZE_MAX)
        return bytes.size > 0 ? bytes : SLICE("");
    buffer_init(&out, 0);
    for (size_t i = 0; i < bytes.size; i++) {
        if (slice_starts_with(slice_from(bytes, i), SLICE("${")))
            buffer_append_byte(&out, '$');
        buffer_append_byte(&out, bytes.data[i]);
    }
    return finish(arena, &out);
}

struct slice content_to_base64(struct arena *arena, struct slice bytes)
{
    struct buffer text;

    buffer_init(&text, 0);
    text.failed = !base64_encode(&text, bytes);
    return finish(arena, &text);
}

struct slice content_template_from_base64(struct arena *arena, struct slice text)
{
    struct buffer digits, bytes;

    buffer_init(&digits, 0);
    buffer_init(&bytes, 0);
    for (size_t i = 0; i < text.size; i++)
        if (text_trim(slice_sub(text, i, 1)).size > 0)
            buffer_append_byte(&digits, text.data[i]);
    bytes.failed = digits.failed || !base64_decode(&bytes, buffer_slice(&digits));
    buffer_deinit(&digits);
    const struct slice decoded = finish(arena, &bytes);
    return decoded.data != NULL ? content_escape(arena, decoded) : decoded;
}

void content_emit_base64(struct json_writer *writer, struct slice template)
{
    struct buffer bytes, text;
    struct slice piece;
    bool is_variable;

    buffer_init(&bytes, 0);
    buffer_init(&text, 0);
    while (variables_next(&template, &piece, &is_variable))
        buffer_append_slice(&bytes, piece);
    if (bytes.failed || !base64_encode(&text, buffer_slice(&bytes)))
        writer->buffer->failed = true;
    json_write_string(writer, buffer_slice(&text));
    buffer_deinit(&bytes);
    buffer_deinit(&text);
}

/* An older node cannot read a line with a non-breaking space, and then denies all. */
uint64_t content_list_format(const void *value)
{
    const struct blob *list = value;
    struct slice rest = list->form == BLOB_INLINE ? list->value : SLICE(""), line;

    while (text_next_line(&rest, &line)) {
        line = slice_sub(line, 0, slice_find_byte(line, '#'));
        if (text_trim(line).size != slice_trim(line).size)
            return LIST_SPACES_FORMAT;
    }
    return 0;
}
