/* The checks of the review; review.h declares each as `void check(struct review *)`. Each
 * is called for every resource, whatever its kind. This file is included several times, so
 * it has no include guard. */

REVIEW_CHECK(review_limits)
REVIEW_CHECK(review_empty)
REVIEW_CHECK(review_match)
REVIEW_CHECK(review_conditions)
REVIEW_CHECK(review_targets)
REVIEW_CHECK(review_variables)
REVIEW_CHECK(review_rules)
REVIEW_CHECK(review_addresses)
REVIEW_CHECK(review_hosts)
REVIEW_CHECK(review_shadowed_routes)
REVIEW_CHECK(review_tied_routes)
REVIEW_CHECK(review_trailing_slash)
REVIEW_CHECK(review_identities)
REVIEW_CHECK(review_consumer_limit)
REVIEW_CHECK(review_header_names)
REVIEW_CHECK(review_locality)
REVIEW_CHECK(review_endpoint_urls)
REVIEW_CHECK(review_inheritance)
REVIEW_CHECK(review_tcp)
