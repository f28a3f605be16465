/* Checks null values and empty environment variables during decoding. */
#include "model/schema/schema_empty.h"

#include "model/schema/schema_internal.h"

static const char *null_hint(const struct field *field)
{
    if (field->shape == FIELD_LIST && field->empty == EMPTY_NOT_NULL)
        return "add an entry, write [] for an empty list, or remove the key";
    if (field->shape != FIELD_ONE)
        return "add an entry, or remove the key";
    if (field->schema != NULL)
        return "indent its settings below it, or remove the key";
    return "give it a value, or remove the key";
}

bool schema_empty_check(struct decode *decode, const struct field *field,
                        const struct value *entry)
{
    if (field->empty < EMPTY_NOT_NULL)
        return true;
    if (entry->type == VALUE_NULL)
        return decode_report(decode, entry, true, "empty_value", null_hint(field),
                             "the value is empty, which could weaken a check");
    const struct value *blank = entry->is_empty_variable ? entry : NULL;
    for (const struct value *item = entry->first; item != NULL; item = item->next)
        if (item->is_empty_variable && field->schema == NULL)
            blank = item;
    return blank == NULL || decode_report(decode, blank, false, "empty_value",
                                          "set the variable, or remove the key",
                                          "an environment variable expands to nothing");
}

void schema_empty_expand(const struct schema *schema, struct value *map)
{
    if (schema == NULL || map == NULL || map->type != VALUE_MAP)
        return;
    for (struct value *entry = map->first; entry != NULL; entry = entry->next) {
        if (entry->type == VALUE_SCALAR)
            continue;
        const struct field *field = schema_field(schema, entry->key, NULL);
        if (field != NULL && field->empty == EMPTY_ENABLES && entry->type == VALUE_NULL)
            entry->type = VALUE_MAP;
        else if (field != NULL)
            schema_empty_expand(field->schema, entry);
    }
}
