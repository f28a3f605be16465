/* The gateway does not know which server is behind a route, so it routes every reading of
 * an unusual path (http/path_reading.h) and compares the results. An ordinary path has one
 * reading and skips all of this. */
#include "node/runtime_config/request_path.h"

#include "http/fields.h"
#include "http/path_reading.h"
#include "http/uri.h"
#include "http/uri_path.h"
#include "node/runtime_config/route_terms.h"
#include "node/runtime_config/router/regex_reading.h"
#include "node/runtime_config/runtime_config_internal.h"

static bool forwards_normal_form(const struct route_query *query)
{
    return query->listener != NULL && query->listener->normalizes_paths;
}

static bool is_ascii(struct slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if ((unsigned char)text.data[i] >= 0x80)
            return false;
    return true;
}

enum result request_path_parse(struct route_query *query, struct slice raw,
                               struct arena *arena)
{
    const bool normalizes = forwards_normal_form(query);

    query->path = raw;
    if (normalizes && (!is_ascii(raw) || !is_ascii(query->query)))
        return GW_MALFORMED;
    /* The gateway that relays a request has already decided on its path. */
    if (uri_path_is_plain(raw) || (query->listener != NULL && query->listener->is_relay))
        return GW_OK;
    /* A copy outlives the read buffer, for a request that waits for authentication. */
    query->sent_path = arena_copy(arena, raw);
    char *out = arena_alloc(arena, URI_PATH_CAPACITY(raw.size));
    if (query->sent_path.data == NULL || out == NULL)
        return GW_NO_MEMORY;
    if (!uri_path_normalise(query->sent_path, out, &query->path) ||
        (normalizes && !uri_path_is_conservative(raw)))
        return GW_MALFORMED;
    if (normalizes || uri_path_has_dot_segment(raw))
        query->sent_path = query->path;
    return GW_OK;
}

struct check {
    const struct runtime_config *runtime;
    const struct route_query *query;
    const struct plan *plan;
    const struct router_route *route; /* that the normal form selects */
    char *request_buffer;             /* for a reading of the request's path */
    char *route_buffer;               /* for a reading of the route's path */
};

/* *ret_allowed is as for router_find(). */
static const struct router_route *find_route(const struct check *check, struct slice path,
                                             unsigned reading, uint32_t *ret_allowed)
{
    const struct runtime_config *runtime = check->runtime;
    const bool is_decoded =
        (reading & PATH_DECODE_RESERVED) != 0 && runtime->routes.decoded_router != NULL;
    struct route_query query = *check->query;

    query.path = path;
    const struct plan *plans =
        router_find(is_decoded ? runtime->routes.decoded_router : runtime->routes.router,
                    &query, ret_allowed);
    return plans == NULL ? NULL : plans->match;
}

/* A route may ask for the unusual bytes itself, as "/projects/a%2Fb" does. Its own path is
 * then read in the same way as the request's. In a regex only escapes of reserved
 * characters can be, so it counts as matching if it names what another step changes. */
static bool route_still_matches(const struct check *check, struct slice path,
                                unsigned reading)
{
    struct router_route route = *check->route;

    if (route.path_type == ROUTE_PATH_REGEX) {
        unsigned named =
            path_reading_steps(route.path) &
            ~(unsigned)(PATH_TURN_BACKSLASH | PATH_MERGE_SLASHES | PATH_SKIP_AUTHORITY |
                        PATH_CUT_LATE | PATH_DECODE_RESERVED);
        if ((named & (PATH_CUT_PARAMETERS | PATH_CUT_ESCAPED)) != 0)
            named |= PATH_CUT_LATE;
        if (regex_reading_has_loose_percent(route.path))
            named |= PATH_DECODE_RESERVED;
        return (named & reading) != 0;
    }
    route.path = path_reading_apply(route.path, reading, check->route_buffer);
    return router_path_matches(&route, path, check->query->state);
}

/* Whether two routes are for the same path, spelled in two ways: "/a:b" and "/a%3Ab". */
static bool is_other_spelling(const struct check *check, const struct router_route *other)
{
    return check->runtime->routes.decoded_router != NULL &&
           other->path_type == check->route->path_type &&
           other->path_type != ROUTE_PATH_REGEX &&
           other->priority == check->route->priority &&
           (other->host_count > 0) == (check->route->host_count > 0) &&
           other->has_methods == check->route->has_methods &&
           other->is_conditional == check->route->is_conditional &&
           slice_equal(compiled_route_of_match(other)->decoded->path,
                       compiled_route_of_match(check->route)->decoded->path);
}

