/* A path regex as it applies to a path whose reserved characters are decoded
 * (PATH_DECODE_RESERVED): "^/u/%40admin" must then match "/u/@admin". Any thread. */
#ifndef GW_NODE_RUNTIME_CONFIG_ROUTER_REGEX_READING_H
#define GW_NODE_RUNTIME_CONFIG_ROUTER_REGEX_READING_H

#include "base/arena.h"

/* `regex` comes from match_form_regex(). Returns it if it names no escape of a reserved
 * character, and otherwise a regex in the arena. The data is NULL when out of memory. */
struct slice regex_reading_decode(struct arena *arena, struct slice regex);

/* Whether the regex has a '%' that does not start a literal escape, as "[a-z0-9%]" does.
 * It may then match escapes in a way that regex_reading_decode() cannot translate. */
bool regex_reading_has_loose_percent(struct slice regex);

#endif
