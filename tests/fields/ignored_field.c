/* Makes a program ignore one field: it uses the default, whatever value is configured. A
 * test that still passes does not cover the field.
 *
 *   GW_IGNORED_FIELD=Service.breaker.window    ignore that field (named as in paths.h)
 *   GW_IGNORED_FIELD=Route.service=other       use that value, for a field without a
 * default GW_HEARD=FILE                     list every field that is set, as "heard NAME"
 *
 * The linker wraps the two functions that decode a spec (--wrap), so the product has no
 * code for this. A node ignores the field only when it reads its store or gwd.yaml: what
 * it receives is validated and stored unchanged. May be called from any thread. */
#include "model/catalog/catalog.h"
#include "model/review/catalog_check.h"
#include "model/schema/schema_internal.h"
#include "tests/fields/paths.h"

#include <stdlib.h>

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's */
__typeof__(schema_decode) __real_schema_decode, __wrap_schema_decode;
__typeof__(schema_unpack) __real_schema_unpack, __wrap_schema_unpack;
__typeof__(catalog_check) __real_catalog_check, __wrap_catalog_check;
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

struct override {
    struct slice ignored_field; /* the ignored field; empty: none */
    struct slice instead;       /* YAML; empty: the default */
    FILE *heard;                /* NULL: GW_HEARD is not set */
    struct arena *arena;        /* of the object */
};

static size_t slot_size(const struct field *field)
{
    if (field->shape != FIELD_ONE)
        return sizeof(ARRAY(char));
    switch ((enum field_type)field->type) {
    case FIELD_BOOL:
        return sizeof(bool);
    case FIELD_STATUS:
    case FIELD_PORT:
        return sizeof(uint16_t);
    case FIELD_SHARE:
    case FIELD_CHOICE:
        return sizeof(uint32_t);
    case FIELD_NUMBER:
    case FIELD_DURATION:
    case FIELD_SIZE:
        return sizeof(uint64_t);
    case FIELD_RATE:
        return sizeof(struct rate);
    case FIELD_CIDR:
        return sizeof(struct cidr);
    case FIELD_BLOB:
    case FIELD_SECRET:
        return sizeof(struct blob);
    case FIELD_STRUCT:
        return field->schema->size;
    case FIELD_SECTION:
        return sizeof(void *);
    default:
        return sizeof(struct slice);
    }
}

static void replace_value(const struct override *override, const struct field *field,
                          void *slot)
{
    struct diagnostics diagnostics;

    diagnostics_init(&diagnostics);
    struct decode decode = {
        .arena = override->arena, .diagnostics = &diagnostics, .quiet = true};
    const struct value *value =
        yaml_read(override->arena, SLICE(""), override->instead, &diagnostics);
    if (value == NULL || !decode_field(&decode, field, value->first, slot)) {
        fprintf(stderr, "'%.*s' is no value for %s\n", SLICE_ARG(override->instead),
                field->name);
        abort();
    }
    diagnostics_deinit(&diagnostics);
}

static void walk(const struct override *override, const struct schema *schema, char *object,
                 const char *above)
{
    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        char path[FIELD_PATH_SIZE], *slot = object + field->offset;
        if (!field_is_set(object, field->number))
            continue;
        path_of(field, above, path);
        if (path_is_leaf(field, path)) {
            if (override->heard != NULL)
                fprintf(override->heard, "heard %s\n", path);
            if (!slice_equal(slice_from_string(path), override->ignored_field))
                continue;
            if (override->instead.size > 0) {
                replace_value(override, field, slot);
                continue;
            }
            memcpy(slot, (const char *)schema_usual(schema) + field->offset,
                   slot_size(field));
            *(uint64_t *)(void *)object &= ~((uint64_t)1 << field->number);
        } else if (field->shape == FIELD_LIST) {
            ARRAY(char) *list = (void *)slot;
            for (size_t i = 0; i < list->count; i++)
                walk(override, field->schema, list->items + i * field->item_size, path);
        } else {
            walk(override, field->schema,
                 field->type == FIELD_SECTION || field->type == FIELD_INLINE
                     ? *(char **)(void *)slot
                     : slot,
                 path);
        }
    }
}

static void apply_override(struct arena *arena, const struct schema *schema, void *object,
                           const char *name)
{
    const char *heard = getenv("GW_HEARD"), *ignored_field = getenv("GW_IGNORED_FIELD");
    struct override override = {.instead = slice_from_string(ignored_field),
                                .heard = heard == NULL ? NULL : fopen(heard, "ae"),
                                .arena = arena};

    if (ignored_field != NULL)
        slice_next(&override.instead, '=', &override.ignored_field);
    if (ignored_field != NULL || override.heard != NULL)
        walk(&override, schema, object, name);
    if (override.heard != NULL)
        fclose(override.heard);
}

bool __wrap_schema_decode(struct decode *decode, const struct schema *schema,
                          const struct value *value, void *object)
{
    if (!__real_schema_decode(decode, schema, value, object))
        return false;
    if (strcmp(schema->name, "gwd.yaml") == 0)
        apply_override(decode->arena, schema, object, "gwd");
    else if (!IS_NODE)
        apply_override(decode->arena, schema, object, schema->name);
    return true;
}

enum result __wrap_schema_unpack(struct arena *arena, const struct schema *schema,
                                 struct slice bytes, void *object, size_t *ret_unknown,
                                 struct error *err)
{
    enum result result =
        __real_schema_unpack(arena, schema, bytes, object, ret_unknown, err);

    if (result == GW_OK)
        apply_override(arena, schema, object, schema->name);
    return result;
}

/* A test that fails because nothing is served at all does not cover the field. */
bool __wrap_catalog_check(const struct catalog *after, const struct change *change,
                          const struct member_region *members, size_t member_count,
                          struct diagnostics *diagnostics)
{
    const bool is_sound =
        __real_catalog_check(after, change, members, member_count, diagnostics);

    if (!is_sound && getenv("GW_IGNORED_FIELD") != NULL)
        fputs("the configuration is refused\n", stderr);
    return is_sound;
}
