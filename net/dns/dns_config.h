/* The parts of /etc/resolv.conf and /etc/hosts that decide which names are queried.
 *
 * c-ares reads the name servers itself, but does not report the search list in every
 * version. Pure functions of the files' text; any thread. */
#ifndef GW_NET_DNS_DNS_CONFIG_H
#define GW_NET_DNS_DNS_CONFIG_H

#include "net/dns/dns_answer.h"

#define DNS_SEARCH_SIZE 2048 /* bytes of a search list; Kubernetes has the same limit */

struct dns_config {
    char search[DNS_SEARCH_SIZE]; /* domains, separated by blanks */
    unsigned ndots;
};

/* Reads resolv.conf(5). `local_domain` and `options` are the variables LOCALDOMAIN and
 * RES_OPTIONS, or NULL. Without a search list, the domain of `host_name` is used. */
void dns_config_parse(struct dns_config *config, struct slice text, const char *host_name,
                      const char *local_domain, const char *options);
/* Writes the `index`th name to query for `name`, without a trailing dot, in the order of
 * getaddrinfo(3). Returns false after the last. */
bool dns_config_candidate(const struct dns_config *config, const char *name, unsigned index,
                          char out[DNS_NAME_SIZE]);
/* Finds the next address of `name` in the text of hosts(5) and advances `text` past it. */
bool dns_config_next_host(struct slice *text, struct slice name,
                          struct dns_record *ret_record);
/* Converts an IP address to an A or AAAA record. */
bool dns_config_parse_ip(struct slice text, struct dns_record *ret_record);
/* Returns `name` without its trailing dot, if it has one. */
struct slice dns_config_strip_root(struct slice name);

#endif
