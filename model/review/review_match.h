/* What the reviews of rules share: checks of single paths, regexes and methods.
 * `field` is the value's path, such as "spec.match.path.prefix". */
#ifndef GW_MODEL_REVIEW_REVIEW_MATCH_H
#define GW_MODEL_REVIEW_REVIEW_MATCH_H

#include "model/formats/name_list.h"
#include "model/review/review.h"

/* Limits a value that is quoted in a message. */
#define REVIEW_SHOWN(text) SLICE_ARG(slice_sub(text, 0, 160))

/* Whether `listener` speaks HTTP and is one that the Route is for. */
static inline bool review_match_is_served(const struct route_match *match,
                                          const struct resource *listener)
{
    return listener->listener->mode == LISTENER_HTTP &&
           (match->listeners.count == 0 || NAME_LIST_HAS(match->listeners, listener->name));
}

/* Whether a path below `prefix`, which is in normal form, can match a Route's `path`. */
bool review_match_reaches(struct review *review, const struct path_match *path,
                          struct slice prefix);
/* Reports a regex that starts with syntax of nginx or JavaScript. Returns false then. */
bool review_match_regex_syntax(struct review *review, const char *field, struct slice regex,
                               bool is_path);
/* Checks an exact path or a prefix. Returns false if it reported something. */
bool review_match_path(struct review *review, const char *field, struct slice path,
                       bool is_prefix);
/* Checks a regex that is matched against paths. Returns false if it reported something. */
bool review_match_regex(struct review *review, const char *field, struct slice regex);
/* Warns about "[%]40" in a Route's path regex. Unlike "%40", it does not keep the decoded
 * spelling of the path from another Route. */
void review_match_regex_escapes(struct review *review, const char *field,
                                struct slice regex);
/* Returns the number of capture groups, or UINT32_MAX if it is not known. */
uint32_t review_match_regex_groups(struct slice regex);
void review_match_methods(struct review *review, const char *field,
                          const struct slice *methods, size_t count);

/* Returns the text that every path starts with if the regex matches it, in normal form. */
struct slice review_match_regex_start(struct review *review, struct slice regex);
/* The same for the paths that a Route matches. `path` may be NULL. */
struct slice review_match_route_start(struct review *review, const struct path_match *path);

#endif
