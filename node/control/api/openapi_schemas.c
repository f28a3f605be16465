/* Response schemas allow unknown keys, so that a generated client keeps working when a
 * later version adds one. Forms do not, because the server rejects unknown fields. */
#include "node/control/api/openapi_schemas.h"

#include "base/table.h"
#include "model/catalog/schema_json.h"
#include "node/control/core/admin_routes.h"
#include "node/control/core/api_common.h"

#include <stdio.h>

void openapi_emit_string(struct json_writer *writer, const char *key, const char *text)
{
    if (text == NULL)
        return;
    json_write_key(writer, key);
    json_write_cstring(writer, text);
}

void openapi_emit_flag(struct json_writer *writer, const char *key, bool is_true)
{
    if (!is_true)
        return;
    json_write_key(writer, key);
    json_write_bool(writer, true);
}

void openapi_emit_enum(struct json_writer *writer, const char *words)
{
    struct slice rest = slice_from_string(words), word;

    if (words == NULL)
        return;
    json_write_key(writer, "enum");
    json_write_array(writer);
    while (slice_next(&rest, ' ', &word))
        json_write_string(writer, word);
    json_write_array_end(writer);
}

static void emit_ref(struct json_writer *writer, const struct api_type *type)
{
    char ref[96];

    snprintf(ref, sizeof ref, "#/components/schemas/%s", type->name);
    openapi_emit_string(writer, "$ref", ref);
}

void openapi_emit_body_schema(struct json_writer *writer, const struct api_type *type)
{
    json_write_object(writer);
    if (type->name != NULL) {
        emit_ref(writer, type);
    } else {
        openapi_emit_string(writer, "type", "string");
        if (strncmp(type->media_type, "text/", strlen("text/")) != 0)
            openapi_emit_string(writer, "format", "binary");
    }
    json_write_object_end(writer);
}

/* OpenAPI 3.0 forbids an empty "required", so the first name opens the array. */
static void add_required(struct json_writer *writer, const char *name, bool *is_open)
{
    if (!*is_open) {
        json_write_key(writer, "required");
        json_write_array(writer);
    }
    *is_open = true;
    json_write_cstring(writer, name);
}

/* ---- forms ---- */

static void emit_form(struct json_writer *writer, const struct body_fields *form);

static void emit_form_field(struct json_writer *writer, const struct body_field *field)
{
    json_write_key(writer, field->name);
    json_write_object(writer);
    openapi_emit_string(writer, "description", field->help);
    if (field->kinds == BODY_FIELD_LIST) {
        openapi_emit_string(writer, "type", "array");
        json_write_key(writer, "items");
        json_write_object(writer);
        if (field->item != NULL)
            emit_form(writer, field->item);
        json_write_object_end(writer);
    } else if (field->kinds == (BODY_FIELD_TEXT | BODY_FIELD_NUMBER)) {
        json_write_key(writer, "oneOf");
        json_write_raw(writer, SLICE("[{\"type\":\"integer\"},{\"type\":\"string\"}]"));
    } else {
        openapi_emit_string(writer, "type",
                            field->kinds == BODY_FIELD_FLAG     ? "boolean"
                            : field->kinds == BODY_FIELD_NUMBER ? "integer"
                                                                : "string");
    }
    openapi_emit_enum(writer, field->values);
    json_write_object_end(writer);
}

static void emit_form(struct json_writer *writer, const struct body_fields *form)
{
    bool is_open = false;
    size_t count = 0;

    openapi_emit_string(writer, "type", "object");
    json_write_key(writer, "properties");
    json_write_object(writer);
    for (; count < BODY_FIELDS_MAX && form->fields[count].name != NULL; count++)
        emit_form_field(writer, &form->fields[count]);
    json_write_object_end(writer);
    json_write_key(writer, "additionalProperties");
    json_write_bool(writer, false);
    for (size_t i = 0; i < count; i++)
        if (form->fields[i].is_required)
            add_required(writer, form->fields[i].name, &is_open);
    if (is_open)
        json_write_array_end(writer);
}

