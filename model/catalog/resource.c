/* Decodes, packs and prints resources.
 *
 * A record's value is [format, created, updated, by, labels, annotations, spec]. Further
 * elements, written by a newer version, are skipped.
 *
 * The catalog's resources all come from records. Such a resource is unpacked into a scratch
 * arena and then copied into one allocation of the exact size. */
#include "model/catalog/resource.h"

#include "base/time.h"
#include "base/unpack.h"
#include "model/catalog/resource_emit.h"
#include "model/formats/units.h"
#include "model/schema/schema_copy.h"
#include "model/schema/schema_macros.h"

#include <stdio.h>
#include <stdlib.h>

#define RECORD_FORMAT   1
#define RECORD_ELEMENTS 7
#define ARENA_LIMIT     ((size_t)128 << 20)
#define ANNOTATIONS_MAX 4096 /* bytes in all */

/* --- the schema of metadata --- */

struct metadata {
    uint64_t set;
    struct slice name;
    ARRAY(struct pair) labels;
    ARRAY(struct pair) annotations;
    struct slice ignored[5];
};

static const struct field metadata_fields[] = {
    STRING(1, struct metadata, name, "name", .required = true, .check = name_is_valid,
           .expected = "a name (at most 63 lower-case letters, digits and '-')"),
    MAP(STRING, 2, struct metadata, labels, "labels"),
    MAP(STRING, 3, struct metadata, annotations, "annotations"),
    /* Set by the server: get prints them, and apply ignores them. */
    STRING(4, struct metadata, ignored[0], "revision"),
    STRING(5, struct metadata, ignored[1], "createdAt"),
    STRING(6, struct metadata, ignored[2], "updatedAt"),
    STRING(7, struct metadata, ignored[3], "updatedBy"),
    STRING(8, struct metadata, ignored[4], "createRevision"),
    END,
};

static void check_metadata(struct decode *decode, const void *object,
                           const struct value *value)
{
    const struct metadata *metadata = object;
    size_t bytes = 0;
    if (metadata->labels.count > RESOURCE_LABELS_MAX)
        decode_error(decode, value, "labels", "too_many", "has more than %d labels",
                     RESOURCE_LABELS_MAX);
    for (size_t i = 0; i < metadata->labels.count; i++) {
        struct pair *label = &metadata->labels.items[i];
        if (label->name.size > 253 || label->value.size > 253)
            decode_error(decode, value, "labels", "too_large",
                         "a label's name or value is longer than 253 bytes");
    }
    for (size_t i = 0; i < metadata->annotations.count; i++)
        bytes += metadata->annotations.items[i].name.size +
                 metadata->annotations.items[i].value.size;
    if (bytes > ANNOTATIONS_MAX)
        decode_error(decode, value, "annotations", "too_large", "are larger than %d bytes",
                     ANNOTATIONS_MAX);
}
SCHEMA(metadata_schema, struct metadata, "metadata", .fields = metadata_fields,
       .check = check_metadata);

const struct schema *resource_metadata_schema(void)
{
    return &metadata_schema;
}

/* --- lifetime --- */

struct arena *resource_arena(struct resource *resource)
{
    if (resource->arena == NULL && (resource->arena = malloc(sizeof(struct arena))) != NULL)
        arena_init(resource->arena, kind_schema(resource->kind)->size + 1024, ARENA_LIMIT);
    return resource->arena;
}

struct slice resource_copy_text(struct resource *resource, struct slice text)
{
    struct arena *arena = resource_arena(resource);

    return arena == NULL ? (struct slice){NULL, 0} : arena_copy(arena, text);
}

static struct resource *resource_new(enum kind kind)
{
    struct resource *resource = calloc(1, sizeof *resource);
    if (resource == NULL)
        return NULL;
    resource->kind = kind;
    resource->references = 1;
    if (resource_arena(resource) != NULL)
        return resource;
    free(resource);
    return NULL;
}

struct resource *resource_ref(const struct resource *resource)
{
    /* The count is the only part of a shared resource that changes. */
    struct resource *mine = (struct resource *)(uintptr_t)resource;
    __atomic_add_fetch(&mine->references, 1, __ATOMIC_RELAXED);
    return mine;
}

void resource_unref(const struct resource *resource)
{
    struct resource *mine = (struct resource *)(uintptr_t)resource;
    if (mine == NULL || __atomic_sub_fetch(&mine->references, 1, __ATOMIC_ACQ_REL) != 0)
        return;
    arena_deinit(mine->arena);
    free(mine->arena);
    free(mine);
}

