/* Expands environment variables in scalar values. gwctl does this after parsing, so a
 * variable cannot inject structure. Keys are not expanded.
 *
 * The forms are ${GW_NAME} and ${GW_NAME:-default}; other upper-case names must be
 * allowed explicitly. Lower-case names are per-request variables and are left unchanged,
 * as is the escape $${, which the decoder handles. */
#ifndef GW_MODEL_VALUE_ENVIRONMENT_H
#define GW_MODEL_VALUE_ENVIRONMENT_H

#include "model/value/value.h"

/* Like getenv: NULL when unset. `name` is NUL-terminated. */
typedef const char *(*environment_fn)(void *context, const char *name);

struct environment {
    environment_fn get;
    void *context;
    const char *const *allowed; /* names beside GW_*, ending with NULL; may be NULL */
};

/* Replaces in place; problems carry line and column. False if there were errors. */
bool environment_substitute(const struct environment *environment, struct arena *arena,
                            struct slice file, struct value *root,
                            struct diagnostics *diagnostics);

#endif
