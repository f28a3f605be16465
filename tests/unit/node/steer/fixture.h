/* The fixture of the DNS steering tests: healthy nodes eu-1, eu-2, us-1, … with one
 * address each, 10.REGION.0.NODE. */
#ifndef GW_TESTS_UNIT_NODE_STEER_FIXTURE_H
#define GW_TESTS_UNIT_NODE_STEER_FIXTURE_H

#include "model/catalog/catalog.h"
#include "model/source/source.h"
#include "node/steer/pick.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

/* From resources as YAML. */
static inline struct steer_config *cast_steer_config(const char *yaml)
{
    struct diagnostics diagnostics;
    struct source source;
    struct change change;
    struct catalog catalog;
    struct arena arena;

    diagnostics_init(&diagnostics);
    source_init(&source);
    change_init(&change);
    catalog_init(&catalog);
    arena_init(&arena, 0, 0);
    assert_true(source_add(&source, SLICE("t"), slice_from_string(yaml), &diagnostics));
    bool is_fine = source_decode(&source, &change, &diagnostics);
    if (!is_fine)
        print_message("%.*s\n", SLICE_ARG(diagnostics_first(&diagnostics)));
    assert_true(is_fine);
    assert_true(catalog_apply(&catalog, &change, &arena, NULL));
    catalog.revision = 7;
    struct steer_config *steer_config = steer_config_new(&catalog);
    assert_non_null(steer_config);
    change_deinit(&change);
    catalog_deinit(&catalog);
    source_deinit(&source);
    arena_deinit(&arena);
    diagnostics_deinit(&diagnostics);
    return steer_config;
}

#define CAST_CLUSTER                     \
    "apiVersion: gw/v1\nkind: Cluster\n" \
    "metadata: {name: shop}\n"           \
    "spec: {dns: {zone: gw.test, answers: 4}}\n"
#define CAST_REGION(name, spec)              \
    "---\napiVersion: gw/v1\nkind: Region\n" \
    "metadata: {name: " name "}\n"           \
    "spec: {" spec "}\n"

/* Adds nodes from a list such as "eu-1 eu-2 us-1". The region is the part before the
 * dash. */
static inline void cast_nodes(struct node_table *node_table, const char *names)
{
    struct slice rest = slice_from_string(names), name;

    memset(node_table, 0, sizeof *node_table);
    while (slice_next(&rest, ' ', &name)) {
        struct node_table_node *node = &node_table->nodes[node_table->count++];
        size_t dash = slice_find_byte(name, '-');
        snprintf(node->name, sizeof node->name, "%.*s", SLICE_ARG(name));
        snprintf(node->region, sizeof node->region, "%.*s", (int)dash, name.data);
        node->id = node_table->count;
        node->is_heard = node->is_ready = true;
        node->weight = node->share = node->open = 100;
        node->ip4_count = node->ip6_count = 1;
        const uint8_t region = name.data[0] == 'e' ? 1 : name.data[0] == 'u' ? 2 : 3;
        const uint8_t number = (uint8_t)(name.data[dash + 1] - '0');
        const uint8_t ip4[4] = {10, region, 0, number};
        memcpy(node->ip4[0], ip4, 4);
        node->ip6[0][0] = 0xfd;
        node->ip6[0][1] = region;
        node->ip6[0][15] = number;
    }
}

static inline struct node_table_node *cast_node(struct node_table *node_table,
                                                const char *name)
{
    for (size_t i = 0; i < node_table->count; i++)
        if (strcmp(node_table->nodes[i].name, name) == 0)
            return &node_table->nodes[i];
    print_message("no node %s\n", name);
    abort();
}

#endif
