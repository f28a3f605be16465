/* Non-cryptographic hashes of bytes. Use OpenSSL for secrets. Any thread. */
#ifndef GW_BASE_HASH_H
#define GW_BASE_HASH_H

#include "base/slice.h"

/* XXH3, 64 bits, the same on every node: checksums, digests, rendezvous. */
uint64_t hash_stable(struct slice s);
uint64_t hash_stable_seeded(struct slice s, uint64_t seed);
/* Incremental hash_stable(). Creating a stream returns NULL when out of memory. The hash
 * can be read at any time. */
struct hash_stream;
struct hash_stream *hash_stream_new(void);
void hash_stream_free(struct hash_stream *stream);
void hash_stream_add(struct hash_stream *stream, struct slice s);
uint64_t hash_stream_sum(const struct hash_stream *stream);
/* SipHash-1-3 with a random per-process key, for tables with untrusted keys. Never store or
 * send the result. hash_key_set() fixes the key for tests and the simulator; call it before
 * the first thread starts. */
uint64_t hash_keyed(struct slice s);
void hash_key_set(uint64_t low, uint64_t high);

#endif
