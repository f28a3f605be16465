/* Reading JSON where it stands, for what comes with requests: nothing is built, no memory
 * is asked for but to undo escapes. Strict (RFC 8259), UTF-8 alone, and nested 16 deep at
 * most. Configuration is read by model/value/json_parse.c instead.
 *
 *   for (struct slice rest = value.text; scan_member(&rest, &name, &part);) …
 *
 * Any thread. */
#ifndef GW_BASE_JSON_SCAN_H
#define GW_BASE_JSON_SCAN_H

#include "base/arena.h"

enum scan_type {
    SCAN_STRING,
    SCAN_NUMBER,
    SCAN_TRUE,
    SCAN_FALSE,
    SCAN_NULL,
    SCAN_OBJECT,
    SCAN_ARRAY
};

struct scan_value {
    uint8_t type; /* enum scan_type */
    bool has_escapes;
    struct slice text; /* as it stands there; of a string without its quotes */
};

/* Whether all of the text is one JSON value, which is given. */
bool scan_text(struct slice text, struct scan_value *ret_value);
/* Of what scan_text or these gave: one member or item after the other. False at the end.
 * *rest begins as value->text. */
bool scan_member(struct slice *rest, struct scan_value *ret_name,
                 struct scan_value *ret_value);
bool scan_item(struct slice *rest, struct scan_value *ret_value);
/* What a string says, in the arena where it has escapes. data NULL: out of memory. */
struct slice scan_string(const struct scan_value *value, struct arena *arena);

#endif
