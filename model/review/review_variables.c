/* Review of nginx variables, such as $remote_addr, in text that the gateway sends. A '$' is
 * ordinary in prices, hashes and OData paths, so only names that nginx uses are reported.
 */
#include "model/review/review_match.h"

#include "model/schema/schema_internal.h"

#include <ctype.h>

/* A longer body is a page or a script, which may have variables of its own. */
#define BODY_SIZE_MAX 256
#define BCRYPT_SIZE   60

static const struct {
    const char *names, *hint;
} equivalents[] = {
    {"remote_addr binary_remote_addr realip_remote_addr", "write ${client.ip}"},
    {"scheme", "write ${scheme}"},
    {"host http_host server_name", "write ${host}"},
    {"hostname", "write ${node}"},
    {"request_uri", "write ${path} for the path and ${query} for the query"},
    {"uri document_uri", "write ${path}"},
    {"args query_string is_args", "write ${query} for the query"},
    {"request_method", "write ${method}"},
    {"request_id", "write ${request.id}"},
    {"remote_user", "write ${consumer}"},
    {"ssl_client_s_dn", "write ${cert.subject}"},
    {"proxy_add_x_forwarded_for", "remove it: the gateway sets X-Forwarded-For itself"},
};

static const char other_names[] =
    "msec https status request pid connection nginx_version content_type content_length "
    "bytes_sent body_bytes_sent document_root";
static const char families[] = "arg cookie connection fastcgi geoip geoip2 http jwt proxy "
                               "realip remote request sent server ssl time upstream";

/* The name at the start of `text`; it may be empty. */
static struct slice read_name(struct slice text)
{
    size_t size = 0;

    while (size < text.size &&
           (isalnum((unsigned char)text.data[size]) || text.data[size] == '_'))
        size++;
    return slice_sub(text, 0, size);
}

/* The form of a variable that a configuration defines with `map` or `set`. */
static bool is_snake_case(struct slice name)
{
    for (size_t i = 0; i < name.size; i++)
        if (!islower((unsigned char)name.data[i]) && name.data[i] != '_')
            return false;
    return slice_find_byte(name, '_') != SIZE_MAX && name.data[0] != '_';
}

static const char *header_hint(struct review *review, struct slice name)
{
    char header[128];
    const size_t size = name.size < sizeof header ? name.size : sizeof header;

    for (size_t i = 0; i < size; i++)
        header[i] = name.data[i] == '_' ? '-' : name.data[i];
    return review_text(review, "write ${header.%.*s}", (int)size, header);
}

/* Returns what to write instead, or NULL if `name` is not a variable of nginx. */
static const char *find_hint(struct review *review, struct slice name, bool is_whole_value)
{
    const size_t underscore = slice_find_byte(name, '_');

    for (size_t i = 0; i < sizeof equivalents / sizeof *equivalents; i++)
        if (has_word(equivalents[i].names, name))
            return equivalents[i].hint;
    if (slice_starts_with(name, SLICE("http_")) && name.size > underscore + 1)
        return header_hint(review, slice_from(name, underscore + 1));
    if (has_word(other_names, name) || (is_whole_value && is_snake_case(name)) ||
        (underscore != SIZE_MAX && has_word(families, slice_sub(name, 0, underscore))))
        return "write a fixed value, or a variable such as ${host}, ${client.ip} or "
               "${header.NAME}";
    return NULL;
}

static bool starts_with_bcrypt(struct slice text)
{
    return text.size >= BCRYPT_SIZE && has_word("$2a$ $2b$ $2y$", slice_sub(text, 0, 4));
}

