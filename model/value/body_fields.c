/* Only JSON types are checked here. The handler validates the values. */
#include "model/value/body_fields.h"

#include <stdio.h>

#define NAME_SHOWN 80 /* bytes of an unknown name in a message */

static unsigned kind_of(const struct value *value)
{
    if (value->type == VALUE_LIST)
        return BODY_FIELD_LIST;
    if (value->type != VALUE_SCALAR)
        return 0;
    if (!value->is_number)
        return BODY_FIELD_TEXT;
    return slice_equal(value->text, SLICE("true")) ||
                   slice_equal(value->text, SLICE("false"))
               ? BODY_FIELD_FLAG
               : BODY_FIELD_NUMBER;
}

static const char *kinds_text(unsigned kinds)
{
    if (kinds & BODY_FIELD_LIST)
        return "a list";
    if (kinds & BODY_FIELD_FLAG)
        return "true or false";
    return kinds & BODY_FIELD_NUMBER ? "a number" : "a string";
}

static const struct body_field *find(const struct body_fields *form, struct slice name)
{
    for (size_t i = 0; i < BODY_FIELDS_MAX && form->fields[i].name != NULL; i++) {
        if (slice_equal(name, slice_from_string(form->fields[i].name)))
            return &form->fields[i];
    }
    return NULL;
}

/* "kind, name, to" */
static void name_all(const struct body_fields *form, char *out, size_t size)
{
    size_t used = 0;

    out[0] = '\0';
    for (size_t i = 0; i < BODY_FIELDS_MAX && form->fields[i].name != NULL; i++) {
        if (used < size)
            used += (size_t)snprintf(out + used, size - used, "%s%s", i == 0 ? "" : ", ",
                                     form->fields[i].name);
    }
}

enum result body_fields_check(const struct body_fields *form, const struct value *object,
                              struct error *err)
{
    char names[160];

    name_all(form, names, sizeof names);
    if (object->type != VALUE_MAP)
        return error_set(err, form->refusal,
                         "the body must be an object with these fields: %s", names);
    for (const struct value *v = object->first; v != NULL; v = v->next) {
        const struct body_field *field = find(form, v->key);
        if (field == NULL)
            return error_set(err, form->refusal,
                             "unknown field '%.*s' in the body; expected one of: %s",
                             v->key.size > NAME_SHOWN ? NAME_SHOWN : (int)v->key.size,
                             v->key.data, names);
        if (v->type != VALUE_NULL && (kind_of(v) & field->kinds) == 0)
            return error_set(err, form->refusal, "%s: expected %s", field->name,
                             kinds_text(field->kinds));
    }
    return GW_OK;
}

struct value *body_fields_read(const struct body_fields *form, struct arena *arena,
                               struct slice text, struct error *err)
{
    struct value *object;

    if (text.size == 0 && form->may_be_missing) {
        object = value_new(arena, VALUE_MAP);
        if (object == NULL)
            error_set(err, GW_NO_MEMORY, "read the body");
        return object;
    }
    object = json_read(arena, text, err);
    return object != NULL && body_fields_check(form, object, err) == GW_OK ? object : NULL;
}
