/* Prints every field of every kind and of gwd.yaml, a name on each line (paths.h). Exits 1
 * where the schema itself says of one that nothing acts on it, or on some of its values. */
#include "node/cpus.c"
#include "node/settings.c"

#include "model/kinds/kind_type.h"
#include "tests/fields/paths.h"

static bool list(const struct schema *schema, const char *above)
{
    bool is_honoured = true;

    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        char path[FIELD_PATH_SIZE];
        if (field->type == FIELD_RESERVED || field->type == FIELD_INLINE)
            continue; /* the latter are listed with their own kind */
        path_of(field, above, path);
        if (!field->honoured || field->honoured_only != NULL) {
            fprintf(stderr, "%s has no effect, by its row in the schema\n", path);
            is_honoured = false;
        }
        if (path_is_leaf(field, path))
            puts(path);
        else if (!list(field->schema, path))
            is_honoured = false;
    }
    return is_honoured;
}

int main(void)
{
    bool is_honoured = true;

    for (int kind = 0; kind < KIND_COUNT; kind++)
        if (!list(kind_schema((enum kind)kind), kind_name((enum kind)kind)))
            is_honoured = false;
    return list(&settings_schema, "gwd") && is_honoured ? 0 : 1;
}
