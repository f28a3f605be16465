/* Keeps this node's usage table in step with the other nodes and with the checkpoints.
 *
 * Usage that workers admitted goes to the other nodes of its scope in reports, and durable
 * usage also to the backlog of checkpoints. A report is sent once: one that is lost makes
 * the receiver admit more, never less. No usage is counted twice, because reports are
 * numbered and a checkpoint records up to which number it covers its node's reports.
 *
 * Reports do not depend on wall clocks. Each response carries the peer's clock, which gives
 * the earliest time that a report of that peer can refer to.
 *
 * One thread. It does no I/O, so the simulator runs it too. */
#ifndef GW_NODE_POLICY_LIMITS_USAGE_SYNC_H
#define GW_NODE_POLICY_LIMITS_USAGE_SYNC_H

#include "node/policy/limits/usage_table.h"
#include "resilience/quota/usage_backlog.h"
#include "resilience/quota/usage_page.h"

#define USAGE_REPORT_PREFIX SLICE("Qu")

struct usage_sync;

struct usage_member {
    uint64_t node, region;
    uint32_t share; /* of its region, in millionths, or QUOTA_BY_DEMAND */
};

struct usage_sync_options {
    struct usage_table *table; /* borrowed */
    uint64_t node;
    uint64_t life;     /* random; distinguishes this process from earlier ones */
    uint64_t sequence; /* above all that earlier processes used */
    /* Sends a report. True: usage_sync_answered follows, with or without a response. */
    bool (*send)(void *owner, uint64_t to, struct slice report);
    void *owner;
};

struct usage_counts {
    uint64_t reports; /* sent */
    uint64_t dropped; /* items that a peer was not sent, because it does not keep up */
};

/* NULL: out of memory. */
struct usage_sync *usage_sync_new(const struct usage_sync_options *options);
void usage_sync_free(struct usage_sync *sync);
/* The nodes that serve traffic, this one included; at most USAGE_NODES. */
void usage_sync_members(struct usage_sync *sync, const struct usage_member *members,
                        uint32_t count);
/* The domain: an ID for the set of nodes that count keys of `scope` together with this
 * one. */
uint64_t usage_sync_domain(const struct usage_sync *sync, enum usage_scope scope);

/* Sends what is due. While `is_shared`, an empty report goes to each peer once a second to
 * read its clock. Returns when to call again for deferred usage, or 0 if nothing waits. */
uint64_t usage_sync_turn(struct usage_sync *sync, bool is_shared, struct usage_time time);
/* Handles a peer's report, and writes the response. */
void usage_sync_heard(struct usage_sync *sync, uint64_t from, struct slice report,
                      struct usage_time time, struct buffer *response);
/* The outcome of a report of `size` bytes; `response` is empty if it failed. */
void usage_sync_answered(struct usage_sync *sync, uint64_t from, uint64_t sent_ns,
                         size_t size, struct slice response, uint64_t now_ns);

/* The stored checkpoints cover the reports of `node` up to `sequence`. Call it for all
 * nodes together with usage_sync_absorb of the pages that changed. */
void usage_sync_covered(struct usage_sync *sync, uint64_t node, uint64_t sequence);
void usage_sync_absorb(struct usage_sync *sync, const struct usage_page *page,
                       struct usage_time time);
struct usage_backlog *usage_sync_backlog(struct usage_sync *sync);
/* The checkpoint to send: the oldest that was not acknowledged, else a new one, or NULL. */
const struct usage_batch *usage_sync_checkpoint(struct usage_sync *sync);
/* At a stop: writes all usage that the log may lack. False if nothing is unsaved. */
bool usage_sync_save(struct usage_sync *sync, struct usage_time time, struct buffer *out);
/* At a start, after the stored checkpoints. False: the bytes are malformed. */
bool usage_sync_load(struct usage_sync *sync, struct slice bytes, struct usage_time time);

struct usage_counts usage_sync_counts(const struct usage_sync *sync);

#endif
