/* A spec of any kind from a line of YAML, by the decoder that `apply` uses:
 *
 *   const struct cluster_spec *cluster = spec_from(&cluster_schema, "fence: minority");
 */
#ifndef GW_TESTS_UNIT_SPEC_H
#define GW_TESTS_UNIT_SPEC_H

#include "model/schema/schema.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

/* Decodes the text between the braces of `spec: {…}`, and fails the test if it is
 * rejected. The result is valid until the program ends. */
static inline const void *spec_from(const struct schema *schema, const char *fields)
{
    static struct arena arena;
    struct diagnostics diagnostics;

    if (arena.block_size == 0)
        arena_init(&arena, 0, 0);
    diagnostics_init(&diagnostics);
    struct decode decode = {.arena = &arena, .diagnostics = &diagnostics, .quiet = true};
    void *spec = arena_zalloc(&arena, schema->size);
    const struct value *roots = yaml_read(
        &arena, SLICE("spec"), arena_printf(&arena, "{%s}", fields), &diagnostics);
    const bool is_read =
        spec != NULL && roots != NULL && schema_decode(&decode, schema, roots->first, spec);
    if (!is_read)
        print_message("the configuration is refused: %.*s\n",
                      SLICE_ARG(diagnostics_first(&diagnostics)));
    diagnostics_deinit(&diagnostics);
    assert_true(is_read);
    return spec;
}

#endif
