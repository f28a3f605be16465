/* Seals the secrets in a change before the change is compared and validated. A secret
 * that a client sent in clear text or sealed to the cluster is sealed with the cluster
 * key, bound to its field. Sealing is randomized, so a secret with unchanged content
 * keeps its stored text, and a repeated apply changes nothing.
 *
 * Any thread. Only the leader processes changes. */
#ifndef GW_NODE_CONTROL_UTIL_SECRETS_H
#define GW_NODE_CONTROL_UTIL_SECRETS_H

#include "model/catalog/change.h"
#include "model/schema/schema.h"
#include "pki/secret.h"

/* The source of a change. */
struct secret_author {
    struct slice operator_name; /* empty: an admin, or the cluster itself */
    bool is_rotation;           /* what only the other key opens is sealed again */
    bool stores_owners;         /* the stored format is 7 or later */
    /* Stored texts whose content the operator supplied in this change.
     * secrets_seal_change() fills it; the keys borrow from the change. */
    struct table supplied;
};

/* Reports each problem at the object that has it. */
void secrets_seal_change(const struct secret_keys *keys, struct change *change,
                         const struct catalog *before, struct secret_author *author,
                         struct diagnostics *diagnostics);
/* After secrets_seal_change(): whether the secret is the operator's own. */
bool secrets_is_owned(const struct secret_author *author, const struct blob *blob);
/* Whether `old`, which may be NULL, has the same blob at `path`. */
bool secrets_is_unchanged(const struct resource *old, const char *path,
                          const struct blob *blob);
/* schema_blobs() for a resource. `visit` must not change a resource that is shared. */
void secrets_each(const struct resource *resource, blob_fn visit, void *context);
/* Whether anything in the catalog is sealed by the other key. */
bool secrets_are_old(const struct secret_keys *keys, const struct catalog *catalog);
bool secrets_of_are_old(const struct secret_keys *keys, const struct resource *resource);
/* Returns a {nodeFile} of a secret that nodes send out, if `old` (may be NULL) does
 * not have it in the same field. Empty if there is none. */
struct slice secrets_newly_sent_file(const struct resource *old,
                                     const struct resource *resource);
/* Appends the content of the field at `path`, in whatever form it is stored. A file
 * must fit the limit of `out`, and is recorded in `marks` (file_stamp.h) unless that
 * is NULL. */
enum result secrets_read(const struct secret_keys *keys, const struct resource *resource,
                         const char *path, const struct blob *blob, struct buffer *marks,
                         struct buffer *out, struct error *err);
/* Returns the secret's location, such as "certificate/shop/spec.key". */
struct slice secret_location(const struct resource *resource, const char *path,
                             char out[256]);

#endif
