/* DNS names in wire format (RFC 1035 §3.1): length-prefixed labels, ending with the root.
 * They are always in lower case, so they can be compared bytewise. Plain values; any
 * thread. */
#ifndef GW_NODE_STEER_DOMAIN_H
#define GW_NODE_STEER_DOMAIN_H

#include "base/slice.h"

#define DOMAIN_BYTES 255
#define LABEL_BYTES  63

struct domain {
    uint8_t size; /* 0: none; the root alone is 1 */
    uint8_t bytes[DOMAIN_BYTES];
};

/* Parses a name such as "gw.example.com", with an optional final dot. False: it is invalid
 * or too long. */
bool domain_parse(struct slice text, struct domain *ret_domain);
/* Prepends `label`. False: the result would be too long, and the domain is unchanged. */
bool domain_prepend(struct domain *domain, struct slice label);
bool domain_equal(const struct domain *a, const struct domain *b);
/* The offset of the label at which `suffix` begins; 0: they are equal; SIZE_MAX: the domain
 * is not under `suffix`. */
size_t domain_find(const struct domain *domain, const struct domain *suffix);
/* Splits off the first label. Returns false for the root. */
bool domain_split(const struct domain *domain, struct slice *ret_label,
                  struct domain *ret_rest);

#endif
