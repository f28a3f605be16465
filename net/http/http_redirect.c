/* RFC 9110 §15.4, without the step that turns a POST into a GET: the GET would succeed,
 * and the event or the spans in the body would be lost unnoticed. */
#include "net/http/http_redirect.h"

enum scope { SCOPE_ROUTED, SCOPE_LOOPBACK, SCOPE_LINK_LOCAL };

bool http_is_redirect(const struct http_message *response)
{
    const unsigned status = response->status;

    return ((status >= 301 && status <= 303) || status == 307 || status == 308) &&
           message_value(response, HTTP_HEADER_LOCATION).size > 0;
}

enum result http_redirect_resolve(const struct http_message *response,
                                  enum http_method method, const struct http_url *from,
                                  unsigned count, struct buffer *text,
                                  struct http_url *ret_url, struct error *err)
{
    if (method != HTTP_METHOD_GET && method != HTTP_METHOD_HEAD && response->status < 307)
        return error_set(err, GW_FORBIDDEN,
                         "a request with a body follows only 307 and 308");
    if (count >= HTTP_REDIRECTS_MAX)
        return error_set(err, GW_LIMIT, "more than %u redirects", HTTP_REDIRECTS_MAX);
    http_url_resolve(from, message_value(response, HTTP_HEADER_LOCATION), text);
    if (text->failed)
        return error_set(err, GW_TOO_LARGE, "the URL is too long");
    if (http_url_parse(buffer_slice(text), ret_url, err) != GW_OK)
        return err->code;
    if (from->is_https && !ret_url->is_https)
        return error_set(err, GW_FORBIDDEN, "it leads from https to http");
    return GW_OK;
}

/* Linux treats a connection to the unspecified address as one to loopback. */
static enum scope scope_of_ip4(const uint8_t *ip)
{
    if (ip[0] == 127 || ip[0] == 0)
        return SCOPE_LOOPBACK;
    return ip[0] == 169 && ip[1] == 254 ? SCOPE_LINK_LOCAL : SCOPE_ROUTED;
}

static enum scope scope_of(const struct address *address)
{
    /* fd00:ec2::/32 is to IPv6 on AWS what 169.254.0.0/16 is to IPv4. */
    static const uint8_t aws_local[] = {0xfd, 0x00, 0x0e, 0xc2};
    const struct in6_addr *ip6 = &address->ip6.sin6_addr;

    if (address->any.sa_family == AF_INET)
        return scope_of_ip4((const uint8_t *)&address->ip4.sin_addr);
    if (IN6_IS_ADDR_V4MAPPED(ip6))
        return scope_of_ip4(ip6->s6_addr + 12);
    if (IN6_IS_ADDR_LOOPBACK(ip6) || IN6_IS_ADDR_UNSPECIFIED(ip6))
        return SCOPE_LOOPBACK;
    return IN6_IS_ADDR_LINKLOCAL(ip6) ||
                   memcmp(ip6->s6_addr, aws_local, sizeof aws_local) == 0
               ? SCOPE_LINK_LOCAL
               : SCOPE_ROUTED;
}

enum result http_redirect_check_address(const struct address *from,
                                        const struct address *to, struct error *err)
{
    const enum scope scope = scope_of(to);
    char text[ADDRESS_TEXT_SIZE];

    if (scope == SCOPE_ROUTED || scope == scope_of(from))
        return GW_OK;
    return error_set(err, GW_FORBIDDEN, "it leads to the %s address '%s'",
                     scope == SCOPE_LOOPBACK ? "loopback" : "link-local",
                     address_format(to, text));
}
