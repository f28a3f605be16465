/* Request targets and hosts, split and validated. Paths: http/uri_path.h. Any thread; no
 * state. */
#ifndef GW_HTTP_URI_H
#define GW_HTTP_URI_H

#include "base/slice.h"

struct uri {
    struct slice scheme;    /* empty: origin form */
    struct slice authority; /* empty: origin form */
    struct slice path;      /* never empty: "/" for an absolute form without one */
    struct slice query;     /* without '?'; data NULL: there was none */
};

/* Splits the origin form "/path?query" or the absolute form
 * "scheme://authority/path?query". Returns false for anything else: "*", the authority
 * form, user info, a fragment, a space or a control byte. */
bool uri_split_target(struct slice target, struct uri *ret_uri);
/* The same, but the scheme must be http or https. */
bool uri_split(struct slice target, struct uri *ret_uri);

/* Counts the leading bytes that are valid in a target: all but spaces and control bytes. */
size_t uri_target_span(struct slice s);

/* RFC 3986 §3.1. */
bool uri_scheme_is_valid(struct slice scheme);
/* "http" or "https", in any case. */
bool uri_scheme_is_http(struct slice scheme);
/* 443 for https and wss, else 80. */
uint16_t uri_default_port(struct slice scheme);

static inline struct slice uri_without_final_slash(struct slice path)
{
    while (path.size > 0 && path.data[path.size - 1] == '/')
        path.size--;
    return path;
}

struct uri_host {
    struct slice host; /* without port; IPv6 with its brackets; without a final dot */
    uint16_t port;     /* 0: absent or out of range */
    bool is_ipv6;
};

#define URI_HOST_MAX 255u

/* Splits a Host header or an authority. The host is a bracketed IPv6 address, or a name of
 * the characters that RFC 3986 §3.2.2 allows, apart from ',' and escapes. The port is
 * digits and may be empty. */
bool uri_host_split(struct slice authority, struct uri_host *ret_host);
/* Returns the port of an authority without validating its host. 0: none. */
uint16_t uri_host_port(struct slice authority);
/* 0: not a number from 1 to 65535. */
uint16_t uri_port_parse(struct slice text);
/* In lower case; `out` holds at least host.size bytes. */
struct slice uri_host_lower(struct slice host, char *out);
/* The form that hosts are matched in: lower case, and an IPv6 address as in RFC 5952.
 * `host` is from uri_host_split, and `out` holds URI_HOST_MAX + 1 bytes. */
struct slice uri_host_normalise(struct slice host, char *out);
/* Same host, any case, and same port, where none means `default_port`. */
bool uri_host_equal(const struct uri_host *a, const struct uri_host *b,
                    uint16_t default_port);

#endif
