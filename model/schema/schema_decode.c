/* Decodes a document into a struct, in one pass that reports every problem.
 *
 * A field with an error keeps its default and decoding continues, so the user sees all
 * errors at once. A misspelt field is decoded as the field that was meant, to avoid
 * follow-on errors. */
#include "model/schema/schema.h"

#include "model/formats/units.h"
#include "model/schema/content.h"
#include "model/schema/schema_empty.h"
#include "model/schema/schema_internal.h"
#include "model/schema/schema_url.h"

#include <stdio.h>
#include <stdlib.h>

/* --- content ------------------------------------------------------------------------ */

static bool decode_base64(struct decode *decode, const struct value *entry,
                          struct blob *slot)
{
    const struct slice template = content_template_from_base64(decode->arena, entry->text);

    if (template.data == NULL)
        return decode_report(
            decode, entry, false, "bad_content", NULL,
            "invalid base64: expected the standard alphabet, with padding");
    *slot = (struct blob){BLOB_INLINE, template};
    return true;
}

static bool decode_inline(struct decode *decode, const struct field *field,
                          const struct value *value, struct slice *text)
{
    struct error err;

    if (content_normalize(decode->arena, field, text, &err) != GW_OK)
        return decode_report(decode, value, false, "bad_content", NULL, "%s", err.text);
    return field->check == NULL || field->check(*text) ||
           decode_report(decode, value, false, "bad_content", NULL, "it is not %s",
                         field->expected);
}

static bool decode_blob(struct decode *decode, const struct field *field,
                        const struct value *value, struct blob *slot)
{
    static const struct {
        const char *name;
        int form;
    } forms[] = {{"file", BLOB_FILE},
                 {"env", BLOB_ENV},
                 {"sealed", BLOB_SEALED},
                 {"nodeFile", BLOB_NODE_FILE},
                 {"inline", BLOB_INLINE}};
    if (value->count != 1 || value->first->type != VALUE_SCALAR)
        return decode_report(
            decode, value, false, "bad_content", NULL,
            "needs exactly one of {file}, {env}, {sealed}, {nodeFile}, {inline}");
    const struct value *entry = value->first;
    if (field->has_variables && slice_equal(entry->key, SLICE("base64")))
        return decode_base64(decode, entry, slot);
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        if (!slice_equal(entry->key, slice_from_string(forms[i].name)))
            continue;
        if (field->type == FIELD_SECRET && forms[i].form == BLOB_INLINE &&
            decode->file.size > 0)
            return decode_report(
                decode, entry, true, "secret_in_file", NULL,
                "a secret must not be written inline; use {file}, {env} or {sealed}");
        if (decode->file.size == 0 &&
            (forms[i].form == BLOB_FILE || forms[i].form == BLOB_ENV))
            return decode_report(decode, entry, true, "content_not_read", NULL,
                                 "{%s} is read by gwctl; send the content as {inline}",
                                 forms[i].name);
        slot->form = forms[i].form;
        const bool is_template = field->has_variables && slot->form == BLOB_INLINE;
        if (is_template && !decode_check_template(decode, entry))
            return false;
        slot->value = is_template ? arena_copy(decode->arena, entry->text)
                                  : decode_unescape(decode->arena, entry->text);
        if (slot->value.data == NULL)
            slot->value = SLICE("");
        return slot->form != BLOB_INLINE ||
               decode_inline(decode, field, value, &slot->value);
    }
    return decode_report(decode, entry, true, "unknown_field", NULL,
                         "'%.*s' is not one of file, env, sealed, nodeFile, inline%s",
                         SLICE_ARG(entry->key), field->has_variables ? ", base64" : "");
}

/* --- structs, lists, maps --------------------------------------------------------------
 */

static bool decode_struct(struct decode *decode, const struct schema *schema,
                          const struct value *value, void *object);

/* For a value that was written without the map around it; NULL if there is no advice. */
static const char *suggest_map(struct decode *decode, const struct field *field)
{
    struct slice keys = SLICE("");

    if (field->type == FIELD_BLOB || field->type == FIELD_SECRET)
        return field->type == FIELD_BLOB ? "write {inline: TEXT} or {file: PATH}"
                                         : "write {file: PATH} or {env: NAME}";
    if (field->schema == NULL)
        return NULL;
    for (const struct field *row = field->schema->fields; row->name != NULL; row++)
        if (row->required)
            keys = arena_printf(decode->arena, "%.*s%s%s: ...", SLICE_ARG(keys),
                                keys.size > 0 ? ", " : "", row->name);
    if (keys.size == 0)
        return NULL;
    return arena_string(decode->arena,
                        arena_printf(decode->arena, "write {%.*s}", SLICE_ARG(keys)));
}

