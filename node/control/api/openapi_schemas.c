/* Response schemas allow unknown keys, so that a generated client keeps working when a
 * later version adds one. Forms do not, because the server rejects unknown fields. */
#include "node/control/api/openapi_schemas.h"

#include "base/table.h"
#include "model/catalog/schema_json.h"
#include "node/control/core/admin_routes.h"
#include "node/control/core/api_common.h"

#include <stdio.h>

void openapi_emit_string(struct emit *emit, const char *key, const char *text)
{
    if (text == NULL)
        return;
    emit_key(emit, key);
    emit_cstring(emit, text);
}

void openapi_emit_flag(struct emit *emit, const char *key, bool is_true)
{
    if (!is_true)
        return;
    emit_key(emit, key);
    emit_bool(emit, true);
}

void openapi_emit_enum(struct emit *emit, const char *words)
{
    struct slice rest = slice_from_string(words), word;

    if (words == NULL)
        return;
    emit_key(emit, "enum");
    emit_array(emit);
    while (slice_next(&rest, ' ', &word))
        emit_string(emit, word);
    emit_array_end(emit);
}

static void emit_ref(struct emit *emit, const struct api_type *type)
{
    char ref[96];

    snprintf(ref, sizeof ref, "#/components/schemas/%s", type->name);
    openapi_emit_string(emit, "$ref", ref);
}

void openapi_emit_body_schema(struct emit *emit, const struct api_type *type)
{
    emit_object(emit);
    if (type->name != NULL) {
        emit_ref(emit, type);
    } else {
        openapi_emit_string(emit, "type", "string");
        if (strncmp(type->media_type, "text/", strlen("text/")) != 0)
            openapi_emit_string(emit, "format", "binary");
    }
    emit_object_end(emit);
}

/* OpenAPI 3.0 forbids an empty "required", so the first name opens the array. */
static void add_required(struct emit *emit, const char *name, bool *is_open)
{
    if (!*is_open) {
        emit_key(emit, "required");
        emit_array(emit);
    }
    *is_open = true;
    emit_cstring(emit, name);
}

/* ---- forms ---- */

static void emit_form(struct emit *emit, const struct form *form);

static void emit_form_field(struct emit *emit, const struct form_field *field)
{
    emit_key(emit, field->name);
    emit_object(emit);
    openapi_emit_string(emit, "description", field->help);
    if (field->kinds == FORM_LIST) {
        openapi_emit_string(emit, "type", "array");
        emit_key(emit, "items");
        emit_object(emit);
        if (field->item != NULL)
            emit_form(emit, field->item);
        emit_object_end(emit);
    } else if (field->kinds == (FORM_TEXT | FORM_NUMBER)) {
        emit_key(emit, "oneOf");
        emit_raw(emit, SLICE("[{\"type\":\"integer\"},{\"type\":\"string\"}]"));
    } else {
        openapi_emit_string(emit, "type",
                            field->kinds == FORM_FLAG     ? "boolean"
                            : field->kinds == FORM_NUMBER ? "integer"
                                                          : "string");
    }
    openapi_emit_enum(emit, field->values);
    emit_object_end(emit);
}

static void emit_form(struct emit *emit, const struct form *form)
{
    bool is_open = false;
    size_t count = 0;

    openapi_emit_string(emit, "type", "object");
    emit_key(emit, "properties");
    emit_object(emit);
    for (; count < FORM_FIELDS_MAX && form->fields[count].name != NULL; count++)
        emit_form_field(emit, &form->fields[count]);
    emit_object_end(emit);
    emit_key(emit, "additionalProperties");
    emit_bool(emit, false);
    for (size_t i = 0; i < count; i++)
        if (form->fields[i].is_required)
            add_required(emit, form->fields[i].name, &is_open);
    if (is_open)
        emit_array_end(emit);
}

/* ---- tables of properties ---- */

static bool is_include(const struct api_property *property)
{
    return property->name[0] == '\0';
}

static void emit_property(struct emit *emit, const struct api_property *property)
{
    const bool is_container = property->is_list || property->is_map;

    emit_key(emit, property->name);
    emit_object(emit);
    openapi_emit_string(emit, "description", property->help);
    openapi_emit_flag(emit, "nullable", property->is_nullable);
    if (is_container) {
        openapi_emit_string(emit, "type", property->is_list ? "array" : "object");
        emit_key(emit, property->is_list ? "items" : "additionalProperties");
        emit_object(emit);
    }
    if (property->object != NULL)
        emit_ref(emit, property->object);
    openapi_emit_string(emit, "type", property->type);
    openapi_emit_string(emit, "format", property->format);
    if (is_container)
        emit_object_end(emit);
    emit_object_end(emit);
}

static void emit_properties(struct emit *emit, const struct api_type *type)
{
    for (const struct api_property *p = type->properties; p->name != NULL; p++) {
        if (is_include(p))
            emit_properties(emit, p->object);
        else
            emit_property(emit, p);
    }
}

static void emit_required(struct emit *emit, const struct api_type *type, bool *is_open)
{
    for (const struct api_property *p = type->properties; p->name != NULL; p++) {
        if (is_include(p))
            emit_required(emit, p->object, is_open);
        else if (!p->is_optional)
            add_required(emit, p->name, is_open);
    }
}

static void emit_type(struct emit *emit, const struct api_type *type)
{
    bool is_open = false;

    openapi_emit_string(emit, "description", type->help);
    if (type->form != NULL) {
        emit_form(emit, type->form);
        return;
    }
    openapi_emit_string(emit, "type", "object");
    openapi_emit_flag(emit, "nullable", type->is_nullable);
    openapi_emit_flag(emit, "additionalProperties", type->properties == NULL);
    if (type->properties == NULL)
        return;
    emit_key(emit, "properties");
    emit_object(emit);
    emit_properties(emit, type);
    emit_object_end(emit);
    emit_required(emit, type, &is_open);
    if (is_open)
        emit_array_end(emit);
}

/* ---- components ---- */

static void emit_component(struct emit *emit, struct table *seen,
                           const struct api_type *type);

static void emit_parts(struct emit *emit, struct table *seen, const struct api_type *type)
{
    for (const struct api_property *p = type->properties; p != NULL && p->name != NULL;
         p++) {
        if (is_include(p))
            emit_parts(emit, seen, p->object);
        else
            emit_component(emit, seen, p->object);
    }
}

static void emit_component(struct emit *emit, struct table *seen,
                           const struct api_type *type)
{
    if (type == NULL || type->name == NULL || type->is_external ||
        table_get(seen, slice_from_string(type->name)) != NULL)
        return;
    if (!table_put(seen, slice_from_string(type->name), seen)) {
        emit->buffer->failed = true;
        return;
    }
    emit_key(emit, type->name);
    emit_object(emit);
    emit_type(emit, type);
    emit_object_end(emit);
    emit_parts(emit, seen, type);
}

void openapi_emit_schemas(struct emit *emit)
{
    struct table seen;

    table_init(&seen);
    emit_object(emit);
    schema_json_components(emit);
    emit_component(emit, &seen, &api_problem);
    admin_route_each (route) {
        emit_component(emit, &seen, route->body);
        for (size_t k = 0; k < ADMIN_RESPONSES_MAX; k++)
            emit_component(emit, &seen, route->responses[k].type);
    }
    emit_object_end(emit);
    table_deinit(&seen);
}
