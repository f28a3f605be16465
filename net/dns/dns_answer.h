/* Reads the answer section of a DNS message (RFC 1035 §4), record by record. The input is
 * untrusted. Records of types other than those below are skipped. Any thread. */
#ifndef GW_NET_DNS_DNS_ANSWER_H
#define GW_NET_DNS_DNS_ANSWER_H

#include "base/slice.h"

#include <stdint.h>

#define DNS_NAME_SIZE 256 /* a name as text, including the NUL */

enum dns_record_type {
    DNS_RECORD_A = 1,
    DNS_RECORD_CNAME = 5,
    DNS_RECORD_AAAA = 28,
    DNS_RECORD_SRV = 33
};

struct dns_record {
    uint16_t type; /* enum dns_record_type */
    uint32_t ttl_s;
    uint8_t address[16];             /* A: the first four */
    uint16_t priority, weight, port; /* SRV */
    /* SRV: the target, empty for ".". An address in the additional section: its owner. */
    char target[DNS_NAME_SIZE];
};

struct dns_answer {
    struct slice bytes;
    size_t at;
    unsigned left; /* records */
    bool is_additional;
};

/* Skips the header and the question. Returns false if they are malformed. */
bool dns_answer_open(struct dns_answer *answer, struct slice bytes);

enum dns_answer_step { DNS_ANSWER_RECORD, DNS_ANSWER_END, DNS_ANSWER_MALFORMED };
enum dns_answer_step dns_answer_next(struct dns_answer *answer,
                                     struct dns_record *ret_record);
/* After DNS_ANSWER_END, moves on to the additional section. False: malformed. */
bool dns_answer_seek_additional(struct dns_answer *answer);

#endif
