/* Client certificate identity: subject and SANs, parsed once per connection. The connection
 * owns it. The worker's thread only. */
#ifndef GW_NODE_PROXY_CLIENT_INFO_CLIENT_CERT_H
#define GW_NODE_PROXY_CLIENT_INFO_CLIENT_CERT_H

#include "base/slice.h"

#include <openssl/types.h>

/* A subject alternative name. */
struct client_cert_name {
    bool is_uri; /* otherwise a DNS name, in lower case */
    struct slice text;
};

struct client_cert {
    struct slice subject; /* in RFC 2253 format; ${cert.subject} */
    /* The value of x-forwarded-client-cert: Hash, Subject, and the URI and DNS names. */
    struct slice header;
    struct client_cert_name *names; /* owned, and so are their texts */
    unsigned name_count;
};

/* client_cert_new returns NULL if out of memory, or if the header would exceed this
 * size. */
#define CLIENT_CERT_BYTES 4096u
struct client_cert *client_cert_new(X509 *certificate);
/* Accepts NULL. */
void client_cert_free(struct client_cert *client_cert);

#endif
