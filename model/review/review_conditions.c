/* Review of a Route's conditions on headers, cookies and query parameters. */
#include "model/review/review_match.h"

#include "http/uri_path.h"
#include "model/formats/units.h"

#define COMPARED_MAX 64 /* conditions that are compared in pairs */

/* What conditions on headers and on query parameters have in common. */
struct wanted {
    struct slice name, exact;
    bool has_exact, is_present;
};

static void check_pairs(struct review *review, const char *list, const struct wanted *all,
                        size_t count)
{
    for (size_t i = 1; i < count; i++)
        for (size_t k = 0; k < i; k++) {
            const struct wanted *a = &all[k], *b = &all[i];
            if (!slice_equal(a->name, b->name))
                continue;
            const char *field = review_text(review, "spec.match.%s[%zu]", list, i);
            if (a->is_present != b->is_present)
                review_error(
                    review, field, "never_matches",
                    "all conditions must hold: remove one, or use two Routes",
                    "the Route never matches: '%.*s' must be both present and absent",
                    REVIEW_SHOWN(a->name));
            else if (a->has_exact && b->has_exact && !slice_equal(a->exact, b->exact))
                review_warning(review, field, "never_matches",
                               "for either value, use one regex such as ^(a|b)$",
                               "all conditions must hold, so only a request that sends "
                               "'%.*s' twice matches",
                               REVIEW_SHOWN(a->name));
        }
}

/* RFC 9110 §5.5: the parser removes the white space around a value. */
static void check_header_value(struct review *review, const char *field, struct slice value,
                               bool is_prefix)
{
    const struct slice trimmed = slice_trim(value);

    if (!header_value_is_valid(value))
        review_error(review, field, "never_matches",
                     "remove the line break or control character",
                     "the value never matches: a header cannot have a control character");
    else if (trimmed.size < value.size &&
             (!is_prefix || trimmed.data != value.data || trimmed.size == 0))
        review_error(
            review, field, "never_matches", "remove the white space",
            "the value never matches: white space around a header's value is ignored");
    else if (slice_equal(value, SLICE("*")) ||
             (is_prefix && slice_ends_with(value, SLICE("*"))))
        review_warning(review, field, "literal_pattern",
                       "leave the value out to match any, or use prefix without '*'",
                       "'*' is matched literally, not as a wildcard");
}

static void check_headers(struct review *review, const struct route_match *match)
{
    struct wanted all[COMPARED_MAX];
    size_t count = 0;

    for (size_t i = 0; i < match->headers.count; i++) {
        const struct header_match *header = &match->headers.items[i];
        const bool is_prefix = header->prefix.size > 0;
        check_header_value(review,
                           review_text(review, "spec.match.headers[%zu].%s", i,
                                       is_prefix ? "prefix" : "exact"),
                           is_prefix ? header->prefix : header->exact, is_prefix);
        review_match_regex_syntax(review,
                                  review_text(review, "spec.match.headers[%zu].regex", i),
                                  header->regex, false);
        if (slice_equal(header->name, SLICE("x-consumer")) ||
            slice_equal(header->name, SLICE("x-consumer-groups")))
            review_warning(review, review_text(review, "spec.match.headers[%zu].name", i),
                           "never_matches",
                           "use an authorize rule with consumers or groups",
                           "the gateway sets '%.*s' after routing, so this condition does "
                           "not see the authenticated consumer",
                           SLICE_ARG(header->name));
        if (count < COMPARED_MAX)
            all[count++] =
                (struct wanted){header->name, header->exact,
                                field_is_set(header, MATCH_EXACT), header->present};
    }
    check_pairs(review, "headers", all, count);
}

static bool has_escape(struct slice text)
{
    for (size_t at = 0; at < text.size;) {
        const bool is_escape = text.data[at] == '%';
        if (uri_path_next_byte(text, &at) >= 0 && is_escape)
            return true;
    }
    return false;
}

static void check_parameter(struct review *review, const char *field,
                            const struct query_match *parameter)
{
    const struct slice name = parameter->name;

    if (name.size == 0)
        review_error(review, field, "empty_value", "give the parameter's name",
                     "the name is empty");
    else if (name.data[0] == '?' || slice_find_byte(name, '&') != SIZE_MAX ||
             slice_find_byte(name, '=') != SIZE_MAX)
        review_error(
            review, field, "never_matches",
            "write one entry for each parameter, such as {name: page, exact: \"1\"}",
            "'%.*s' is a query, not the name of a parameter", REVIEW_SHOWN(name));
    else if (has_escape(name) || has_escape(parameter->exact) ||
             has_escape(parameter->regex))
        review_warning(review, field, "literal_pattern",
                       "write the decoded text, such as 'a b' for a%20b",
                       "parameters are decoded before matching, so an escape matches only "
                       "a request that encodes it twice");
}

static void check_query(struct review *review, const struct route_match *match)
{
    struct wanted all[COMPARED_MAX];
    size_t count = 0;

    for (size_t i = 0; i < match->query.count; i++) {
        const struct query_match *parameter = &match->query.items[i];
        check_parameter(review, review_text(review, "spec.match.query[%zu]", i), parameter);
        review_match_regex_syntax(review,
                                  review_text(review, "spec.match.query[%zu].regex", i),
                                  parameter->regex, false);
        if (count < COMPARED_MAX)
            all[count++] =
                (struct wanted){parameter->name, parameter->exact,
                                field_is_set(parameter, MATCH_EXACT), parameter->present};
    }
    check_pairs(review, "query", all, count);
}

static void check_split(struct review *review, const struct route_spec *route)
{
    for (size_t i = 0; i < route->split.count; i++) {
        const struct split_when *when = route->split.items[i].when;
        if (when == NULL)
            continue;
        const char *field = review_text(review, "spec.split[%zu].when.exact", i);
        if (when->cookie.size > 0 && slice_find_byte(when->exact, ';') != SIZE_MAX)
            review_error(review, field, "never_matches", "give the value of one cookie",
                         "the value never matches: a cookie ends before ';'");
        else
            check_header_value(review, field, when->exact, false);
    }
}

void review_conditions(struct review *review)
{
    if (review->resource->kind != KIND_ROUTE)
        return;
    check_headers(review, &review->resource->route->match);
    check_query(review, &review->resource->route->match);
    check_split(review, review->resource->route);
}
