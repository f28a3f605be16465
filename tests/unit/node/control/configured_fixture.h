/* A control-plane fixture with only a configuration: no loop, store or member. */
#ifndef GW_TESTS_UNIT_NODE_CONTROL_CONFIGURED_FIXTURE_H
#define GW_TESTS_UNIT_NODE_CONTROL_CONFIGURED_FIXTURE_H

#include "model/review/catalog_check.h"
#include "model/source/source.h"
#include "node/control/core/control_internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define OBJECT(kind, name, fields)                                                       \
    "---\napiVersion: gw/v1\nkind: " kind "\nmetadata: {name: " name "}\nspec: {" fields \
    "}\n"
#define CLUSTER(fields) OBJECT("Cluster", "test", fields)

static struct control control;

/* These resources are all that is visible from now on. */
static inline void configure(const char *yaml)
{
    struct source source;
    struct diagnostics diagnostics;
    struct change change;
    struct catalog empty;
    size_t changed;

    source_init(&source);
    diagnostics_init(&diagnostics);
    change_init(&change);
    catalog_init(&empty);
    catalog_version_unref(control.visible);
    control.visible = catalog_version_new();
    assert_non_null(control.visible);
    const bool is_sound =
        source_add(&source, SLICE("test.yaml"), slice_from_string(yaml), &diagnostics) &&
        source_decode(&source, &change, &diagnostics) &&
        change_validate(&change, &empty, NULL, 0, 0, SLICE("test"),
                        &control.visible->catalog, &changed, &diagnostics);
    if (!is_sound)
        print_message("the configuration is refused: %.*s\n",
                      SLICE_ARG(diagnostics_first(&diagnostics)));
    catalog_deinit(&empty);
    change_deinit(&change);
    diagnostics_deinit(&diagnostics);
    source_deinit(&source);
    assert_true(is_sound);
}

static inline int open_states(void **state)
{
    (void)state;
    return control_module_states_init(&control) ? 0 : -1;
}

static inline int unconfigure(void **state)
{
    (void)state;
    control_module_states_deinit(&control);
    catalog_version_unref(control.visible);
    memset(&control, 0, sizeof control);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_states, unconfigure)

#endif
