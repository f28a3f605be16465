/* The result of a lookup: the addresses of a host, or the SRV records of a service.
 *
 * Built on the resolver's thread, then immutable and shared by a reference count. */
#ifndef GW_NET_DNS_DNS_RESULT_H
#define GW_NET_DNS_DNS_RESULT_H

#include "net/dns/dns_answer.h"

#include <stdatomic.h>

#define DNS_RESULT_RECORDS_MAX 2048

/* In order of severity. Up to DNS_NO_NAME, the name server has given an answer. */
enum dns_status {
    DNS_OK,
    DNS_NO_DATA, /* the name exists, without records of this type */
    DNS_NO_NAME, /* NXDOMAIN */
    DNS_TIMEOUT,
    DNS_FAILED, /* SERVFAIL, REFUSED, no socket or no memory */
    DNS_MALFORMED,
    DNS_RESULTS
};

struct dns_result {
    atomic_uint references;
    /* DNS_OK: at least one record is new. Otherwise any records are the last known ones. */
    enum dns_status result;
    /* No query for A or for AAAA has been answered yet, so such addresses may exist. */
    bool is_ip4_unknown, is_ip6_unknown;
    uint32_t ttl_s;
    char source[DNS_NAME_SIZE]; /* the name in the search list that has the records */
    /* Owned. SRV records are followed by the additional section's addresses of their
     * targets. */
    struct dns_record *records;
    size_t count, capacity;
};

/* Returns one reference to an empty result, or NULL when out of memory. */
struct dns_result *dns_result_new(enum dns_status result);
/* Copies `record`, unless the limit is reached. Returns false when out of memory. */
bool dns_result_add(struct dns_result *found, const struct dns_record *record);
/* The same for the records of `type` in `from`; 0 copies every record. */
bool dns_result_add_all(struct dns_result *to, const struct dns_result *from,
                        uint16_t type);
/* Both accept NULL. */
struct dns_result *dns_result_ref(struct dns_result *found);
void dns_result_unref(struct dns_result *found);
/* Describes a result for an error message. */
const char *dns_status_text(enum dns_status result);

#endif
