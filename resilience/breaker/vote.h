/* A node's vote on one breaker key: a summary of its own observations, never raw samples.
 * Pure; any thread.
 *
 * A key is "SERVICE@REGION" for a Service as seen from a region,
 * "SERVICE/ADDRESS:PORT@REGION" for one of its endpoints, or "SERVICE:ROUTE@REGION" for the
 * requests that one Route sends to it. A node votes only on its own region's keys. */
#ifndef GW_RESILIENCE_BREAKER_VOTE_H
#define GW_RESILIENCE_BREAKER_VOTE_H

#include "base/buffer.h"
#include "base/cluster/cluster_size.h"
#include "base/unpack.h"

#define VOTES_MAX       CLUSTER_MEMBERS_MAX
#define VERDICT_KEY_MAX 420 /* bytes */

enum vote {
    VOTE_IDLE, /* no request within rules.evidence_ms, or the breaker is open */
    VOTE_WELL, /* requests, and no trip rule is met */
    VOTE_BAD   /* a trip rule is met, or was and every trial since has failed */
};

enum vote_check {
    CHECK_NONE, /* the node checks nothing here */
    CHECK_WELL, /* its last check passed */
    CHECK_FAILS /* it fails now */
};

struct node_vote {
    uint64_t node; /* id */
    enum vote vote;
    enum vote_check check;
    uint64_t at_ms; /* log time, by that node's estimate, of its latest evidence; for a bad
                       vote, the last failed request, trial or check */
    uint32_t requests, failures,
        clients;     /* of the window; in a ramp: since its step began */
    uint32_t decays; /* periods of decay_ms with a success since the breaker closed;
                        UINT32_MAX where decay_ms is 0 */
    /* A bad vote whose last failure was a connection failure. From stored format 7 on. */
    bool is_unreachable;
};

void vote_pack(struct buffer *out, const struct node_vote *vote);
bool vote_unpack(struct unpack_reader *in, struct node_vote *ret_vote);
/* A list of votes by ascending node id. Unpacking fails if a node appears twice. */
void votes_pack(struct buffer *out, const struct node_vote *votes, size_t count);
bool votes_unpack(struct unpack_reader *in, struct node_vote votes[VOTES_MAX],
                  size_t *ret_count);

/* The parts of a key. At most one of `endpoint` and `route` is not empty. */
struct verdict_key {
    struct slice service, endpoint, route, region;
};
static inline bool verdict_key_is_service(const struct verdict_key *parts)
{
    return parts->endpoint.size == 0 && parts->route.size == 0;
}
/* Returns false if the key is invalid. */
bool verdict_key_parse(struct slice key, struct verdict_key *ret_parts);
/* The Service that a key without its region belongs to. */
struct slice verdict_name_service(struct slice name);
/* Whether a key without its region is a route's. */
bool verdict_name_is_route(struct slice name);
/* Into `out`; empty when it does not fit. `endpoint` may be empty. */
struct slice verdict_key_make(struct slice service, struct slice endpoint,
                              struct slice region, char out[VERDICT_KEY_MAX]);

#endif
