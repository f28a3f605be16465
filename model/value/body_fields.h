/* Validates the fields of an admin API request body that has no schema table.
 *
 * Ignoring an unknown or mistyped field could widen a request: a list of one endpoint
 * would be read as "all endpoints". So the body must be an object, unknown fields are
 * rejected by name, and only null counts as absent. */
#ifndef GW_MODEL_VALUE_BODY_FIELDS_H
#define GW_MODEL_VALUE_BODY_FIELDS_H

#include "model/value/value.h"

#define BODY_FIELDS_MAX 10

enum body_field_kind {
    BODY_FIELD_TEXT = 1,
    BODY_FIELD_NUMBER =
        2, /* with BODY_FIELD_TEXT, also "3", as numbers appear in responses */
    BODY_FIELD_FLAG = 4, /* true or false */
    BODY_FIELD_LIST = 8,
};

struct body_field {
    const char *name;
    unsigned kinds; /* enum body_field_kind, or-ed */
    /* The rest describes the field in /openapi.json. The handler enforces it. */
    const char *help;
    bool is_required;
    const char *values;             /* the allowed values, separated by spaces; NULL: any */
    const struct body_fields *item; /* of a list's elements */
};

struct body_fields {
    struct body_field fields[BODY_FIELDS_MAX];
    enum result refusal; /* returned for valid JSON that does not fit the form */
    bool may_be_missing; /* an empty body is read as {} */
};

/* Checks one object; err names the field. */
enum result body_fields_check(const struct body_fields *form, const struct value *object,
                              struct error *err);
/* Reads the text as JSON and checks it; NULL on error, else always a map. */
struct value *body_fields_read(const struct body_fields *form, struct arena *arena,
                               struct slice text, struct error *err);

#endif
