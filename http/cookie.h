/* Finds cookies in a request (RFC 6265 §5.4, as browsers send them). Any thread. */
#ifndef GW_HTTP_COOKIE_H
#define GW_HTTP_COOKIE_H

#include "http/message.h"

/* Finds the first cookie with this case-sensitive name in any Cookie header. The value
 * borrows from the message. */
bool cookie_find(const struct http_message *message, struct slice name,
                 struct slice *ret_value);

#endif