/* ---- tables of properties ---- */

static bool is_include(const struct api_property *property)
{
    return property->name[0] == '\0';
}

static void emit_property(struct json_writer *writer, const struct api_property *property)
{
    const bool is_container = property->is_list || property->is_map;

    json_write_key(writer, property->name);
    json_write_object(writer);
    openapi_emit_string(writer, "description", property->help);
    openapi_emit_flag(writer, "nullable", property->is_nullable);
    if (is_container) {
        openapi_emit_string(writer, "type", property->is_list ? "array" : "object");
        json_write_key(writer, property->is_list ? "items" : "additionalProperties");
        json_write_object(writer);
    }
    if (property->object != NULL)
        emit_ref(writer, property->object);
    openapi_emit_string(writer, "type", property->type);
    openapi_emit_string(writer, "format", property->format);
    if (is_container)
        json_write_object_end(writer);
    json_write_object_end(writer);
}

static void emit_properties(struct json_writer *writer, const struct api_type *type)
{
    for (const struct api_property *p = type->properties; p->name != NULL; p++) {
        if (is_include(p))
            emit_properties(writer, p->object);
        else
            emit_property(writer, p);
    }
}

static void emit_required(struct json_writer *writer, const struct api_type *type,
                          bool *is_open)
{
    for (const struct api_property *p = type->properties; p->name != NULL; p++) {
        if (is_include(p))
            emit_required(writer, p->object, is_open);
        else if (!p->is_optional)
            add_required(writer, p->name, is_open);
    }
}

static void emit_type(struct json_writer *writer, const struct api_type *type)
{
    bool is_open = false;

    openapi_emit_string(writer, "description", type->help);
    if (type->form != NULL) {
        emit_form(writer, type->form);
        return;
    }
    openapi_emit_string(writer, "type", "object");
    openapi_emit_flag(writer, "nullable", type->is_nullable);
    openapi_emit_flag(writer, "additionalProperties", type->properties == NULL);
    if (type->properties == NULL)
        return;
    json_write_key(writer, "properties");
    json_write_object(writer);
    emit_properties(writer, type);
    json_write_object_end(writer);
    emit_required(writer, type, &is_open);
    if (is_open)
        json_write_array_end(writer);
}

/* ---- components ---- */

static void emit_component(struct json_writer *writer, struct table *seen,
                           const struct api_type *type);

static void emit_parts(struct json_writer *writer, struct table *seen,
                       const struct api_type *type)
{
    for (const struct api_property *p = type->properties; p != NULL && p->name != NULL;
         p++) {
        if (is_include(p))
            emit_parts(writer, seen, p->object);
        else
            emit_component(writer, seen, p->object);
    }
}

static void emit_component(struct json_writer *writer, struct table *seen,
                           const struct api_type *type)
{
    if (type == NULL || type->name == NULL || type->is_external ||
        table_get(seen, slice_from_string(type->name)) != NULL)
        return;
    if (!table_put(seen, slice_from_string(type->name), seen)) {
        writer->buffer->failed = true;
        return;
    }
    json_write_key(writer, type->name);
    json_write_object(writer);
    emit_type(writer, type);
    json_write_object_end(writer);
    emit_parts(writer, seen, type);
}

void openapi_emit_schemas(struct json_writer *writer)
{
    struct table seen;

    table_init(&seen);
    json_write_object(writer);
    schema_json_components(writer);
    emit_component(writer, &seen, &api_problem);
    admin_route_each (route) {
        emit_component(writer, &seen, route->body);
        for (size_t k = 0; k < ADMIN_RESPONSES_MAX; k++)
            emit_component(writer, &seen, route->responses[k].type);
    }
    json_write_object_end(writer);
    table_deinit(&seen);
}
