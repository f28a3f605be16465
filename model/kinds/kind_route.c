/* The fields of Route. */
#include "model/kinds/kind_route.h"

#include "model/formats/idn.h"
#include "model/formats/units.h"
#include "model/kinds/kind_type.h"
#include "model/kinds/policy_format.h"
#include "model/schema/schema_macros.h"
#include "model/schema/schema_url.h"

static const char *const split_bys[] = {"request", "consumer", "client-ip", "cookie", NULL};
static const char *const schemes[] = {"http", "https", NULL};

static const struct field path_fields[] = {
    PATH(MATCH_EXACT, struct path_match, exact, "exact",
         .help = "Matches exactly this path."),
    PATH(MATCH_PREFIX, struct path_match, prefix, "prefix",
         .help = "Matches whole segments: /a matches /a and /a/b, but not /ab."),
    REGEX(MATCH_REGEX, struct path_match, regex, "regex", .empty = EMPTY_REJECTED,
          .help = "Matches a PCRE2 regular expression, which runs with a match limit."),
    END,
};
SCHEMA(path_schema, struct path_match, "path", .fields = path_fields, .one_of = true,
       .help = "Set exactly one of these fields.");

static const struct field header_fields[] = {
    HEADER(MATCH_NAME, struct header_match, name, "name", .required = true,
           .help = "Header name, case-insensitive."),
    STRING(MATCH_EXACT, struct header_match, exact, "exact", .empty = EMPTY_WARNS,
           .help = "The value must equal this."),
    STRING(MATCH_PREFIX, struct header_match, prefix, "prefix", .empty = EMPTY_REJECTED,
           .help = "The value must start with this."),
    REGEX(MATCH_REGEX, struct header_match, regex, "regex", .empty = EMPTY_REJECTED,
          .help = "The value must match this PCRE2 regular expression."),
    BOOL(MATCH_PRESENT, struct header_match, present, "present", .initial = "true",
         .empty = EMPTY_NOT_NULL, .help = "Whether the header must be present or absent."),
    END,
};

static void check_one_way(struct decode *decode, const void *object,
                          const struct value *value)
{
    unsigned ways = 0;
    for (unsigned i = MATCH_EXACT; i <= MATCH_PRESENT; i++)
        ways += field_is_set(object, i);
    if (ways > 1)
        decode_error(decode, value, NULL, "one_of",
                     "expected one condition on the value, not %u", ways);
}
SCHEMA(header_schema, struct header_match, "header", .noun = "header",
       .fields = header_fields, .check = check_one_way);

static const struct field query_fields[] = {
    STRING(MATCH_NAME, struct query_match, name, "name", .required = true,
           .help = "Name of the query parameter."),
    STRING(MATCH_EXACT, struct query_match, exact, "exact", .empty = EMPTY_NOT_NULL,
           .help = "The value must equal this."),
    REGEX(MATCH_REGEX, struct query_match, regex, "regex", .empty = EMPTY_REJECTED,
          .help = "The value must match this PCRE2 regular expression."),
    BOOL(MATCH_PRESENT, struct query_match, present, "present", .initial = "true",
         .empty = EMPTY_NOT_NULL,
         .help = "Whether the parameter must be present or absent."),
    END,
};
SCHEMA(query_schema, struct query_match, "query", .noun = "query", .fields = query_fields,
       .check = check_one_way);

static const struct field match_fields[] = {
    LIST(PATTERN, 1, struct route_match, hosts, "hosts", .empty = EMPTY_WARNS,
         .help = "Host names, exact or *.suffix (default: any host)."),
    SECTION(2, struct route_match, path, "path", path_schema, .empty = EMPTY_NOT_NULL,
            .help = "Condition on the path (default: prefix /)."),
    LIST(METHOD, 3, struct route_match, methods, "methods", .empty = EMPTY_WARNS,
         .help = "Request methods (default: any)."),
    STRUCT_LIST(4, struct route_match, headers, "headers", header_schema,
                .empty = EMPTY_NOT_NULL, .help = "Conditions on headers. All must hold."),
    STRUCT_LIST(5, struct route_match, query, "query", query_schema,
                .empty = EMPTY_NOT_NULL,
                .help = "Conditions on query parameters. All must hold."),
    REF_LIST(6, struct route_match, listeners, "listeners", KIND_LISTENER,
             .empty = EMPTY_WARNS,
             .help = "Listeners that serve the Route (default: all)."),
    END,
};
SCHEMA(match_schema, struct route_match, "match", .fields = match_fields);

