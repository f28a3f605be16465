/* The set has two levels. With 100,000 items the list has about 1,500 pages, and copying
 * it takes 0.1 ms; modifying an unshared set takes a microsecond.
 *
 * Pages are filled completely when items arrive in order, as they do from the store.
 * Otherwise a full page is split in two. An empty page is freed, but neighbours are not
 * merged, so many deletions leave partly empty pages. That costs only memory. */
#include "model/catalog/cow_set.h"

#include "model/catalog/resource.h"

#include <stdatomic.h>
#include <stdlib.h>

#define PAGE_ITEMS 96

struct item {
    uint64_t order;
    const struct resource *resource; /* a reference */
};

struct page {
    atomic_uint references;
    unsigned count;
    struct item items[PAGE_ITEMS];
};

struct cow_set_body {
    atomic_uint references;
    size_t count; /* items */
    size_t page_count, page_capacity;
    struct page *pages[];
};

uint64_t cow_set_name_order(struct slice name)
{
    uint64_t order = 0;

    for (size_t i = 0; i < 8; i++)
        order = order << 8 | (i < name.size ? (uint8_t)name.data[i] : 0);
    return order;
}

void cow_set_init(struct cow_set *cow_set)
{
    cow_set->body = NULL;
}

static bool is_last(atomic_uint *references)
{
    return atomic_fetch_sub_explicit(references, 1, memory_order_acq_rel) == 1;
}

static bool is_shared(atomic_uint *references)
{
    return atomic_load_explicit(references, memory_order_acquire) != 1;
}

static void page_unref(struct page *page)
{
    if (!is_last(&page->references))
        return;
    for (unsigned i = 0; i < page->count; i++)
        resource_unref(page->items[i].resource);
    free(page);
}

void cow_set_deinit(struct cow_set *cow_set)
{
    struct cow_set_body *body = cow_set->body;

    cow_set->body = NULL;
    if (body == NULL || !is_last(&body->references))
        return;
    for (size_t i = 0; i < body->page_count; i++)
        page_unref(body->pages[i]);
    free(body);
}

void cow_set_share(const struct cow_set *cow_set, struct cow_set *ret_copy)
{
    if (cow_set->body != NULL)
        atomic_fetch_add_explicit(&cow_set->body->references, 1, memory_order_relaxed);
    ret_copy->body = cow_set->body;
}

size_t cow_set_count(const struct cow_set *cow_set)
{
    return cow_set->body == NULL ? 0 : cow_set->body->count;
}

/* ---- copy on write ---- */

static struct page *page_new(void)
{
    struct page *page = malloc(sizeof *page);

    if (page == NULL)
        return NULL;
    atomic_init(&page->references, 1);
    page->count = 0;
    return page;
}

/* Returns an unshared page list with capacity for one more page. Returns NULL, with
 * nothing changed, if out of memory. */
static struct cow_set_body *own_body(struct cow_set *cow_set)
{
    struct cow_set_body *old = cow_set->body;
    size_t count = old == NULL ? 0 : old->page_count;
    size_t capacity = count + 1 + count / 4;
    struct cow_set_body *body;

    if (old != NULL && !is_shared(&old->references)) {
        if (count < old->page_capacity)
            return old;
        body = realloc(old, sizeof *body + capacity * sizeof(struct page *));
        if (body == NULL)
            return NULL;
    } else {
        body = malloc(sizeof *body + capacity * sizeof(struct page *));
        if (body == NULL)
            return NULL;
        atomic_init(&body->references, 1);
        body->count = old == NULL ? 0 : old->count;
        body->page_count = count;
        for (size_t i = 0; i < count; i++) {
            body->pages[i] = old->pages[i];
            atomic_fetch_add_explicit(&body->pages[i]->references, 1, memory_order_relaxed);
        }
        cow_set_deinit(cow_set);
    }
    body->page_capacity = capacity;
    cow_set->body = body;
    return body;
}

static struct page *own_page(struct cow_set_body *body, size_t at)
{
    struct page *old = body->pages[at];

    if (!is_shared(&old->references))
        return old;
    struct page *page = page_new();
    if (page == NULL)
        return NULL;
    page->count = old->count;
    for (unsigned i = 0; i < old->count; i++) {
        page->items[i].order = old->items[i].order;
        page->items[i].resource = resource_ref(old->items[i].resource);
    }
    body->pages[at] = page;
    page_unref(old);
    return page;
}

static void insert_page(struct cow_set_body *body, size_t at, struct page *page)
{
    memmove(&body->pages[at + 1], &body->pages[at],
            (body->page_count - at) * sizeof(struct page *));
    body->pages[at] = page;
    body->page_count++;
}

/* ---- finding ---- */

static int compare(const struct item *item, uint64_t order, enum kind kind,
                   struct slice name)
{
    if (item->order != order)
        return item->order < order ? -1 : 1;
    if (item->resource->kind != kind)
        return item->resource->kind < kind ? -1 : 1;
    return slice_compare(item->resource->name, name);
}

struct place {
    size_t page;
    unsigned at;
    bool is_found;
};

/* Returns the item's position, or where to insert it: in the first page whose last item
 * is not smaller, or else at the end of the set. */
static struct place find(const struct cow_set_body *body, uint64_t order, enum kind kind,
                         struct slice name)
{
    struct place place = {0};
    size_t low = 0, high = body == NULL ? 0 : body->page_count;

