/* The literal text that a subject must contain to match a regex. Any thread; no
 * allocation. */
#ifndef GW_NODE_RUNTIME_CONFIG_ROUTER_REGEX_LITERALS_H
#define GW_NODE_RUNTIME_CONFIG_ROUTER_REGEX_LITERALS_H

#include "base/slice.h"

#define REGEX_LITERALS_MAX  8u
#define REGEX_LITERAL_BYTES 128u

struct regex_literal {
    char text[REGEX_LITERAL_BYTES]; /* in lower case; the subject may have any ASCII case */
    size_t size;                    /* at least 1 */
    bool is_at_start;               /* of the subject; otherwise anywhere in it */
};

struct regex_literals {
    struct regex_literal items[REGEX_LITERALS_MAX];
    size_t count;
    /* All of the syntax is known here, and no group is repeated. Such a regex is not prone
     * to exponential backtracking. */
    bool is_simple;
};

static inline char regex_literals_fold(char byte)
{
    return byte >= 'A' && byte <= 'Z' ? (char)(byte | 0x20) : byte;
}

/* `regex` is one that pattern_new() accepts. The result may leave out any literal. */
void regex_literals_find(struct slice regex, struct regex_literals *ret_literals);

#endif
