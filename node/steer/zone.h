/* The steering zone: finds the records of a name and builds the response.
 *
 *   ZONE                 A, AAAA: gateways chosen by pick.h; SOA, NS
 *   NODE.ZONE            A, AAAA of that node, healthy or not
 *   _LISTENER._tcp.ZONE  SRV: the nodes with that Listener, and their ports
 *   a nameserver's name  A, AAAA of the nodes that serve DNS, if the name is in ZONE
 *
 * No other name exists (RFC 2308). Queries for other zones are refused: the server does not
 * recurse. Pure apart from the random source; any thread. */
#ifndef GW_NODE_STEER_ZONE_H
#define GW_NODE_STEER_ZONE_H

#include "node/steer/dns_response.h"
#include "node/steer/pick.h"

#define ZONE_REPLY_BYTES 8192 /* the largest response, over TCP */

enum zone_result {
    ZONE_ANSWERED,
    ZONE_NO_DATA,
    ZONE_NO_NAME,
    ZONE_REFUSED,
    ZONE_MALFORMED,
    ZONE_UNSUPPORTED,
    ZONE_FAILED, /* no data yet: try another server */
    ZONE_CUT,    /* truncated: retry over TCP */
    ZONE_IGNORED,
    ZONE_RESULTS
};
extern const char *const zone_result_names[ZONE_RESULTS]; /* for a label */

struct zone_call {
    struct slice message;
    const uint8_t *address; /* the source: 4 or 16 bytes */
    bool is_v6, is_tcp;
    bool is_short; /* send only a truncated response */
};

/* `steer_config` is NULL until one is built. `out` holds ZONE_REPLY_BYTES. Returns the size
 * of the response; 0: send nothing. */
size_t zone_answer(const struct steer_config *steer_config,
                   const struct node_table *node_table, const struct zone_call *call,
                   struct rng *rng, uint8_t *out, enum zone_result *ret_result);

#endif