static bool set_name(struct resource *resource, struct slice name)
{
    resource->key =
        arena_printf(resource->arena, "%s/%.*s", kind_key(resource->kind), SLICE_ARG(name));
    if (resource->key.data == NULL)
        return false;
    resource->name = slice_from(resource->key, strlen(kind_key(resource->kind)) + 1);
    return true;
}

/* --- from a document ---------------------------------------------------------------------
 */

static bool root_error(const struct value *at, bool at_key, struct slice file, int32_t item,
                       struct diagnostics *diagnostics, const char *code, const char *hint,
                       const char *path, const char *text)
{
    struct problem place = {
        .file = file,
        .line = at_key && at->key_line > 0 ? at->key_line : at->line,
        .column = at_key && at->key_line > 0 ? at->key_column : at->column,
        .width = (uint32_t)(at_key && at->key_line > 0 ? at->key.size : at->text.size),
        .path = slice_from_string(path),
        .hint = slice_from_string(hint),
        .item = item,
    };
    diagnostics_add(diagnostics, &place, code, "%s", text);
    return false;
}

static bool check_root(const struct value *root, struct slice file, int32_t item,
                       struct diagnostics *diagnostics)
{
    static const char *const known[] = {"apiVersion", "kind",   "metadata", "spec",
                                        "status",     "source", NULL};
    bool ok = true;
    char text[160], hint[64];
    for (const struct value *v = root->first; v != NULL; v = v->next) {
        const char *best = NULL;
        size_t nearest = 4;
        for (size_t i = 0; known[i] != NULL; i++) {
            struct slice name = slice_from_string(known[i]);
            size_t distance = slice_equal(v->key, name) ? 0
                              : slice_equal_nocase(v->key, name)
                                  ? 1
                                  : slice_distance(v->key, name, 3);
            if (distance < nearest) {
                nearest = distance;
                best = known[i];
            }
        }
        if (nearest == 0)
            continue;
        snprintf(text, sizeof text, "unknown field '%.*s' in the object",
                 v->key.size > 80 ? 80 : (int)v->key.size, v->key.data);
        snprintf(hint, sizeof hint, "did you mean '%s'?", best == NULL ? "" : best);
        ok = root_error(v, true, file, item, diagnostics, "unknown_field",
                        best == NULL ? NULL : hint, "", text);
    }
    const struct value *version = value_get(root, "apiVersion");
    if (version == NULL)
        ok = root_error(root, false, file, item, diagnostics, "required", NULL,
                        "apiVersion", "apiVersion is required (gw/v1)");
    else if (!slice_equal(version->text, SLICE(GW_API_VERSION)))
        ok = root_error(version, false, file, item, diagnostics, "bad_value", NULL,
                        "apiVersion", "apiVersion must be gw/v1");
    return ok;
}

static enum kind read_kind(const struct value *root, struct slice file, int32_t item,
                           struct diagnostics *diagnostics)
{
    const struct value *value = value_get(root, "kind");
    char text[160], hint[64];
    if (value == NULL || value->type != VALUE_SCALAR) {
        root_error(root, false, file, item, diagnostics, "required", NULL, "kind",
                   "kind is required");
        return KIND_NONE;
    }
    for (int i = 0; i < KIND_COUNT; i++)
        if (slice_equal(value->text, slice_from_string(kind_name((enum kind)i))))
            return (enum kind)i;
    const char *nearest = kind_suggest(value->text);
    snprintf(hint, sizeof hint, "did you mean '%s'?", nearest == NULL ? "" : nearest);
    snprintf(text, sizeof text, "unknown kind '%.*s'",
             value->text.size > 80 ? 80 : (int)value->text.size, value->text.data);
    root_error(value, false, file, item, diagnostics, "unknown_kind",
               nearest == NULL ? NULL : hint, "kind", text);
    return KIND_NONE;
}

static bool decode_part(struct decode *decode, const struct schema *schema,
                        const struct value *root, const char *part, void *object)
{
    const struct value *value = value_get(root, part);
    struct value missing = {.type = VALUE_MAP, .line = root->line, .column = root->column};
    decode->path_size = (size_t)snprintf(decode->path, sizeof decode->path, "%s", part);
    const bool is_empty_policy =
        schema == &policy_schema && value != NULL && value->type == VALUE_NULL;
    if (is_empty_policy)
        decode_error(decode, value, NULL, "empty_value",
                     "the value is empty, so the Policy would check nothing: indent its "
                     "settings below it, or write {}");
    const bool is_decoded =
        schema_decode(decode, schema, value == NULL ? &missing : value, object);
    return is_decoded && !is_empty_policy;
}

