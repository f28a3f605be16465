/* Parses and writes the PROXY protocol header, with which a proxy passes on the original
 * client's address (HAProxy's doc/proxy-protocol.txt). Pure functions; any thread.
 *
 * Parsing is strict: extra spaces, leading zeros and host names are rejected. So is a
 * header longer than any sender needs, because the connection holds memory until its header
 * is complete. */
#ifndef GW_HTTP_PROXY_PROTOCOL_HEADER_H
#define GW_HTTP_PROXY_PROTOCOL_HEADER_H

#include "base/slice.h"

/* The longest version 1 header, including its CRLF (§2.1). */
#define PROXY_PROTOCOL_HEADER_V1_MAX 107u
/* The longest version 2 header: 16 fixed bytes, the addresses, and TLVs, which are
 * skipped. */
#define PROXY_PROTOCOL_HEADER_V2_MAX (16u + 2048u)

enum proxy_protocol_header_versions {
    PROXY_PROTOCOL_HEADER_V1 = 1,
    PROXY_PROTOCOL_HEADER_V2 = 2
};

enum proxy_protocol_header_result {
    PROXY_PROTOCOL_HEADER_MORE, /* a valid prefix: more input is needed */
    PROXY_PROTOCOL_HEADER_DONE,
    PROXY_PROTOCOL_HEADER_BAD /* malformed, or not an accepted version */
};

struct proxy_protocol_header {
    size_t size;     /* bytes of input consumed */
    bool has_source; /* false for UNKNOWN or LOCAL: use the socket's addresses */
    bool is_ip6;
    uint8_t source[16], target[16]; /* network order; 4 bytes unless is_ip6 */
    uint16_t source_port, target_port;
};

/* `versions` is the set of accepted versions. *ret_header is written on DONE. */
enum proxy_protocol_header_result
proxy_protocol_header_parse(struct slice input, unsigned versions,
                            struct proxy_protocol_header *ret_header);
/* Writes a header of one version; without has_source, the header for an unknown source.
 * Returns its size. `out` holds PROXY_PROTOCOL_HEADER_V1_MAX + 1 bytes. */
size_t proxy_protocol_header_write(const struct proxy_protocol_header *header,
                                   enum proxy_protocol_header_versions version, char *out);

#endif
