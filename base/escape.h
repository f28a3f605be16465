/* Escaping of characters that control a terminal: C0, DEL, C1, the line and paragraph
 * separators, the bidirectional overrides, and bytes that are not UTF-8. Any thread. */
#ifndef GW_BASE_ESCAPE_H
#define GW_BASE_ESCAPE_H

#include "base/buffer.h"

enum escape_mode {
    ESCAPE_ONE_LINE,  /* escapes line feeds and tabs too */
    ESCAPE_KEEP_LINES /* keeps them */
};

/* The code point of a byte that is not UTF-8. */
#define ESCAPE_INVALID UINT32_MAX

struct escape_character {
    uint32_t point;
    size_t size;     /* in bytes; at least 1 */
    bool is_control; /* also true for ESCAPE_INVALID */
};

/* Decodes the first character of `text`, which is not empty. For output formats that have
 * their own escapes. */
struct escape_character escape_first_character(struct slice text);
/* Whether escape_controls() would change `text` in ESCAPE_ONE_LINE mode. */
bool escape_is_needed(struct slice text);
/* Appends `text` with JSON's escapes, such as \n and \u001b. A byte that is not UTF-8
 * becomes \xff. Backslashes stay, so escaping twice changes nothing. */
void escape_controls(struct buffer *out, struct slice text, enum escape_mode mode);

#endif
