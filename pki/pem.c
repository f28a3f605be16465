#include "pki/pem.h"

#include "base/text.h"
#include "pki/key.h"

#include <limits.h>

#define BEGIN  SLICE("-----BEGIN ")
#define END    SLICE("-----END ")
#define DASHES SLICE("-----")

/* The size of the boundary that `line` starts with, or of the whole line. */
static size_t boundary_size(struct slice line)
{
    const size_t label = slice_find(slice_from(line, DASHES.size), DASHES);

    return label == SIZE_MAX ? line.size : label + 2 * DASHES.size;
}

static void append_blocks(struct buffer *out, struct slice text)
{
    struct slice rest = text, line;
    bool is_in_block = false, follows_header = false;

    while (text_next_line(&rest, &line)) {
        const bool has_ending = line.data + line.size < text.data + text.size;
        struct slice trimmed = text_trim(line);

        /* Files that were joined without a final newline put two boundaries on one line. */
        if (is_in_block && slice_starts_with(trimmed, END)) {
            const size_t size = boundary_size(trimmed);
            buffer_append(out, trimmed.data, size);
            line = trimmed = text_trim(slice_from(trimmed, size));
            if (line.size > 0)
                buffer_append_byte(out, '\n');
            is_in_block = false;
        }
        is_in_block |= slice_starts_with(trimmed, BEGIN);
        /* A blank line is meaningful only after the headers of RFC 1421. */
        if (is_in_block && trimmed.size == 0 && !follows_header)
            continue;
        follows_header = slice_find_byte(trimmed, ':') != SIZE_MAX;
        buffer_append_slice(out, is_in_block ? trimmed : line);
        if (has_ending)
            buffer_append_byte(out, '\n');
    }
}

enum result pem_append_normalized(struct buffer *out, struct slice text, struct error *err)
{
    struct buffer normal;

    buffer_init(&normal, 0);
    enum result result = text_append_normalized(&normal, text, err);
    if (result == GW_OK) {
        /* A reallocation would leave a copy of a key. */
        buffer_reserve(out, normal.size + normal.size / END.size);
        append_blocks(out, buffer_slice(&normal));
        if (out->failed)
            result = error_set(err, GW_NO_MEMORY, "read PEM: out of memory");
    }
    buffer_wipe(&normal);
    return result;
}

BIO *pem_open(struct slice text)
{
    struct buffer normal;
    struct error ignored;
    BIO *bio = NULL;

    buffer_init(&normal, INT_MAX);
    if (pem_append_normalized(&normal, text, &ignored) == GW_OK && normal.size > 0)
        bio = BIO_new(BIO_s_secmem());
    if (bio != NULL &&
        (BIO_set_mem_eof_return(bio, 0) != 1 ||
         BIO_write(bio, normal.data, (int)normal.size) != (int)normal.size)) {
        BIO_free(bio);
        bio = NULL;
    }
    buffer_wipe(&normal);
    return bio;
}