/* Whether `plan` could stop, limit or sanitise a request that `chosen` forwards. */
static bool restricts(const struct plan *plan, const struct plan *chosen)
{
    return plan->action != PLAN_PROXY || plan->policy->auth != NULL ||
           plan->options->maintenance != NULL || plan->policy->addresses_count > 0 ||
           plan->policy->rate_limit_count > 0 || plan->policy->in_flight_count > 0 ||
           plan->policy->ban_count > 0 || plan->policy->anomaly != NULL ||
           plan->options->bulkhead.in_flight > 0 ||
           plan->policy->request_header_count > 0 ||
           (plan->policy->body_bytes != 0 &&
            (chosen->policy->body_bytes == 0 ||
             plan->policy->body_bytes < chosen->policy->body_bytes));
}

static const struct plan *plan_of(const struct check *check,
                                  const struct router_route *route)
{
    return &route->plans[check->plan - check->route->plans];
}

/* Whether the request skips nothing by taking the chosen route instead of `other`. */
static bool is_covered(const struct check *check, const struct router_route *other)
{
    return !forwards_normal_form(check->query) &&
           route_terms_cover(check->plan, plan_of(check, other));
}

/* Whether a reading may lead to `other`, which is NULL for no route. `allowed` has the
 * methods for which there would be one. */
static bool is_tolerated(const struct check *check, const struct router_route *other,
                         unsigned reading, uint32_t allowed)
{
    /* With `paths: normalize`, only "%2F" must keep the route. Other readings may lead to
     * any route that restricts nothing. */
    if (forwards_normal_form(check->query))
        return (reading & ~(unsigned)PATH_MERGE_SLASHES) != PATH_DECODE_SLASH &&
               (other == NULL || !restricts(plan_of(check, other), check->plan));
    if (other != NULL)
        return is_covered(check, other);
    /* A regex such as "^/pkg/[^/]+$" admits an encoded separator as data. The reading's
     * other steps are also checked without it, so "/secret;.png" does not pass "png$". */
    return check->route->path_type == ROUTE_PATH_REGEX && allowed == 0 &&
           (reading & (PATH_DECODE_SLASH | PATH_DECODE_BACKSLASH)) != 0;
}

static bool reading_keeps_route(const struct check *check, struct slice path,
                                unsigned reading)
{
    const struct slice read = path_reading_apply(path, reading, check->request_buffer);
    uint32_t allowed;
    const struct router_route *other = find_route(check, read, reading, &allowed);

    if (match_state_has_failed(check->query->state))
        return false;
    if (other == check->route || is_tolerated(check, other, reading, allowed))
        return true;
    if (other != NULL && is_other_spelling(check, other))
        return true;
    /* A route that also matches the normal form has already lost to this one. */
    return (other == NULL ||
            router_path_matches(other, check->query->path, check->query->state)) &&
           route_still_matches(check, read, reading);
}

struct start_check {
    const struct check *check;
    struct slice start;
};

static bool cannot_change_match(void *context, const struct router_route *route)
{
    const struct start_check *start_check = context;
    const struct check *check = start_check->check;

    return (route->path_type != ROUTE_PATH_REGEX &&
            !path_reading_may_change_match(start_check->start, route->path,
                                           route->path_type == ROUTE_PATH_PREFIX)) ||
           (route->plans != check->route->plans && is_covered(check, route));
}

/* Whether the start of the path decides the route, however the rest is read. This visits
 * every route of the host, so it is only for a path that has too many readings to route
 * each. */
static bool start_decides_route(const struct check *check, struct slice path)
{
    return router_visit_host(check->runtime->routes.router, check->query->host,
                             cannot_change_match,
                             &(struct start_check){check, path_reading_fixed_start(path)});
}

/* `path` is the normal form, or a variant of it that an upstream may see. */
static enum result check_readings(const struct check *check, struct slice path)
{
    unsigned steps = path_reading_steps(path);
    uint32_t allowed;

    if (check->runtime->routes.decoded_router != NULL)
        steps |= PATH_DECODE_RESERVED;
    if (path.data != check->query->path.data &&
        find_route(check, path, 0, &allowed) != check->route)
        return GW_MALFORMED;
    if (!path_reading_is_affordable(steps, path.size))
        return start_decides_route(check, path) ? GW_OK : GW_LIMIT;
    for (unsigned reading = 0; (reading = path_reading_next(reading, steps)) != 0;)
        if (!reading_keeps_route(check, path, reading))
            return GW_MALFORMED;
    return GW_OK;
}

/* Whether `variant` selects the same route and authorization rules as the normal form. */
static bool is_equivalent(const struct check *check, struct slice variant,
                          struct arena *arena)
{
    const struct plan_auth *auth = check->plan->policy->auth;

    for (uint32_t i = 0; auth != NULL && i < auth->authorize_count; i++)
        if (!auth->authorize[i].is_dry_run &&
            !authorize_paths_agree(&auth->authorize[i], check->query->path, variant, arena))
            return false;
    return check_readings(check, variant) == GW_OK;
}

/* Stripping "/api" from "/api//a/b" leaves "//a/b", which some servers read as "/b". */
static bool is_safe_to_strip(const struct check *check, struct slice path,
                             struct arena *arena)
{
    const struct plan *plan = check->plan;

