/* Each table becomes one named definition. Its name is the shortest path to it, such as
 * "RouteMatchPath", which generated clients use as a type name. */
#include "model/catalog/schema_json.h"

#include "model/catalog/resource_emit.h"
#include "model/catalog/schema_json_internal.h"
#include "model/schema/schema_internal.h"

#include <ctype.h>

#define OBJECT "\"object\""

struct definition {
    const struct schema *schema;
    struct slice name;
    unsigned depth;
};

struct writer {
    struct json_writer *json;
    struct arena arena;
    bool is_file;
    struct definition *definitions;
    size_t count, capacity;
};

/* A style for a value that may be left empty in a file, and for one that may not. */
static struct json_style optional(const struct writer *writer)
{
    return (struct json_style){writer->is_file, writer->is_file};
}

static struct json_style mandatory(const struct writer *writer)
{
    return (struct json_style){writer->is_file, false};
}

static void emit_json(struct json_writer *writer, const char *key, const char *json)
{
    json_write_key(writer, key);
    json_write_raw(writer, slice_from_string(json));
}

/* ---- names of definitions ---- */

static struct definition *find_definition(struct writer *writer,
                                          const struct schema *schema)
{
    for (size_t i = 0; i < writer->count; i++)
        if (writer->definitions[i].schema == schema)
            return &writer->definitions[i];
    return NULL;
}

static void define(struct writer *writer, const struct schema *schema, struct slice name,
                   unsigned depth);

static void define_fields(struct writer *writer, const struct schema *schema,
                          struct slice prefix, unsigned depth)
{
    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        if (field->type == FIELD_INLINE) /* one deeper, to prefer the table's own kind */
            define_fields(writer, field->schema, prefix, depth + 1);
        else if (field->schema != NULL)
            define(writer, field->schema,
                   arena_printf(&writer->arena, "%.*s%c%s", SLICE_ARG(prefix),
                                toupper((unsigned char)field->name[0]), field->name + 1),
                   depth + 1);
    }
}

static struct definition *add_definition(struct writer *writer, const struct schema *schema,
                                         struct slice name, unsigned depth)
{
    struct definition *definition = find_definition(writer, schema);

    if (definition != NULL && definition->depth <= depth)
        return NULL;
    if (definition == NULL)
        definition = arena_grow(&writer->arena, (void **)&writer->definitions,
                                &writer->count, &writer->capacity, sizeof *definition);
    if (definition == NULL || name.data == NULL) {
        writer->json->buffer->failed = true;
        name = SLICE("");
    }
    if (definition != NULL)
        *definition = (struct definition){schema, name, depth};
    return definition;
}

static void define(struct writer *writer, const struct schema *schema, struct slice name,
                   unsigned depth)
{
    if (add_definition(writer, schema, name, depth) != NULL)
        define_fields(writer, schema, name, depth);
}

static void define_kind(struct writer *writer, enum kind kind)
{
    add_definition(writer, kind_schema(kind),
                   arena_printf(&writer->arena, "%sSpec", kind_name(kind)), 0);
    define_fields(writer, kind_schema(kind), slice_from_string(kind_name(kind)), 0);
}

static struct slice ref_of(struct writer *writer, struct slice name)
{
    return arena_printf(&writer->arena, "#/%s/%.*s",
                        writer->is_file ? "definitions" : "components/schemas",
                        SLICE_ARG(name));
}

static void emit_ref_object(struct writer *writer, struct slice name)
{
    json_write_object(writer->json);
    json_write_text(writer->json, "$ref", ref_of(writer, name));
    json_write_object_end(writer->json);
}

/* Keywords beside "$ref" are ignored in both dialects, so the reference goes in "allOf". */
static void emit_ref(struct writer *writer, struct slice name, struct json_style style)
{
    if (style.is_file)
        schema_json_type(writer->json, OBJECT, style);
    json_write_key(writer->json, "allOf");
    json_write_array(writer->json);
    emit_ref_object(writer, name);
    json_write_array_end(writer->json);
}

static void emit_table_ref(struct writer *writer, const struct schema *schema,
                           struct json_style style)
{
    const struct definition *definition = find_definition(writer, schema);

