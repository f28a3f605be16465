/* Review of the rules in `authorize` and of the scopes in `auth.jwt`, in a Policy or inline
 * in a Route. */
#include "model/review/review_match.h"

#include "model/formats/match_form.h"
#include "model/schema/schema_internal.h"

#define COMPARED_MAX 64 /* rules, and paths of a rule, that are compared in pairs */

static const char *field_of(struct review *review, size_t rule, const char *name)
{
    return review_text(review, "spec.authorize.rules[%zu]%s", rule, name);
}

/* RFC 6749 §3.3: a space separates scopes. */
static void check_scopes(struct review *review, const char *field,
                         const struct slice *scopes, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (slice_find_byte(scopes[i], ' ') != SIZE_MAX)
            review_error(review, review_text(review, "%s[%zu]", field, i), "never_matches",
                         "write a list, such as [read, write]",
                         "'%.*s' never matches: a scope cannot have a space",
                         REVIEW_SHOWN(scopes[i]));
}

/* Whether `text` starts with an attribute type that OpenSSL does not print so. */
static bool starts_with_wrong_type(struct slice text)
{
    const struct slice type = slice_sub(text, 0, slice_find_byte(text, '='));

    return slice_starts_with(type, SLICE(" ")) || has_word("cn ou o l st c dc", type);
}

/* A subject is compared byte for byte with its form in RFC 2253. */
static bool is_subject(struct slice text)
{
    if (slice_find_byte(text, '=') == SIZE_MAX || text.data[0] == '/' ||
        slice_find(text, SLICE(" = ")) != SIZE_MAX || starts_with_wrong_type(text))
        return false;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '\\')
            i++;
        else if (text.data[i] == ',' && starts_with_wrong_type(slice_from(text, i + 1)))
            return false;
    }
    return true;
}

static void check_names(struct review *review, size_t index,
                        const struct authorize_rule *rule)
{
    for (size_t i = 0; i < rule->groups.count; i++)
        if (slice_find_byte(rule->groups.items[i], '*') != SIZE_MAX)
            review_warning(review, field_of(review, index, ".groups"), "literal_pattern",
                           "list the groups by name",
                           "'*' in '%.*s' is matched literally, not as a wildcard",
                           REVIEW_SHOWN(rule->groups.items[i]));
    for (size_t i = 0; i < rule->certificates.count; i++) {
        const struct slice subject = rule->certificates.items[i];
        if (subject.size > 0 && !is_subject(subject))
            review_error(
                review, field_of(review, index, ".certificates"), "never_matches",
                "write it as CN=ann,O=Shop, the form of openssl x509 -subject "
                "-nameopt RFC2253",
                "'%.*s' never matches: it is not a subject in the form of RFC 2253",
                REVIEW_SHOWN(subject));
    }
}

bool review_match_reaches(struct review *review, const struct path_match *path,
                          struct slice prefix)
{
    const struct slice start = review_match_route_start(review, path);

    if (path->exact.size > 0)
        return match_form_covers(prefix, start);
    if (path->prefix.size > 0)
        return match_form_covers(prefix, start) || match_form_covers(start, prefix);
    return match_form_covers(prefix, start) || slice_starts_with(prefix, start);
}

static void check_paths(struct review *review, size_t index,
                        const struct authorize_rule *rule, const struct route_match *match)
{
    for (size_t i = 0; i < rule->paths.count; i++) {
        const struct slice path = rule->paths.items[i];
        const char *field = field_of(review, index, review_text(review, ".paths[%zu]", i));
        if (review_match_path(review, field, path, true) && match != NULL &&
            match->path != NULL &&
            !review_match_reaches(review, match->path,
                                  match_form_path(review->scratch, path)))
            review_warning(
                review, field, "never_matches",
                "write the whole path as the client sends it, before any rewrite",
                "'%.*s' never matches: the Route's paths start with '%.*s'",
                REVIEW_SHOWN(path),
                REVIEW_SHOWN(review_match_route_start(review, match->path)));
    }
}