static const struct field when_fields[] = {
    HEADER(1, struct split_when, header, "header",
           .help = "Name of the header to test. Set this or cookie."),
    TOKEN(2, struct split_when, cookie, "cookie",
          .help = "Name of the cookie to test. Set this or header."),
    STRING(3, struct split_when, exact, "exact", .empty = EMPTY_NOT_NULL,
           .help = "The value that it must have (default: any)."),
    END,
};

static void check_when(struct decode *decode, const void *object, const struct value *value)
{
    const struct split_when *when = object;
    if ((when->header.size > 0) == (when->cookie.size > 0))
        decode_error(decode, value, NULL, "one_of", "needs either a header or a cookie");
}
SCHEMA(when_schema, struct split_when, "when", .fields = when_fields, .check = check_when);

static const struct field split_fields[] = {
    REF(1, struct split_part, service, "service", KIND_SERVICE, .required = true,
        .help = "The Service that gets this part of the traffic."),
    NUMBER(2, struct split_part, weight, "weight", .required = true, .min = 0,
           .max = 1000000,
           .help = "Share of the traffic, relative to the sum of all weights."),
    SECTION(3, struct split_part, when, "when", when_schema,
            .help = "A request that meets this condition goes to this Service regardless "
                    "of the weights."),
    END,
};
SCHEMA(split_schema, struct split_part, "split", .fields = split_fields);

static bool is_redirect(int64_t status)
{
    return status == 301 || status == 302 || status == 303 || status == 307 ||
           status == 308;
}

static const struct field redirect_fields[] = {
    NUMBER(1, struct redirect_spec, status, "status", .initial = "308", .min = 301,
           .max = 308, .help = "Redirect status: 301, 302, 303, 307 or 308."),
    CHOICE(2, struct redirect_spec, scheme, "scheme", .values = schemes,
           .help = "Scheme of the target URL (default: the request's)."),
    HOST(3, struct redirect_spec, host, "host",
         .help = "Host of the target URL (default: the request's)."),
    PORT(4, struct redirect_spec, port, "port",
         .help = "Port of the target URL (default: the scheme's)."),
    TEMPLATE(
        5, struct redirect_spec, path, "path", .convert = schema_url_escape,
        .check = target_is_valid, .expected = "valid in a URL (visible ASCII without '#')",
        .help =
            "Path of the target URL, which may use variables (default: the request's)."),
    END,
};

static void check_redirect(struct decode *decode, const void *object,
                           const struct value *value)
{
    const struct redirect_spec *redirect = object;
    if (!is_redirect(redirect->status))
        decode_error(decode, value, "status", "bad_value",
                     "'%lld' is not one of 308, 301, 302, 303, 307",
                     (long long)redirect->status);
}
SCHEMA(redirect_schema, struct redirect_spec, "redirect", .fields = redirect_fields,
       .check = check_redirect);

#define RESPOND_ROWS(initial_status)                                                     \
    NUMBER(1, struct respond_spec, status, "status", .initial = initial_status,          \
           .min = 200, .max = 599, .help = "Response status."),                          \
        MAP(TEMPLATE, 2, struct respond_spec, headers, "headers",                        \
            .check_name = header_is_free,                                                \
            .help = "Response headers. The values may use variables."),                  \
        BLOB(3, struct respond_spec, body, "body", .has_variables = true,                \
             .help = "Response body. {inline} may use variables; a file or {base64} is " \
                     "sent unchanged."),                                                 \
        END

static const struct field respond_fields[] = {RESPOND_ROWS("200")};
SCHEMA(respond_schema, struct respond_spec, "respond", .fields = respond_fields);
static const struct field fallback_respond_fields[] = {RESPOND_ROWS("503")};
SCHEMA(fallback_respond_schema, struct respond_spec, "respond",
       .fields = fallback_respond_fields);

