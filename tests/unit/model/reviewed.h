/* Tables of specs and of what the decoder and the review say about each. */
#ifndef GW_TESTS_UNIT_MODEL_REVIEWED_H
#define GW_TESTS_UNIT_MODEL_REVIEWED_H

#include "model/review/review.h"
#include "tests/unit/model/fixture.h"

enum outcome { SILENT, WARNING, ERROR };

struct reviewed {
    const char *spec; /* YAML, without the outer braces */
    enum outcome outcome;
    const char *part; /* of the printed problems; NULL: any */
};

static inline struct resource *decode_spec(const char *kind, const char *name,
                                           const char *spec,
                                           struct diagnostics *diagnostics)
{
    char text[2048];

    snprintf(text, sizeof text, GW "kind: %s\nmetadata: {name: %s}\nspec: {%s}\n", kind,
             name, spec);
    return decode_text(text, diagnostics);
}

static inline bool is_as_expected(const char *kind, const char *spec,
                                  const struct reviewed *row)
{
    struct diagnostics diagnostics;
    struct catalog catalog;
    struct buffer out;

    diagnostics_init(&diagnostics);
    catalog_init(&catalog);
    buffer_init(&out, 0);
    struct resource *resource = decode_spec(kind, "x", spec, &diagnostics);
    if (resource != NULL)
        review_change(
            &catalog,
            &(struct change){.items = &(struct change_item){.kind = resource->kind,
                                                            .resource = resource},
                             .count = 1},
            &diagnostics);
    diagnostics_print(&diagnostics, &out, NULL, NULL);
    const enum outcome outcome = diagnostics.errors > 0     ? ERROR
                                 : diagnostics.warnings > 0 ? WARNING
                                                            : SILENT;
    const bool is_right =
        outcome == row->outcome &&
        (row->part == NULL ||
         slice_find(buffer_slice(&out), slice_from_string(row->part)) != SIZE_MAX);
    if (!is_right)
        print_error("%s: outcome %d, expected %d with '%s'\n%.*s", spec, outcome,
                    row->outcome, row->part != NULL ? row->part : "",
                    SLICE_ARG(buffer_slice(&out)));
    resource_unref(resource);
    buffer_deinit(&out);
    catalog_deinit(&catalog);
    diagnostics_deinit(&diagnostics);
    return is_right;
}

/* Each row's spec is placed between `before` and `after`. */
static inline void assert_rows(const char *kind, const char *before, const char *after,
                               const struct reviewed *rows, size_t count)
{
    size_t wrong = 0;
    char spec[1024];

    for (size_t i = 0; i < count; i++) {
        snprintf(spec, sizeof spec, "%s%s%s", before, rows[i].spec, after);
        wrong += !is_as_expected(kind, spec, &rows[i]);
    }
    assert_int_equal(wrong, 0);
}

#define ASSERT_ROWS(kind, before, after, rows) \
    assert_rows(kind, before, after, rows, sizeof(rows) / sizeof *(rows))

#endif
