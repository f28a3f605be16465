/* Fetches and refreshes the key set of each Jwks.
 *
 * Every node fetches for itself. While fetches fail, the last keys are used for `staleFor`,
 * also after a restart. A token with an unknown key causes an early fetch, at most once per
 * `refetchEvery`. New keys cause a compile. The control loop's thread only, except for the
 * compile on the pool, which reads what issuers_lend returned. */
#ifndef GW_NODE_CONTROL_DISCOVERY_ISSUERS_H
#define GW_NODE_CONTROL_DISCOVERY_ISSUERS_H

#include "base/buffer.h"
#include "node/snapshot/snapshot.h"

#include <uv.h>

/* So long a configuration with a new Jwks waits for its first keys. */
#define ISSUERS_HOLD_MS 1000

struct issuers;

/* There are other keys than at the last compile. */
typedef void (*issuers_fn)(void *owner);
/* What `ca` of that Jwks holds by now. False: `err` says why not. */
typedef bool (*issuers_authority_fn)(void *owner, struct slice name, struct buffer *out,
                                     struct error *err);

/* NULL: out of memory. */
struct issuers *issuers_open(uv_loop_t *loop, issuers_fn changed,
                             issuers_authority_fn authority, void *owner);
/* Keeps fetched keys in this directory, and uses those that are there. Call it before the
 * first issuers_follow. */
void issuers_open_cache(struct issuers *issuers, const char *data_dir);
/* The Jwks of this catalog are wanted, no others; NULL: none. */
void issuers_follow(struct issuers *issuers, const struct catalog *catalog);
struct emit;
/* What is known of a Jwks here, for people: an object. */
void issuers_emit(const struct issuers *issuers, const struct resource *resource,
                  struct emit *emit);
/* The same keys without the name, into an object that is open. */
void issuers_emit_state(const struct issuers *issuers, const struct resource *resource,
                        struct emit *emit);
/* Why a snapshot has no keys for this Jwks. NULL during the first seconds of fetching, and
 * if keys have arrived since. Borrowed until the loop runs again. */
const char *issuers_why_no_keys(const struct issuers *issuers, struct slice name);
/* Fetches its keys now. False: they are none that are fetched. */
bool issuers_refresh(struct issuers *issuers, struct slice name);
/* Every one has been asked, or has had its time. */
bool issuers_are_settled(const struct issuers *issuers);
uint64_t issuers_version(const struct issuers *issuers);
/* For the next compile, until the one after it. */
const struct compile_keys *issuers_lend(struct issuers *issuers);
/* Nothing is fetched any more; the loop must turn once more. NULL is fine. */
void issuers_close(struct issuers *issuers);
/* Once no snapshot is left. NULL is fine. */
void issuers_free(struct issuers *issuers);

#endif
