/* Helpers for the tests of model/: parsing, decoding and packing. */
#ifndef GW_TESTS_UNIT_MODEL_FIXTURE_H
#define GW_TESTS_UNIT_MODEL_FIXTURE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "model/catalog/change.h"
#include "model/source/source.h"

#define GW "apiVersion: gw/v1\n"

/* The one resource of a text; NULL if it did not decode. */
static inline struct resource *decode_text(const char *text,
                                           struct diagnostics *diagnostics)
{
    struct arena arena;
    arena_init(&arena, 0, 0);
    struct value *roots =
        yaml_read(&arena, SLICE("test.yaml"), slice_from_string(text), diagnostics);
    struct resource *resource =
        roots == NULL || roots->first == NULL
            ? NULL
            : resource_decode(roots->first, SLICE("test.yaml"), 0, diagnostics);
    arena_deinit(&arena);
    return resource;
}

static inline bool has_problem(const struct diagnostics *diagnostics, const char *code,
                               const char *part)
{
    for (size_t i = 0; i < diagnostics->count; i++)
        if (slice_equal(diagnostics->items[i].code, slice_from_string(code)) &&
            slice_find(diagnostics->items[i].message, slice_from_string(part)) != SIZE_MAX)
            return true;
    return false;
}

static inline void print_diagnostics(const struct diagnostics *diagnostics)
{
    struct buffer out;
    buffer_init(&out, 0);
    diagnostics_print(diagnostics, &out, NULL, NULL);
    fprintf(stderr, "%.*s", SLICE_ARG(buffer_slice(&out)));
    buffer_deinit(&out);
}

/* A whole file as text on the heap; NULL if it cannot be read. */
static inline char *read_whole(const char *path)
{
    FILE *file = fopen(path, "rb");
    if (file == NULL)
        return NULL;
    char *text = calloc(1, 1 << 20);
    if (text != NULL && fread(text, 1, (1 << 20) - 1, file) == 0)
        text[0] = '\0';
    fclose(file);
    return text;
}

#endif
