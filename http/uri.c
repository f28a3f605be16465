/* Every request passes through here, so the scans look at eight bytes at a time. */
#include "http/uri.h"

#include "http/fields.h"

#include <arpa/inet.h>

size_t uri_target_span(struct slice s)
{
    const uint64_t ones = 0x0101010101010101u, highs = 0x8080808080808080u;
    size_t i = 0;

    /* A word with a byte above 0x7f is left to the second loop. */
    while (s.size - i >= 8) {
        uint64_t word;
        memcpy(&word, s.data + i, 8);
        uint64_t delete = word ^ (ones * 0x7f);
        delete = (delete - ones) & ~delete;
        if ((((word - ones * 0x21) | word | delete) & highs) != 0)
            break;
        i += 8;
    }
    while (i < s.size && (unsigned char)s.data[i] > ' ' && s.data[i] != 0x7f)
        i++;
    return i;
}

bool uri_scheme_is_valid(struct slice scheme)
{
    for (size_t i = 0; i < scheme.size; i++) {
        const char c = scheme.data[i];
        const bool is_letter = (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
        if (!is_letter &&
            (i == 0 || !((c >= '0' && c <= '9') || c == '+' || c == '-' || c == '.')))
            return false;
    }
    return scheme.size > 0;
}

bool uri_scheme_is_http(struct slice scheme)
{
    return slice_equal_nocase(scheme, SLICE("http")) ||
           slice_equal_nocase(scheme, SLICE("https"));
}

uint16_t uri_default_port(struct slice scheme)
{
    return slice_equal_nocase(scheme, SLICE("https")) ||
                   slice_equal_nocase(scheme, SLICE("wss"))
               ? 443
               : 80;
}

bool uri_split_target(struct slice target, struct uri *ret_uri)
{
    struct uri uri = {.scheme = {"", 0}, .authority = {"", 0}};
    struct slice rest = target;

    /* A fragment is never sent (RFC 9112 §3.2). */
    if (target.size == 0 || uri_target_span(target) != target.size ||
        slice_find_byte(target, '#') != SIZE_MAX)
        return false;
    if (target.data[0] != '/') {
        size_t colon = slice_find_byte(target, ':');
        if (colon == SIZE_MAX)
            return false;
        uri.scheme = slice_sub(target, 0, colon);
        if (!uri_scheme_is_valid(uri.scheme))
            return false;
        rest = slice_from(target, colon);
        if (!slice_starts_with(rest, SLICE("://")))
            return false;
        rest = slice_from(rest, 3);
        size_t end = 0;
        while (end < rest.size && rest.data[end] != '/' && rest.data[end] != '?')
            end++;
        uri.authority = slice_sub(rest, 0, end);
        rest = slice_from(rest, end);
        struct uri_host host;
        if (!uri_host_split(uri.authority, &host))
            return false;
    }
    size_t mark = slice_find_byte(rest, '?');
    if (mark == SIZE_MAX) {
        uri.path = rest;
        uri.query = (struct slice){NULL, 0};
    } else {
        uri.path = slice_sub(rest, 0, mark);
        uri.query = (struct slice){rest.data + mark + 1, rest.size - mark - 1};
    }
    if (uri.path.size == 0)
        uri.path = SLICE("/");
    *ret_uri = uri;
    return true;
}

bool uri_split(struct slice target, struct uri *ret_uri)
{
    return uri_split_target(target, ret_uri) &&
           (ret_uri->scheme.size == 0 || uri_scheme_is_http(ret_uri->scheme));
}

uint16_t uri_port_parse(struct slice text)
{
    uint64_t port;

    return slice_parse_u64(text, &port) && port <= UINT16_MAX ? (uint16_t)port : 0;
}

static size_t count_final_digits(struct slice text)
{
    size_t at = text.size;

    while (at > 0 && text.data[at - 1] >= '0' && text.data[at - 1] <= '9')
        at--;
    return text.size - at;
}

uint16_t uri_host_port(struct slice authority)
{
    const size_t start = authority.size - count_final_digits(authority);

    return start > 0 && authority.data[start - 1] == ':'
               ? uri_port_parse(slice_from(authority, start))
               : 0;
}

static bool is_name_byte(char c)
{
    return fields_is(c, FIELDS_HOST) ||
           (c != ':' && c != '\0' && strchr("~!$&'()*+;=", c) != NULL);
}

/* The text between the brackets: an address and an optional "%zone" (RFC 6874). */
static bool is_ipv6_literal(struct slice literal)
{
    const struct slice ip = slice_sub(literal, 0, slice_find_byte(literal, '%'));
    char text[INET6_ADDRSTRLEN];
    struct in6_addr address;

    if (ip.size >= sizeof text || ip.size + 1 == literal.size ||
        slice_find_byte(ip, '\0') != SIZE_MAX)
        return false;
    for (size_t i = ip.size + 1; i < literal.size; i++)
        if (!fields_is(literal.data[i], FIELDS_UNRESERVED))
            return false;
    memcpy(text, ip.data, ip.size);
    text[ip.size] = '\0';
    return inet_pton(AF_INET6, text, &address) == 1;
}

static bool has_empty_label(struct slice host)
{
    size_t i = 0;
    for (; host.size - i > 8; i += 8) {
        uint64_t word, next;
        memcpy(&word, host.data + i, 8);
        memcpy(&next, host.data + i + 1, 8);
        if ((fields_equal_bytes(word, '.') & fields_equal_bytes(next, '.')) !=
            0) /* perhaps */
            break;
    }
    for (; host.size - i > 1; i++)
        if (host.data[i] == '.' && host.data[i + 1] == '.')
            return true;
    return false;
}

bool uri_host_split(struct slice authority, struct uri_host *ret_host)
{
    struct uri_host host = {.port = 0};
    struct slice rest;

    if (authority.size == 0)
        return false;
    if (authority.data[0] == '[') {
        size_t end = slice_find_byte(authority, ']');
        if (end >= URI_HOST_MAX || !is_ipv6_literal(slice_sub(authority, 1, end - 1)))
            return false;
        host.is_ipv6 = true;
        host.host = slice_sub(authority, 0, end + 1);
        rest = slice_from(authority, end + 1);
    } else {
        size_t end = 0;
        while (end < authority.size && is_name_byte(authority.data[end]))
            end++;
        host.host = slice_sub(authority, 0, end);
        rest = slice_from(authority, end);
        if (end > 1 && authority.data[end - 1] == '.')
            host.host.size--;
        if (end == 0 || host.host.size > URI_HOST_MAX || host.host.data[0] == '.' ||
            host.host.data[host.host.size - 1] == '.' || has_empty_label(host.host))
            return false;
    }
    if (rest.size > 0) {
        if (rest.data[0] != ':' || count_final_digits(rest) != rest.size - 1)
            return false;
        host.port = uri_port_parse(slice_from(rest, 1));
    }
    *ret_host = host;
    return true;
}

struct slice uri_host_lower(struct slice host, char *out)
{
    size_t i = 0;
    while (i < host.size && !(host.data[i] >= 'A' && host.data[i] <= 'Z'))
        i++;
    if (i == host.size)
        return host;
    for (i = 0; i < host.size; i++) {
        char c = host.data[i];
        out[i] = c >= 'A' && c <= 'Z' ? (char)(c | 0x20) : c;
    }
    return (struct slice){out, host.size};
}

struct slice uri_host_normalise(struct slice host, char *out)
{
    struct in6_addr address;

    if (host.size < 2 || host.data[0] != '[')
        return uri_host_lower(host, out);
    memcpy(out, host.data + 1, host.size - 2);
    out[host.size - 2] = '\0';
    if (inet_pton(AF_INET6, out, &address) != 1) /* it has a zone */
        return uri_host_lower(host, out);
    out[0] = '[';
    inet_ntop(AF_INET6, &address, out + 1, INET6_ADDRSTRLEN);
    const size_t size = strlen(out);
    out[size] = ']';
    return slice_of(out, size + 1);
}

bool uri_host_equal(const struct uri_host *a, const struct uri_host *b,
                    uint16_t default_port)
{
    uint16_t port_a = a->port == 0 ? default_port : a->port;
    uint16_t port_b = b->port == 0 ? default_port : b->port;
    return port_a == port_b && slice_equal_nocase(a->host, b->host);
}
