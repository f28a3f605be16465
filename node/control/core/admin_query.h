/* Query parameters of the admin API: their description, and the check of a query string.
 *
 * A parameter that a write ignores can turn a dry run into a real change. So a write is
 * rejected if its query string has something that was probably meant as a known parameter.
 * Pure functions; any thread. */
#ifndef GW_NODE_CONTROL_CORE_ADMIN_QUERY_H
#define GW_NODE_CONTROL_CORE_ADMIN_QUERY_H

#include "base/error.h"
#include "model/value/diagnostics.h"

enum query_type {
    QUERY_TEXT,
    QUERY_NUMBER,
    QUERY_FLAG, /* true if given without a value */
};

struct query_parameter {
    const char *name;
    enum query_type type;
    const char *help;
    const char *values; /* the allowed values, separated by spaces; NULL: any */
    bool is_free_text;  /* a "+" is a space, as generated clients encode it */
};

struct query_rules {
    const struct query_parameter *const *parameters; /* ends with NULL; may be NULL */
    bool is_write;
    bool has_dry_run_in_body; /* for the error message about ?dryRun */
};

/* Finds the first parameter called `name`. Its value is still percent-encoded. */
bool query_find(struct slice query, const char *name, struct slice *ret_value);
/* Returns the declaration of `name`, or NULL. */
const struct query_parameter *
query_declared(const struct query_parameter *const *parameters, struct slice name);
/* Returns GW_MALFORMED if the request must be rejected. Otherwise it adds a warning to
 * `warnings` for each parameter that a write ignores. */
enum result query_check(const struct query_rules *rules, struct slice query,
                        struct diagnostics *warnings, struct error *err);
/* Appends the JSON object `body` to `out`, with the elements of the non-empty JSON array
 * `warnings` added to its key "warnings". */
void query_merge_warnings(struct buffer *out, struct slice body, struct slice warnings);

#endif