struct resource *resource_decode_broken(const struct value *root, struct slice file,
                                        int32_t item, struct diagnostics *diagnostics)
{
    if (root->type != VALUE_MAP) {
        root_error(root, false, file, item, diagnostics, "bad_type", NULL, "",
                   "an object must be a map with apiVersion, kind, metadata and spec");
        return NULL;
    }
    bool ok = check_root(root, file, item, diagnostics);
    enum kind kind = read_kind(root, file, item, diagnostics);
    if (kind == KIND_NONE)
        return NULL;
    const struct schema *schema = kind_schema(kind);
    struct resource *resource = resource_new(kind);
    void *spec = resource == NULL ? NULL : arena_alloc(resource->arena, schema->size);
    if (spec == NULL) {
        root_error(root, false, file, item, diagnostics, "no_memory", NULL, "",
                   "out of memory");
        resource_unref(resource);
        return NULL;
    }
    char object[160];
    struct slice name = value_text(value_get(root, "metadata"), "name");
    snprintf(object, sizeof object, "%s/%.*s", kind_name(kind),
             name.size > 80 ? 80 : (int)name.size, name.data);
    if (name.size == 0)
        snprintf(object, sizeof object, "%s", kind_name(kind));
    struct decode decode = {
        .arena = resource->arena,
        .diagnostics = diagnostics,
        .file = file,
        .object = slice_from_string(object),
        .item = item,
    };
    struct metadata metadata;
    ok = decode_part(&decode, &metadata_schema, root, "metadata", &metadata) && ok;
    decode.holes = 0;
    ok = decode_part(&decode, schema, root, "spec", spec) && ok;
    if (metadata.name.size == 0) /* an invalid name, kept only for messages */
        metadata.name = slice_sub(name, 0, 80);
    if (!set_name(resource, metadata.name)) {
        root_error(root, false, file, item, diagnostics, "no_memory", NULL, "",
                   "out of memory");
        resource_unref(resource);
        return NULL;
    }
    resource->is_broken = !ok;
    resource->has_holes = decode.holes > 0;
    resource->labels.items = metadata.labels.items;
    resource->labels.count = metadata.labels.count;
    resource->annotations.items = metadata.annotations.items;
    resource->annotations.count = metadata.annotations.count;
    resource->spec = spec;
    return resource;
}

struct resource *resource_decode(const struct value *root, struct slice file, int32_t item,
                                 struct diagnostics *diagnostics)
{
    struct resource *resource = resource_decode_broken(root, file, item, diagnostics);
    if (resource == NULL || !resource->is_broken)
        return resource;
    resource_unref(resource);
    return NULL;
}

void resource_stamp(struct resource *resource, const struct resource *old, uint64_t now_ms,
                    struct slice by)
{
    resource->created_ms = old != NULL ? old->created_ms : now_ms;
    resource->create_revision = old != NULL ? old->create_revision : 0;
    resource->mod_revision = old != NULL ? old->mod_revision : 0;
    resource->updated_ms = now_ms;
    resource->updated_by = resource_copy_text(resource, by);
}

static bool pairs_equal(const struct pair *a, size_t a_count, const struct pair *b,
                        size_t b_count)
{
    if (a_count != b_count)
        return false;
    for (size_t i = 0; i < a_count; i++)
        if (!slice_equal(a[i].name, b[i].name) || !slice_equal(a[i].value, b[i].value))
            return false;
    return true;
}

bool resource_equal(const struct resource *a, const struct resource *b)
{
    return a->kind == b->kind &&
           pairs_equal(a->labels.items, a->labels.count, b->labels.items,
                       b->labels.count) &&
           pairs_equal(a->annotations.items, a->annotations.count, b->annotations.items,
                       b->annotations.count) &&
           schema_equal(kind_schema(a->kind), a->spec, b->spec);
}

/* --- records ----------------------------------------------------------------------------
 */

static void pack_pairs(struct buffer *out, const struct pair *pairs, size_t count)
{
    pack_map(out, count);
    for (size_t i = 0; i < count; i++) {
        pack_text(out, pairs[i].name);
        pack_text(out, pairs[i].value);
    }
}

void resource_pack(struct buffer *out, const struct resource *resource)
{
    if (resource->is_broken) {
        out->failed = true;
        return;
    }
    pack_array(out, RECORD_ELEMENTS);
    pack_u64(out, RECORD_FORMAT);
    pack_u64(out, resource->created_ms);
    pack_u64(out, resource->updated_ms);
    pack_text(out, resource->updated_by);
    pack_pairs(out, resource->labels.items, resource->labels.count);
    pack_pairs(out, resource->annotations.items, resource->annotations.count);
    schema_pack(out, kind_schema(resource->kind), resource->spec);
}

