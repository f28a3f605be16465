/* The zone: which records a name has, and the message that says so.
 *
 *   ZONE                  A, AAAA: gateways, as pick.h says; SOA, NS
 *   NODE.ZONE             A, AAAA of that node, well or not
 *   _LISTENER._tcp.ZONE   SRV: nodes that listen there, with their ports
 *   a nameserver's name   A, AAAA of the nodes that answer questions, where it is in ZONE
 *
 * Everything else does not exist (RFC 2308), and other zones are refused: this server
 * looks nothing up for anybody. Pure but for chance; any thread. */
#ifndef GW_NODE_STEER_ZONE_H
#define GW_NODE_STEER_ZONE_H

#include "node/steer/dns_response.h"
#include "node/steer/pick.h"

#define ZONE_REPLY_BYTES 8192 /* the longest there is, by TCP */

enum zone_result {
    ZONE_ANSWERED,
    ZONE_NO_DATA,
    ZONE_NO_NAME,
    ZONE_REFUSED,
    ZONE_MALFORMED,
    ZONE_UNSUPPORTED,
    ZONE_FAILED, /* nothing is known yet: another server may know */
    ZONE_CUT,    /* more than fits: ask by TCP */
    ZONE_IGNORED,
    ZONE_RESULTS
};
extern const char *const zone_result_names[ZONE_RESULTS]; /* for a label */

struct zone_call {
    struct slice message;
    const uint8_t *address; /* whose it is: 4 or 16 bytes */
    bool is_v6, is_tcp;
    bool is_short; /* say no more than that there is more by TCP */
};

/* `atlas` NULL: not made yet. `out` has ZONE_REPLY_BYTES. Returns the reply's size; 0: say
 * nothing. */
size_t zone_answer(const struct steer_config *steer_config, const struct chart *chart,
                   const struct zone_call *call, struct rng *rng, uint8_t *out,
                   enum zone_result *ret_result);

#endif