    if (definition != NULL) /* else out of memory, which the buffer records */
        emit_ref(writer, definition->name, style);
}

/* ---- fields ---- */

static void emit_value(struct writer *writer, const struct field *field,
                       struct json_style style)
{
    if (field->schema != NULL) {
        emit_table_ref(writer, field->schema, style);
    } else if (field->type == FIELD_BLOB || field->type == FIELD_SECRET) {
        emit_ref(writer, field->type == FIELD_BLOB ? SLICE("Content") : SLICE("Secret"),
                 style);
    } else if (field->takes_secrets) {
        json_write_key(writer->json, "oneOf");
        json_write_array(writer->json);
        json_write_object(writer->json);
        schema_json_scalar(writer->json, field, style);
        json_write_object_end(writer->json);
        json_write_object(writer->json);
        emit_ref(writer, SLICE("Secret"), style);
        json_write_object_end(writer->json);
        json_write_array_end(writer->json);
    } else {
        schema_json_scalar(writer->json, field, style);
    }
}

static void emit_description(struct writer *writer, const struct field *field)
{
    const char *help = field->help != NULL     ? field->help
                       : field->schema != NULL ? field->schema->help
                                               : NULL;
    struct buffer text;

    buffer_init(&text, 0);
    if (help != NULL)
        buffer_printf(&text, " %s", help);
    if (schema_json_syntax(field) != NULL)
        buffer_printf(&text, " %s", schema_json_syntax(field));
    if (field->type == FIELD_REF)
        buffer_printf(&text, " The name of a %s.", kind_name((enum kind)field->ref));
    field_bounds_print(field, &text);
    if (field->initial != NULL)
        buffer_printf(&text, " Default: %s.", field->initial);
    if (text.size != 0)
        json_write_text(writer->json, "description", slice_from(buffer_slice(&text), 1));
    writer->json->buffer->failed |= text.failed;
    buffer_deinit(&text);
}

static bool needs_fields(const struct schema *schema)
{
    for (const struct field *field = schema->fields; field->name != NULL; field++)
        if (field->required || field->required_unless != NULL)
            return true;
    return false;
}

static bool may_be_null(const struct field *field)
{
    if (field->empty == EMPTY_ENABLES) /* null means {} */
        return !needs_fields(field->schema);
    return !field->required && field->empty < EMPTY_NOT_NULL;
}

/* Writes the keywords of `field`, which is a row of `schema`. */
static void emit_field(struct writer *writer, const struct schema *schema,
                       const struct field *field)
{
    struct json_writer *emit = writer->json;
    const struct json_style style =
        may_be_null(field) ? optional(writer) : mandatory(writer);
    const bool is_list = field->shape == FIELD_LIST;

    emit_description(writer, field);
    /* Not for the API: a generated client would send its defaults, and a field that is set
     * overrides an inherited one. */
    if (writer->is_file && field->initial != NULL) {
        json_write_key(emit, "default");
        schema_emit_field(emit, field, schema_usual(schema), false);
    }
    if (field->shape == FIELD_ONE) {
        emit_value(writer, field, style);
        return;
    }
    schema_json_type(emit, is_list ? "\"array\"" : OBJECT, style);
    if (field->required)
        emit_json(emit, is_list ? "minItems" : "minProperties", "1");
    json_write_key(emit, is_list ? "items" : "additionalProperties");
    json_write_object(emit);
    emit_value(writer, field, mandatory(writer));
    json_write_object_end(emit);
}

/* ---- tables ---- */

static void emit_properties(struct writer *writer, const struct schema *schema)
{
    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        if (field->type == FIELD_INLINE) {
            emit_properties(writer, field->schema);
        } else if (field->type != FIELD_RESERVED) {
            json_write_key(writer->json, field->name);
            json_write_object(writer->json);
            emit_field(writer, schema, field);
            json_write_object_end(writer->json);
        }
    }
}