static bool unpack_pairs(struct arena *arena, struct unpack_reader *reader,
                         struct pair **ret_pairs, size_t *ret_count)
{
    size_t count, done = 0, capacity = 0;
    void *pairs = NULL;
    if (!unpack_read_map(reader, &count) || count > LIST_ITEMS_MAX)
        return false;
    for (size_t i = 0; i < count; i++) {
        struct slice name, value;
        struct pair *pair = arena_grow(arena, &pairs, &done, &capacity, sizeof *pair);
        if (pair == NULL || !unpack_read_string(reader, &name) ||
            !unpack_read_string(reader, &value))
            return false;
        pair->name = arena_copy(arena, name);
        pair->value = arena_copy(arena, value);
    }
    *ret_pairs = pairs;
    *ret_count = done;
    return true;
}

struct slice resource_packed_spec(struct slice value)
{
    struct slice spec = {"", 0};
    struct unpack_reader reader;
    size_t elements;
    unpack_reader_init(&reader, value);
    if (!unpack_read_array(&reader, &elements) || elements < RECORD_ELEMENTS)
        return spec;
    for (size_t i = 0; i < RECORD_ELEMENTS; i++)
        if (!unpack_skip(&reader, &spec))
            return (struct slice){"", 0};
    return spec;
}

static bool unpack(struct resource *resource, void *spec, struct slice value,
                   struct error *err)
{
    struct unpack_reader reader;
    size_t elements;
    uint64_t format;
    struct slice by, bytes;
    unpack_reader_init(&reader, value);
    if (!unpack_read_array(&reader, &elements) || elements < RECORD_ELEMENTS ||
        !unpack_read_u64(&reader, &format) || format != RECORD_FORMAT ||
        !unpack_read_u64(&reader, &resource->created_ms) ||
        !unpack_read_u64(&reader, &resource->updated_ms) ||
        !unpack_read_string(&reader, &by) ||
        !unpack_pairs(resource->arena, &reader, &resource->labels.items,
                      &resource->labels.count) ||
        !unpack_pairs(resource->arena, &reader, &resource->annotations.items,
                      &resource->annotations.count) ||
        !unpack_skip(&reader, &bytes)) {
        error_set(err, GW_DAMAGED, "malformed record");
        return false;
    }
    for (size_t i = RECORD_ELEMENTS; i < elements; i++)
        if (!unpack_skip(&reader, NULL))
            break;
    if (reader.failed || reader.rest.size > 0) {
        error_set(err, GW_DAMAGED, "malformed end of record");
        return false;
    }
    resource->updated_by = arena_copy(resource->arena, by);
    return schema_unpack(resource->arena, kind_schema(resource->kind), bytes, spec, NULL,
                         err) == GW_OK;
}

static void copy_members(struct schema_copy *copy, struct resource *resource)
{
    const size_t name_at = resource->key.size - resource->name.size;

    resource->spec = schema_copy_object(copy, kind_schema(resource->kind), resource->spec);
    resource->key = schema_copy_text(copy, resource->key);
    resource->name = slice_from(resource->key, name_at);
    resource->updated_by = schema_copy_text(copy, resource->updated_by);
    resource->labels.items =
        schema_copy_pairs(copy, resource->labels.items, resource->labels.count);
    resource->annotations.items =
        schema_copy_pairs(copy, resource->annotations.items, resource->annotations.count);
}

/* Returns a copy in one allocation, without an arena. NULL: out of memory. */
static struct resource *copy_compactly(struct resource *scratch)
{
    struct schema_copy copy = {0};

    copy_members(&copy, scratch);
    struct resource *resource = malloc(sizeof *resource + schema_copy_size(&copy));
    if (resource == NULL)
        return NULL;
    *resource = *scratch;
    resource->arena = NULL;
    schema_copy_begin(&copy, resource + 1);
    copy_members(&copy, resource);
    return resource;
}

struct resource *resource_unpack(struct slice key, struct slice value,
                                 uint64_t create_revision, uint64_t mod_revision,
                                 struct error *err)
{
    struct arena arena;
    struct resource scratch = {.create_revision = create_revision,
                               .mod_revision = mod_revision,
                               .references = 1,
                               .arena = &arena};
    struct resource *resource = NULL;
    struct slice name;

