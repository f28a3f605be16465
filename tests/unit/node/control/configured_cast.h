/* A node's control that sees a configuration and nothing else: no loop, store or member. */
#ifndef GW_TESTS_UNIT_NODE_CONTROL_CONFIGURED_CAST_H
#define GW_TESTS_UNIT_NODE_CONTROL_CONFIGURED_CAST_H

#include "model/source/source.h"
#include "node/control/core/room.h"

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
    struct problems problems;
    struct change change;
    struct catalog empty;
    size_t changed;

    source_init(&source);
    problems_init(&problems);
    change_init(&change);
    catalog_init(&empty);
    edition_unref(control.visible);
    control.visible = edition_new();
    assert_non_null(control.visible);
    const bool is_sound =
        source_add(&source, SLICE("test.yaml"), slice_from_string(yaml), &problems) &&
        source_decode(&source, &change, &problems) &&
        change_validate(&change, &empty, NULL, 0, 0, SLICE("test"),
                        &control.visible->catalog, &changed, &problems);
    if (!is_sound)
        print_message("the configuration is refused: %.*s\n",
                      SLICE_ARG(problems_first(&problems)));
    catalog_deinit(&empty);
    change_deinit(&change);
    problems_deinit(&problems);
    source_deinit(&source);
    assert_true(is_sound);
}

static inline int unconfigure(void **state)
{
    (void)state;
    edition_unref(control.visible);
    memset(&control, 0, sizeof control);
    return 0;
}

#define TEST(name) cmocka_unit_test_teardown(name, unconfigure)

#endif
