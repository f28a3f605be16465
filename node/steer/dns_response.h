/* Writes the answer to a question: a message of DNS in the caller's bytes.
 *
 * The question stands in it as it came, letter by letter, since resolvers draw the case of
 * letters at random and compare (0x20). Names end in a pointer to the question's where
 * that ends alike. A record that does not fit is left out whole and `is_full` says so; room
 * for OPT is kept from the start. Pure; any thread. */
#ifndef GW_NODE_STEER_DNS_RESPONSE_H
#define GW_NODE_STEER_DNS_RESPONSE_H

#include "node/steer/dns_query.h"

/* What a reply of any question takes at least: name, header, OPT with a subnet. */
#define DNS_RESPONSE_BYTES_MIN 512
/* A datagram longer than this may come in fragments, which get lost and can be forged. */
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

/* Of the additional section there is only OPT. */
enum dns_response_section { SECTION_ANSWER, SECTION_AUTHORITY };

struct dns_response {
    uint8_t *bytes;
    size_t size, room, start; /* `room` without OPT; records begin at `start` */
    const struct dns_query *dns_query;
    uint16_t counts[2];
    uint8_t scope; /* of the subnet: how many of its bits the answer rests on */
    bool is_full;
};

/* `room` ≥ DNS_RESPONSE_BYTES_MIN. Borrows the question until the end. */
void dns_response_begin(struct dns_response *reply, struct slice message,
                        const struct dns_query *dns_query, uint8_t *bytes, size_t room);

/* Each is false where it did not fit; then nothing was added. */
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
/* RFC 8482 §4.2: what is said to who asks for everything. */
bool dns_response_not_all(struct dns_response *reply, const struct domain *owner,
                          uint32_t ttl_s);

/* Completes the message and returns its size. */
size_t dns_response_end(struct dns_response *reply, enum dns_response_code code,
                        bool is_authoritative);
/* The same without any record, saying that there is more by TCP. */
size_t dns_response_cut(struct dns_response *reply, bool is_authoritative);
/* To what is no question that can be answered. Returns its size, DNS_QUERY_HEADER_BYTES and
 * perhaps an OPT. */
size_t dns_response_error(const struct dns_query *dns_query, enum dns_response_code code,
                          uint8_t *bytes);

#endif
