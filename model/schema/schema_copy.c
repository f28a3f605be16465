/* Each struct is copied whole, and then the pointers in the copy are replaced. The first
 * pass stores each pointer's own value back, so the original must not be shared yet. */
#include "model/schema/schema_copy.h"

#define STRUCT_ALIGNMENT ((size_t)8)

void schema_copy_begin(struct schema_copy *copy, void *memory)
{
    copy->structs = memory;
    copy->texts = copy->structs + copy->struct_bytes;
}

static void *copy_structs(struct schema_copy *copy, const void *from, size_t size)
{
    const size_t aligned = (size + STRUCT_ALIGNMENT - 1) & ~(STRUCT_ALIGNMENT - 1);
    char *to = copy->structs;

    if (size == 0)
        return NULL;
    if (to == NULL) {
        copy->struct_bytes += aligned;
        return (void *)(uintptr_t)from;
    }
    copy->structs += aligned;
    return memcpy(to, from, size);
}

struct slice schema_copy_text(struct schema_copy *copy, struct slice text)
{
    char *to = copy->texts;

    if (text.size == 0)
        return text.data == NULL ? text : SLICE("");
    if (to == NULL) {
        copy->text_bytes += text.size + 1;
        return text;
    }
    memcpy(to, text.data, text.size);
    to[text.size] = '\0';
    copy->texts += text.size + 1;
    return slice_of(to, text.size);
}

static void move_text(struct schema_copy *copy, struct slice *text)
{
    *text = schema_copy_text(copy, *text);
}

struct pair *schema_copy_pairs(struct schema_copy *copy, struct pair *pairs, size_t count)
{
    pairs = copy_structs(copy, pairs, count * sizeof *pairs);
    for (size_t i = 0; i < count; i++) {
        move_text(copy, &pairs[i].name);
        move_text(copy, &pairs[i].value);
        if (pairs[i].secret == NULL)
            continue;
        pairs[i].secret = copy_structs(copy, pairs[i].secret, sizeof *pairs[i].secret);
        move_text(copy, &pairs[i].secret->value);
    }
    return pairs;
}

static void move_fields(struct schema_copy *copy, const struct schema *schema,
                        void *object);

static void move_value(struct schema_copy *copy, const struct field *field, void *slot)
{
    if (field->type == FIELD_STRUCT)
        move_fields(copy, field->schema, slot);
    else if (field->type == FIELD_SECTION || field->type == FIELD_INLINE)
        *(const void **)slot = schema_copy_object(copy, field->schema, *(void **)slot);
    else if (field->type == FIELD_BLOB || field->type == FIELD_SECRET)
        move_text(copy, &((struct blob *)slot)->value);
    else if (field->type >= FIELD_STRING && field->type <= FIELD_REF)
        move_text(copy, slot);
}

static void move_items(struct schema_copy *copy, const struct field *field, void *slot)
{
    ARRAY(void) *run = slot;

    if (field->shape == FIELD_MAP && field->type != FIELD_SECRET) {
        run->items = schema_copy_pairs(copy, run->items, run->count);
        return;
    }
    run->items = copy_structs(copy, run->items, run->count * field->item_size);
    for (size_t i = 0; i < run->count; i++) {
        void *item = (char *)run->items + i * field->item_size;
        if (field->shape == FIELD_MAP) {
            struct secret_pair *pair = item;
            move_text(copy, &pair->name);
            item = &pair->value;
        }
        move_value(copy, field, item);
    }
}

static void move_fields(struct schema_copy *copy, const struct schema *schema, void *object)
{
    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        void *slot = (char *)object + field->offset;
        if (!field_is_set(object, field->number))
            continue;
        if (field->shape == FIELD_ONE)
            move_value(copy, field, slot);
        else
            move_items(copy, field, slot);
    }
}

const void *schema_copy_object(struct schema_copy *copy, const struct schema *schema,
                               const void *object)
{
    if (object == NULL)
        return NULL;
    void *moved = copy_structs(copy, object, schema->size);
    move_fields(copy, schema, moved);
    return moved;
}
