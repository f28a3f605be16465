/* Documents that hold several resources: an array, `kind: List`, and the output of
 * `gwctl get` or of the admin API's list routes. */
#ifndef GW_MODEL_CATALOG_RESOURCE_LIST_H
#define GW_MODEL_CATALOG_RESOURCE_LIST_H

#include "model/value/diagnostics.h"
#include "model/value/value.h"

/* Moves the resources of `document` to the end of `list`; a document that is not a list is
 * one resource. Top-level "x-" keys, which hold YAML anchors, are dropped. Returns false
 * after reporting a malformed list. */
bool resource_list_flatten(struct value *list, struct value *document, struct slice file,
                           struct diagnostics *diagnostics);
/* Turns a body of POST /v1/apply that is a list or one resource into {"objects": [...]}.
 * Returns any other body unchanged, and NULL after reporting a problem. */
struct value *resource_list_to_apply_body(struct arena *arena, struct value *body,
                                          struct diagnostics *diagnostics);

#endif
