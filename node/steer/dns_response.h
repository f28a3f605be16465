/* DNS response writer. It writes into the caller's buffer.
 *
 * The question is copied byte for byte, because resolvers randomise the case of its letters
 * and compare it (DNS 0x20). A name that shares a suffix with the question ends in a
 * pointer to it. A record that does not fit is omitted and sets `is_full`. Space for OPT is
 * reserved from the start. Pure; any thread. */
#ifndef GW_NODE_STEER_DNS_RESPONSE_H
#define GW_NODE_STEER_DNS_RESPONSE_H

#include "node/steer/dns_query.h"

/* Enough for the header, any question, and OPT with a subnet. */
#define DNS_RESPONSE_BYTES_MIN 512
/* Longer datagrams may be fragmented, and fragments get lost and can be forged. */
#define DNS_RESPONSE_DATAGRAM_MAX 1232

enum dns_response_code {
    DNS_RESPONSE_FINE = 0,
    DNS_RESPONSE_MALFORMED = 1,   /* FORMERR */
    DNS_RESPONSE_FAILED = 2,      /* SERVFAIL */
    DNS_RESPONSE_NO_NAME = 3,     /* NXDOMAIN */
    DNS_RESPONSE_UNSUPPORTED = 4, /* NOTIMP */
    DNS_RESPONSE_REFUSED = 5,
    DNS_RESPONSE_NEWER = 16 /* BADVERS */
};

/* The additional section holds only OPT. */
enum dns_response_section { SECTION_ANSWER, SECTION_AUTHORITY };

struct dns_response {
    uint8_t *bytes;
    size_t size, room, start; /* `room` excludes OPT; records begin at `start` */
    const struct dns_query *dns_query;
    uint16_t counts[2];
    uint8_t scope; /* the subnet's scope prefix length */
    bool is_full;
};

/* `room` ≥ DNS_RESPONSE_BYTES_MIN. Borrows `dns_query` until the response is complete. */
void dns_response_begin(struct dns_response *reply, struct slice message,
                        const struct dns_query *dns_query, uint8_t *bytes, size_t room);

/* Each returns false and adds nothing if the record does not fit. */
bool dns_response_address(struct dns_response *reply, const struct domain *owner,
                          uint32_t ttl_s, const uint8_t *address, bool is_v6);
bool dns_response_nameserver(struct dns_response *reply, const struct domain *owner,
                             uint32_t ttl_s, const struct domain *server);
struct dns_response_service {
    uint16_t priority, weight, port;
    struct domain target;
};
bool dns_response_service(struct dns_response *reply, const struct domain *owner,
                          uint32_t ttl_s, const struct dns_response_service *service);
struct dns_response_authority { /* SOA */
    struct domain server, contact;
    uint32_t serial, refresh_s, retry_s, expire_s, negative_s;
};
bool dns_response_authority(struct dns_response *reply, enum dns_response_section section,
                            const struct domain *owner, uint32_t ttl_s,
                            const struct dns_response_authority *authority);
/* RFC 8482 §4.2: the minimal answer to an ANY query. */
bool dns_response_not_all(struct dns_response *reply, const struct domain *owner,
                          uint32_t ttl_s);

/* Completes the message and returns its size. */
size_t dns_response_end(struct dns_response *reply, enum dns_response_code code,
                        bool is_authoritative);
/* The same without records and with the TC bit, so that the resolver retries over TCP. */
size_t dns_response_cut(struct dns_response *reply, bool is_authoritative);
/* Writes an error response to a query that cannot be answered. Returns its size:
 * DNS_QUERY_HEADER_BYTES, plus OPT if there is one. */
size_t dns_response_error(const struct dns_query *dns_query, enum dns_response_code code,
                          uint8_t *bytes);

#endif
