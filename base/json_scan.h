/* An in-place JSON scanner for data in requests. It builds no tree and allocates only to
 * unescape strings. It is strict (RFC 8259), accepts only UTF-8, and allows 16 levels of
 * nesting. Configuration is parsed by model/value/json_parse.c instead. Any thread.
 *
 *     for (struct slice rest = value.text; scan_member(&rest, &name, &part);) ... */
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
    struct slice text; /* as written; a string has no quotes */
};

/* Returns whether the whole text is one JSON value, and stores that value. */
bool scan_text(struct slice text, struct scan_value *ret_value);
/* Iterate over the members or items of a value from scan_text() or from these functions.
 * Initialise *rest to value->text. They return false at the end. */
bool scan_member(struct slice *rest, struct scan_value *ret_name,
                 struct scan_value *ret_value);
bool scan_item(struct slice *rest, struct scan_value *ret_value);
/* Returns a string's value, unescaped into the arena if needed. NULL data: out of
 * memory. */
struct slice scan_string(const struct scan_value *value, struct arena *arena);

#endif
