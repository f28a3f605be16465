/* Expands templates and rewrites for one request, and builds the upstream target. Results
 * borrow from the request and the runtime config, or live in the exchange's arena.
 *
 * Values from the client are percent-encoded in a target, so that they cannot change its
 * structure. A target with a dot segment is rejected. */
#include "node/runtime_config/runtime_config_internal.h"

#include "http/fields.h"
#include "http/uri.h"
#include "http/uri_path.h"

#include <stdio.h>

struct expansion {
    const struct template *template;
    enum body_quoting quoting;
    const struct template_vars *vars;
    struct arena *arena;
    struct slice captures[PATTERN_CAPTURES]; /* of the route's own regex */
    unsigned capture_count;
};

static struct slice port_of(const struct http_message *message)
{
    struct slice host = message->host;

    for (size_t i = host.size; i-- > 0;) {
        if (host.data[i] == ':')
            return slice_from(host, i);
        if (host.data[i] < '0' || host.data[i] > '9')
            break;
    }
    return SLICE("");
}

static struct slice value_of(void *context, const struct template_part *part)
{
    struct expansion *expansion = context;
    const struct template_vars *vars = expansion->vars;
    const struct route_query *query = vars->query;

    switch (part->variable) {
    case TEMPLATE_REGION:
        return vars->runtime->node_region;
    case TEMPLATE_ZONE:
        return vars->runtime->node_zone;
    case TEMPLATE_NODE:
        return vars->runtime->node_name;
    case TEMPLATE_REQUEST_ID:
        return vars->request_id;
    case TEMPLATE_CLIENT_IP:
        return vars->client_ip;
    case TEMPLATE_CERT_SUBJECT:
        return vars->cert_subject;
    case TEMPLATE_CONSUMER:
        return vars->consumer.size > 0 ? vars->consumer : vars->client_ip;
    case TEMPLATE_JWT: {
        const struct json_scan_value *claim =
            vars->jwt == NULL ? NULL : jwt_claim(vars->jwt, part->text);
        struct slice text =
            claim == NULL ? SLICE("") : jwt_text(claim, ',', expansion->arena);
        return fields_is_value(text) ? text : SLICE("");
    }
    case TEMPLATE_METHOD:
        return query->message->method_name;
    case TEMPLATE_SCHEME:
        return vars->scheme;
    case TEMPLATE_HOST:
        return route_query_url_host(query);
    case TEMPLATE_PATH:
        return query->path;
    case TEMPLATE_QUERY:
        return query->query;
    case TEMPLATE_ROUTE:
        return vars->plan->route;
    case TEMPLATE_SERVICE:
        return vars->service;
    case TEMPLATE_HEADER: {
        const struct http_header *header = route_query_header(query, part->text);
        return header == NULL ? SLICE("") : header->value;
    }
    case TEMPLATE_CAPTURE:
        if (part->number < vars->capture_count)
            return vars->captures[part->number];
        return part->number < expansion->capture_count ? expansion->captures[part->number]
                                                       : SLICE("");
    case TEMPLATE_PORT:
        return port_of(query->message);
    default:
        return SLICE("");
    }
}

/* Unreserved characters, and the ':' of addresses. */
static bool stays_anywhere(char byte)
{
    return fields_is(byte, FIELDS_UNRESERVED) || byte == ':';
}

/* For a path placed in a query: all bytes except separators and '+'. */
static bool stays_in_query(char byte)
{
    return byte != '&' && byte != ';' && byte != '+';
}

/* What a name, an IPv4 address or a bracketed IPv6 address is made of. */
static bool stays_in_host(char byte)
{
    return stays_anywhere(byte) || byte == '[' || byte == ']';
}

/* Percent-encodes every byte for which `stays` is false. */
static struct slice encode(struct slice text, bool (*stays)(char), struct arena *arena)
{
    static const char digits[] = "0123456789ABCDEF";
    char *out = arena_alloc(arena, 3 * text.size + 1);
    size_t size = 0;

    if (out == NULL)
        return (struct slice){NULL, 0};
    for (size_t i = 0; i < text.size; i++) {
        unsigned char byte = (unsigned char)text.data[i];
        if (stays(text.data[i])) {
            out[size++] = (char)byte;
            continue;
        }
        out[size++] = '%';
        out[size++] = digits[byte >> 4];
        out[size++] = digits[byte & 15];
    }
    return slice_of(out, size);
}

