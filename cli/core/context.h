/* Contexts: named clusters with endpoints and credentials, in
 * $XDG_CONFIG_HOME/gwctl/, a file per context as D/admin.yaml has it, mode 0600,
 * and `current` with the name of the default. */
#ifndef GW_CLI_CORE_CONTEXT_H
#define GW_CLI_CORE_CONTEXT_H

#include "base/arena.h"
#include "base/buffer.h"
#include "base/error.h"

struct context {
    struct slice name, cluster_id, cluster_name;
    struct slice endpoints;            /* with commas */
    struct slice ca, certificate, key; /* PEM; the last two may be empty … */
    struct slice token;                /* … where there is one */
    struct slice admin; /* the token's Admin; empty in files of older versions */
};

/* `name` NULL: the current one. GW_NOT_FOUND. Everything lives in `arena`. */
enum result context_load(const char *name, struct arena *arena, struct context *ret_context,
                         struct error *err);

/* Writes the context's file anew with these, PEM; the rest stays. */
enum result context_renew(const struct context *context, struct slice ca,
                          struct slice certificate, struct slice key, struct error *err);

/* Appends a file for `context import`: the cluster of this context, and an Admin's token.
 */
enum result context_format_token(const struct context *context, const char *admin,
                                 struct slice token, struct buffer *out, struct error *err);

/* GW_MALFORMED. If the text is YAML, the fields that it has are filled even then. */
enum result context_parse(struct slice text, const char *path, struct arena *arena,
                          struct context *ret_context, struct error *err);
/* GW_MALFORMED if an endpoint can never work. */
enum result context_check_endpoints(const struct context *context, struct error *err);
/* The Admin that the credentials belong to. Empty if the file does not tell. */
struct slice context_admin(const struct context *context, struct arena *arena);

#endif
