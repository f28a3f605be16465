/* Review of what a Route matches: its path, methods and Listeners. */
#include "model/review/review_match.h"

#include "http/uri_path.h"
#include "model/formats/match_form.h"

static bool contains(struct slice text, const char *part)
{
    return slice_find(text, slice_from_string(part)) != SIZE_MAX;
}

/* The whole segments before `offset`: "/a/b" of "/a/b/{id}". */
static struct slice segments_before(struct slice path, size_t offset)
{
    while (offset > 1 && path.data[offset] != '/')
        offset--;
    return slice_sub(path, 0, offset > 0 ? offset : 1);
}

static bool has_malformed_escape(struct slice path)
{
    for (size_t at = 0; at < path.size;)
        if (uri_path_next_byte(path, &at) < 0)
            return true;
    return false;
}

static bool check_possible(struct review *review, const char *field, struct slice path)
{
    const size_t query = slice_find_byte(path, '?'), fragment = slice_find_byte(path, '#');
    char *out = arena_alloc(review->scratch, URI_PATH_CAPACITY(path.size));
    struct slice normal;

    if (query < fragment)
        review_error(review, field, "never_matches",
                     review_text(review,
                                 "write '%.*s', and match parameters with a Route's "
                                 "match.query; a literal '?' is %%3F",
                                 REVIEW_SHOWN(slice_sub(path, 0, query))),
                     "'%.*s' never matches: a path ends before '?'", REVIEW_SHOWN(path));
    else if (fragment != SIZE_MAX)
        review_error(review, field, "never_matches",
                     review_text(review, "write '%.*s'; a literal '#' is %%23",
                                 REVIEW_SHOWN(slice_sub(path, 0, fragment))),
                     "'%.*s' never matches: clients do not send '#' and what follows it",
                     REVIEW_SHOWN(path));
    else if (has_malformed_escape(path))
        review_error(review, field, "never_matches", "write a literal '%' as %25",
                     "'%.*s' never matches: a '%%' is not followed by two hex digits",
                     REVIEW_SHOWN(path));
    else if (out != NULL && !uri_path_normalise(path, out, &normal))
        review_error(review, field, "never_matches",
                     "remove it: such requests already get 400",
                     "'%.*s' never matches: it has a NUL, overlong UTF-8 or an ambiguous "
                     "dot segment",
                     REVIEW_SHOWN(path));
    else
        return true;
    return false;
}

/* Syntax of other routers. '(', '$', '+' and ':' alone are common in real paths. */
static bool check_literal(struct review *review, const char *field, struct slice path,
                          bool is_prefix)
{
    static const struct {
        const char *mark, *meaning;
    } marks[] = {
        {".*", "a regex"},     {".+", "a regex"},    {"*", "a wildcard"},
        {"[", "a regex"},      {"^", "a regex"},     {"|", "a regex"},
        {"\\", "a regex"},     {"${", "a variable"}, {"{", "a parameter"},
        {"/:", "a parameter"}, {"<", "a parameter"},
    };

    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++) {
        const size_t at = slice_find(path, slice_from_string(marks[i].mark));
        if (at == SIZE_MAX)
            continue;
        review_warning(
            review, field, "literal_pattern",
            review_text(review,
                        "%s '%.*s' covers every path below it; patterns belong in a "
                        "Route's match.path.regex",
                        is_prefix ? "the prefix" : "prefix:",
                        REVIEW_SHOWN(segments_before(path, at))),
            "'%s' in '%.*s' is matched literally, not as %s", marks[i].mark,
            REVIEW_SHOWN(path), marks[i].meaning);
        return false;
    }
    return true;
}

