/* Parses the host, the upstreams and the options of gwctl expose. */
#include "cli/expose/expose_args.h"

#include "http/uri_path.h"
#include "model/formats/endpoint_address.h"
#include "model/formats/endpoint_url.h"
#include "model/formats/idn.h"
#include "model/formats/units.h"
#include "model/schema/schema_url.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>

#define UPSTREAM_HINT \
    "; next: write it as 127.0.0.1:3000, [::1]:3000 or https://app.internal"

static bool has_byte(struct slice text, char byte)
{
    return slice_find_byte(text, byte) != SIZE_MAX;
}

struct slice expose_join_address(struct arena *arena, struct slice host, unsigned port)
{
    return arena_printf(arena, has_byte(host, ':') ? "[%.*s]:%u" : "%.*s:%u",
                        SLICE_ARG(host), port);
}

/* Writes the canonical spelling of an IP address. Returns false for anything else. */
static bool format_ip(struct slice host, char out[INET6_ADDRSTRLEN])
{
    const int family = has_byte(host, ':') ? AF_INET6 : AF_INET;
    struct in6_addr bytes;

    snprintf(out, INET6_ADDRSTRLEN, "%.*s", SLICE_ARG(host));
    return host.size < INET6_ADDRSTRLEN && inet_pton(family, out, &bytes) == 1 &&
           inet_ntop(family, &bytes, out, INET6_ADDRSTRLEN) != NULL;
}

bool expose_is_ip(struct slice host)
{
    char ip[INET6_ADDRSTRLEN];

    return format_ip(host, ip);
}

/* A name that ends in a number is a mistyped IP address or a port (RFC 3696 §2). */
static bool ends_in_number(struct slice host)
{
    size_t at = host.size;

    while (at > 0 && isdigit((unsigned char)host.data[at - 1]))
        at--;
    return at == 0 || host.data[at - 1] == '.';
}

/* Returns the canonical form of a host, or the empty slice if it is invalid. */
static struct slice parse_host(struct arena *arena, struct slice host, bool may_be_wildcard)
{
    char ip[INET6_ADDRSTRLEN];

    if (slice_starts_with(host, SLICE("[")) && slice_ends_with(host, SLICE("]")) &&
        has_byte(host, ':'))
        host = slice_sub(host, 1, host.size - 2);
    if (format_ip(host, ip))
        return arena_copy(arena, slice_from_string(ip));
    host = idn_to_ascii(arena, host);
    if (!host_is_valid(host, may_be_wildcard) || has_byte(host, ':'))
        return SLICE("");
    char *lower = arena_string(arena, host);
    for (size_t i = 0; lower != NULL && i < host.size; i++)
        lower[i] = (char)tolower((unsigned char)lower[i]);
    host = slice_from_string(lower);
    return ends_in_number(host) ? SLICE("") : host;
}

static enum result parse_target(struct arena *arena, const char *argument,
                                struct expose_args *args, struct error *err)
{
    const struct slice text = slice_from_string(argument);
    const size_t slash = slice_find_byte(text, '/');
    struct slice host = slice_sub(text, 0, slash);
    struct slice prefix =
        slash == SIZE_MAX ? SLICE("/") : schema_url_escape(arena, slice_from(text, slash));

    if (slice_ends_with(host, SLICE(".")))
        host.size--;
    args->is_any_host = slice_equal(host, SLICE("*"));
    if (args->is_any_host && args->tls == EXPOSE_TLS_INTERNAL)
        return error_set(err, GW_USAGE,
                         "no certificate is valid for the host '*'; next: leave out --tls, "
                         "or give a name or *.suffix");
    args->host = args->is_any_host ? host : parse_host(arena, host, true);
    if (args->host.size == 0)
        return error_set(
            err, GW_USAGE,
            "invalid host '%s': expected a name, *.suffix, * or an IP address, "
            "without scheme or port; next: write it as app.example.com/api, "
            "and give the port with --listen",
            argument);
    args->is_ip = expose_is_ip(args->host);
    char *room = arena_alloc(arena, URI_PATH_CAPACITY(prefix.size));
    if (room == NULL)
        return error_set(err, GW_NO_MEMORY, "out of memory");
    if (!target_path_is_valid(prefix) || has_byte(prefix, '*') ||
        !uri_path_normalise(prefix, room, &args->prefix))
        return error_set(
            err, GW_USAGE,
            "invalid prefix '%.*s': expected a URL path without wildcard or "
            "query; next: write it as /api, which also matches all paths below it",
            SLICE_ARG(prefix));
    while (args->prefix.size > 1 && slice_ends_with(args->prefix, SLICE("/")))
        args->prefix.size--;
    return GW_OK;
}

/* Reduces a URL to its authority. Other texts stay as they are. */
static enum result strip_url(const char *argument, struct slice *text,
                             enum expose_scheme *ret_scheme, struct error *err)
{
    const size_t end = slice_find(*text, SLICE("://"));
    const struct slice scheme = slice_sub(*text, 0, end);

    *ret_scheme = slice_equal_nocase(scheme, SLICE("https"))  ? EXPOSE_SCHEME_HTTPS
                  : slice_equal_nocase(scheme, SLICE("http")) ? EXPOSE_SCHEME_HTTP
                                                              : EXPOSE_SCHEME_UNSET;
    if (end == SIZE_MAX) {
        *ret_scheme = EXPOSE_SCHEME_UNSET;
        return GW_OK;
    }
    if (*ret_scheme == EXPOSE_SCHEME_UNSET)
        return error_set(
            err, GW_USAGE,
            "invalid upstream '%s': the scheme must be http or https" UPSTREAM_HINT,
            argument);
    *text = slice_from(*text, end + strlen("://"));
    const size_t authority_size = strcspn(text->data, "/?#");
    const struct slice path = slice_from(*text, authority_size);
    text->size = authority_size;
    if (path.size > 0 && !slice_equal(path, SLICE("/")))
        return error_set(
            err, GW_USAGE,
            "invalid upstream '%s': a path or query ('%.*s') is not supported; "
            "next: remove it, and set spec.rewrite.prefix on the Route",
            argument, SLICE_ARG(path));
    return GW_OK;
}