    if (!resource_key_parse(key, &scratch.kind, &name)) {
        error_set(err, GW_DAMAGED, "record '%.*s' is not a resource", SLICE_ARG(key));
        return NULL;
    }
    scratch.key = key;
    scratch.name = name;
    arena_init(&arena, 0, ARENA_LIMIT);
    void *spec = arena_alloc(&arena, kind_schema(scratch.kind)->size);
    scratch.spec = spec;
    if (spec != NULL && !unpack(&scratch, spec, value, err))
        error_wrap(err, "unpack '%.*s'", SLICE_ARG(key));
    else if (spec == NULL || (resource = copy_compactly(&scratch)) == NULL)
        error_set(err, GW_NO_MEMORY, "unpack '%.*s'", SLICE_ARG(key));
    arena_deinit(&arena);
    return resource;
}

/* --- to JSON
 * ------------------------------------------------------------------------------ */

static void emit_pairs(struct json_writer *writer, const char *key,
                       const struct pair *pairs, size_t count)
{
    if (count == 0)
        return;
    json_write_key(writer, key);
    json_write_object(writer);
    for (size_t i = 0; i < count; i++) {
        json_write_key_slice(writer, pairs[i].name);
        schema_emit_text(writer, pairs[i].value);
    }
    json_write_object_end(writer);
}

static void emit_time(struct json_writer *writer, const char *key, uint64_t wall_ms)
{
    char text[TIME_TEXT_SIZE];
    time_format(wall_ms, text);
    json_write_key(writer, key);
    json_write_cstring(writer, text);
}

void resource_emit_members(struct json_writer *writer, const struct resource *resource,
                           enum resource_view view)
{
    json_write_key(writer, "apiVersion");
    json_write_cstring(writer, GW_API_VERSION);
    json_write_key(writer, "kind");
    json_write_cstring(writer, kind_name(resource->kind));
    json_write_key(writer, "metadata");
    json_write_object(writer);
    json_write_key(writer, "name");
    json_write_string(writer, resource->name);
    emit_pairs(writer, "labels", resource->labels.items, resource->labels.count);
    emit_pairs(writer, "annotations", resource->annotations.items,
               resource->annotations.count);
    if (view != RESOURCE_EXPORT) {
        json_write_key(writer, "revision");
        json_write_u64_string(writer, resource->mod_revision);
        json_write_key(writer, "createRevision");
        json_write_u64_string(writer, resource->create_revision);
        emit_time(writer, "createdAt", resource->created_ms);
        emit_time(writer, "updatedAt", resource->updated_ms);
        json_write_key(writer, "updatedBy");
        json_write_string(writer, resource->updated_by);
    }
    json_write_object_end(writer);
    json_write_key(writer, "spec");
    schema_emit(writer, kind_schema(resource->kind), resource->spec,
                view == RESOURCE_EFFECTIVE);
}

void resource_emit(struct json_writer *writer, const struct resource *resource,
                   enum resource_view view)
{
    json_write_object(writer);
    resource_emit_members(writer, resource, view);
    json_write_object_end(writer);
}

struct value *resource_value(struct arena *arena, const struct resource *resource)
{
    struct buffer buffer;
    struct json_writer writer;
    struct error err;
    buffer_init(&buffer, 0);
    json_writer_init(&writer, &buffer, false);
    resource_emit(&writer, resource, RESOURCE_EXPORT);
    struct value *value =
        buffer.failed ? NULL : json_read(arena, buffer_slice(&buffer), &err);
    buffer_deinit(&buffer);
    return value;
}

/* --- keys --- */

bool resource_key(enum kind kind, struct slice name, char *out)
{
    struct slice word = slice_from_string(kind_key(kind));
    if (word.size + 1 + name.size >= RESOURCE_KEY_MAX)
        return false;
    memcpy(out, word.data, word.size);
    out[word.size] = '/';
    if (name.size > 0)
        memcpy(out + word.size + 1, name.data, name.size);
    out[word.size + 1 + name.size] = '\0';
    return true;
}

bool resource_key_parse(struct slice key, enum kind *ret_kind, struct slice *ret_name)
{
    size_t slash = slice_find_byte(key, '/');
    if (slash == SIZE_MAX)
        return false;
    struct slice word = slice_sub(key, 0, slash), name = slice_from(key, slash + 1);
    for (int i = 0; i < KIND_COUNT; i++)
        if (slice_equal(word, slice_from_string(kind_key((enum kind)i)))) {
            *ret_kind = (enum kind)i;
            *ret_name = name;
            return name_is_valid(name);
        }
    return false;
}
