/* The table of kind descriptors. */
#include "model/kinds/kind_type.h"

static const struct kind_type *const types[KIND_COUNT] = {
#define X(constant, word, name, plural) [constant] = &word##_kind,
    GW_KINDS(X)
#undef X
};

const struct schema *kind_schema(enum kind kind)
{
    return kind < KIND_COUNT ? types[kind]->schema : NULL;
}

bool kind_has_secrets(enum kind kind)
{
    return kind < KIND_COUNT && types[kind]->has_secrets;
}

uint64_t kind_format_needed(enum kind kind, const void *spec)
{
    const struct kind_type *type = types[kind];
    const uint64_t for_spec = type->spec_format != NULL ? type->spec_format(spec) : 0;

    return for_spec > type->format ? for_spec : type->format;
}

void kind_summarize(enum kind kind, const struct value *spec, struct buffer *out)
{
    if (kind < KIND_COUNT && types[kind]->summarize != NULL) {
        types[kind]->summarize(spec, out);
        return;
    }
    for (const struct value *item = spec != NULL ? spec->first : NULL; item != NULL;
         item = item->next)
        buffer_printf(out, "%s%.*s", out->size > 0 ? "," : "", SLICE_ARG(item->key));
}

void kind_summarize_list(const struct value *list, const char *separator,
                         struct buffer *out)
{
    for (const struct value *item = list != NULL ? list->first : NULL; item != NULL;
         item = item->next)
        buffer_printf(out, "%s%.*s", out->size > 0 ? separator : "", SLICE_ARG(item->text));
}