static const struct field rewrite_fields[] = {
    TEMPLATE(1, struct rewrite_spec, host, "host", .convert = idn_to_ascii,
             .check = target_is_valid,
             .expected = "valid in a URL (visible ASCII without '#')",
             .help = "Host header to send upstream."),
    PATH(2, struct rewrite_spec, prefix, "prefix", .convert = schema_url_escape,
         .check = target_path_is_valid, .help = "Replaces the matched path prefix."),
    REGEX(3, struct rewrite_spec, regex, "regex", .empty = EMPTY_REJECTED,
          .help = "Regular expression that is searched for in the path. Requires path."),
    TEMPLATE(4, struct rewrite_spec, path, "path", .convert = schema_url_escape,
             .check = target_is_valid,
             .expected = "valid in a URL (visible ASCII without '#')",
             .help = "The new path. ${capture.N} refers to a regex group."),
    BOOL(5, struct rewrite_spec, location, "location", .initial = "false", .format = 7,
         .help = "Map Location, Content-Location and Refresh back to the client's URL."),
    END,
};

static void check_rewrite(struct decode *decode, const void *object,
                          const struct value *value)
{
    const struct rewrite_spec *rewrite = object;
    if (rewrite->regex.size > 0 && rewrite->path.size == 0)
        decode_error(decode, value, "regex", "required", "regex needs a path");
    if (rewrite->prefix.size > 0 && rewrite->path.size > 0)
        decode_error(decode, value, "path", "not_allowed",
                     "set either prefix or path, not both");
    if (rewrite->location && rewrite->path.size > 0)
        decode_error(
            decode, value, "location", "not_allowed",
            "a rewrite by path cannot be reversed: use prefix, or remove location");
    if (rewrite->path.size > 0 && rewrite->path.data[0] != '/' &&
        rewrite->path.data[0] != '$')
        decode_error(decode, value, "path", "bad_value", "must begin with '/'");
}
SCHEMA(rewrite_schema, struct rewrite_spec, "rewrite", .fields = rewrite_fields,
       .check = check_rewrite);

static const struct field mirror_fields[] = {
    REF(1, struct mirror_spec, service, "service", KIND_SERVICE, .required = true,
        .help = "The Service that gets the copies. Its responses are discarded, and copies "
                "are never retried."),
    SHARE(2, struct mirror_spec, share, "share", .initial = "100%", .min = 0, .max = 10000,
          .help = "Share of requests that are mirrored."),
    END,
};
SCHEMA(mirror_schema, struct mirror_spec, "mirror", .fields = mirror_fields);

static const struct field fallback_fields[] = {
    REF(1, struct fallback_spec, service, "service", KIND_SERVICE,
        .help = "Send the request to this Service. Set this or respond."),
    SECTION(2, struct fallback_spec, respond, "respond", fallback_respond_schema,
            .help = "Send this fixed response. Set this or service."),
    END,
};
SCHEMA(fallback_schema, struct fallback_spec, "fallback", .fields = fallback_fields,
       .one_of = true);

static const struct field maintenance_fields[] = {
    BOOL(1, struct maintenance_spec, enabled, "enabled", .initial = "false",
         .empty = EMPTY_NOT_NULL, .help = "Respond to requests with 503."),
    DURATION(2, struct maintenance_spec, retry_after_ms, "retryAfter", .initial = "60s",
             .help = "Value of the Retry-After header."),
    LIST(CIDR, 3, struct maintenance_spec, allow, "allow",
         .help = "Client addresses that are still served."),
    END,
};
SCHEMA(maintenance_schema, struct maintenance_spec, "maintenance",
       .fields = maintenance_fields);

static const struct field bulkhead_fields[] = {
    NUMBER(1, struct bulkhead_spec, in_flight, "inFlight", .initial = "0", .min = 0,
           .max = 1000000, .help = "Limit on requests in flight; 0 means no limit."),
    NUMBER(2, struct bulkhead_spec, queue, "queue", .initial = "0", .min = 0,
           .max = 1000000, .help = "Limit on queued requests."),
    DURATION(3, struct bulkhead_spec, wait_ms, "wait", .initial = "250ms", .min = 0,
             .max = 600000, .help = "Longest time that a request waits in the queue."),
    END,
};
SCHEMA(bulkhead_schema, struct bulkhead_spec, "bulkhead", .fields = bulkhead_fields);

