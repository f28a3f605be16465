/* Fetches and refreshes the key set of each Jwks.
 *
 * Every node fetches for itself. While fetches fail, the last keys are used for `staleFor`,
 * also after a restart. A token with an unknown key causes an early fetch, at most once per
 * `refetchEvery`. New keys cause a compile. The control loop's thread only, except for the
 * compile on the pool, which reads what jwks_fetch_lend returned. */
#ifndef GW_NODE_CONTROL_DISCOVERY_JWKS_FETCH_H
#define GW_NODE_CONTROL_DISCOVERY_JWKS_FETCH_H

#include "base/buffer.h"
#include "node/runtime_config/runtime_config.h"

#include <uv.h>

/* How long a configuration with a new Jwks waits for its first keys. */
#define JWKS_FETCH_HOLD_MS 1000

struct jwks_fetch;

/* Called when the keys have changed since the last compile. */
typedef void (*jwks_fetch_fn)(void *owner);
/* Reads the current content of the Jwks's `ca`. On failure, fills `err` and returns
 * false. */
typedef bool (*jwks_fetch_authority_fn)(void *owner, struct slice name, struct buffer *out,
                                        struct error *err);

/* NULL: out of memory. */
struct jwks_fetch *jwks_fetch_open(uv_loop_t *loop, jwks_fetch_fn changed,
                                   jwks_fetch_authority_fn authority, void *owner);
/* Keeps fetched keys in this directory, and uses those that are there. Call it before the
 * first jwks_fetch_follow. */
void jwks_fetch_open_cache(struct jwks_fetch *jwks_fetch, const char *data_dir);
/* Tracks exactly the Jwks resources of this catalog. NULL: none. */
void jwks_fetch_follow(struct jwks_fetch *jwks_fetch, const struct catalog *catalog);
struct json_writer;
/* Emits this node's state of a Jwks as an object. */
void jwks_fetch_emit(const struct jwks_fetch *jwks_fetch, const struct resource *resource,
                     struct json_writer *writer);
/* The same keys without the name, into an object that is open. */
void jwks_fetch_emit_state(const struct jwks_fetch *jwks_fetch,
                           const struct resource *resource, struct json_writer *writer);
/* Why a runtime config has no keys for this Jwks. NULL during the first seconds of
 * fetching, and if keys have arrived since. Borrowed until the loop runs again. */
const char *jwks_fetch_why_no_keys(const struct jwks_fetch *jwks_fetch, struct slice name);
/* Fetches its keys now. False: the keys of this Jwks are not fetched from a URL. */
bool jwks_fetch_refresh(struct jwks_fetch *jwks_fetch, struct slice name);
/* Whether every first fetch has finished or timed out. */
bool jwks_fetch_are_settled(const struct jwks_fetch *jwks_fetch);
uint64_t jwks_fetch_version(const struct jwks_fetch *jwks_fetch);
/* Returns the keys for the next compile. They are valid until the compile after that. */
const struct compile_keys *jwks_fetch_lend(struct jwks_fetch *jwks_fetch);
/* Stops fetching. The loop must run once more. Accepts NULL. */
void jwks_fetch_close(struct jwks_fetch *jwks_fetch);
/* Call it when no runtime config is left. Accepts NULL. */
void jwks_fetch_free(struct jwks_fetch *jwks_fetch);

#endif