static bool decode_one(struct decode *decode, const struct field *field,
                       const struct value *value, void *slot)
{
    bool is_map = field->type == FIELD_STRUCT || field->type == FIELD_SECTION ||
                  field->type == FIELD_BLOB || field->type == FIELD_SECRET;
    if (value->type != (is_map ? VALUE_MAP : VALUE_SCALAR)) {
        static const char *const types[] = {"null", "a scalar", "a list", "a map"};
        return decode_report(decode, value, false, "bad_type", suggest_map(decode, field),
                             "must be %s, not %s", decode_wanted(field),
                             types[value->type]);
    }
    switch ((enum field_type)field->type) {
    case FIELD_BLOB:
    case FIELD_SECRET:
        return decode_blob(decode, field, value, slot);
    case FIELD_STRUCT:
        return decode_struct(decode, field->schema, value, slot);
    case FIELD_SECTION: {
        void *section = arena_alloc(decode->arena, field->schema->size);
        if (section == NULL)
            return decode_report(decode, value, false, "no_memory", NULL, "out of memory");
        bool ok = decode_struct(decode, field->schema, value, section);
        *(void **)slot = section; /* even after errors, so that references are checked */
        return ok;
    }
    default:
        return schema_url_decode(decode, field, value, slot);
    }
}

static bool decode_list(struct decode *decode, const struct field *field,
                        const struct value *value, void *slot)
{
    ARRAY(char) *list = slot;
    if (value->type != VALUE_LIST)
        return decode_report(decode, value, false, "bad_type", NULL, "must be a list");
    if (value->count > LIST_ITEMS_MAX)
        return decode_report(decode, value, false, "too_many", NULL,
                             "has more than %d items", LIST_ITEMS_MAX);
    char *items = arena_zalloc(decode->arena, value->count * field->item_size);
    if (items == NULL)
        return decode_report(decode, value, false, "no_memory", NULL, "out of memory");
    size_t index = 0;
    bool ok = true;
    for (const struct value *v = value->first; v != NULL; v = v->next, index++) {
        size_t before = decode_path_index(decode, index);
        ok = decode_one(decode, field, v, items + index * field->item_size) && ok;
        decode_path_pop(decode, before);
    }
    list->items = items;
    list->count = value->count;
    return ok;
}

static bool decode_secret_value(struct decode *decode, const struct value *value,
                                struct pair *pair)
{
    pair->value = SLICE("");
    pair->secret = arena_zalloc(decode->arena, sizeof *pair->secret);
    if (pair->secret == NULL)
        return decode_report(decode, value, false, "no_memory", NULL, "out of memory");
    return decode_blob(decode, &schema_secret_value, value, pair->secret);
}

static int compare_pairs(const void *a, const void *b)
{
    const struct pair *left = a, *right = b;
    return slice_compare(left->name, right->name);
}

static int compare_secret_pairs(const void *a, const void *b)
{
    const struct secret_pair *left = a, *right = b;
    return slice_compare(left->name, right->name);
}

static bool decode_map(struct decode *decode, const struct field *field,
                       const struct value *value, void *slot)
{
    bool is_secret = field->type == FIELD_SECRET;
    bool names_are_headers = is_secret || field->type == FIELD_TEMPLATE;
    ARRAY(char) *map = slot;
    if (value->type != VALUE_MAP)
        return decode_report(decode, value, false, "bad_type", NULL, "must be a map");
    if (value->count > LIST_ITEMS_MAX)
        return decode_report(decode, value, false, "too_many", NULL,
                             "has more than %d entries", LIST_ITEMS_MAX);
    char *items = arena_zalloc(decode->arena, value->count * field->item_size);
    if (items == NULL)
        return decode_report(decode, value, false, "no_memory", NULL, "out of memory");
    size_t index = 0;
    bool ok = true;
    for (const struct value *v = value->first; v != NULL; v = v->next, index++) {
        char *item = items + index * field->item_size;
        struct slice *name = (void *)item; /* first in both kinds of pair */
        size_t before = decode_path_push(decode, ".", v->key);
        *name = names_are_headers ? decode_lower(decode->arena, v->key)
                                  : arena_copy(decode->arena, v->key);
        if (name->data == NULL)
            *name = SLICE("");
        if (names_are_headers ? !token_is_valid(v->key) : v->key.size == 0)
            ok = decode_report(decode, v, true, "bad_value", NULL, "'%.*s' is not %s",
                               SLICE_ARG(v->key),
                               names_are_headers ? "a header name" : "a name");
        else if (slice_find_byte(v->key, '\0') != SIZE_MAX) /* jansson rejects such keys */
            ok = decode_report(decode, v, true, "bad_value", NULL,
                               "a name cannot contain a NUL character");
        else if (field->check_name != NULL && !field->check_name(*name))
            ok = decode_report(
                decode, v, true, "reserved_header", NULL,
                "header '%.*s' is managed by the gateway and cannot be changed",
                SLICE_ARG(*name));
        void *content = item + (is_secret ? offsetof(struct secret_pair, value)
                                          : offsetof(struct pair, value));
        if (field->takes_secrets && v->type == VALUE_MAP)
            ok = decode_secret_value(decode, v, (void *)item) && ok;
        else
            ok = decode_one(decode, field, v, content) && ok;
        decode_path_pop(decode, before);
    }
    if (index > 1)
        qsort(items, index, field->item_size,
              is_secret ? compare_secret_pairs : compare_pairs);
    for (size_t i = 1; i < index; i++) {
        const struct slice *a = (const void *)(items + (i - 1) * field->item_size);
        const struct slice *b = (const void *)(items + i * field->item_size);
        if (slice_equal(*a, *b))
            ok = decode_report(decode, value, false, "duplicate_key", NULL,
                               "'%.*s' is listed twice", SLICE_ARG(*a));
    }
    map->items = items;
    map->count = index;
    return ok;
}

