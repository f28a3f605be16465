/* DNS query parser (RFC 1035 §4), with EDNS (RFC 6891) and EDNS Client Subnet (RFC 7871).
 *
 * The input is untrusted. The question's name is read without following pointers, and each
 * record is visited once, so the work is bounded by the message size. Pure; any thread. */
#ifndef GW_NODE_STEER_DNS_QUERY_H
#define GW_NODE_STEER_DNS_QUERY_H

#include "node/steer/domain.h"

#define DNS_QUERY_HEADER_BYTES 12
/* Longer messages hold nothing that the server would use. */
#define DNS_QUERY_BYTES_MAX 4096

enum dns_query_type {
    TYPE_A = 1,
    TYPE_NS = 2,
    TYPE_SOA = 6,
    TYPE_HINFO = 13,
    TYPE_AAAA = 28,
    TYPE_SRV = 33,
    TYPE_OPT = 41,
    TYPE_IXFR = 251,
    TYPE_AXFR = 252,
    TYPE_ANY = 255
};
#define CLASS_INTERNET 1

struct subnet {
    uint16_t family; /* 1: IPv4, 2: IPv6, 0: the client opted out */
    uint8_t bits;    /* the source prefix length */
    uint8_t address[16];
};

struct dns_query {
    uint16_t id, type, class;
    uint8_t opcode;
    bool wants_recursion;
    struct domain name;
    size_t end; /* offset of the question's end; 0: no valid question */
    bool has_edns, is_dnssec_ok;
    uint8_t version;     /* of EDNS */
    uint16_t room_bytes; /* the UDP response size limit; at least 512 */
    bool has_subnet;
    struct subnet subnet;
};

enum dns_query_state {
    DNS_QUERY_FINE,
    DNS_QUERY_IGNORED,     /* not a query: responding could cause a loop */
    DNS_QUERY_MALFORMED,   /* FORMERR */
    DNS_QUERY_UNSUPPORTED, /* NOTIMP: another opcode */
    DNS_QUERY_NEWER        /* BADVERS: a newer EDNS version */
};

/* Fills in the fields that it could parse, unless it returns DNS_QUERY_IGNORED. */
enum dns_query_state dns_query_read(struct slice message, struct dns_query *ret_question);

#endif
