/* The resource files given to gwctl: their texts and parsed objects. They are kept so
 * that every problem, including one that the server reports, can be shown with its file,
 * line and column. Owns copies of the texts and all trees. One thread. */
#ifndef GW_MODEL_SOURCE_SOURCE_H
#define GW_MODEL_SOURCE_SOURCE_H

#include "model/catalog/change.h"
#include "model/value/environment.h"

struct source_object {
    struct slice file;
    struct value *root;
    enum kind kind;    /* KIND_NONE: not known */
    struct slice name; /* empty: not known */
};

struct source_file {
    struct slice name, text;
};

struct source {
    struct arena arena;
    struct source_file *files;
    size_t file_count, file_capacity;
    struct source_object *objects; /* their index is the `objects[N]` of a change */
    size_t object_count, object_capacity;
};

void source_init(struct source *source);
void source_deinit(struct source *source);
/* Copies and parses the text of one file, and reports any problems. */
bool source_add(struct source *source, struct slice file, struct slice text,
                struct diagnostics *diagnostics);
/* Replaces ${GW_NAME} in all objects. */
bool source_substitute(struct source *source, const struct environment *environment,
                       struct diagnostics *diagnostics);

/* source_load_content() replaces {file: P} and {env: N} in content fields with {inline:
 * ...}. `read` returns the bytes of a path relative to `file`, in `arena`, or false and
 * an error. */
typedef bool (*source_read_fn)(void *context, struct arena *arena, struct slice file,
                               struct slice path, struct slice *ret_content,
                               struct error *err);
bool source_load_content(struct source *source, source_read_fn read, void *context,
                         const struct environment *environment,
                         struct diagnostics *diagnostics);
/* source_seal_secrets() then does the same for secrets. It checks a Certificate's key
 * against its chain, and calls `seal`, which returns the text of {sealed: ...} in
 * `arena`, or false and an error. If `seal` is NULL, secrets are only checked, and are
 * replaced by a placeholder. */
typedef bool (*source_seal_fn)(void *context, struct arena *arena, struct slice plain,
                               struct slice *ret_sealed, struct error *err);
bool source_seal_secrets(struct source *source, source_read_fn read, source_seal_fn seal,
                         void *context, const struct environment *environment,
                         struct diagnostics *diagnostics);

/* Decodes every object into `change`. False if there was an error. */
bool source_decode(struct source *source, struct change *change,
                   struct diagnostics *diagnostics);
/* Writes the start of a body for POST /v1/apply: {"objects": [...]. The caller may add
 * members, and must close the object. */
void source_emit_objects(struct json_writer *writer, const struct source *source);
/* Adds the file, line, column and width to problems that name an item or object but have
 * no line, and sorts the problems by position. */
void source_locate(const struct source *source, struct diagnostics *diagnostics);
/* Prints the problems with their source lines, then "2 errors; nothing applied" if there
 * were errors. */
void source_print(const struct source *source, const struct diagnostics *diagnostics,
                  struct buffer *out);

#endif
