/* Review of a Route's `rewrite` and `redirect`. */
#include "model/review/review_match.h"

#include "http/uri.h"
#include "http/uri_path.h"
#include "model/formats/variables.h"

/* The template with `filler`, of at most three bytes, in place of each variable. */
static struct slice fill_variables(struct review *review, struct slice template,
                                   struct slice filler)
{
    char *out = arena_alloc(review->scratch, template.size + 1);
    struct slice piece;
    size_t size = 0;
    bool is_variable;

    while (out != NULL && variables_next(&template, &piece, &is_variable)) {
        if (is_variable)
            piece = filler;
        memcpy(out + size, piece.data, piece.size);
        size += piece.size;
    }
    return slice_of(out, size);
}

/* `regexes` are those that the template can take captures from; either may be empty. */
static void check_captures(struct review *review, const char *field, struct slice template,
                           const struct slice regexes[2])
{
    const struct slice mark = SLICE("capture.");
    struct slice piece;
    bool is_variable;
    uint64_t number;

    while (variables_next(&template, &piece, &is_variable)) {
        if (!is_variable || !slice_starts_with(piece, mark) ||
            !slice_parse_u64(slice_from(piece, mark.size), &number))
            continue;
        if ((regexes[0].size == 0 || number > review_match_regex_groups(regexes[0])) &&
            (regexes[1].size == 0 || number > review_match_regex_groups(regexes[1])))
            review_error(review, field, "never_matches",
                         "put the part to keep in parentheses in the regex",
                         "${%.*s} is always empty: no regex of the Route has this group",
                         SLICE_ARG(piece));
    }
}

/* nginx's $1 and Envoy's \1. Named variables are in review_variables.c. */
static void check_foreign_syntax(struct review *review, const char *field,
                                 struct slice text)
{
    for (size_t i = 0; i + 1 < text.size; i++) {
        const char next = text.data[i + 1];
        if ((text.data[i] == '$' || text.data[i] == '\\') && next >= '1' && next <= '9') {
            review_warning(review, field, "literal_pattern",
                           review_text(review, "write ${capture.%c} in path", next),
                           "'%c%c' is sent literally", text.data[i], next);
            return;
        }
    }
}

static void check_rewritten_host(struct review *review, struct slice template)
{
    /* A digit is valid in a name and in a port. */
    const struct slice host = fill_variables(review, template, SLICE("1"));
    struct uri_host parts;
    struct uri url;

    if (host.data == NULL || host.data[0] == '[' || uri_host_split(host, &parts))
        return;
    review_error(review, "spec.rewrite.host", "bad_value",
                 uri_split(template, &url) && url.authority.size > 0
                     ? review_text(review, "write '%.*s'", REVIEW_SHOWN(url.authority))
                     : "write a host and an optional port, such as app.internal:8080",
                 "'%.*s' is not a host, so every request would get 400",
                 REVIEW_SHOWN(template));
}

static void check_rewritten_path(struct review *review, struct slice template)
{
    const struct slice filled = fill_variables(review, template, SLICE("20"));
    const struct slice target = arena_printf(review->scratch, "/%.*s", SLICE_ARG(filled));
    const struct slice path = slice_sub(target, 0, slice_find_byte(target, '?'));
    char *out = arena_alloc(review->scratch, URI_PATH_CAPACITY(path.size));
    struct slice normal;

    if (out != NULL && path.data != NULL &&
        (!uri_path_normalise(path, out, &normal) || uri_path_has_dot_segment(path)))
        review_error(review, "spec.rewrite.path", "bad_value",
                     "remove dot segments, and write a literal '%' as %25",
                     "'%.*s' is not a valid path, so every request would get 400",
                     REVIEW_SHOWN(template));
}

static void check_rewrite_regex(struct review *review, const struct route_spec *route)
{
    const struct slice regex = route->rewrite->regex;

    if (!review_match_regex(review, "spec.rewrite.regex", regex))
        return;
    const struct slice own = review_match_regex_start(review, regex);
    const struct slice matched = review_match_route_start(review, route->match.path);
    if (!slice_starts_with(own, matched) && !slice_starts_with(matched, own))
        review_warning(review, "spec.rewrite.regex", "never_matches",
                       "the regex sees the whole path of the request",
                       "'%.*s' never matches: the Route's paths start with '%.*s'",
                       REVIEW_SHOWN(regex), REVIEW_SHOWN(matched));
}

static void check_rewrite(struct review *review, const struct route_spec *route,
                          struct slice match_regex)
{
    const struct rewrite_spec *rewrite = route->rewrite;

    if (rewrite->host.size > 0)
        check_rewritten_host(review, rewrite->host);
    if (rewrite->regex.size > 0)
        check_rewrite_regex(review, route);
    if (rewrite->path.size > 0) {
        check_rewritten_path(review, rewrite->path);
        check_captures(review, "spec.rewrite.path", rewrite->path,
                       (struct slice[]){rewrite->regex, match_regex});
        check_foreign_syntax(review, "spec.rewrite.path", rewrite->path);
    }
    check_foreign_syntax(review, "spec.rewrite.prefix", rewrite->prefix);
    if (slice_find_byte(rewrite->prefix, '*') != SIZE_MAX ||
        slice_find_byte(rewrite->prefix, '{') != SIZE_MAX)
        review_warning(review, "spec.rewrite.prefix", "literal_pattern",
                       "the rest of the path is appended anyway; variables belong in path",
                       "'%.*s' is sent literally", REVIEW_SHOWN(rewrite->prefix));
}

static void check_redirect(struct review *review, struct slice path,
                           struct slice match_regex)
{
    const size_t scheme_end = slice_find(path, SLICE("://"));
    const bool has_scheme =
        scheme_end != SIZE_MAX && (uri_scheme_is_valid(slice_sub(path, 0, scheme_end)) ||
                                   slice_starts_with(path, SLICE("${scheme}://")));

    if (has_scheme || slice_starts_with(path, SLICE("//")))
        review_error(
            review, "spec.redirect.path", "bad_value",
            "write its parts, such as {scheme: https, host: example.com, path: /new}",
            "'%.*s' is a URL, not a path", REVIEW_SHOWN(path));
    check_captures(review, "spec.redirect.path", path,
                   (struct slice[]){match_regex, SLICE("")});
    check_foreign_syntax(review, "spec.redirect.path", path);
}

void review_targets(struct review *review)
{
    if (review->resource->kind != KIND_ROUTE)
        return;
    const struct route_spec *route = review->resource->route;
    const struct slice match_regex =
        route->match.path != NULL ? route->match.path->regex : SLICE("");

    if (route->rewrite != NULL)
        check_rewrite(review, route, match_regex);
    if (route->redirect != NULL && route->redirect->path.size > 0)
        check_redirect(review, route->redirect->path, match_regex);
}
