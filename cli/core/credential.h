/* Admin tokens and API keys: what the admins and consumers commands share. gwctl generates
 * a secret and shows it once. Only its hash is sent, so no node and no log ever holds the
 * secret. Functions that return an int return an exit code, after printing any error. */
#ifndef GW_CLI_CORE_CREDENTIAL_H
#define GW_CLI_CORE_CREDENTIAL_H

#include "base/json_write.h"
#include "base/time.h"
#include "cli/core/client.h"

struct credential {
    char text[64]; /* the secret */
    char id[9];
    char sha256[65];
    char expires[TIME_TEXT_SIZE]; /* empty: never */
};

/* Generates a secret. `prefix` identifies its type to people and secret scanners. With
 * `ttl_ms` 0 it does not expire. */
void credential_generate(struct credential *credential, const char *prefix,
                         uint64_t ttl_ms);
void credential_wipe(struct credential *credential);
/* Emits {"id", "sha256", "expires"} as an item of a list. */
void credential_emit(struct json_writer *writer, const struct credential *credential);
/* Reads a duration option, which defaults to `otherwise_ms`. Returns false and sets
 * *ret_exit after printing an error. */
bool credential_duration(const struct invocation *invocation, const char *option,
                         uint64_t otherwise_ms, uint64_t *ret_ms, int *ret_exit);

/* Fetches the object. On EXIT_OK the caller frees the response. */
int credential_get(const struct invocation *invocation, enum kind kind, const char *name,
                   struct admin_reply *ret_response);
/* Creates or replaces an object; `spec` is JSON. With `is_new`, fails if it exists. */
int credential_create(const struct invocation *invocation, enum kind kind, const char *name,
                      struct slice spec, bool is_new);
/* Merges `spec` into the object. Fails if it has changed since `before` was fetched. */
int credential_patch(const struct invocation *invocation, enum kind kind, const char *name,
                     const struct admin_reply *before, struct slice spec);

/* Prints a new secret: alone on stdout, or with its details as JSON or YAML. */
void credential_print(const struct invocation *invocation, const char *name,
                      const char *word, const struct credential *credential);

#endif
