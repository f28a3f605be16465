/* Who a client is by its certificate: as texts, made once per connection that has
 * shown one. */
#ifndef GW_NODE_PROXY_CLIENT_INFO_CLIENT_CERT_H
#define GW_NODE_PROXY_CLIENT_INFO_CLIENT_CERT_H

#include "base/slice.h"

#include <openssl/types.h>

/* A name for which the certificate was made. */
struct client_cert_name {
    bool is_uri; /* else of the DNS, in lower case */
    struct slice text;
};

struct client_cert {
    struct slice subject; /* as RFC 2253 writes it; ${cert.subject} */
    /* As x-forwarded-client-cert has it: Hash, Subject, and the URIs and names for which
     * it was made. */
    struct slice header;
    struct client_cert_name *names; /* owned, and so are their texts */
    unsigned name_count;
};

/* NULL: out of memory, or not to be told in a header (longer than CLIENT_CERT_BYTES). */
#define CLIENT_CERT_BYTES 4096u
struct client_cert *client_cert_new(X509 *certificate);
/* NULL is fine. */
void client_cert_free(struct client_cert *client_cert);

#endif