static void emit_required(struct json_writer *writer, const struct schema *schema)
{
    bool is_open = false;

    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        if (!field->required)
            continue;
        if (!is_open) {
            json_write_key(writer, "required");
            json_write_array(writer);
        }
        is_open = true;
        json_write_cstring(writer, field->name);
    }
    if (is_open)
        json_write_array_end(writer);
}

/* Writes a schema that holds if the object has the field, with a value other than null. */
static void emit_is_set(struct writer *writer, const char *name)
{
    json_write_raw(writer->json,
                   arena_printf(&writer->arena,
                                "{\"type\":\"object\",\"required\":[\"%s\"],"
                                "\"properties\":{\"%s\":{\"not\":{\"type\":\"null\"}}}}",
                                name, name));
}

/* The fields of which exactly one, or at least one, must be set. */
static void emit_alternatives(struct writer *writer, const struct schema *schema)
{
    struct json_writer *emit = writer->json;
    bool is_open = false;

    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        if (!schema->one_of && field->required_unless == NULL)
            continue;
        if (!is_open) {
            json_write_key(emit, schema->one_of ? "oneOf" : "allOf");
            json_write_array(emit);
        }
        if (schema->one_of) {
            emit_is_set(writer, field->name);
        } else {
            json_write_object(emit);
            json_write_key(emit, "anyOf");
            json_write_array(emit);
            emit_is_set(writer, field->name);
            emit_is_set(writer, field->required_unless);
            json_write_array_end(emit);
            json_write_object_end(emit);
        }
        is_open = true;
    }
    if (schema->one_of) /* the whole section is left empty */
        json_write_raw(emit, SLICE("{\"type\":\"null\"}"));
    if (is_open)
        json_write_array_end(emit);
}

static void emit_table(struct writer *writer, const struct schema *schema)
{
    struct json_writer *emit = writer->json;

    if (schema->help != NULL)
        json_write_text(emit, "description", slice_from_string(schema->help));
    schema_json_type(emit, OBJECT, optional(writer));
    json_write_key(emit, "properties");
    json_write_object(emit);
    emit_properties(writer, schema);
    json_write_object_end(emit);
    emit_json(emit, "additionalProperties", "false");
    emit_required(emit, schema);
    if (writer->is_file) {
        emit_alternatives(writer, schema);
    } else if (schema->one_of) {
        emit_json(emit, "minProperties", "1");
        emit_json(emit, "maxProperties", "1");
    }
}

static void emit_content(struct writer *writer, bool is_secret)
{
    static const struct field forms[] = {
        {"file", .type = FIELD_STRING, .help = "A file that gwctl reads."},
        {"env", .type = FIELD_STRING, .help = "An environment variable that gwctl reads."},
        {"sealed", .type = FIELD_STRING, .help = "Encrypted with the cluster's key."},
        {"nodeFile", .type = FIELD_STRING, .help = "A file that each node reads."},
        {"inline", .type = FIELD_STRING, .help = "The content itself."},
        {"base64", .type = FIELD_STRING, .help = "A binary response body, in base64."}};
    struct json_writer *emit = writer->json;

    json_write_key(emit, is_secret ? "Secret" : "Content");
    json_write_object(emit);
    schema_json_type(emit, OBJECT, optional(writer));
    json_write_key(emit, "properties");
    json_write_object(emit);
    for (size_t i = 0; i < sizeof forms / sizeof forms[0]; i++) {
        const char *name = forms[i].name;
        if (is_secret && strcmp(name, "base64") == 0)
            continue;
        if (writer->is_file ? is_secret && strcmp(name, "inline") == 0
                            : strcmp(name, "file") == 0 || strcmp(name, "env") == 0)
            continue;
        json_write_key(emit, name);
        json_write_object(emit);
        json_write_text(emit, "description", slice_from_string(forms[i].help));
        schema_json_scalar(emit, &forms[i], mandatory(writer));
        json_write_object_end(emit);
    }
    json_write_object_end(emit);
    emit_json(emit, "additionalProperties", "false");
    emit_json(emit, "minProperties", "1");
    emit_json(emit, "maxProperties", "1");
    json_write_object_end(emit);
}

