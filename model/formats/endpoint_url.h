/* An endpoint's address written as a URL: "http://host:8080". It is stored as host:port.
 * The Service's `tls` section decides whether TLS is used, so the scheme must agree with
 * it. */
#ifndef GW_MODEL_FORMATS_ENDPOINT_URL_H
#define GW_MODEL_FORMATS_ENDPOINT_URL_H

#include "base/arena.h"
#include "base/slice.h"

/* Returns host:port for a URL without a path, and any other text unchanged. */
struct slice endpoint_url_convert(struct arena *arena, struct slice text);
/* Why `text` is not an address, as a static string. NULL if no cause is known. */
const char *endpoint_url_hint(struct slice text);
/* Whether an invalid address has the form USER:PASSWORD@HOST, with or without a scheme. */
bool endpoint_url_has_credentials(struct slice text);
/* Whether `text` starts with that scheme, in any case. */
bool endpoint_url_is_http(struct slice text);
bool endpoint_url_is_https(struct slice text);

#endif
