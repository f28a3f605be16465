/* Tokens and keys that are made here and shown once: the cluster is told their hash alone,
 * so neither a node nor its log ever has one. What admins and consumers have in common. */
#ifndef GW_CLI_CORE_CREDENTIAL_H
#define GW_CLI_CORE_CREDENTIAL_H

#include "base/json_write.h"
#include "base/time.h"
#include "cli/core/client.h"

struct credential_made {
    char text[64]; /* itself */
    char id[9];
    char sha256[65];
    char expires[TIME_TEXT_SIZE]; /* empty: never */
};

/* `prefix` tells people and scanners what they found. `ttl_ms` 0: it is good for ever. */
void credential_make(struct credential_made *made, const char *prefix, uint64_t ttl_ms);
void credential_wipe(struct credential_made *made);
/* {"id", "sha256", "expires"}, as an item of a list. */
void credential_emit(struct emit *emit, const struct credential_made *made);
/* The duration of an option; `otherwise` where it was not given. False: told already. */
bool credential_duration(const struct invocation *invocation, const char *option,
                         uint64_t otherwise_ms, uint64_t *ret_ms, int *ret_exit);

/* The object as it is. */
int credential_get(const struct invocation *invocation, enum kind kind, const char *name,
                   struct answer *ret_answer);
/* Makes an object; `spec` is JSON. `is_new`: it must not be there yet, else it is replaced.
 */
int credential_create(const struct invocation *invocation, enum kind kind, const char *name,
                      struct slice spec, bool is_new);
/* Merges `spec` into what `before` was the answer of, if nobody changed it meanwhile. */
int credential_patch(const struct invocation *invocation, enum kind kind, const char *name,
                     const struct answer *before, struct slice spec);

/* Prints a new one: alone on stdout, or with what there is to know as JSON or YAML. */
void credential_tell(const struct invocation *invocation, const char *name,
                     const char *word, const struct credential_made *made);

#endif
