/* Review of header names with '*'. It is a valid character of a name (RFC 9110 §5.6.2), so
 * "x-internal-*" names one header that no client sends. */
#include "model/review/review_match.h"

static void check_name(struct review *review, const char *list, size_t index,
                       const char *member, struct slice name)
{
    if (slice_find_byte(name, '*') != SIZE_MAX)
        review_warning(review, review_text(review, "spec.%s[%zu]%s", list, index, member),
                       "literal_pattern", "list the headers by name",
                       "'*' in '%.*s' is matched literally, not as a wildcard",
                       REVIEW_SHOWN(name));
}

static void check_list(struct review *review, const char *list, const struct slice *names,
                       size_t count)
{
    for (size_t i = 0; i < count; i++)
        check_name(review, list, i, "", names[i]);
}
#define CHECK_LIST(review, name, list) check_list(review, name, (list).items, (list).count)

void review_header_names(struct review *review)
{
    const struct policy_spec *policy = resource_policy(review->resource);

    if (policy == NULL)
        return;
    if (policy->headers != NULL) {
        CHECK_LIST(review, "headers.request.remove", policy->headers->request.remove);
        CHECK_LIST(review, "headers.response.remove", policy->headers->response.remove);
    }
    if (policy->auth != NULL && policy->auth->forward != NULL) {
        CHECK_LIST(review, "auth.forward.send", policy->auth->forward->send);
        CHECK_LIST(review, "auth.forward.take", policy->auth->forward->take);
    }
    if (review->resource->kind != KIND_ROUTE)
        return;
    const struct route_match *match = &review->resource->route->match;
    for (size_t i = 0; i < match->headers.count; i++)
        check_name(review, "match.headers", i, ".name", match->headers.items[i].name);
}