/* Counts the methods of `rule` that are in `methods`. */
static size_t count_shared(const struct authorize_rule *rule, const struct slice *methods,
                           size_t count, bool get_has_head)
{
    size_t shared = 0;

    for (size_t i = 0; i < rule->methods.count && i < COMPARED_MAX; i++) {
        const struct slice method = rule->methods.items[i];
        bool is_shared = false;
        for (size_t k = 0; k < count; k++)
            is_shared |= slice_equal(method, methods[k]) ||
                         (get_has_head && slice_equal(method, SLICE("HEAD")) &&
                          slice_equal(methods[k], SLICE("GET")));
        shared += is_shared;
    }
    return shared;
}

static bool has_client_conditions(const struct authorize_rule *rule)
{
    return rule->consumers.count > 0 || rule->groups.count > 0 || rule->scopes.count > 0 ||
           rule->claims.count > 0 || rule->sources.count > 0 ||
           rule->certificates.count > 0;
}

static bool covers_path(struct review *review, const struct authorize_rule *rule,
                        struct slice path)
{
    for (size_t i = 0; i < rule->paths.count && i < COMPARED_MAX; i++)
        if (match_form_covers(match_form_path(review->scratch, rule->paths.items[i]), path))
            return true;
    return rule->paths.count == 0;
}

/* Whether `earlier` matches every request that `rule` matches. */
static bool covers_rule(struct review *review, const struct authorize_rule *earlier,
                        const struct authorize_rule *rule)
{
    if (has_client_conditions(earlier) || rule->paths.count > COMPARED_MAX)
        return false;
    if (earlier->methods.count > 0 &&
        (rule->methods.count == 0 ||
         count_shared(rule, earlier->methods.items, earlier->methods.count, false) <
             rule->methods.count))
        return false;
    for (size_t i = 0; i < rule->paths.count; i++)
        if (!covers_path(review, earlier,
                         match_form_path(review->scratch, rule->paths.items[i])))
            return false;
    return rule->paths.count > 0 || covers_path(review, earlier, SLICE("/"));
}

static void check_order(struct review *review, const struct authorize_policy *policy,
                        size_t index)
{
    for (size_t i = 0; i < index && i < COMPARED_MAX; i++)
        if (covers_rule(review, &policy->rules.items[i], &policy->rules.items[index])) {
            review_warning(review, field_of(review, index, ""), "never_matches",
                           "the first matching rule decides: move this one up",
                           "the rule is never used: rules[%zu] matches all of its requests",
                           i);
            return;
        }
}

/* `match` is NULL in a Policy, which any Route may use. */
static void check_rule(struct review *review, const struct authorize_policy *policy,
                       size_t index, const struct route_match *match)
{
    const struct authorize_rule *rule = &policy->rules.items[index];
    const char *methods = field_of(review, index, ".methods");

    if (rule->set == 0)
        review_error(review, field_of(review, index, ""), "empty_value",
                     "add a condition, or write {effect: allow}",
                     "the rule is empty, so it allows every request");
    check_paths(review, index, rule, match);
    review_match_methods(review, methods, rule->methods.items, rule->methods.count);
    if (match != NULL && match->methods.count > 0 && rule->methods.count > 0 &&
        count_shared(rule, match->methods.items, match->methods.count, true) == 0)
        review_warning(review, methods, "never_matches", "compare with spec.match.methods",
                       "the rule never matches: the Route takes none of these methods");
    check_scopes(review, field_of(review, index, ".scopes"), rule->scopes.items,
                 rule->scopes.count);
    check_names(review, index, rule);
    check_order(review, policy, index);
}

void review_rules(struct review *review)
{
    const struct resource *resource = review->resource;
    const struct policy_spec *policy = resource_policy(resource);

    if (policy == NULL)
        return;
    if (policy->auth != NULL && policy->auth->jwt != NULL)
        check_scopes(review, "spec.auth.jwt.scopes", policy->auth->jwt->scopes.items,
                     policy->auth->jwt->scopes.count);
    for (size_t i = 0; policy->authorize != NULL && i < policy->authorize->rules.count; i++)
        check_rule(review, policy->authorize, i,
                   resource->kind == KIND_ROUTE ? &resource->route->match : NULL);
}
