/* The network, clocks and faults of the simulated nodes, and the log that they share.
 *
 * Faults happen in the first two thirds of a run. Raft is an oracle: a node can write and
 * read the log while it reaches a majority. */
#ifndef GW_TESTS_SIM_QUOTA_NETWORK_H
#define GW_TESTS_SIM_QUOTA_NETWORK_H

#include "base/rng.h"
#include "resilience/quota/usage_page.h"
#include "tests/sim/quota/fixture.h"

#define NETWORK_NODES   6u
#define NETWORK_STEP_MS 5u
#define NETWORK_PACKETS 32768u

struct packet {
    unsigned from, to;
    uint64_t at_ms;   /* when it arrives */
    uint64_t life;    /* of the node that asked */
    uint64_t sent_ns; /* on that node's clock */
    uint64_t tag;     /* chosen by the sender */
    bool is_answer;
    struct buffer payload; /* owned; empty in a response: the request failed */
};

struct host {
    bool is_up;
    uint64_t life, paused_until_ms, offset_ns;
    int64_t skew_ms;
    int drift; /* in 1/100,000 */
};

struct network {
    struct quota_run *run;
    struct rng rng;
    uint64_t now_ms, faults_end_ms;
    unsigned count;
    uint64_t delay_ms; /* one way, at most, without faults */
    struct host hosts[NETWORK_NODES];
    bool is_cut[NETWORK_NODES][NETWORK_NODES];
    uint64_t heals_ms, slow_ms;
    struct packet packets[NETWORK_PACKETS];
    unsigned packet_count;
    struct usage_page log;
    uint64_t sequences[NETWORK_NODES];
};

enum host_event { HOST_NONE, HOST_KILLED, HOST_STOPPED, HOST_STARTED };

void network_init(struct network *network, struct quota_run *run, uint64_t salt);
void network_deinit(struct network *network);
/* One step of time. The caller carries out the event on node `ret_node`. */
enum host_event network_step(struct network *network, unsigned *ret_node);

struct usage_time network_time(const struct network *network, unsigned node);
bool network_is_awake(const struct network *network, unsigned node);
bool network_has_quorum(const struct network *network, unsigned node);

/* Sends a request. One response comes back, which is empty if either was lost. */
void network_ask(struct network *network, unsigned from, unsigned to, struct slice payload,
                 uint64_t tag);
void network_answer(struct network *network, const struct packet *request,
                    struct slice payload);
/* The next packet that has arrived at a node that runs. The caller frees its payload. */
bool network_receive(struct network *network, struct packet *ret_packet);

/* Applies a checkpoint of `node`, once. False: no acknowledgement came. */
bool network_commit(struct network *network, unsigned node, uint64_t sequence,
                    const struct usage_item *items, uint32_t count);
/* Records a violation. Returns false. */
bool network_fail(struct network *network, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
