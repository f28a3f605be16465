/* Checkpoints of rate limit and quota usage in the state machine.
 *
 *   "_usage/NNN"  a page (resilience/quota/usage_page.h), by its number in hex
 *   "_usages"     struct usage_mark
 *
 * An entry holds usage that one node admitted, and a number by which it is applied once. It
 * does not advance the revision. Each entry also removes what has expired from a few pages,
 * so expiry needs no entries of its own. Written from stored format 7 on. */
#ifndef GW_RAFT_FSM_USAGE_H
#define GW_RAFT_FSM_USAGE_H

#include "raft/fsm/command.h"
#include "resilience/quota/usage_page.h"

#define USAGE_PREFIX  SLICE("_usage/")
#define USAGE_KEY     SLICE("_usages")
#define USAGE_FORMAT  7
#define USAGE_WRITERS (2 * USAGE_NODES)

struct usage_mark {
    uint64_t changed; /* index of the last checkpoint; 0: none */
    uint64_t wall_ms; /* the leader's time of that checkpoint */
    uint64_t dropped; /* rows that did not fit their page */
    uint32_t swept;   /* the page that is checked for expiry next */
    uint32_t writer_count;
    struct usage_writer {
        uint64_t node, sequence;
    } writers[USAGE_WRITERS]; /* the most recent first */
};

/* Returns a zeroed mark if no mark is stored. */
enum result usage_mark_get(struct txn *txn, struct usage_mark *ret_mark);
/* Returns an empty page if that page is not stored. */
enum result usage_page_get(struct txn *txn, uint32_t number, struct usage_page *ret_page);

/* The body of an entry. `nodes`: how many serve traffic. */
void usage_body_pack(struct buffer *out, uint64_t node, uint64_t sequence, uint32_t nodes,
                     const struct usage_item *items, uint32_t count, uint64_t now_ns);
/* The node whose usage a body holds. 0: it is malformed. */
uint64_t usage_body_node(struct slice body);
bool usage_encode(struct buffer *out, const struct command_header *header,
                  struct slice body);
/* COMMAND_USAGE of the state machine's table. */
enum result usage_apply(struct command_context *call);

#endif