bool decode_field(struct decode *decode, const struct field *field,
                  const struct value *value, void *slot)
{
    if (field->shape == FIELD_LIST)
        return decode_list(decode, field, value, slot);
    if (field->shape == FIELD_MAP)
        return decode_map(decode, field, value, slot);
    return decode_one(decode, field, value, slot);
}

/* Finds a field and the struct that holds it, also in inline structs. */
static const struct field *find(const struct schema *schema, struct slice name,
                                char **object)
{
    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        if (field->type == FIELD_INLINE) {
            char *inner = field_inline(*object + field->offset);
            const struct field *found = find(field->schema, name, &inner);
            if (found == NULL)
                continue;
            *(uint64_t *)(void *)*object |= (uint64_t)1 << field->number;
            *object = inner;
            return found;
        }
        if (slice_equal(name, slice_from_string(field->name)))
            return field;
    }
    return NULL;
}

static void nearest_field(const struct schema *schema, struct slice name, size_t *distance,
                          const char **best)
{
    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        if (field->type == FIELD_INLINE) {
            nearest_field(field->schema, name, distance, best);
            continue;
        }
        struct slice known = slice_from_string(field->name);
        size_t d = slice_equal_nocase(name, known) ? 0 : slice_distance(name, known, 3);
        if (d < *distance) {
            *distance = d;
            *best = field->name;
        }
    }
}

/* Decodes a misspelt field as the one that was meant, without reporting errors. Only its
 * references and the checks of other fields need the value. */
static void decode_meant(struct decode *decode, const struct schema *schema,
                         const struct value *map, const struct value *entry,
                         const char *meant, char *object)
{
    if (meant == NULL || value_get(map, meant) != NULL || entry->type == VALUE_NULL)
        return;
    const struct field *field = find(schema, slice_from_string(meant), &object);
    if (field == NULL || field->type == FIELD_RESERVED ||
        field_is_set(object, field->number))
        return;
    struct diagnostics *diagnostics = decode->diagnostics, unsaid;
    bool was_quiet = decode->quiet;
    diagnostics_init(&unsaid);
    decode->diagnostics = &unsaid;
    decode->quiet = true;
    if (decode_field(decode, field, entry, object + field->offset))
        *(uint64_t *)(void *)object |= (uint64_t)1 << field->number;
    else
        decode->holes++;
    decode->quiet = was_quiet;
    decode->diagnostics = diagnostics;
    diagnostics_deinit(&unsaid);
}

static bool unknown_field(struct decode *decode, const struct schema *schema,
                          const struct value *map, const struct value *entry, char *object)
{
    const char *best = NULL;
    size_t distance = entry->key.size > 5 ? 4 : 3;
    char hint[96], whole[WHERE_SIZE];
    nearest_field(schema, entry->key, &distance, &best);
    decode_where(decode, whole, sizeof whole);
    size_t before = decode_path_push(decode, ".", entry->key);
    struct problem place = decode_place(decode, entry, true);
    place.hint = slice_from_string(decode_suggestion(best, hint, sizeof hint));
    diagnostics_add(
        decode->diagnostics, &place, "unknown_field", "unknown field '%.*s' in %s",
        entry->key.size > 80 ? 80 : (int)entry->key.size, entry->key.data, whole);
    decode_meant(decode, schema, map, entry, best, object);
    decode_path_pop(decode, before);
    return false;
}

/* A field that may hold references is walked even if a part of it failed to decode. */
static bool is_walked(const struct field *field, const struct value *entry)
{
    return (field->schema != NULL || field->type == FIELD_REF) &&
           (field->shape != FIELD_LIST || entry->type == VALUE_LIST);
}

