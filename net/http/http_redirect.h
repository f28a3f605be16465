/* Which redirects the HTTP client follows. No I/O; any thread. */
#ifndef GW_NET_HTTP_HTTP_REDIRECT_H
#define GW_NET_HTTP_HTTP_REDIRECT_H

#include "http/http_url.h"
#include "http/message.h"
#include "net/socket/address.h"

#define HTTP_REDIRECTS_MAX 10u

/* 301, 302, 303, 307 or 308, with a Location. */
bool http_is_redirect(const struct http_message *response);
/* Appends the redirect's absolute URL to `text` and parses it into *ret_url. `count` is the
 * number of redirects already followed. Fails with the reason if it must not be followed.
 */
enum result http_redirect_resolve(const struct http_message *response,
                                  enum http_method method, const struct http_url *from,
                                  unsigned count, struct buffer *text,
                                  struct http_url *ret_url, struct error *err);
/* Loopback and link-local addresses (which include cloud metadata services) trust whatever
 * can reach them. Only a server that has such an address itself may redirect to one. */
enum result http_redirect_check_address(const struct address *from,
                                        const struct address *to, struct error *err);

#endif
