/* An in-place JSON scanner for data in requests. It builds no tree and allocates only to
 * unescape strings. It is strict (RFC 8259), accepts only UTF-8, and allows 16 levels of
 * nesting. Configuration is parsed by model/value/json_parse.c instead. Any thread.
 *
 *     for (struct slice rest = value.text; json_scan_member(&rest, &name, &part);) ... */
#ifndef GW_BASE_JSON_SCAN_H
#define GW_BASE_JSON_SCAN_H

#include "base/arena.h"

enum json_scan_type {
    JSON_SCAN_STRING,
    JSON_SCAN_NUMBER,
    JSON_SCAN_TRUE,
    JSON_SCAN_FALSE,
    JSON_SCAN_NULL,
    JSON_SCAN_OBJECT,
    JSON_SCAN_ARRAY
};

struct json_scan_value {
    uint8_t type; /* enum json_scan_type */
    bool has_escapes;
    struct slice text; /* as written; a string has no quotes */
};

/* Returns whether the whole text is one JSON value, and stores that value. */
bool json_scan_text(struct slice text, struct json_scan_value *ret_value);
/* Iterate over the members or items of a value from json_scan_text() or from these
 * functions. Initialise *rest to value->text. They return false at the end. */
bool json_scan_member(struct slice *rest, struct json_scan_value *ret_name,
                      struct json_scan_value *ret_value);
bool json_scan_item(struct slice *rest, struct json_scan_value *ret_value);
/* Returns a string's value, unescaped into the arena if needed. NULL data: out of
 * memory. */
struct slice json_scan_string(const struct json_scan_value *value, struct arena *arena);

#endif