static enum result parse_address(struct arena *arena, const char *argument,
                                 struct slice *ret_address, enum expose_scheme *ret_scheme,
                                 struct error *err)
{
    struct slice text = slice_from_string(argument), host;
    uint16_t port;

    if (endpoint_address_is_unix(text)) {
        *ret_address = text;
        *ret_scheme = EXPOSE_SCHEME_UNSET;
        return endpoint_address_is_valid(text)
                   ? GW_OK
                   : error_set(
                         err, GW_USAGE,
                         "invalid upstream '%s': expected " ENDPOINT_ADDRESS_UNIX_EXPECTED
                         "; next: move the socket, or link to it",
                         argument);
    }
    if (endpoint_url_has_credentials(text)) /* the password is not echoed */
        return error_set(err, GW_USAGE,
                         "invalid upstream: a URL with credentials is not supported; next: "
                         "remove them, and set an Authorization header on the Route");
    if (strip_url(argument, &text, ret_scheme, err) != GW_OK)
        return err->code;
    if (!host_port_parse(text, false, &host, &port)) {
        const bool is_bare_ipv6 = has_byte(text, ':') && !has_byte(text, '[');
        host = *ret_scheme == EXPOSE_SCHEME_UNSET || is_bare_ipv6 ? SLICE("") : text;
        port = *ret_scheme == EXPOSE_SCHEME_HTTPS ? 443 : 80;
    }
    host = parse_host(arena, host, false);
    if (host.size == 0)
        return error_set(err, GW_USAGE,
                         "invalid upstream '%s': expected host:port or a URL" UPSTREAM_HINT,
                         argument);
    *ret_address = expose_join_address(arena, host, port);
    return GW_OK;
}

static enum result parse_upstream(struct arena *arena, const char *argument,
                                  struct expose_args *args, struct error *err)
{
    enum expose_scheme scheme = EXPOSE_SCHEME_UNSET;
    struct slice address = SLICE("");

    if (parse_address(arena, argument, &address, &scheme, err) != GW_OK)
        return err->code;
    if (args->upstream_count > 0 &&
        (scheme == EXPOSE_SCHEME_HTTPS) != (args->scheme == EXPOSE_SCHEME_HTTPS))
        return error_set(
            err, GW_USAGE,
            "upstream '%s' mixes schemes: a Service uses TLS for all upstreams or "
            "for none; next: write https:// before all of them or before none",
            argument);
    if (scheme != EXPOSE_SCHEME_UNSET)
        args->scheme = scheme;
    for (size_t i = 0; i < args->upstream_count; i++)
        if (slice_equal(args->upstreams[i], address))
            return GW_OK;
    if (args->upstream_count == EXPOSE_UPSTREAMS_MAX)
        return error_set(err, GW_USAGE,
                         "more than %d upstreams; next: write a Service and apply it",
                         EXPOSE_UPSTREAMS_MAX);
    args->upstreams[args->upstream_count++] = address;
    return GW_OK;
}

static enum result parse_bind(struct arena *arena, const char *option, const char *value,
                              struct slice *ret_bind, struct error *err)
{
    const struct slice text = slice_from_string(value);
    struct slice host = SLICE("");
    char ip[INET6_ADDRSTRLEN] = "";
    uint16_t port;

    if (value == NULL)
        return GW_OK;
    const bool is_parsed =
        port_parse(text, &port) || host_port_parse(text, true, &host, &port);
    if (slice_equal(host, SLICE("localhost")))
        host = SLICE("127.0.0.1");
    if (!is_parsed || (host.size > 0 && !format_ip(host, ip)))
        return error_set(
            err, GW_USAGE,
            "invalid %s '%s': expected :PORT or IP:PORT; next: write it as :8080 "
            "or 127.0.0.1:8080",
            option, value);
    *ret_bind = expose_join_address(arena, slice_from_string(ip), port);
    return GW_OK;
}

enum result expose_args_parse(struct arena *arena, const struct invocation *invocation,
                              struct expose_args *ret_args, struct error *err)
{
    const char *tls = option_value(invocation, "--tls");
    const char *http_listen = option_value(invocation, "--http-listen");

    *ret_args = (struct expose_args){
        .skips_redirect = http_listen != NULL && strcmp(http_listen, "none") == 0,
        .strips_prefix = option_value(invocation, "--strip-prefix") != NULL,
        .region = slice_from_string(option_value(invocation, "--region"))};
    if (tls != NULL && strcmp(tls, "none") != 0 && strcmp(tls, "internal") != 0)
        return error_set(err, GW_USAGE, "invalid --tls '%s': expected none or internal",
                         tls);
    if (tls != NULL)
        ret_args->tls = strcmp(tls, "none") == 0 ? EXPOSE_TLS_NONE : EXPOSE_TLS_INTERNAL;
    enum result result = parse_target(arena, invocation->arguments[0], ret_args, err);
    for (int i = 1; result == GW_OK && i < invocation->argument_count; i++)
        result = parse_upstream(arena, invocation->arguments[i], ret_args, err);
    if (result == GW_OK)
        result = parse_bind(arena, "--listen", option_value(invocation, "--listen"),
                            &ret_args->listen, err);
    if (result == GW_OK && !ret_args->skips_redirect)
        result =
            parse_bind(arena, "--http-listen", http_listen, &ret_args->http_listen, err);
    return result;
}