static bool decode_entry(struct decode *decode, const struct schema *schema,
                         const struct value *map, const struct value *entry, char *object)
{
    char *whole = object;
    const struct field *field = find(schema, entry->key, &object);
    if (field == NULL)
        return unknown_field(decode, schema, map, entry, whole);
    size_t before = decode_path_push(decode, ".", entry->key);
    bool ok = true;
    if (field->type == FIELD_RESERVED) {
        ok = decode_report(decode, entry, true, "reserved", NULL,
                           "this field is reserved and not implemented");
    } else if (!schema_empty_check(decode, field, entry)) {
        ok = false;
    } else if (entry->type != VALUE_NULL || field->empty == EMPTY_ENABLES) {
        struct value empty_map = *entry;
        empty_map.type = VALUE_MAP;
        if (entry->type == VALUE_NULL)
            entry = &empty_map;
        ok = decode_field(decode, field, entry, object + field->offset);
        if (ok || is_walked(field, entry))
            *(uint64_t *)(void *)object |= (uint64_t)1 << field->number;
    }
    decode_path_pop(decode, before);
    return ok;
}

/* Records the item's name, for messages about its fields. */
static void label_item(struct decode *decode, const struct schema *schema,
                       const struct value *value)
{
    struct slice name = value_text(value, "name");
    if (schema->noun == NULL || name.size == 0)
        return;
    snprintf(decode->label, sizeof decode->label, "%s %.*s", schema->noun,
             name.size > 80 ? 80 : (int)name.size, name.data);
    decode->label_path = decode->path_size;
}

static bool is_required(const struct field *field, const struct value *parent)
{
    if (field->required_unless == NULL)
        return field->required;
    const struct value *other = value_get(parent, field->required_unless);
    return other == NULL || other->type == VALUE_NULL;
}

/* Gives `object` its own inline structs, since those of the defaults are shared. */
static bool allocate_inline(struct arena *arena, const struct schema *schema, char *object)
{
    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        if (field->type != FIELD_INLINE)
            continue;
        char *inner = arena_alloc(arena, field->schema->size);
        if (inner == NULL)
            return false;
        schema_defaults(field->schema, inner);
        *(void **)(void *)(object + field->offset) = inner;
        if (!allocate_inline(arena, field->schema, inner))
            return false;
    }
    return true;
}

static bool decode_struct(struct decode *decode, const struct schema *schema,
                          const struct value *value, void *object)
{
    bool ok = true;
    size_t holes = decode->holes;
    schema_defaults(schema, object);
    if (!allocate_inline(decode->arena, schema, object))
        return decode_report(decode, value, false, "no_memory", NULL, "out of memory");
    if (schema->noun != NULL)
        label_item(decode, schema, value);
    for (const struct value *v = value->first; v != NULL; v = v->next)
        ok = decode_entry(decode, schema, value, v, object) && ok;

    unsigned given = 0;
    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        bool is_set = field_is_set(object, field->number);
        const struct value *entry = value_get(value, field->name);
        given += is_set || (entry != NULL && entry->type != VALUE_NULL &&
                            field->type != FIELD_RESERVED);
        if (!is_required(field, value))
            continue;
        if (entry == NULL || entry->type == VALUE_NULL) {
            if (!is_set) /* a misspelt field counts as set */
                ok = decode_report(decode, value, value->key_line > 0, "required", NULL,
                                   "%s is required", field->name);
        } else if (field->shape != FIELD_ONE && is_set && entry->count == 0)
            ok = decode_report(decode, entry, true, "required", NULL,
                               "%s needs at least one item", field->name);
    }
    bool is_known =
        decode->holes == holes; /* otherwise a missing value could cause a false error */
    size_t errors = decode->diagnostics->errors;
    holes = decode->holes;
    if (schema->one_of && (given > 1 || (given == 0 && is_known)))
        decode_report(decode, value, value->key_line > 0, "one_of", NULL,
                      "needs exactly one of its fields");
    else if (schema->check != NULL && is_known)
        schema->check(decode, object, value);
    ok = ok && decode->diagnostics->errors == errors;
    decode->holes = holes; /* the values are known, though inconsistent */
    if (schema->noun != NULL)
        decode->label[0] = '\0';
    return ok;
}

bool schema_decode(struct decode *decode, const struct schema *schema,
                   const struct value *value, void *object)
{
    static const struct value nothing = {.type = VALUE_MAP};
    if (value == NULL || value->type == VALUE_NULL) {
        struct value empty = nothing;
        if (value != NULL) {
            empty.line = value->line;
            empty.column = value->column;
        }
        return decode_struct(decode, schema, &empty, object);
    }
    if (value->type != VALUE_MAP) {
        schema_defaults(schema, object);
        return decode_report(decode, value, false, "bad_type", NULL, "must be a map");
    }
    return decode_struct(decode, schema, value, object);
}
