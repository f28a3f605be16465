/* Escaping of characters that control a terminal: C0, DEL, C1, the line and paragraph
 * separators, the bidirectional overrides, and bytes that are not UTF-8. Any thread. */
#ifndef GW_BASE_ESCAPE_H
#define GW_BASE_ESCAPE_H

#include "base/buffer.h"

enum escape_mode {
    ESCAPE_ONE_LINE,  /* escapes line feeds and tabs too */
    ESCAPE_KEEP_LINES /* keeps them */
};

/* Whether escape_controls() would change `text` in ESCAPE_ONE_LINE mode. */
bool escape_is_needed(struct slice text);
/* Appends `text` with JSON's escapes, such as \n and \u001b. A byte that is not UTF-8
 * becomes \xff. Backslashes stay, so escaping twice changes nothing. */
void escape_controls(struct buffer *out, struct slice text, enum escape_mode mode);

#endif
