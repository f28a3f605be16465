/* The checks of the review; review.h declares each as `void check(struct review *)`. Each
 * is called for every resource, whatever its kind. This file is included several times, so
 * it has no include guard. */

REVIEW_CHECK(review_limits)
