/* A draft of a change: the cluster's resources as documents, and edited copies of some.
 *
 * Commands that change several resources edit the exported documents in place, so fields
 * that they do not know about are kept. Everything lives in the draft's arena. The
 * functions end the process when memory runs out. One thread. */
#ifndef GW_CLI_CONFIG_DRAFT_H
#define GW_CLI_CONFIG_DRAFT_H

#include "cli/core/client.h"

/* Iterates over a list or map that may be NULL. */
#define draft_each(parent, child)                                    \
    for (struct value *child = draft_first(parent); (child) != NULL; \
         (child) = (child)->next)

struct draft {
    struct arena arena;
    struct value *stored[KIND_COUNT]; /* lists of documents; NULL: not loaded */
    struct value *edited;             /* list of documents to apply */
    struct slice revision;            /* of the oldest list that was loaded */
};

void draft_init(struct draft *draft);
void draft_deinit(struct draft *draft);
/* Loads all resources of a kind. Returns an exit code, after printing any error. */
int draft_load(struct draft *draft, const struct invocation *invocation, enum kind kind);
/* Returns the stored document, or NULL. */
struct value *draft_stored(const struct draft *draft, enum kind kind, struct slice name);
/* Returns the document as it is once the draft is applied, or NULL. */
struct value *draft_result(const struct draft *draft, enum kind kind, struct slice name);
/* Returns the spec of the resource's edited copy, which starts as the stored one or
 * empty. */
struct value *draft_edit(struct draft *draft, enum kind kind, struct slice name);
/* Emits a request body that restores the stored state of all edited resources. `actions`
 * is the "objects" list of the response that applied the draft. */
void draft_emit_undo(const struct draft *draft, const struct value *actions,
                     struct json_writer *writer);

/* Readers. All accept NULL. */
struct value *draft_first(const struct value *parent);
struct slice draft_name(const struct value *document);
struct value *draft_spec(const struct value *document);
bool draft_contains(const struct value *list, struct slice text);

/* Returns the entry of a map, added as an empty map or list if it is missing. */
struct value *draft_child(struct draft *draft, struct value *map, const char *key,
                          enum value_type type);
struct value *draft_new(struct draft *draft, enum value_type type);
struct value *draft_copy(struct draft *draft, const struct value *value);
void draft_set_text(struct draft *draft, struct value *map, const char *key,
                    struct slice text);
/* Adds `text` to the list under `key` unless it is there. */
void draft_add_text(struct draft *draft, struct value *map, const char *key,
                    struct slice text);
/* Removes `text` from the list under `key`, and the list if that empties it. Returns
 * whether the text was there. */
bool draft_remove_text(struct value *map, const char *key, struct slice text);
/* Removes a child from a list or map. Accepts a NULL child. */
void draft_remove(struct value *parent, struct value *child);

#endif
