/* Per-request variables in templates, such as ${region} and ${header.NAME}. This module
 * parses and validates them; the proxy expands them. */
#ifndef GW_MODEL_FORMATS_VARIABLES_H
#define GW_MODEL_FORMATS_VARIABLES_H

#include "base/slice.h"

/* Next piece of a template: a literal, or a variable's name without braces.
 * "$${" gives the literal "${". False at the end. An unclosed "${" is a
 * variable with an empty name. */
bool variables_next(struct slice *rest, struct slice *ret_piece, bool *ret_is_variable);
bool variable_is_known(struct slice name);
/* The nearest name, or NULL. */
const char *variable_suggest(struct slice name);

#endif
