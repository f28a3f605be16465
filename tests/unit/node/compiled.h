/* Compiles a runtime config from YAML, for tests that need one without a worker. */
#ifndef GW_TESTS_UNIT_NODE_COMPILED_H
#define GW_TESTS_UNIT_NODE_COMPILED_H

#include "node/runtime_config/runtime_config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define OBJECT(kind, name, fields)                                                        \
    "---\n{apiVersion: gw/v1, kind: " kind ", metadata: {name: " name "}, spec: {" fields \
    "}}\n"

/* Returns one reference. Fails the test if the YAML is rejected. */
__attribute__((format(printf, 2, 3))) static inline struct runtime_config *
compiled(const struct compile_options *options, const char *format, ...)
{
    static char text[16384];
    struct runtime_config *snapshot = NULL;
    struct error err = ERROR_NONE;
    struct diagnostics diagnostics;
    struct catalog catalog;
    struct arena arena;
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    catalog_init(&catalog);
    diagnostics_init(&diagnostics);
    arena_init(&arena, 0, 0);
    struct value *roots =
        yaml_read(&arena, SLICE("test"), slice_from_string(text), &diagnostics);
    for (struct value *root = roots == NULL ? NULL : roots->first; root != NULL;
         root = root->next) {
        struct resource *resource = resource_decode(root, SLICE("test"), 0, &diagnostics);
        assert_true(resource == NULL || catalog_put(&catalog, resource));
        resource_unref(resource);
    }
    if (diagnostics_failed(&diagnostics))
        fail_msg("the configuration is refused: %.*s",
                 SLICE_ARG(diagnostics_first(&diagnostics)));
    if (runtime_config_compile(&catalog, options, &snapshot, &err) != GW_OK)
        fail_msg("the configuration is refused: %s", err.text);
    arena_deinit(&arena);
    diagnostics_deinit(&diagnostics);
    catalog_deinit(&catalog);
    return snapshot;
}

#endif
