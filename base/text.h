/* Text files as editors save them: byte order marks, UTF-16, UTF-32 and any line ending.
 * The normal form is UTF-8 with LF line endings and without a byte order mark.
 * Any thread may call these functions. */
#ifndef GW_BASE_TEXT_H
#define GW_BASE_TEXT_H

#include "base/buffer.h"
#include "base/error.h"

/* Converts `text` to the normal form, and wipes the memory that it releases. A byte order
 * mark is removed from the start of every line, because joined files have several. Bytes
 * that are invalid in UTF-8 are kept. GW_MALFORMED for invalid UTF-16 or UTF-32,
 * GW_NO_MEMORY; `text` is then unchanged. */
enum result text_normalize(struct buffer *text, struct error *err);
/* The same, but appends the result to `out`. */
enum result text_append_normalized(struct buffer *out, struct slice text,
                                   struct error *err);
/* Whether `text` is in the normal form. */
bool text_is_normal(struct slice text);
/* Whether `text` differs from the normal form only by CRLF line endings. */
bool text_is_normal_or_crlf(struct slice text);

/* Takes the next line off UTF-8 text, without its line ending and byte order mark.
 * Returns false when `rest` is empty. */
bool text_next_line(struct slice *rest, struct slice *ret_line);
/* Removes white space from both ends, including line endings, non-breaking spaces and
 * zero-width characters. */
struct slice text_trim(struct slice text);
/* The offset of the first byte that is invalid in UTF-8, or SIZE_MAX. */
size_t text_find_invalid_utf8(struct slice text);

/* Both count from 1. Columns count characters. */
struct text_position {
    uint32_t line, column;
};

/* These two expect LF or CRLF line endings. */
struct text_position text_position_of(struct slice text, size_t offset);
size_t text_offset_of(struct slice text, struct text_position position);

#endif