static bool check_ending(struct review *review, const char *field, struct slice path,
                         bool is_prefix)
{
    const char last = path.data[path.size - 1];
    const bool ends_in_dots =
        slice_ends_with(path, SLICE("/.")) || slice_ends_with(path, SLICE("/.."));

    if (last == ' ' || last == '\t' || last == '$' || last == ',')
        review_warning(review, field, "literal_pattern",
                       review_text(review, "write '%.*s'",
                                   REVIEW_SHOWN(slice_sub(path, 0, path.size - 1))),
                       "the '%c' at the end of '%.*s' is matched literally", last,
                       REVIEW_SHOWN(path));
    else if (contains(path, ",/") || contains(path, " /"))
        review_warning(review, field, "literal_pattern", "give each path its own entry",
                       "'%.*s' is matched as one path", REVIEW_SHOWN(path));
    else if (is_prefix && ends_in_dots)
        review_warning(
            review, field, "literal_pattern",
            "to match names that start with a dot, use a Route's match.path.regex",
            "'%.*s' ends in a dot segment, so it means '%.*s'", REVIEW_SHOWN(path),
            REVIEW_SHOWN(match_form_path(review->scratch, path)));
    else if (is_prefix && strchr(".-_", last) != NULL &&
             path.data[path.size - 2] != '/') /* "/-" and "/_" are common segments */
        review_warning(review, field, "literal_pattern",
                       "to match a part of a segment, use a Route's match.path.regex",
                       "the prefix '%.*s' matches whole segments, so it does not match "
                       "'%.*sx'",
                       REVIEW_SHOWN(path), REVIEW_SHOWN(path));
    else
        return true;
    return false;
}

bool review_match_path(struct review *review, const char *field, struct slice path,
                       bool is_prefix)
{
    return check_possible(review, field, path) &&
           check_literal(review, field, path, is_prefix) &&
           check_ending(review, field, path, is_prefix);
}

/* Returns the standard method that `method` is one typo away from, or NULL. */
static const char *misspelt_method(struct slice method)
{
    static const char *const known[] = {"GET",   "HEAD",    "POST",  "PUT",    "DELETE",
                                        "PATCH", "OPTIONS", "TRACE", "CONNECT"};
    const char *nearest = NULL;

    if (slice_equal(method, SLICE("TRACK"))) /* of IIS; often denied together with TRACE */
        return NULL;
    for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
        const size_t distance = slice_distance(method, slice_from_string(known[i]), 1);
        if (distance == 0)
            return NULL;
        if (distance == 1)
            nearest = known[i];
    }
    return nearest;
}

void review_match_methods(struct review *review, const char *field,
                          const struct slice *methods, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct slice method = methods[i];
        const bool is_wildcard = contains(method, "*") ||
                                 slice_equal(method, SLICE("ANY")) ||
                                 slice_equal(method, SLICE("ALL"));
        const char *meant = misspelt_method(method);
        if (is_wildcard || contains(method, "|"))
            review_error(review, review_text(review, "%s[%zu]", field, i), "never_matches",
                         is_wildcard ? "leave methods out to match every method"
                                     : "write a list, such as [GET, POST]",
                         "'%.*s' is not a method, so it never matches", SLICE_ARG(method));
        else if (meant != NULL)
            review_warning(review, review_text(review, "%s[%zu]", field, i),
                           "never_matches",
                           review_text(review, "did you mean '%s'?", meant),
                           "'%.*s' is not a standard method", SLICE_ARG(method));
    }
}

struct slice review_match_route_start(struct review *review, const struct path_match *path)
{
    if (path == NULL)
        return SLICE("");
    if (path->exact.size > 0 || path->prefix.size > 0)
        return match_form_path(review->scratch,
                               path->exact.size > 0 ? path->exact : path->prefix);
    return review_match_regex_start(review, path->regex);
}

static void check_listeners(struct review *review, const struct route_match *match)
{
    for (size_t i = 0; i < match->listeners.count; i++) {
        const struct resource *listener =
            catalog_get(review->catalog, KIND_LISTENER, match->listeners.items[i]);
        if (listener != NULL && listener->listener->mode == LISTENER_TCP)
            review_warning(review, review_text(review, "spec.match.listeners[%zu]", i),
                           "never_matches", "set the service and policies on the Listener",
                           "Listener/%.*s has mode tcp, which uses no Routes",
                           SLICE_ARG(listener->name));
    }
}

void review_match(struct review *review)
{
    if (review->resource->kind != KIND_ROUTE)
        return;
    const struct route_match *match = &review->resource->route->match;
    const struct path_match *path = match->path;

    if (path != NULL && path->exact.size > 0)
        review_match_path(review, "spec.match.path.exact", path->exact, false);
    else if (path != NULL && path->prefix.size > 0)
        review_match_path(review, "spec.match.path.prefix", path->prefix, true);
    else if (path != NULL &&
             review_match_regex(review, "spec.match.path.regex", path->regex))
        review_match_regex_escapes(review, "spec.match.path.regex", path->regex);
    review_match_methods(review, "spec.match.methods", match->methods.items,
                         match->methods.count);
    check_listeners(review, match);
}
