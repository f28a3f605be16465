/* Lists of any size, read page by page from the admin API. All pages of a list of objects
 * are of one revision. Functions that return an exit code have printed the failure. */
#ifndef GW_CLI_CORE_PAGES_H
#define GW_CLI_CORE_PAGES_H

#include "cli/core/client.h"
#include "model/catalog/catalog.h"

struct pages_query {
    enum kind kind;       /* KIND_NONE: all kinds */
    const char *selector; /* NULL: none */
    const char *revision; /* NULL: the current one */
    const char *view;     /* "export", "effective" or NULL */
};

/* Takes one page, which is borrowed and has "revision" and "items". The list may start
 * again at a newer revision: on `is_first`, drop what earlier pages gave. */
typedef int (*pages_fn)(void *owner, const struct admin_reply *page, bool is_first);
/* Takes one item of a page and its decoded form. Both are borrowed. */
typedef int (*pages_resource_fn)(void *owner, const struct value *item,
                                 struct resource *resource);

int pages_read(const struct invocation *invocation, const struct pages_query *query,
               pages_fn take, void *owner);
/* All pages as one response. On EXIT_OK the caller frees it. */
int pages_collect(const struct invocation *invocation, const struct pages_query *query,
                  struct admin_reply *ret_response);
/* The cluster's objects, decoded, with their revisions. `revision` may be NULL. The caller
 * deinitialises the catalog in every case. */
int pages_catalog(const struct invocation *invocation, const char *revision,
                  struct catalog *ret_catalog);

/* Adds a page to `whole`, which starts as admin_reply_init() leaves it. The list under
 * `key` grows, and the other members are replaced. */
void pages_merge(struct admin_reply *whole, const struct admin_reply *page,
                 const char *key);
/* A deep copy, with its key. */
struct value *pages_copy(struct arena *arena, const struct value *value);
/* Decodes each item of a page and passes it to `take`, until one fails. */
int pages_decode(const struct admin_reply *page, pages_resource_fn take, void *owner);

#endif
