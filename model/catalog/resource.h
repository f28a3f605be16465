/* A resource: one configuration object, decoded and validated in isolation.
 *
 * A resource is immutable, so any thread may read it. It has an atomic reference count,
 * and owns everything that it points to. The revisions come from the record's
 * envelope in the store; the times and the author are part of the record's value. */
#ifndef GW_MODEL_CATALOG_RESOURCE_H
#define GW_MODEL_CATALOG_RESOURCE_H

#include "model/kinds/kind_admin.h"
#include "model/kinds/kind_certificate.h"
#include "model/kinds/kind_cluster.h"
#include "model/kinds/kind_consumer.h"
#include "model/kinds/kind_jwks.h"
#include "model/kinds/kind_listener.h"
#include "model/kinds/kind_policy.h"
#include "model/kinds/kind_region.h"
#include "model/kinds/kind_route.h"
#include "model/kinds/kind_service.h"
#include "model/kinds/kind_type.h"
#include "model/kinds/kind_webhook.h"
#include "model/schema/kind.h"
#include "model/schema/schema.h"
#include "model/value/diagnostics.h"
#include "model/value/value.h"

#define GW_API_VERSION      "gw/v1"
#define RESOURCE_NAME_MAX   63
#define RESOURCE_LABELS_MAX 32
#define RESOURCE_KEY_MAX    80 /* "certificate/" and a name, with the NUL */

struct resource {
    enum kind kind;
    struct slice name;
    struct slice key; /* of its stored record: "route/hello" */
    ARRAY(struct pair) labels;
    ARRAY(struct pair) annotations;
    union { /* by kind */
        const void *spec;
#define X(constant, word, name, plural) const struct word##_spec *word; /* NOLINT */
        GW_KINDS(X)
#undef X
    };
    uint64_t create_revision; /* 0: not stored yet */
    uint64_t mod_revision;
    uint64_t created_ms; /* wall time, for display */
    uint64_t updated_ms;
    struct slice updated_by;
    bool is_broken; /* had errors; only validated, never stored or served */
    bool has_holes; /* broken, and some values of its spec are missing */
    /* private */
    unsigned references; /* atomic */
    struct arena *arena; /* owned; NULL until resource_arena() needs it */
};

/* Returns the spec of a Policy, or the inline policy of a Route. Returns NULL for other
 * kinds and for NULL. */
static inline const struct policy_spec *resource_policy(const struct resource *resource)
{
    if (resource != NULL && resource->kind == KIND_ROUTE)
        return resource->route->own_policy;
    return resource != NULL && resource->kind == KIND_POLICY ? resource->policy : NULL;
}

/* Returns the packed spec within a record's value, or an empty slice if it is malformed. */
struct slice resource_packed_spec(struct slice value);

/* Decodes a document of the form {apiVersion, kind, metadata, spec} and reports every
 * problem. Returns NULL on an error; otherwise the caller owns the reference. `item` is
 * as in struct problem, or 0. */
struct resource *resource_decode(const struct value *root, struct slice file, int32_t item,
                                 struct diagnostics *diagnostics);
/* Like resource_decode(), but after errors it returns a broken resource, with the fields
 * that did decode and the name as written. Returns NULL if the kind is unknown or memory
 * runs out. */
struct resource *resource_decode_broken(const struct value *root, struct slice file,
                                        int32_t item, struct diagnostics *diagnostics);
struct resource *resource_ref(const struct resource *resource);
void resource_unref(const struct resource *resource);

/* Returns the arena for additions to a resource that is not shared yet. NULL: out of
 * memory. */
struct arena *resource_arena(struct resource *resource);
/* arena_copy() into that arena. The data is NULL if out of memory. */
struct slice resource_copy_text(struct resource *resource, struct slice text);
/* Copies created_ms and the revisions from `old`, which may be NULL, and records the
 * time and author of the update. Call it before the resource is shared. */
void resource_stamp(struct resource *resource, const struct resource *old, uint64_t now_ms,
                    struct slice by);
/* Whether labels, annotations and spec are the same. */
bool resource_equal(const struct resource *a, const struct resource *b);

/* Convert to and from the value of the stored record. Packing a broken resource fails
 * the buffer. Unpacking checks every length, but not references to other resources. */
void resource_pack(struct buffer *out, const struct resource *resource);
struct resource *resource_unpack(struct slice key, struct slice value,
                                 uint64_t create_revision, uint64_t mod_revision,
                                 struct error *err);

enum resource_view {
    RESOURCE_EXPORT,   /* the fields that were set, for `export` and `diff` */
    RESOURCE_GET,      /* also the metadata that the server adds */
    RESOURCE_EFFECTIVE /* also every default */
};
void resource_emit(struct json_writer *writer, const struct resource *resource,
                   enum resource_view view);
/* Returns the resource as a document tree, for merge patches and `gwctl edit`. Returns
 * NULL if out of memory. */
struct value *resource_value(struct arena *arena, const struct resource *resource);

/* Writes a key such as "route/hello" to `out` (RESOURCE_KEY_MAX bytes). Returns false if
 * it does not fit. */
bool resource_key(enum kind kind, struct slice name, char *out);
/* The reverse of resource_key(). Returns false for the key of any other record. */
bool resource_key_parse(struct slice key, enum kind *ret_kind, struct slice *ret_name);

#endif
