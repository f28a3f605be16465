/* Collects the errors and warnings of a file or change, with their positions, up to a
 * limit. Owns copies of all texts. One thread. */
#ifndef GW_MODEL_VALUE_DIAGNOSTICS_H
#define GW_MODEL_VALUE_DIAGNOSTICS_H

#include "base/arena.h"
#include "base/buffer.h"
#include "base/json_write.h"
#include "base/table.h"

#define DIAGNOSTICS_MAX 1000
#define WARNINGS_MAX    100

struct value;

struct problem {
    struct slice file;     /* empty: unknown */
    uint32_t line, column; /* from 1; 0: unknown */
    uint32_t width;        /* columns to underline; 0: 1 */
    struct slice object;   /* "Route/catalog", or empty */
    struct slice path;     /* "spec.endpoints[2].region", or empty */
    struct slice code;     /* "unknown_field" */
    struct slice message;  /* "unknown field 'timeot' in Route/catalog spec" */
    struct slice hint;     /* "did you mean 'timeout'?", or empty */
    int32_t item;          /* 1 + index among a change's `objects`; 0: none */
    bool is_warning;
};

struct diagnostics {
    struct arena arena;
    struct problem *items;
    size_t count, capacity;
    size_t errors, warnings; /* totals, including those dropped at the limits */
    struct table seen;       /* keys of diagnostics_warn_once() */
};

void diagnostics_init(struct diagnostics *diagnostics);
void diagnostics_deinit(struct diagnostics *diagnostics);

/* Adds an error, or a warning if `place->is_warning`. The file, line, column, width,
 * object, path, hint and item are copied from `place`, which may be NULL. */
void diagnostics_add(struct diagnostics *diagnostics, const struct problem *place,
                     const char *code, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* Adds a warning, unless one with this `key` was already added. */
void diagnostics_warn_once(struct diagnostics *diagnostics, const struct problem *place,
                           struct slice key, const char *code, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
/* Turns the warnings so far into errors. */
void diagnostics_promote_warnings(struct diagnostics *diagnostics);
static inline bool diagnostics_failed(const struct diagnostics *diagnostics)
{
    return diagnostics->errors != 0;
}

/* diagnostics_print() prints each problem as a compiler does. If `text` is not NULL and
 * returns the text of the file, the source line follows with the position underlined:
 *   gateway.yaml:113:3: error: unknown field 'timeot' in ... (did you mean 'timeout'?)
 *     113 |   timeot: 800ms
 *         |   ^~~~~~
 * Ends with "N more" lines where the limits were hit, but no summary. */
typedef struct slice (*diagnostics_text_fn)(void *context, struct slice file);
void diagnostics_print(const struct diagnostics *diagnostics, struct buffer *out,
                       diagnostics_text_fn text, void *context);
/* Writes the `errors` array of a problem document, or the `warnings` array of a
 * response. A path starts with "objects[3]." if the object's index in the change is
 * known. */
void diagnostics_emit(const struct diagnostics *diagnostics, struct json_writer *writer,
                      bool warnings);
/* Adds the problems that diagnostics_emit() wrote. */
void diagnostics_read(struct diagnostics *diagnostics, const struct value *list,
                      bool warnings);
/* The first error in one line, for a log or a problem's `detail`. */
struct slice diagnostics_first(const struct diagnostics *diagnostics);

#endif