static bool is_in_query(const struct template *template, const struct template_part *part)
{
    for (const struct template_part *at = template->parts; at < part; at++)
        if (at->variable == TEMPLATE_LITERAL && slice_find_byte(at->text, '?') != SIZE_MAX)
            return true;
    return false;
}

/* Whether the part is the host of a redirect's URL. */
static bool is_authority(const struct template *template, const struct template_part *part)
{
    return part > template->parts && part[-1].variable == TEMPLATE_LITERAL &&
           slice_equal(part[-1].text, SLICE("://"));
}

static bool places_query(const struct template *template)
{
    for (uint32_t i = 0; i < template->count; i++)
        if (template->parts[i].variable == TEMPLATE_QUERY &&
            is_in_query(template, &template->parts[i]))
            return true;
    return false;
}

static bool is_not_backslash(char byte)
{
    return byte != '\\';
}

/* Values for headers and bodies. The path and its captures are in normal form, with any
 * backslash escaped: a browser reads "/\a" in a Location as a host. */
static struct slice text_value_of(void *context, const struct template_part *part)
{
    const struct expansion *expansion = context;
    const struct slice value = value_of(context, part);

    return (part->variable == TEMPLATE_PATH || part->variable == TEMPLATE_CAPTURE) &&
                   slice_find_byte(value, '\\') != SIZE_MAX
               ? encode(value, is_not_backslash, expansion->arena)
               : value;
}

/* Returns the client's own bytes for `piece`, which is a part of the normal form. */
static struct slice as_sent(const struct route_query *query, struct slice piece)
{
    const struct slice sent = route_query_sent_path(query);

    if (piece.size == 0 || sent.data == query->path.data)
        return piece;
    const size_t offset = (size_t)(piece.data - query->path.data);
    const size_t start = uri_path_offset(sent, offset);
    return slice_sub(sent, start, uri_path_offset(sent, offset + piece.size) - start);
}

/* Values for a target. The path, its captures and the query are valid there as they are. */
static struct slice target_value_of(void *context, const struct template_part *part)
{
    struct expansion *expansion = context;
    struct slice value = value_of(context, part);

    switch (part->variable) {
    case TEMPLATE_HEADER:
    case TEMPLATE_CLIENT_IP:
    case TEMPLATE_CERT_SUBJECT:
    case TEMPLATE_CONSUMER:
    case TEMPLATE_JWT:
    case TEMPLATE_METHOD:
    case TEMPLATE_REQUEST_ID:
        return encode(value, stays_anywhere, expansion->arena);
    case TEMPLATE_HOST:
        return is_authority(expansion->template, part)
                   ? value
                   : encode(value, stays_in_host, expansion->arena);
    case TEMPLATE_PATH:
    case TEMPLATE_CAPTURE:
        value = as_sent(expansion->vars->query, value);
        return is_in_query(expansion->template, part)
                   ? encode(value, stays_in_query, expansion->arena)
                   : value;
    default:
        return value;
    }
}

/* The same for a rewrite, which keeps the client's repeated slashes but makes none of its
 * own where a value meets the text around it. */
static struct slice rewrite_value_of(void *context, const struct template_part *part)
{
    const struct template *template = ((const struct expansion *)context)->template;
    const struct template_part *next = part + 1;
    struct slice value = target_value_of(context, part);

    if (is_in_query(template, part))
        return value;
    if (part > template->parts && part[-1].variable == TEMPLATE_LITERAL &&
        slice_ends_with(part[-1].text, SLICE("/")) && slice_starts_with(value, SLICE("/")))
        value = slice_from(value, 1);
    if (next < template->parts + template->count && next->variable == TEMPLATE_LITERAL &&
        slice_starts_with(next->text, SLICE("/")) && slice_ends_with(value, SLICE("/")))
        value.size--;
    return value;
}

/* Values for a body, escaped as HTML numeric references or by RFC 8259 §7. A body without a
 * content type is probably text but may be read as HTML, so only '&' is left unescaped
 * there. */
static struct slice body_value_of(void *context, const struct template_part *part)
{
    static const char *const special[] = {[BODY_UNTYPED] = "<>\"'",
                                          [BODY_MARKUP] = "<>\"'&",
                                          [BODY_JSON] = "<>\"\\\t",
                                          [BODY_PLAIN] = ""};
    const struct expansion *expansion = context;
    const struct slice value = text_value_of(context, part);
    const struct slice quoted = slice_from_string(special[expansion->quoting]);
    char *out = arena_alloc(expansion->arena, 6 * value.size + 1);
    size_t size = 0;

