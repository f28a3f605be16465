/* Who a client is by its certificate: as texts, made once per connection that has
 * shown one. */
#ifndef GW_NODE_PROXY_EXCHANGE_BADGE_H
#define GW_NODE_PROXY_EXCHANGE_BADGE_H

#include "base/slice.h"

#include <openssl/types.h>

/* A name for which the certificate was made. */
struct badge_name {
    bool is_uri; /* else of the DNS, in lower case */
    struct slice text;
};

struct badge {
    struct slice subject; /* as RFC 2253 writes it; ${cert.subject} */
    /* As x-forwarded-client-cert has it: Hash, Subject, and the URIs and names for which
     * it was made. */
    struct slice header;
    struct badge_name *names; /* owned, and so are their texts */
    unsigned name_count;
};

/* NULL: out of memory, or not to be told in a header (longer than BADGE_BYTES). */
#define BADGE_BYTES 4096u
struct badge *badge_new(X509 *certificate);
/* NULL is fine. */
void badge_free(struct badge *badge);

#endif