static void emit_definitions(struct writer *writer)
{
    for (size_t i = 0; i < writer->count; i++) {
        json_write_key_slice(writer->json, writer->definitions[i].name);
        json_write_object(writer->json);
        emit_table(writer, writer->definitions[i].schema);
        json_write_object_end(writer->json);
    }
    emit_content(writer, false);
    emit_content(writer, true);
}

/* ---- resources ---- */

static void emit_choice(struct writer *writer, const char *key, const char *const *values)
{
    json_write_key(writer->json, key);
    json_write_object(writer->json);
    schema_json_scalar(
        writer->json, &(struct field){.type = FIELD_CHOICE, .values = values},
        (struct json_style){.is_file = writer->is_file, .is_case_sensitive = true});
    json_write_object_end(writer->json);
}

static void emit_kind(struct writer *writer, enum kind kind)
{
    const struct schema *spec = kind_schema(kind);
    struct json_writer *emit = writer->json;

    if (spec->help != NULL)
        json_write_text(emit, "description", slice_from_string(spec->help));
    schema_json_type(emit, OBJECT, mandatory(writer));
    json_write_key(emit, "properties");
    json_write_object(emit);
    emit_choice(writer, "apiVersion", (const char *const[]){GW_API_VERSION, NULL});
    emit_choice(writer, "kind", (const char *const[]){kind_name(kind), NULL});
    json_write_key(emit, "metadata");
    json_write_object(emit);
    emit_table_ref(writer, resource_metadata_schema(), mandatory(writer));
    json_write_object_end(emit);
    json_write_key(emit, "spec");
    json_write_object(emit);
    emit_table_ref(writer, spec, needs_fields(spec) ? mandatory(writer) : optional(writer));
    json_write_object_end(emit);
    emit_json(emit, "status", "{\"description\":\"Set by the server. Writes ignore it.\"}");
    emit_json(emit, "source", "{\"description\":\"Writes ignore it.\"}");
    json_write_object_end(emit);
    if (writer->is_file) /* a place for YAML anchors, and an editor's schema link */
        emit_json(emit, "patternProperties", "{\"^x-\":{},\"^[$]schema$\":{}}");
    emit_json(emit, "additionalProperties", "false");
    emit_json(emit, "required",
              needs_fields(spec) ? "[\"apiVersion\",\"kind\",\"metadata\",\"spec\"]"
                                 : "[\"apiVersion\",\"kind\",\"metadata\"]");
}

static void emit_all_kinds(struct writer *writer)
{
    for (enum kind kind = 0; kind < KIND_COUNT; kind++)
        define_kind(writer, kind);
    for (enum kind kind = 0; kind < KIND_COUNT; kind++) {
        json_write_key(writer->json, kind_name(kind));
        json_write_object(writer->json);
        emit_kind(writer, kind);
        json_write_object_end(writer->json);
    }
}

/* With "if" in place of "oneOf", an editor reports only the errors of the given kind. */
static void emit_any_resource(struct writer *writer)
{
    const char *names[KIND_COUNT + 1] = {NULL};
    struct json_writer *emit = writer->json;

    for (enum kind kind = 0; kind < KIND_COUNT; kind++)
        names[kind] = kind_name(kind);
    json_write_key(emit, "Resource");
    json_write_object(emit);
    schema_json_type(emit, OBJECT, mandatory(writer));
    json_write_key(emit, "properties");
    json_write_object(emit);
    emit_choice(writer, "apiVersion", (const char *const[]){GW_API_VERSION, NULL});
    emit_choice(writer, "kind", names);
    json_write_object_end(emit);
    emit_json(emit, "required", "[\"apiVersion\",\"kind\",\"metadata\"]");
    json_write_key(emit, "allOf");
    json_write_array(emit);
    for (enum kind kind = 0; kind < KIND_COUNT; kind++) {
        const struct slice condition = arena_printf(
            &writer->arena,
            "{\"required\":[\"kind\"],\"properties\":{\"kind\":{\"const\":\"%s\"}}}",
            names[kind]);
        json_write_object(emit);
        json_write_key(emit, "if");
        json_write_raw(emit, condition);
        json_write_key(emit, "then");
        emit_ref_object(writer, slice_from_string(names[kind]));
        json_write_object_end(emit);
    }
    json_write_array_end(emit);
    json_write_object_end(emit);
}

