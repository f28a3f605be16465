/* Runs the checks of review_checks.h and reports their findings. */
#include "model/review/review.h"

#include <stdio.h>

#define OBJECT_SIZE 96
#define TEXT_SIZE   768

static bool is_tolerated(const struct review *review, struct slice message)
{
    const struct diagnostics *tolerated = review->tolerated;

    for (size_t i = 0; tolerated != NULL && i < tolerated->count; i++)
        if (slice_equal(tolerated->items[i].message, message))
            return true;
    return review->is_lenient;
}

__attribute__((format(printf, 6, 0))) static void report(struct review *review,
                                                         bool is_warning, const char *path,
                                                         const char *code, const char *hint,
                                                         const char *format, va_list args)
{
    const struct resource *resource = review->resource;
    char object[OBJECT_SIZE], text[TEXT_SIZE];

    snprintf(object, sizeof object, "%s/%.*s", kind_name(resource->kind),
             SLICE_ARG(resource->name));
    vsnprintf(text, sizeof text, format, args);
    const char *message =
        review_text(review, "%s%s%s: %s", object, *path != '\0' ? " " : "", path, text);
    const struct problem place = {
        .object = slice_from_string(object),
        .path = slice_from_string(path),
        .hint = slice_from_string(hint),
        .item = review->place,
        .is_warning = is_warning || is_tolerated(review, slice_from_string(message)),
    };
    diagnostics_add(review->diagnostics, &place, code, "%s", message);
}

void review_error(struct review *review, const char *path, const char *code,
                  const char *hint, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    report(review, false, path, code, hint, format, args);
    va_end(args);
}

void review_warning(struct review *review, const char *path, const char *code,
                    const char *hint, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    report(review, true, path, code, hint, format, args);
    va_end(args);
}

const char *review_text(struct review *review, const char *format, ...)
{
    char text[OBJECT_SIZE + 2 * TEXT_SIZE];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    const char *copy = arena_string(review->scratch, slice_from_string(text));
    return copy != NULL ? copy : "";
}

static void run_checks(struct review *review)
{
#define REVIEW_CHECK(function) function(review);
#include "model/review/review_checks.h"
#undef REVIEW_CHECK
    arena_reset(review->scratch);
}

void review_stored(const struct catalog *catalog, const struct resource *resource,
                   struct diagnostics *diagnostics)
{
    struct arena scratch;

    arena_init(&scratch, 0, 0);
    run_checks(&(struct review){.catalog = catalog,
                                .resource = resource,
                                .stored = resource,
                                .scratch = &scratch,
                                .diagnostics = diagnostics});
    arena_deinit(&scratch);
}

/* A patch is not blocked by errors that the object already had: it may be an urgent one,
 * such as turning on maintenance or disabling a consumer. */
static void review_patched(struct review *review)
{
    struct diagnostics earlier;

    diagnostics_init(&earlier);
    review_stored(review->catalog, review->stored, &earlier);
    review->tolerated = &earlier;
    run_checks(review);
    review->tolerated = NULL;
    diagnostics_deinit(&earlier);
}

void review_change(const struct catalog *after, const struct change *change,
                   struct diagnostics *diagnostics)
{
    struct catalog indexed;
    struct arena scratch;

    if (!after->is_indexed) {
        catalog_clone(after, &indexed);
        if (!catalog_index(&indexed)) {
            diagnostics_add(diagnostics, NULL, "no_memory", "out of memory");
            catalog_deinit(&indexed);
            return;
        }
    }
    arena_init(&scratch, 0, 0);
    for (size_t i = 0; i < change->count; i++) {
        const struct change_item *item = &change->items[i];
        struct review review = {
            .catalog = after->is_indexed ? after : &indexed,
            .change = change,
            .resource = item->resource,
            .stored = item->stored,
            .scratch = &scratch,
            .diagnostics = diagnostics,
            .place = item->place,
            .is_lenient = change->is_restore || item->action == CHANGE_UNCHANGED,
        };
        if (item->resource == NULL)
            continue;
        if (change->is_merged && item->stored != NULL)
            review_patched(&review);
        else
            run_checks(&review);
    }
    if (!after->is_indexed)
        catalog_deinit(&indexed);
    arena_deinit(&scratch);
}
