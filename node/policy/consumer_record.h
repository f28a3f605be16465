/* One compiled Consumer with its credentials, as the index (consumers.h) stores it. It is
 * immutable and reference-counted. Any thread. */
#ifndef GW_NODE_POLICY_CONSUMER_RECORD_H
#define GW_NODE_POLICY_CONSUMER_RECORD_H

#include "base/cow/cow_item.h"
#include "model/formats/time_zone.h"
#include "node/policy/consumers.h"

struct consumer_record {
    struct cow_item item;            /* by name */
    const struct resource *resource; /* a reference; the texts are borrowed from it */
    struct consumer consumer;
    struct arena arena; /* for the limits and the list of groups */
    size_t credential_count;
    struct credential credentials[]; /* followed by the hashes of the API keys */
};

/* `zone` is that of the Consumer's quota, and must outlive each use of the record. Release
 * the record with cow_item_unref(). NULL: out of memory. */
struct consumer_record *consumer_record_new(const struct resource *resource,
                                            const struct time_zone *zone,
                                            uint64_t no_quorum_ms);
/* Returns the password hash of a Consumer that has `basic`. */
struct slice consumer_record_password_hash(const struct resource *resource);

#endif
