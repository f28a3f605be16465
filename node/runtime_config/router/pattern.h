/* A PCRE2 regular expression with bounded matching. A match that reaches a limit, or fails
 * for another reason, has no result: the caller must reject the request.
 *
 * A pattern is searched anywhere in the subject unless it has ^ and $. The subject is one
 * line: "." matches a newline, and "$" matches only at the very end. Patterns are read-only
 * and may be used by any thread. */
#ifndef GW_NODE_RUNTIME_CONFIG_ROUTER_PATTERN_H
#define GW_NODE_RUNTIME_CONFIG_ROUTER_PATTERN_H

#include "base/error.h"

#define PATTERN_CAPTURES 10u

struct pattern;

enum pattern_result { PATTERN_NO_MATCH, PATTERN_MATCH, PATTERN_FAILED };

/* Shared by the matches of one request; starts zeroed. After a failure, every further match
 * fails at once. */
struct pattern_budget {
    const struct pattern *failed; /* NULL: none has */
    const char *cause;            /* of the failure; static */
    uint64_t steps;               /* spent on expensive matches */
};

enum result pattern_new(struct slice text, struct pattern **ret_pattern, struct error *err);
void pattern_free(struct pattern *pattern);
/* Borrowed from the pattern. */
struct slice pattern_text(const struct pattern *pattern);
/* With a NULL `budget`, the match gets one of its own. */
enum pattern_result pattern_match(const struct pattern *pattern, struct slice subject,
                                  struct pattern_budget *budget);
/* On a match, also returns groups 0 (the whole match) to 9, which borrow the subject. A
 * group that took no part is empty. */
enum pattern_result pattern_captures(const struct pattern *pattern, struct slice subject,
                                     struct pattern_budget *budget,
                                     struct slice *ret_captures, unsigned *ret_count);

#endif
