/* Fuzzes YAML resources: a valid one round-trips through both packing and printing, and
 * an invalid one reports at least one problem. */
#include "model/review/review.h"

#include "fuzz.h"

static void check_packed(const struct resource *resource)
{
    struct buffer packed;
    struct error err;
    buffer_init(&packed, 0);
    resource_pack(&packed, resource);
    char *bytes = exact_copy(packed.data, packed.size);
    struct resource *back =
        resource_unpack(resource->key, slice_of(bytes, packed.size), 1, 2, &err);
    CHECK(back != NULL);
    CHECK(resource_equal(resource, back));
    resource_unref(back);
    free(bytes);
    buffer_deinit(&packed);
}

static void check_printed(const struct resource *resource)
{
    struct buffer json;
    struct json_writer writer;
    struct arena arena;
    struct diagnostics diagnostics;
    struct error err;
    buffer_init(&json, 0);
    arena_init(&arena, 0, 0);
    diagnostics_init(&diagnostics);
    json_writer_init(&writer, &json, false);
    resource_emit(&writer, resource, RESOURCE_GET);
    CHECK(!json.failed);
    struct value *tree = json_read(&arena, buffer_slice(&json), &err);
    CHECK(tree != NULL);
    /* A secret is never printed; then what is printed is not the whole. */
    if (slice_find(buffer_slice(&json), SLICE("(secret)")) == SIZE_MAX) {
        struct resource *back = resource_decode(tree, SLICE("f"), 0, &diagnostics);
        CHECK(back != NULL);
        CHECK(resource_equal(resource, back));
        resource_unref(back);
    }
    diagnostics_deinit(&diagnostics);
    arena_deinit(&arena);
    buffer_deinit(&json);
}

/* The review parses regexes and paths again, and must cope with whatever decodes. */
static void check_reviewed(const struct resource *resource)
{
    struct catalog catalog;
    struct diagnostics diagnostics;
    catalog_init(&catalog);
    diagnostics_init(&diagnostics);
    CHECK(catalog_put(&catalog, resource) && catalog_index(&catalog));
    review_stored(&catalog, resource, &diagnostics);
    diagnostics_deinit(&diagnostics);
    catalog_deinit(&catalog);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena;
    struct diagnostics diagnostics;
    struct buffer out;
    char *text = exact_copy(data, size);
    arena_init(&arena, 0, 0);
    diagnostics_init(&diagnostics);
    buffer_init(&out, 0);
    struct value *roots = yaml_read(&arena, SLICE("f"), slice_of(text, size), &diagnostics);
    CHECK(roots != NULL || diagnostics.errors > 0);
    for (struct value *v = roots == NULL ? NULL : roots->first; v != NULL; v = v->next) {
        size_t errors = diagnostics.errors;
        struct resource *resource = resource_decode(v, SLICE("f"), 0, &diagnostics);
        CHECK((resource == NULL) == (diagnostics.errors > errors));
        if (resource == NULL)
            continue;
        check_packed(resource);
        check_printed(resource);
        check_reviewed(resource);
        resource_unref(resource);
    }
    /* A file may hold any JSON object or array that the admin API accepts. */
    struct error err;
    const struct value *json = json_read(&arena, slice_of(text, size), &err);
    CHECK(json == NULL || json->count == 0 || roots != NULL);
    diagnostics_print(&diagnostics, &out, NULL, NULL);
    buffer_deinit(&out);
    diagnostics_deinit(&diagnostics);
    arena_deinit(&arena);
    free(text);
    return 0;
}