    for (size_t i = 0; i < value.size && out != NULL; i++) {
        const unsigned byte = (unsigned char)value.data[i];
        if (slice_find_byte(quoted, value.data[i]) == SIZE_MAX)
            out[size++] = value.data[i];
        else if (expansion->quoting == BODY_JSON)
            size += (size_t)snprintf(out + size, 7, "\\u%04x", byte);
        else
            size += (size_t)snprintf(out + size, 7, "&#%u;", byte);
    }
    return slice_of(out, size);
}

static struct slice expand(const struct template *template,
                           const struct template_vars *vars, struct arena *arena,
                           enum body_quoting quoting, template_value_fn value)
{
    struct expansion expansion = {
        .template = template, .quoting = quoting, .vars = vars, .arena = arena};

    if (template->uses_captures && vars->capture_count == 0 && vars->plan->match != NULL &&
        vars->plan->match->pattern != NULL &&
        pattern_captures(vars->plan->match->pattern, vars->query->path,
                         match_state_budget(vars->query->state), expansion.captures,
                         &expansion.capture_count) == PATTERN_FAILED)
        return (struct slice){NULL, 0};
    return template_write(template, value, &expansion, arena);
}

struct slice template_expand(const struct template *template,
                             const struct template_vars *vars, struct arena *arena)
{
    return expand(template, vars, arena, BODY_PLAIN, text_value_of);
}

struct slice plan_body(const struct plan_response *response,
                       const struct template_vars *vars, struct arena *arena)
{
    return expand(response->body_template, vars, arena,
                  (enum body_quoting)response->body_quoting, body_value_of);
}

/* A path that begins with a variable is given a slash, and may bring one of its own. */
static struct slice drop_second_slash(struct slice url, struct arena *arena)
{
    if (url.data == NULL)
        return url;
    struct slice rest = slice_from(url, slice_find(url, SLICE("://")) + 3);
    size_t slash = slice_find_byte(rest, '/');
    if (slash == SIZE_MAX || !slice_starts_with(slice_from(rest, slash), SLICE("//")))
        return url;
    struct slice origin = slice_sub(url, 0, url.size - rest.size + slash);
    struct slice path = slice_from(rest, slash + 1);
    return arena_printf(arena, "%.*s%.*s", SLICE_ARG(origin), SLICE_ARG(path));
}

/* False for a redirect without `path`, which keeps the request's. */
static bool sets_path(const struct template *template)
{
    for (uint32_t i = 0; i < template->count; i++)
        if (template->parts[i].variable == TEMPLATE_LITERAL &&
            slice_starts_with(template->parts[i].text, SLICE("/")))
            return true;
    return false;
}

struct slice plan_redirect_location(const struct plan_response *response,
                                    const struct template_vars *vars, struct arena *arena)
{
    const struct template *template = response->redirect_location;
    struct slice text = expand(template, vars, arena, BODY_PLAIN, target_value_of);

    if (sets_path(template))
        text = drop_second_slash(text, arena);
    /* Appends "?query" if the request has one. */
    if (template->count > 0 && text.data != NULL &&
        template->parts[template->count - 1].variable == TEMPLATE_QUERY_MARK &&
        vars->query->query.data != NULL)
        return arena_printf(arena, "%.*s?%.*s", SLICE_ARG(text),
                            SLICE_ARG(vars->query->query));
    return text;
}

struct slice plan_rewrite_host(const struct plan *plan, const struct template_vars *vars,
                               struct arena *arena)
{
    struct slice host = template_expand(plan->options->rewrite->host, vars, arena);
    struct uri_host parts;

    return host.data != NULL && uri_host_split(host, &parts) ? host
                                                             : (struct slice){NULL, 0};
}

/* Replaces the matched segments and keeps the client's bytes after them. */
static struct slice replace_prefix(const struct plan *plan, const struct route_query *query,
                                   struct arena *arena)
{
    const struct slice sent = route_query_sent_path(query);
    const struct slice matched =
        uri_without_final_slash(plan->options->rewrite->matched_prefix);
    const struct slice rest = slice_from(sent, sent.data == query->path.data
                                                   ? matched.size
                                                   : uri_path_offset(sent, matched.size));
    struct slice put = plan->options->rewrite->prefix;