static void check_text(struct review *review, const char *field, struct slice text,
                       bool is_template)
{
    struct slice rest = text;
    size_t at;

    while ((at = slice_find_byte(rest, '$')) != SIZE_MAX) {
        const bool is_hash = starts_with_bcrypt(slice_from(rest, at));
        rest = slice_from(rest, at + (is_hash ? BCRYPT_SIZE : 1));
        const struct slice name = read_name(rest);
        if (is_hash || name.size == 0)
            continue;
        const char *hint = find_hint(review, name, name.size + 1 == text.size);
        if (hint == NULL)
            continue;
        review_warning(review, field, "literal_pattern",
                       is_template ? hint
                                   : "write a fixed value: this field has no variables",
                       "'$%.*s' is sent literally", REVIEW_SHOWN(name));
        return;
    }
}

/* In a header, "$1" is a capture only if the Route's regex has that group, and if it does
 * not continue like a price or a hash. */
static void check_capture(struct review *review, const char *field, struct slice text)
{
    const struct path_match *path =
        review->resource->kind == KIND_ROUTE ? review->resource->route->match.path : NULL;

    for (size_t i = 0; path != NULL && path->regex.size > 0 && i + 1 < text.size; i++) {
        const char digit = text.data[i + 1];
        if (text.data[i] != '$' || digit < '1' || digit > '9' ||
            (i + 2 < text.size && strchr("/;\"", text.data[i + 2]) == NULL))
            continue;
        if ((uint32_t)(digit - '0') <= review_match_regex_groups(path->regex))
            review_warning(review, field, "literal_pattern",
                           review_text(review, "write ${capture.%c}", digit),
                           "'$%c' is sent literally", digit);
        return;
    }
}

static void check_headers(struct review *review, const char *map,
                          const struct pair *headers, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (headers[i].secret != NULL || slice_find_byte(headers[i].value, '$') == SIZE_MAX)
            continue;
        const char *field =
            review_text(review, "%s.%.*s", map, REVIEW_SHOWN(headers[i].name));
        check_text(review, field, headers[i].value, true);
        check_capture(review, field, headers[i].value);
    }
}
#define CHECK_HEADERS(review, name, map) \
    check_headers(review, name, (map).items, (map).count)

static void check_respond(struct review *review, const char *field,
                          const struct respond_spec *respond)
{
    if (respond == NULL)
        return;
    CHECK_HEADERS(review, review_text(review, "%s.headers", field), respond->headers);
    if (respond->body.form == BLOB_INLINE && respond->body.value.size <= BODY_SIZE_MAX)
        check_text(review, review_text(review, "%s.body", field), respond->body.value,
                   true);
}

static void check_route(struct review *review, const struct route_spec *route)
{
    if (route->rewrite != NULL) {
        check_text(review, "spec.rewrite.host", route->rewrite->host, true);
        check_text(review, "spec.rewrite.path", route->rewrite->path, true);
        check_text(review, "spec.rewrite.prefix", route->rewrite->prefix, false);
    }
    if (route->redirect != NULL)
        check_text(review, "spec.redirect.path", route->redirect->path, true);
    check_respond(review, "spec.respond", route->respond);
    if (route->fallback != NULL)
        check_respond(review, "spec.fallback.respond", route->fallback->respond);
}

void review_variables(struct review *review)
{
    const struct resource *resource = review->resource;
    const struct policy_spec *policy = resource_policy(resource);

    if (resource->kind == KIND_ROUTE)
        check_route(review, resource->route);
    if (resource->kind == KIND_SERVICE)
        check_text(review, "spec.health.path", resource->service->health.path, false);
    if (policy == NULL)
        return;
    const struct headers_policy *headers = policy->headers;
    if (headers != NULL) {
        CHECK_HEADERS(review, "spec.headers.request.set", headers->request.replace);
        CHECK_HEADERS(review, "spec.headers.request.add", headers->request.add);
        CHECK_HEADERS(review, "spec.headers.response.set", headers->response.replace);
        CHECK_HEADERS(review, "spec.headers.response.add", headers->response.add);
    }
    if (policy->auth != NULL && policy->auth->forward != NULL)
        check_text(review, "spec.auth.forward.path", policy->auth->forward->path, false);
}
