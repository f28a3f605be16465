/* Builds catalog objects from YAML, without validating them against each other. */
#ifndef GW_TESTS_UNIT_NODE_OBJECT_H
#define GW_TESTS_UNIT_NODE_OBJECT_H

#include "model/catalog/catalog.h"
#include "tests/unit/model/fixture.h"

/* Adds the text's one resource, decoded as the API does, so it may contain secrets.
 * Fails the test if it is rejected. */
static inline void put_object(struct catalog *catalog, const char *text)
{
    struct diagnostics diagnostics;
    struct arena arena;

    diagnostics_init(&diagnostics);
    arena_init(&arena, 0, 0);
    struct value *roots =
        yaml_read(&arena, SLICE(""), slice_from_string(text), &diagnostics);
    struct resource *resource =
        roots == NULL ? NULL : resource_decode(roots->first, SLICE(""), 0, &diagnostics);
    if (resource == NULL)
        print_message("the configuration is refused: %.*s\n",
                      SLICE_ARG(diagnostics_first(&diagnostics)));
    arena_deinit(&arena);
    diagnostics_deinit(&diagnostics);
    assert_non_null(resource);
    assert_true(catalog_put(catalog, resource));
    resource_unref(resource);
}

#endif
