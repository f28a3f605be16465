/* Splits a valid PCRE2 pattern into tokens, far enough to tell its literal text from its
 * syntax. Any thread; no allocation. */
#ifndef GW_MODEL_FORMATS_REGEX_TOKEN_H
#define GW_MODEL_FORMATS_REGEX_TOKEN_H

#include "base/slice.h"

enum regex_token_type {
    REGEX_END,
    REGEX_LITERAL,    /* one character: a, \., \x20, ü */
    REGEX_CLASS,      /* [a-z] */
    REGEX_QUANTIFIER, /* *, +, ?, {1,3} */
    REGEX_OPEN,
    REGEX_CLOSE,
    REGEX_BAR,
    REGEX_SETTING, /* matches nothing: (?i), a comment, white space under (?x) */
    REGEX_OTHER,   /* ., ^, $, \d */
};

struct regex_token {
    enum regex_token_type type;
    struct slice text; /* in the pattern */
    bool is_quoted;    /* between \Q and \E, which are no tokens themselves */
    char bytes[4];     /* what a literal matches */
    size_t byte_count;
};

/* Start with {.rest = pattern}. Copy it to look ahead. */
struct regex_scanner {
    struct slice rest;
    bool is_quoting, is_extended;
};

struct regex_token regex_token_next(struct regex_scanner *scanner);
/* Whether the next token is a quantifier that allows zero repetitions. */
bool regex_token_is_optional(struct regex_scanner scanner);
/* After a literal '%': reads the two literal hex digits that follow, and returns the byte
 * that they spell. Returns -1 and leaves the scanner if there are none. */
int regex_token_read_escape(struct regex_scanner *scanner);
/* Whether a '|' stands outside all groups. */
bool regex_token_has_alternatives(struct slice regex);

#endif
