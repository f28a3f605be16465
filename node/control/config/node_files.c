#include "node/control/config/node_files.h"

#include "base/node_file.h"
#include "node/control/util/secrets.h"

#include <limits.h>
#include <stdio.h>

struct file_review {
    const struct change *change;
    const struct change_item *item;
    struct diagnostics *diagnostics;
    struct table passed[2]; /* paths by enum node_file_use: many Routes may name one file */
};

static void review_file(void *context, const char *path, const struct field *field,
                        struct blob *blob)
{
    struct file_review *review = context;
    const struct change_item *item = review->item;
    const enum node_file_use use =
        strcmp(field->name, "body") == 0 ? NODE_FILE_SERVED : NODE_FILE_PRIVATE;
    char file[PATH_MAX + 1], object[96];
    struct error err;

    if (blob->form != BLOB_NODE_FILE ||
        table_get(&review->passed[use], blob->value) != NULL)
        return;
    snprintf(file, sizeof file, "%.*s", SLICE_ARG(blob->value));
    if (node_file_check(file, use, &err) != GW_FORBIDDEN) {
        table_put(&review->passed[use], blob->value, review); /* only a cache */
        return;
    }
    snprintf(object, sizeof object, "%s/%.*s", kind_name(item->kind),
             SLICE_ARG(item->name));
    const struct problem place = {
        .item = item->place,
        .path = slice_from_string(path),
        .object = slice_from_string(object),
        .is_warning = use == NODE_FILE_PRIVATE || review->change->is_restore ||
                      secrets_is_unchanged(item->stored, path, blob)};
    diagnostics_add(review->diagnostics, &place, "unsafe_node_file", "%s %s: %s", object,
                    path, err.text);
}

void node_files_review(const struct change *change, struct diagnostics *diagnostics)
{
    struct file_review review = {.change = change, .diagnostics = diagnostics};

    table_init(&review.passed[NODE_FILE_PRIVATE]);
    table_init(&review.passed[NODE_FILE_SERVED]);
    for (size_t i = 0; i < change->count; i++) {
        review.item = &change->items[i];
        if (review.item->resource != NULL)
            secrets_each(review.item->resource, review_file, &review);
    }
    table_deinit(&review.passed[NODE_FILE_PRIVATE]);
    table_deinit(&review.passed[NODE_FILE_SERVED]);
}
