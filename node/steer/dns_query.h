/* What a resolver asks: a message of DNS read (RFC 1035 §4), with EDNS (RFC 6891) and
 * the client's subnet (RFC 7871).
 *
 * Pure, and sure of nothing: anybody may send anything. A question's name is read without
 * following pointers and every record is passed over once, so the work is bounded by the
 * message's size. Any thread. */
#ifndef GW_NODE_STEER_DNS_QUERY_H
#define GW_NODE_STEER_DNS_QUERY_H

#include "node/steer/domain.h"

#define DNS_QUERY_HEADER_BYTES 12
/* Longer ones hold nothing that we would read. */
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
    uint16_t family; /* 1: IPv4, 2: IPv6, 0: it wants nothing told of it */
    uint8_t bits;    /* that are known of the client's address */
    uint8_t address[16];
};

struct dns_query {
    uint16_t id, type, class;
    uint8_t opcode;
    bool wants_recursion;
    struct domain name;
    size_t end; /* of the question in its message; 0: it has none that could be read */
    bool has_edns, is_dnssec_ok;
    uint8_t version;     /* of EDNS */
    uint16_t room_bytes; /* for the answer to a datagram: 512 at least */
    bool has_subnet;
    struct subnet subnet;
};

enum dns_query_state {
    DNS_QUERY_FINE,
    DNS_QUERY_IGNORED,     /* no question at all: answering could go on for ever */
    DNS_QUERY_MALFORMED,   /* FORMERR */
    DNS_QUERY_UNSUPPORTED, /* NOTIMP: another kind of message */
    DNS_QUERY_NEWER        /* BADVERS: of an EDNS to come */
};

/* Fills what it could read, whatever it returns but DNS_QUERY_IGNORED. */
enum dns_query_state dns_query_read(struct slice message, struct dns_query *ret_question);

#endif