/* A document is empty, an array, a list (`kind: List`, or the output of `get`), or one
 * resource. */
static void emit_any_document(struct writer *writer)
{
    struct json_writer *emit = writer->json;

    emit_json(emit, "type", "[\"object\",\"array\",\"null\"]");
    emit_json(emit, "items", "{\"$ref\":\"#\"}");
    emit_json(
        emit, "if",
        "{\"anyOf\":[{\"not\":{\"type\":\"object\"}},"
        "{\"required\":[\"items\"],\"properties\":{\"kind\":{\"pattern\":\"List$\"}}}]}");
    emit_json(emit, "then",
              "{\"properties\":{\"items\":"
              "{\"type\":[\"array\",\"null\"],\"items\":{\"$ref\":\"#\"}}}}");
    json_write_key(emit, "else");
    emit_ref_object(writer, SLICE("Resource"));
}

static void writer_init(struct writer *writer, struct json_writer *emit, bool is_file)
{
    *writer = (struct writer){.json = emit, .is_file = is_file};
    arena_init(&writer->arena, 0, 0);
    define(writer, resource_metadata_schema(), SLICE("Metadata"), 0);
}

/* Finds the row called `name` and the table that has it, which may be an inline one. */
static const struct field *find_field(const struct schema **schema, struct slice name)
{
    for (const struct field *field = (*schema)->fields; field->name != NULL; field++) {
        if (field->type == FIELD_INLINE &&
            schema_field(field->schema, name, NULL) != NULL) {
            *schema = field->schema;
            return find_field(schema, name);
        }
        if (field->type != FIELD_RESERVED &&
            slice_equal(name, slice_from_string(field->name)))
            return field;
    }
    return NULL;
}

enum result schema_json_write(struct json_writer *emit, enum kind kind, struct slice path,
                              struct error *err)
{
    const struct schema *schema = kind_schema(kind);
    const struct field *field = NULL;
    struct writer writer;
    struct slice part;

    for (struct slice rest = path; slice_next(&rest, '.', &part);) {
        if (field != NULL)
            schema = field->schema;
        if (schema == NULL || (field = find_field(&schema, part)) == NULL)
            return error_set(err, GW_NOT_FOUND, "%s has no field '%.*s'", kind_name(kind),
                             SLICE_ARG(path));
    }
    writer_init(&writer, emit, true);
    json_write_object(emit);
    json_write_text(emit, "$schema", SLICE("http://json-schema.org/draft-07/schema#"));
    json_write_text(emit, "title",
                    arena_printf(&writer.arena, "Quorumgate %s",
                                 kind == KIND_NONE ? "resources" : kind_name(kind)));
    if (kind == KIND_NONE) {
        emit_any_document(&writer);
    } else {
        define_kind(&writer, kind);
        if (field != NULL)
            emit_field(&writer, schema, field);
        else
            emit_kind(&writer, kind);
    }
    json_write_key(emit, "definitions");
    json_write_object(emit);
    if (kind == KIND_NONE) {
        emit_any_resource(&writer);
        emit_all_kinds(&writer);
    }
    emit_definitions(&writer);
    json_write_object_end(emit);
    json_write_object_end(emit);
    arena_deinit(&writer.arena);
    return emit->buffer->failed ? error_set(err, GW_NO_MEMORY, "write the schema") : GW_OK;
}

void schema_json_components(struct json_writer *emit)
{
    struct writer writer;

    writer_init(&writer, emit, false);
    json_write_key(emit, "Resource");
    json_write_object(emit);
    json_write_key(emit, "oneOf");
    json_write_array(emit);
    for (enum kind kind = 0; kind < KIND_COUNT; kind++)
        emit_ref_object(&writer, slice_from_string(kind_name(kind)));
    json_write_array_end(emit);
    emit_json(emit, "discriminator", "{\"propertyName\":\"kind\"}");
    json_write_object_end(emit);
    emit_all_kinds(&writer);
    emit_definitions(&writer);
    arena_deinit(&writer.arena);
}
