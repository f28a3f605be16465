/* Contexts: named clusters with endpoints and credentials. Each is a file in
 * $XDG_CONFIG_HOME/gwctl/, in the format of a node's admin.yaml and with mode 0600. The
 * file `current` names the default context. */
#ifndef GW_CLI_CORE_CONTEXT_H
#define GW_CLI_CORE_CONTEXT_H

#include "base/arena.h"
#include "base/buffer.h"
#include "base/error.h"

struct context {
    struct slice name, cluster_id, cluster_name;
    struct slice endpoints;            /* comma-separated */
    struct slice ca, certificate, key; /* PEM; only `ca` is needed with a token */
    struct slice token;                /* empty if there is none */
    struct slice admin; /* the token's Admin; empty in files of older versions */
};

/* Loads a context into `arena`: the current one if `name` is NULL. GW_NOT_FOUND if
 * missing. */
enum result context_load(const char *name, struct arena *arena, struct context *ret_context,
                         struct error *err);

/* Rewrites the context's file with this CA, certificate and key, all in PEM. */
enum result context_renew(const struct context *context, struct slice ca,
                          struct slice certificate, struct slice key, struct error *err);

/* Appends a file for `context import`: the cluster of this context, and an Admin's
 * token. */
enum result context_format_token(const struct context *context, const char *admin,
                                 struct slice token, struct buffer *out, struct error *err);

/* Fails with GW_MALFORMED. If the text is YAML, the fields that it has are filled even
 * then. */
enum result context_parse(struct slice text, const char *path, struct arena *arena,
                          struct context *ret_context, struct error *err);
/* GW_MALFORMED if an endpoint can never work. */
enum result context_check_endpoints(const struct context *context, struct error *err);
/* Returns the Admin that the credentials belong to. Empty if the file does not name it. */
struct slice context_admin(const struct context *context, struct arena *arena);

#endif
