/* The paths, hosts and path regexes of rules, in the normal form that requests are matched
 * in (docs/reference/paths.md). Everything that compiles or compares rules gets them from
 * here.
 *
 * A result borrows the input or lives in `arena`. Its data is NULL if the arena is full.
 * Any thread. */
#ifndef GW_MODEL_FORMATS_MATCH_FORM_H
#define GW_MODEL_FORMATS_MATCH_FORM_H

#include "base/arena.h"

/* A path that no request can have, such as "/a%zz", stays as it is. */
struct slice match_form_path(struct arena *arena, struct slice path);
/* `host` is a name, "*.suffix" or an IP address, as the decoder accepts them. */
struct slice match_form_host(struct arena *arena, struct slice host);
/* Turns literal spaces and non-ASCII characters into their escapes, and writes escapes in
 * upper case. Character classes stay as they are. Returns the input itself if the result
 * would not compile, as with a lookbehind whose branches get different lengths. */
struct slice match_form_regex(struct arena *arena, struct slice regex);

/* Whether the normal form of a path has an escape in place of this raw byte. */
bool match_form_is_escaped(char byte);

/* Whether a prefix matches a path: "/a" matches "/a" and "/a/b", but not "/ab". "/a/" does
 * not match "/a". */
bool match_form_covers(struct slice prefix, struct slice path);

#endif