    if (plan->options->rewrite == NULL || !plan->options->rewrite->has_prefix ||
        !slice_equal(plan->options->rewrite->prefix, SLICE("/")))
        return true;
    const size_t size = uri_path_offset(
        path, uri_without_final_slash(plan->options->rewrite->matched_prefix).size);
    const struct slice rest = slice_from(path, size);
    if ((path_reading_steps(rest) & PATH_SKIP_AUTHORITY) == 0)
        return true;
    const struct slice read =
        path_reading_apply(rest, PATH_SKIP_AUTHORITY, check->request_buffer);
    const struct slice variant =
        arena_printf(arena, "%.*s%.*s", (int)size, path.data, SLICE_ARG(read));
    return variant.data != NULL && is_equivalent(check, variant, arena);
}

/* Whether the path starts with "//", or escapes a character that no client needs to escape,
 * as "/%61dmin" does. Many clients escape '~'. */
static bool is_obfuscated(struct slice path)
{
    for (size_t at = 0; at < path.size;) {
        const bool is_escape = path.data[at] == '%';
        const char byte = (char)uri_path_next_byte(path, &at);
        if (is_escape && byte != '~' && fields_is(byte, FIELDS_UNRESERVED))
            return true;
    }
    return slice_starts_with(path, SLICE("//"));
}

static bool has_forward_auth(const struct plan *plan)
{
    return plan->policy->auth != NULL && plan->policy->auth->auth != NULL &&
           plan->policy->auth->auth->forward != NULL;
}

enum result request_path_check(const struct runtime_config *runtime,
                               struct route_query *query, const struct plan *plan,
                               struct arena *arena)
{
    if (query->sent_path.data == NULL && runtime->routes.decoded_router == NULL)
        return GW_OK;
    /* An auth service gets the same path as the upstream, and its rules are unknown. */
    if (has_forward_auth(plan) && is_obfuscated(query->sent_path))
        query->sent_path = query->path;
    struct check check = {
        .runtime = runtime, .query = query, .plan = plan, .route = plan->match};
    if (check.route == NULL)
        return GW_OK;
    const struct slice sent = route_query_sent_path(query);
    check.request_buffer = arena_alloc(arena, query->path.size + sent.size);
    check.route_buffer = arena_alloc(arena, check.route->path.size + 1);
    if (check.request_buffer == NULL || check.route_buffer == NULL)
        return GW_NO_MEMORY;

    const enum result result = check_readings(&check, query->path);
    if (result != GW_OK)
        return result;
    if (!is_safe_to_strip(&check, query->path, arena))
        return GW_MALFORMED;
    if (slice_find(sent, SLICE("//")) == SIZE_MAX)
        return GW_OK;
    char *out = arena_alloc(arena, URI_PATH_CAPACITY(sent.size));
    if (out == NULL)
        return GW_NO_MEMORY;
    const struct slice unmerged = uri_path_normalise_escapes(sent, out);
    if (!is_equivalent(&check, unmerged, arena) ||
        !is_safe_to_strip(&check, unmerged, arena))
        query->sent_path = uri_path_merge_slashes(sent, out);
    return GW_OK;
}

/* Decodes the reserved characters in what `route` matches. False: out of memory. */
static bool decode_route(struct compile *compile, struct router_route *route)
{
    if (route->path_type == ROUTE_PATH_REGEX) {
        const struct slice regex = pattern_text(route->pattern);
        const struct slice decoded = regex_reading_decode(&compile->scratch, regex);
        struct error err = ERROR_NONE;
        if (decoded.data == NULL || decoded.data == regex.data)
            return decoded.data != NULL;
        /* A stored Route must load, even if PCRE2 rejects its translation. */
        if (compile_pattern(compile, decoded, &route->pattern, &err) == GW_INVALID)
            compile_warn(compile, "match.path.regex matches reserved characters only as "
                                  "escapes: write each escape as '%%' and two digits");
        return err.code != GW_NO_MEMORY;
    }
    if ((path_reading_steps(route->path) & PATH_DECODE_RESERVED) == 0)
        return true;
    char *out = arena_alloc(compile_arena(compile), route->path.size);
    if (out != NULL)
        route->path = path_reading_apply(route->path, PATH_DECODE_RESERVED, out);
    return out != NULL;
}

bool request_path_compile(struct compile *compile, struct compiled_route *route)
{
    struct router_route decoded = route->match;

    route->decoded = &route->match;
    if (!route_terms_compile(compile, route) || !decode_route(compile, &decoded))
        return false;
    if (decoded.path.data == route->match.path.data &&
        decoded.pattern == route->match.pattern)
        return true;
    struct router_route *copy = arena_alloc(compile_arena(compile), sizeof *copy);
    if (copy == NULL)
        return false;
    *copy = decoded;
    route->decoded = copy;
    return true;
}
