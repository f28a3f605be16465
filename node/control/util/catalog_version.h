/* One version of the catalog. A version read from the visible records is immutable,
 * and the control thread and pool jobs share it through an atomic reference count. A
 * tentative version belongs to the proposer alone: it is a visible version plus the
 * leader's writes in flight, and each write changes it in place. */
#ifndef GW_NODE_CONTROL_UTIL_CATALOG_VERSION_H
#define GW_NODE_CONTROL_UTIL_CATALOG_VERSION_H

#include "model/catalog/catalog.h"
#include "store/records.h"

#include <stdatomic.h>

struct catalog_version {
    struct catalog catalog;
    _Atomic uint64_t
        applied; /* the index up to which it is current; rises while nothing changes */
    uint64_t conf_sequence; /* what the next transaction extends */
    bool is_tentative;      /* includes changes that are not visible yet */
    bool is_broken;         /* unusable: memory ran out during a change */
    atomic_uint references;
};

/* Returns an empty version with one reference, or NULL when out of memory. */
struct catalog_version *catalog_version_new(void);
struct catalog_version *catalog_version_ref(struct catalog_version *catalog_version);
/* Accepts NULL. */
void catalog_version_unref(struct catalog_version *catalog_version);

/* Reads the visible catalog, on the thread pool. It shares the resources of `before`
 * (may be NULL) whose modRevision is unchanged, and decodes the others. The version
 * can have an index, with which the leader validates changes; an index of `before` is
 * kept. The error of GW_DAMAGED names the record. */
enum result catalog_version_read(struct env *env, const struct catalog_version *before,
                                 bool has_index,
                                 struct catalog_version **ret_catalog_version,
                                 struct error *err);
/* The same, if little has changed since `before`. Otherwise it returns GW_LIMIT and
 * leaves *err unchanged. Any thread. */
enum result catalog_version_read_few(struct env *env, const struct catalog_version *before,
                                     bool has_index,
                                     struct catalog_version **ret_catalog_version,
                                     struct error *err);
/* Returns a copy for the proposer, not yet marked tentative, or NULL when out of
 * memory. */
struct catalog_version *catalog_version_tentative(const struct catalog_version *visible);

#endif
