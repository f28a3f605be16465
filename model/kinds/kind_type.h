/* The descriptor of a resource kind. Each kind defines one with KIND_TYPE(), and GW_KINDS
 * in model/schema/kind.h lists them. Descriptors are constant, so any thread may read them.
 */
#ifndef GW_MODEL_KINDS_KIND_TYPE_H
#define GW_MODEL_KINDS_KIND_TYPE_H

#include "model/schema/schema.h"

struct kind_type {
    const struct schema *schema; /* of the spec */
    /* The stored format that introduced the kind. An older node stops at a record of an
     * unknown kind, so writes are rejected until the cluster has this format. */
    uint64_t format;
    /* Whether a spec can contain secrets, which are encrypted before they are stored. */
    bool has_secrets;
    /* Optional: the stored format that a particular spec needs. For a new field, set
     * `format` in its schema row instead. */
    uint64_t (*spec_format)(const void *spec);
    /* Optional: appends the summary column of `gwctl get`. `spec` may be NULL, and so may
     * any of its fields. The default lists the names of the fields that are set. */
    void (*summarize)(const struct value *spec, struct buffer *out);
};

enum kind_secrets { KIND_WITHOUT_SECRETS, KIND_WITH_SECRETS };

/* Defines the descriptor WORD_kind for the table WORD_schema. The stored format and the
 * secrets argument are mandatory, because no default is safe. The optional members follow
 * as designated initializers; write `.summarize = NULL` if there are none. */
#define KIND_TYPE(word, stored_format, secrets, ...)                                     \
    _Static_assert((stored_format) >= 1, "stored formats start at 1");                   \
    const struct kind_type word##_kind = {.schema = &word##_schema,                      \
                                          .format = (stored_format),                     \
                                          .has_secrets = (secrets) == KIND_WITH_SECRETS, \
                                          __VA_ARGS__}

#define X(constant, word, name, plural) extern const struct kind_type word##_kind;
GW_KINDS(X)
#undef X

/* Returns NULL for KIND_NONE. */
const struct schema *kind_schema(enum kind kind);
bool kind_has_secrets(enum kind kind);
/* The lowest stored format in which a resource with this spec may be written. Fields with
 * their own `format` are not included; see schema_newer_fields(). */
uint64_t kind_format_needed(enum kind kind, const void *spec);
/* Appends the summary column of `gwctl get` to `out`, which must be empty. */
void kind_summarize(enum kind kind, const struct value *spec, struct buffer *out);
/* For `summarize`: appends the items of `list`, which may be NULL. `separator` precedes an
 * item if `out` is not empty. */
void kind_summarize_list(const struct value *list, const char *separator,
                         struct buffer *out);

#endif
