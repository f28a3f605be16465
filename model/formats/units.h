/* Parses and prints shares, statuses and addresses: "20%", "5xx", "10.0.0.0/8",
 * "host:8080". Pure functions, any thread.
 *
 * Parsers accept the whole slice or return false and write nothing. Printers
 * write the canonical form, NUL-terminated, into UNIT_TEXT_SIZE bytes. */
#ifndef GW_MODEL_FORMATS_UNITS_H
#define GW_MODEL_FORMATS_UNITS_H

#include "model/formats/quantity.h"

/* Hundredths of a percent; two decimals at most, 100000 % at most. */
bool share_parse(struct slice text, uint32_t *ret_share);
void share_print(uint32_t share, char *out);
/* 100 to 599, or a class as its digit: "5xx" is 5. */
bool status_parse(struct slice text, uint16_t *ret_status);
void status_print(uint16_t status, char *out);
bool status_matches(uint16_t pattern, unsigned status);
/* An address alone is a prefix of all its bits. Bits outside the prefix are cleared. */
bool cidr_parse(struct slice text, struct cidr *ret_cidr);
/* Parses one prefix per line into `out`, or only counts them if `out` is NULL. '#'
 * starts a comment. Returns the number of the first invalid line, or 0 if all are valid. */
size_t cidr_lines(struct slice text, struct cidr *out, size_t *ret_count);
void cidr_print(const struct cidr *cidr, char *out);
/* `address`: 4 or 16 bytes in network order. ::ffff:a.b.c.d counts as a.b.c.d. */
bool cidr_contains(const struct cidr *cidr, const uint8_t *address, bool is_v6);
bool port_parse(struct slice text, uint16_t *ret_port);
/* "name:80", "10.0.0.1:80", "[::1]:80"; an empty host only if `may_be_empty`
 * (":8443", a bind). The host comes without brackets and borrows `text`. */
bool host_port_parse(struct slice text, bool may_be_empty, struct slice *ret_host,
                     uint16_t *ret_port);
/* Writes the address at which other hosts reach `listen`: the same address, but with the
 * host of `advertise` in place of a wildcard. Text that cannot be parsed is copied. */
void host_port_outside(struct slice listen, struct slice advertise, char *out, size_t size);
/* Accepts a DNS name or an IP address, and with `wildcard` also "*.suffix". */
bool host_is_valid(struct slice text, bool wildcard);
bool url_is_valid(struct slice text);          /* http or https, a host */
bool token_is_valid(struct slice text);        /* RFC 9110 token: header names, methods */
bool header_value_is_valid(struct slice text); /* no control characters but tab */
/* https, or http to this machine (W3C Secure Contexts §3.1). */
bool url_is_trustworthy(struct slice text);
/* Whether the configuration may change this header. Framing and hop-by-hop headers (RFC
 * 9110 §7.6.1) are excluded, because changing them would allow request smuggling. */
bool header_is_free(struct slice lower_case_name);
/* Accept visible ASCII without '#', as in a request target; variables are allowed. The
 * second also rejects '?'. */
bool target_is_valid(struct slice text);
bool target_path_is_valid(struct slice text);
bool name_is_valid(struct slice text); /* RFC 1123 label, 63 at most */

/* The failures that a retry or breaker counts, parsed from texts such as
 * "connect-failure", "503" and "5xx". */
struct conditions {
    bool connect_failure, reset, timeout, grpc_unavailable;
    uint64_t statuses[10]; /* bit per status 0 to 639 */
};
bool conditions_add(struct conditions *conditions, struct slice text);
bool conditions_has_status(const struct conditions *conditions, unsigned status);

#endif
