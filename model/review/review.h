/* The review: checks of decoded resources for settings that cannot work or are probably
 * mistakes.
 *
 * The decoder rejects what cannot be stored. The review runs afterwards, so an object that
 * fails it still loads, serves and exports. Its errors block only new and changed objects;
 * for unchanged ones and for rollbacks they are warnings. `gwctl doctor` reviews what is
 * stored. The checks are listed in review_checks.h. One thread per review. */
#ifndef GW_MODEL_REVIEW_REVIEW_H
#define GW_MODEL_REVIEW_REVIEW_H

#include "model/catalog/change.h"

struct review {
    const struct catalog *catalog;   /* with the change applied */
    const struct change *change;     /* NULL: stored objects are reviewed */
    const struct resource *resource; /* under review; never broken */
    const struct resource *stored;   /* its version before the change; NULL: it is new */
    struct arena *scratch;           /* reset after each resource */
    /* private */
    struct diagnostics *diagnostics;
    const struct diagnostics *tolerated; /* errors that count as warnings; may be NULL */
    int32_t place;
    bool is_lenient; /* every error counts as a warning */
};

/* Reports a problem of the resource under review as "Kind/name PATH: TEXT". `path` is such
 * as "spec.match.hosts[2]". `hint` says what to write instead and may be NULL. */
void review_error(struct review *review, const char *path, const char *code,
                  const char *hint, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
void review_warning(struct review *review, const char *path, const char *code,
                    const char *hint, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
/* Formats a path or a hint. The text lasts until the next resource; never NULL. */
const char *review_text(struct review *review, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Reviews the objects that `change` puts. `after` has the change applied. Without
 * change_compare(), every object counts as new. */
void review_change(const struct catalog *after, const struct change *change,
                   struct diagnostics *diagnostics);
/* Reviews one resource of `catalog`. Errors are reported as errors. */
void review_stored(const struct catalog *catalog, const struct resource *resource,
                   struct diagnostics *diagnostics);

#define REVIEW_CHECK(function) void function(struct review *review);
#include "model/review/review_checks.h"
#undef REVIEW_CHECK

#endif
