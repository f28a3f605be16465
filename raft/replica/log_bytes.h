/* Prefix sums of log entry sizes, which give the bytes between two indexes.
 *
 * libraft counts entries and keeps all of them in memory, but our entries differ in size by
 * a factor of 100,000. The replica uses these sums (8 bytes per entry) to bound by bytes
 * what libraft bounds by count: the compaction threshold, the trailing entries and the
 * entries in flight to a follower. The replica owns the struct and uses it on its
 * thread. */
#ifndef GW_RAFT_REPLICA_LOG_BYTES_H
#define GW_RAFT_REPLICA_LOG_BYTES_H

#include <stddef.h>
#include <stdint.h>

/* What an entry costs besides its bytes: libraft's structs, the store's key. */
#define LOG_ENTRY_COST 64

struct log_bytes {      /* zero-initialised: an empty log that begins at 0 */
    uint64_t *sums;     /* ring, by index: bytes up to and including that entry */
    size_t capacity;    /* a power of two, or 0 */
    uint64_t first;     /* the lowest index that is known */
    uint64_t next;      /* of the next entry */
    uint64_t sum_first; /* bytes before `first` */
};

void log_bytes_deinit(struct log_bytes *log);
/* Empties the log; the next entry has index `next`. */
void log_bytes_restart(struct log_bytes *log, uint64_t next);
void log_bytes_append(struct log_bytes *log, size_t size);
/* Drops the entries from `index` on. */
void log_bytes_truncate(struct log_bytes *log, uint64_t index);
/* Drops the entries up to and including `index`. */
void log_bytes_trim(struct log_bytes *log, uint64_t index);
/* Bytes of the known entries in (low, high]. */
uint64_t log_bytes_between(const struct log_bytes *log, uint64_t low, uint64_t high);
/* Returns how many entries, counting back from `index`, fit in `bytes`; at most `most`. */
unsigned log_bytes_fit(const struct log_bytes *log, uint64_t index, uint64_t bytes,
                       unsigned most);

#endif
