/* Review of the hosts in CORS origins and in a Listener's `httpsRedirects`. */
#include "model/review/review_match.h"

#include "http/uri.h"
#include "model/formats/idn.h"
#include "model/formats/match_form.h"

/* With a scheme of an app's own, the host need not be a DNS name: Electron apps use
 * "app://.". */
static bool is_app_origin(struct slice scheme, struct slice authority)
{
    for (size_t i = 0; i < authority.size; i++)
        if (match_form_is_escaped(authority.data[i]) || authority.data[i] == ',')
            return false;
    return uri_scheme_is_valid(scheme) && !slice_equal_nocase(scheme, SLICE("http")) &&
           !slice_equal_nocase(scheme, SLICE("https"));
}

/* A browser sends an origin in one spelling (RFC 6454 §6.2). The decoder has checked that
 * `origin` has no path. */
static void check_origin(struct review *review, size_t index, struct slice origin)
{
    const size_t mark = slice_find(origin, SLICE("://"));
    struct uri_host parts;

    if (mark == SIZE_MAX)
        return;
    const char *field = review_text(review, "spec.cors.origins[%zu]", index);
    const struct slice scheme = slice_sub(origin, 0, mark);
    const struct slice authority = slice_from(origin, mark + 3);
    const struct slice name = slice_sub(authority, 0, slice_find_byte(authority, ':'));
    const struct slice ascii = idn_to_ascii(review->scratch, name);
    struct slice port = slice_from(authority, name.size), host = ascii;

    if (is_app_origin(scheme, authority))
        return;
    if (ascii.data == name.data) {
        if (!uri_scheme_is_valid(scheme) || !uri_host_split(authority, &parts)) {
            review_error(review, field, "never_matches",
                         "write one scheme://host[:port] in each entry",
                         "'%.*s' never matches: it is not an origin", REVIEW_SHOWN(origin));
            return;
        }
        port = slice_from(authority, parts.host.size);
        host = match_form_host(review->scratch, parts.host);
        if (slice_starts_with(port, SLICE(".")))
            review_warning(review, field, "never_matches", "remove the trailing dot",
                           "'%.*s' matches only pages whose URL has the trailing dot too",
                           REVIEW_SHOWN(origin));
        if (slice_equal_nocase(host, parts.host))
            return;
    }
    review_error(review, field, "never_matches",
                 review_text(review, "write '%.*s://%.*s%.*s'", SLICE_ARG(scheme),
                             SLICE_ARG(host), SLICE_ARG(port)),
                 "'%.*s' never matches: browsers spell this host differently",
                 REVIEW_SHOWN(origin));
}

/* The decoder rejects a host that is listed twice in the same spelling. */
static void check_spellings(struct review *review, struct table *redirected,
                            struct slice *hosts, size_t count, bool are_redirected)
{
    for (size_t i = 0; i < count; i++) {
        const struct slice normal = match_form_host(review->scratch, hosts[i]);
        const struct slice *other = table_get(redirected, normal);
        if (other != NULL)
            review_error(review, "spec.httpsRedirects", "duplicate_name",
                         "remove one of them", "'%.*s' and '%.*s' are the same host",
                         SLICE_ARG(*other), SLICE_ARG(hosts[i]));
        else if (are_redirected && !table_put(redirected, normal, &hosts[i]))
            review_error(review, "spec.httpsRedirects", "no_memory", NULL, "out of memory");
    }
}

static void check_redirects(struct review *review, const struct listener_spec *listener)
{
    const struct https_redirect *all = listener->https_redirects.items;
    struct table redirected;

    table_init(&redirected);
    for (size_t i = 0; i < listener->https_redirects.count; i++)
        check_spellings(review, &redirected, all[i].hosts.items, all[i].hosts.count, true);
    for (size_t i = 0; i < listener->https_redirects.count; i++)
        check_spellings(review, &redirected, all[i].except.items, all[i].except.count,
                        false);
    table_deinit(&redirected);
}

void review_hosts(struct review *review)
{
    const struct policy_spec *policy = resource_policy(review->resource);

    if (review->resource->kind == KIND_LISTENER)
        check_redirects(review, review->resource->listener);
    if (policy == NULL || policy->cors == NULL)
        return;
    for (size_t i = 0; i < policy->cors->origins.count; i++)
        check_origin(review, i, policy->cors->origins.items[i]);
}