static const struct field fields[] = {
    STRUCT(1, struct route_spec, match, "match", match_schema, .empty = EMPTY_NOT_NULL,
           .help = "The requests that the Route matches."),
    NUMBER(
        2, struct route_spec, priority, "priority", .initial = "0", .min = -1000,
        .max = 1000,
        .help =
            "Among matching Routes, the highest priority wins. Unrelated to importance."),
    REF(3, struct route_spec, service, "service", KIND_SERVICE,
        .help = "The Service to proxy to. Set exactly one of service, split, redirect and "
                "respond."),
    STRUCT_LIST(4, struct route_spec, split, "split", split_schema,
                .help = "Splits the traffic between several Services by weight."),
    SECTION(5, struct route_spec, redirect, "redirect", redirect_schema,
            .help = "Responds with a redirect."),
    SECTION(6, struct route_spec, respond, "respond", respond_schema,
            .help = "Responds directly, without an upstream."),
    CHOICE(7, struct route_spec, split_by, "splitBy", .values = split_bys,
           .initial = "request",
           .help = "What keeps a client on the same Service of a split. With request, each "
                   "request is assigned separately; cookie uses the cookie gw-split."),
    SECTION(8, struct route_spec, rewrite, "rewrite", rewrite_schema,
            .help = "Rewrites the host and path before the request is sent upstream."),
    SECTION(9, struct route_spec, mirror, "mirror", mirror_schema,
            .help = "Sends a copy of requests to another Service."),
    SECTION(10, struct route_spec, fallback, "fallback", fallback_schema,
            .help = "Used when a breaker, panic mode or region state leaves no endpoint "
                    "for the request."),
    SECTION(11, struct route_spec, maintenance, "maintenance", maintenance_schema,
            .help = "Maintenance mode."),
    LIST(TOKEN, 12, struct route_spec, upgrades, "upgrades", .initial = "[websocket]",
         .help = "Protocols that a client may request in the Upgrade header."),
    STRUCT(13, struct route_spec, bulkhead, "bulkhead", bulkhead_schema,
           .help = "Limits on the Route's requests in flight and queued, per node."),
    REF_LIST(14, struct route_spec, policies, "policies", KIND_POLICY,
             .empty = EMPTY_NOT_NULL,
             .help = "Policies to apply, in order, after the Listener's."),
    INLINE(15, struct route_spec, own_policy, policy_schema),
    BOOL(16, struct route_spec, overrides_auth, "overridesAuth", .initial = "false",
         .format = 7,
         .help = "Confirm that this Route's `auth` is meant to weaken or replace the one "
                 "that it inherits. Without it, apply and doctor warn."),
    END,
};

static void check(struct decode *decode, const void *object, const struct value *value)
{
    const struct route_spec *route = object;
    unsigned actions = (route->service.size > 0) + (route->split.count > 0) +
                       (route->redirect != NULL) + (route->respond != NULL);
    if (actions != 1)
        decode_error(decode, value, NULL, "one_of",
                     "needs exactly one of service, split, redirect, respond, not %u",
                     actions);
    int64_t weight = 0;
    for (size_t i = 0; i < route->split.count; i++)
        weight += route->split.items[i].weight;
    if (route->split.count > 0 && weight == 0)
        decode_error(decode, value, "split", "out_of_bounds", "all weights are 0");
    if (route->rewrite != NULL && route->rewrite->prefix.size > 0 &&
        route->match.path != NULL && route->match.path->regex.size > 0)
        decode_error(decode, value, "rewrite", "not_allowed",
                     "rewrite.prefix needs a match by prefix or exact path");
}

PUBLIC_SCHEMA(route_schema, struct route_spec, "Route", .fields = fields, .check = check,
              .help = "Matches requests, and proxies, redirects or responds to them.");

static void summarize(const struct value *spec, struct buffer *out)
{
    const struct value *match = value_get(spec, "match");
    const struct value *path = value_get(match, "path");

    kind_summarize_list(value_get(match, "hosts"), ",", out);
    for (const struct value *item = path != NULL ? path->first : NULL; item != NULL;
         item = item->next)
        buffer_printf(out, "%s%.*s %.*s", out->size > 0 ? " " : "", SLICE_ARG(item->key),
                      SLICE_ARG(item->text));
}

static uint64_t spec_format(const void *spec)
{
    const struct route_spec *route = spec;

    return policy_format(route->own_policy);
}

KIND_TYPE(route, 1, KIND_WITH_SECRETS, .summarize = summarize, .spec_format = spec_format);