    while (low < high) {
        size_t middle = (low + high) / 2;
        const struct page *page = body->pages[middle];
        if (compare(&page->items[page->count - 1], order, kind, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    place.page = low;
    if (body == NULL || low == body->page_count)
        return place;
    const struct page *page = body->pages[low];
    unsigned first = 0, end = page->count;
    while (first < end) {
        unsigned middle = (first + end) / 2;
        int difference = compare(&page->items[middle], order, kind, name);
        if (difference == 0) {
            place.at = middle;
            place.is_found = true;
            return place;
        }
        if (difference < 0)
            first = middle + 1;
        else
            end = middle;
    }
    place.at = first;
    return place;
}

const struct resource *cow_set_get(const struct cow_set *cow_set, uint64_t order,
                                   enum kind kind, struct slice name)
{
    struct place place = find(cow_set->body, order, kind, name);

    return place.is_found ? cow_set->body->pages[place.page]->items[place.at].resource
                          : NULL;
}

/* ---- changing ---- */

/* Returns a page with space for the new item, and adjusts `place` to match. */
static struct page *make_room(struct cow_set_body *body, struct place *place)
{
    if (place->page == body->page_count) { /* at the end: fill the last page first */
        if (body->page_count > 0 && body->pages[body->page_count - 1]->count < PAGE_ITEMS) {
            place->page--;
            place->at = body->pages[place->page]->count;
            return own_page(body, place->page);
        }
        struct page *page = page_new();
        if (page != NULL)
            insert_page(body, place->page, page);
        place->at = 0;
        return page;
    }
    struct page *page = own_page(body, place->page);
    if (page == NULL || page->count < PAGE_ITEMS)
        return page;
    struct page *right = page_new();
    if (right == NULL)
        return NULL;
    unsigned half = page->count / 2;
    right->count = page->count - half;
    memcpy(right->items, &page->items[half], right->count * sizeof right->items[0]);
    page->count = half;
    insert_page(body, place->page + 1, right);
    if (place->at <= half)
        return page;
    place->page++;
    place->at -= half;
    return right;
}

bool cow_set_put(struct cow_set *cow_set, uint64_t order, const struct resource *resource)
{
    struct cow_set_body *body = own_body(cow_set);

    if (body == NULL)
        return false;
    struct place place = find(body, order, resource->kind, resource->name);
    struct page *page =
        place.is_found ? own_page(body, place.page) : make_room(body, &place);
    if (page == NULL)
        return false;
    struct item *item = &page->items[place.at];
    const struct resource *old = NULL;
    if (place.is_found) {
        old = item->resource;
    } else {
        memmove(item + 1, item, (page->count - place.at) * sizeof *item);
        page->count++;
        body->count++;
    }
    *item = (struct item){order, resource_ref(resource)};
    resource_unref(old);
    return true;
}

bool cow_set_remove(struct cow_set *cow_set, uint64_t order, enum kind kind,
                    struct slice name, bool *ret_found)
{
    struct place place = find(cow_set->body, order, kind, name);

    *ret_found = place.is_found;
    if (!place.is_found)
        return true;
    struct cow_set_body *body = own_body(cow_set);
    struct page *page = body == NULL ? NULL : own_page(body, place.page);
    if (page == NULL)
        return false;
    struct item *item = &page->items[place.at];
    resource_unref(item->resource);
    page->count--;
    body->count--;
    memmove(item, item + 1, (page->count - place.at) * sizeof *item);
    if (page->count > 0)
        return true;
    page_unref(page);
    body->page_count--;
    memmove(&body->pages[place.page], &body->pages[place.page + 1],
            (body->page_count - place.page) * sizeof(struct page *));
    return true;
}

/* ---- walking ---- */

struct cow_set_cursor cow_set_first(const struct cow_set *cow_set)
{
    return (struct cow_set_cursor){.body = cow_set->body};
}

struct cow_set_cursor cow_set_seek(const struct cow_set *cow_set, uint64_t order)
{
    struct place place = find(cow_set->body, order, (enum kind)0, (struct slice){"", 0});

    return (struct cow_set_cursor){cow_set->body, place.page, place.at};
}

static const struct item *here(const struct cow_set_cursor *cursor)
{
    if (cursor->body == NULL || cursor->page == cursor->body->page_count)
        return NULL;
    return &cursor->body->pages[cursor->page]->items[cursor->at];
}

static const struct resource *go_on(struct cow_set_cursor *cursor, const struct item *item)
{
    if (++cursor->at == cursor->body->pages[cursor->page]->count) {
        cursor->page++;
        cursor->at = 0;
    }
    return item->resource;
}

const struct resource *cow_set_next(struct cow_set_cursor *cursor)
{
    const struct item *item = here(cursor);

    return item == NULL ? NULL : go_on(cursor, item);
}

const struct resource *cow_set_next_of(struct cow_set_cursor *cursor, uint64_t order)
{
    const struct item *item = here(cursor);

    return item == NULL || item->order != order ? NULL : go_on(cursor, item);
}

static bool is_at_shared_page(const struct cow_set_cursor *a,
                              const struct cow_set_cursor *b)
{
    return a->at == 0 && b->at == 0 && here(a) != NULL && here(a) == here(b);
}

bool cow_set_diff(const struct cow_set *before, const struct cow_set *after,
                  cow_set_diff_fn report, void *context)
{
    struct cow_set_cursor old_at = cow_set_first(before), new_at = cow_set_first(after);

    while (before->body != after->body) {
        for (; is_at_shared_page(&old_at, &new_at); old_at.page++)
            new_at.page++;
        const struct item *old = here(&old_at), *new = here(&new_at);
        if (old == NULL && new == NULL)
            break;
        const int order = old == NULL   ? 1
                          : new == NULL ? -1
                                        : compare(old, new->order, new->resource->kind,
                                                  new->resource->name);
        const struct resource *removed = order <= 0 ? go_on(&old_at, old) : NULL;
        const struct resource *added = order >= 0 ? go_on(&new_at, new) : NULL;
        if (removed != added && !report(context, removed, added))
            return false;
    }
    return true;
}
