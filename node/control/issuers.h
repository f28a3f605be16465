/* The keys of issuers that are fetched, again and again.
 *
 * Every node fetches for itself. What was fetched goes on being used while nothing newer
 * can be had, for as long as the Jwks says; a token with a key that nobody knows makes it
 * be fetched sooner, but no more often than the Jwks says. New keys are news for a compile.
 * On the loop, but for what compiling asks (on the pool), which reads what issuers_lend
 * gave it. */
#ifndef GW_NODE_ISSUERS_H
#define GW_NODE_ISSUERS_H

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
/* The Jwks of this catalog are wanted, no others; NULL: none. */
void issuers_follow(struct issuers *issuers, const struct catalog *catalog);
struct emit;
/* What is known of a Jwks here, for people: an object. */
void issuers_emit(const struct issuers *issuers, const struct resource *resource,
                  struct emit *emit);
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
