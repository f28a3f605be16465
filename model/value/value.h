/* A parsed YAML or JSON document: a tree of lists, maps and scalars with their
 * positions.
 *
 * Scalars are untyped, because types come from the schema. A scalar is its text and
 * whether it was quoted. Nodes and texts live in the arena given to the reader. One
 * thread owns a tree. */
#ifndef GW_MODEL_VALUE_VALUE_H
#define GW_MODEL_VALUE_VALUE_H

#include "base/arena.h"
#include "base/error.h"
#include "base/json_write.h"

#define VALUE_DEPTH_MAX      64
#define VALUE_ALIAS_NODE_MAX 10000
#define VALUE_DOCUMENT_MAX   (16u << 20)

struct diagnostics;

enum value_type { VALUE_NULL, VALUE_SCALAR, VALUE_LIST, VALUE_MAP };

struct value {
    enum value_type type;
    bool quoted;            /* scalar: a quoted or block scalar, or a JSON string */
    bool is_number;         /* scalar that came as a JSON number or boolean */
    bool is_empty_variable; /* scalar that environment variables left empty */
    uint32_t line, column;  /* from 1; 0: unknown (JSON) */
    uint32_t key_line, key_column;
    struct slice key;           /* when an entry of a map */
    struct slice text;          /* scalar */
    struct value *first, *last; /* children of a list or map, in order */
    struct value *next;         /* sibling */
    size_t count;               /* of children */
};

/* Parses YAML or JSON text, and returns a list of the roots of its non-empty documents.
 * Returns NULL on an error, which is added to `diagnostics` with `file`, line and
 * column. */
struct value *yaml_read(struct arena *arena, struct slice file, struct slice text,
                        struct diagnostics *diagnostics);

/* Parses one JSON value. Duplicate keys and excessive depth or size are errors. Returns
 * NULL on an error. */
struct value *json_read(struct arena *arena, struct slice text, struct error *err);

/* The entry of a map, or NULL (also when `map` is NULL or no map). */
struct value *value_get(const struct value *map, const char *key);
/* Text of a scalar entry, or the empty slice. */
struct slice value_text(const struct value *map, const char *key);
/* Follows a path such as "spec.endpoints[2].region" as far as it exists, and returns the
 * last node reached. */
const struct value *value_at(const struct value *root, struct slice path);
/* Writes the tree as JSON. Scalars become strings, except unquoted numbers and booleans. */
void value_emit(struct json_writer *writer, const struct value *value);
/* Returns `target` with the merge patch `patch` applied (RFC 7396), allocated in
 * `arena`. Neither input is modified. Returns NULL if out of memory. */
struct value *value_merge(struct arena *arena, const struct value *target,
                          const struct value *patch);

/* Build trees in code. The constructors return NULL if out of memory. */
struct value *value_new(struct arena *arena, enum value_type type);
struct value *value_scalar(struct arena *arena, struct slice text, bool quoted);
void value_append(struct value *parent, struct value *child);
void value_set(struct value *map, struct slice key, struct value *child); /* replaces */

#endif
