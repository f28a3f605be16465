/* Prints every field of every kind and of gwd.yaml, one name per line (see paths.h). */
#include "node/cpus.c"
#include "node/settings.c"

#include "model/kinds/kind_type.h"
#include "tests/fields/paths.h"

static void list(const struct schema *schema, const char *above)
{
    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        char path[FIELD_PATH_SIZE];
        if (field->type == FIELD_RESERVED || field->type == FIELD_INLINE)
            continue; /* the latter are listed with their own kind */
        path_of(field, above, path);
        if (path_is_leaf(field, path))
            puts(path);
        else
            list(field->schema, path);
    }
}

int main(void)
{
    for (int kind = 0; kind < KIND_COUNT; kind++)
        list(kind_schema((enum kind)kind), kind_name((enum kind)kind));
    list(&settings_schema, "gwd");
    return 0;
}