    if (rest.size <= plan->options->rewrite->matched_prefix.size - matched.size)
        return put;
    if (slice_ends_with(put, SLICE("/")))
        put.size--;
    return arena_printf(arena, "%.*s%.*s", SLICE_ARG(put), SLICE_ARG(rest));
}

/* Some servers read "//a/b" and "/\a/b" as "/b". The router has checked that reading of the
 * client's path, but not of a capture that a template moves to the front. */
static struct slice without_authority(struct slice path, struct arena *arena)
{
    while (slice_starts_with(path, SLICE("//")))
        path = slice_from(path, 1);
    return slice_starts_with(path, SLICE("/\\"))
               ? arena_printf(arena, "/%%5C%.*s", SLICE_ARG(slice_from(path, 2)))
               : path;
}

/* Validates a target that a template made. The data is NULL if its path has a dot segment
 * or is not valid. */
static struct slice check_path(struct slice text, const struct route_query *query,
                               struct arena *arena)
{
    const struct slice sent = route_query_sent_path(query);
    struct slice path = slice_sub(text, 0, slice_find_byte(text, '?'));
    const struct slice rest = slice_from(text, path.size);
    struct slice normal;

    if (uri_path_is_plain(path))
        return text;
    char *out = arena_alloc(arena, URI_PATH_CAPACITY(path.size));
    if (out == NULL || !uri_path_normalise(path, out, &normal) ||
        uri_path_has_dot_segment(path))
        return (struct slice){NULL, 0};
    if (slice_equal(sent, query->path))
        path = normal;
    else if (slice_find(sent, SLICE("//")) == SIZE_MAX)
        path = uri_path_merge_slashes(path, out);
    if (!slice_equal(path, sent))
        path = without_authority(path, arena);
    return path.data == NULL
               ? path
               : arena_printf(arena, "%.*s%.*s", SLICE_ARG(path), SLICE_ARG(rest));
}

static struct slice rewrite_path(const struct plan *plan, struct template_vars *vars,
                                 struct arena *arena)
{
    const struct route_query *query = vars->query;
    const struct path_regex *regex =
        plan->options->rewrite == NULL ? NULL : plan->options->rewrite->regex;

    if (plan->options->rewrite != NULL && plan->options->rewrite->has_prefix)
        return replace_prefix(plan, query, arena);
    if (regex == NULL)
        return route_query_sent_path(query);
    const enum pattern_result result =
        regex->pattern == NULL ? PATTERN_MATCH
                               : pattern_captures(regex->pattern, query->path,
                                                  match_state_budget(query->state),
                                                  vars->captures, &vars->capture_count);
    if (result != PATTERN_MATCH)
        return result == PATTERN_FAILED ? (struct slice){NULL, 0}
                                        : route_query_sent_path(query);
    struct slice text = expand(regex->path, vars, arena, BODY_PLAIN, rewrite_value_of);
    if (match_state_has_failed(query->state))
        return (struct slice){NULL, 0};
    if (text.size == 0 || text.data[0] != '/')
        text = arena_printf(arena, "/%.*s", SLICE_ARG(text));
    return text.data == NULL ? text : check_path(text, query, arena);
}

struct slice plan_rewrite_target(const struct plan *plan, struct template_vars *vars,
                                 struct arena *arena)
{
    const struct slice query = vars->query->query;
    const struct slice to = rewrite_path(plan, vars, arena);

    if (query.data == NULL || to.data == NULL)
        return to;
    if (to.data + to.size + 1 == query.data && to.data[to.size] == '?')
        return slice_of(to.data, to.size + 1 + query.size);
    /* A rewritten path may bring a query: both are kept, each once. */
    char join = slice_find_byte(to, '?') == SIZE_MAX ? '?' : '&';
    if (join == '&' && plan->options->rewrite != NULL &&
        plan->options->rewrite->regex != NULL &&
        places_query(plan->options->rewrite->regex->path))
        return to;
    char *text = arena_alloc(arena, to.size + 1 + query.size);
    if (text == NULL)
        return (struct slice){NULL, 0};
    memcpy(text, to.data, to.size);
    text[to.size] = join;
    if (query.size > 0)
        memcpy(text + to.size + 1, query.data, query.size);
    return slice_of(text, to.size + 1 + query.size);
}
