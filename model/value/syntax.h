/* Syntax checks that the YAML and JSON parsers share. To read a document, use yaml_read()
 * or json_read() of model/value/value.h. Any thread may call these functions. */
#ifndef GW_MODEL_VALUE_SYNTAX_H
#define GW_MODEL_VALUE_SYNTAX_H

#include "base/text.h"
#include "model/value/value.h"

/* The first error in a text. */
struct syntax_error {
    struct text_position at;
    uint32_t width;   /* columns to underline; 0: 1 */
    const char *code; /* as in struct problem; NULL: no error */
    char text[256];
};

/* Fills `error`. Always returns false. */
bool syntax_fail(struct syntax_error *error, struct text_position at, const char *code,
                 const char *format, ...) __attribute__((format(printf, 4, 5)));
bool syntax_fail_no_memory(struct syntax_error *error);
bool syntax_fail_too_deep(struct syntax_error *error, struct text_position at);
/* Fails for a key that occurs twice in `map`. */
bool syntax_check_keys(struct syntax_error *error, const struct value *map);
/* Fails for a byte that is invalid in UTF-8. */
bool syntax_check_utf8(struct syntax_error *error, struct slice text);

/* If `text` starts with a character that resembles a space or a quote, says what it is and
 * what to write instead. Otherwise returns NULL. */
const char *syntax_lookalike(struct slice text);
/* The same for an unquoted YAML scalar that was probably meant as something else: one in
 * typographic quotes, or with an invisible character at an end or after a colon. */
const char *syntax_lookalike_in_scalar(struct slice scalar);

enum json_dialect {
    JSON_STRICT, /* one value of RFC 8259 */
    JSON_FILE,   /* a sequence of objects and arrays; comments and trailing commas too */
};

/* Each parser takes text in the normal form of base/text.h, and returns a list of the
 * documents in it. NULL: see `error`. */
struct value *json_parse(struct arena *arena, struct slice text, enum json_dialect dialect,
                         struct syntax_error *error);
struct value *yaml_parse(struct arena *arena, struct slice text,
                         struct syntax_error *error);

#endif
