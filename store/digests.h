/* The digests of recent states, by log index. Another node's digest arrives late, and is
 * compared with this node's digest at the same index. The store thread writes; any thread
 * reads. */
#ifndef GW_STORE_DIGESTS_H
#define GW_STORE_DIGESTS_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DIGESTS_KEPT 1024

struct digests {
    pthread_mutex_t lock;
    struct {
        uint64_t index, digest;
    } ring[DIGESTS_KEPT]; /* by ascending index, starting at `first` */
    size_t first, count;
};

void digests_init(struct digests *digests);
void digests_deinit(struct digests *digests);
/* Records the digest at `index`, which must be above all earlier ones. */
void digests_add(struct digests *digests, uint64_t index, uint64_t digest);
/* Discards the earlier digests after the state was replaced. */
void digests_reset(struct digests *digests, uint64_t index, uint64_t digest);
/* Returns false if `index` is not reached yet, is too old, or did not change the state. */
bool digests_at(struct digests *digests, uint64_t index, uint64_t *ret_digest);

#endif
