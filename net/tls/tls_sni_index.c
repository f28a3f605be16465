/* The list of credentials is stored in pages, and the names in a copy-on-write map. A
 * derivation compares the two lists by address and rebuilds only the names of the
 * credentials that differ. Its passes over the whole list read nothing but pointers. */
#include "net/tls/tls_sni_index.h"

#include "base/arena.h"
#include "base/table.h"

#include <stdlib.h>

#define PAGE_ITEMS 256u
#define HOST_BYTES 256u

struct tls_sni_page {
    atomic_uint references;
    size_t count;
    uint64_t warn_from_ms; /* the earliest */
    struct tls_credential *items[];
};

/* It borrows the credentials: each index that has this entry also lists them. */
struct host_entry {
    struct cow_item item;
    struct tls_sni_choice choice;
    size_t count;
    struct tls_credential *candidates[]; /* all that have the name; then the name */
};

/* --- pages ---------------------------------------------------------------- */

static size_t page_count(size_t items)
{
    return (items + PAGE_ITEMS - 1) / PAGE_ITEMS;
}

static void page_unref(struct tls_sni_page *page)
{
    if (page == NULL || !cow_release(&page->references))
        return;
    for (size_t i = 0; i < page->count; i++)
        tls_credential_unref(page->items[i]);
    free(page);
}

/* Shares `old`, which may be NULL, if it has these items. NULL: out of memory. */
static struct tls_sni_page *page_of(struct tls_sni_page *old,
                                    struct tls_credential *const *items, size_t count)
{
    const size_t size = count * sizeof(struct tls_credential *);

    if (old != NULL && old->count == count && memcmp(old->items, items, size) == 0) {
        cow_retain(&old->references);
        return old;
    }
    struct tls_sni_page *page = malloc(sizeof *page + size);
    if (page == NULL)
        return NULL;
    atomic_init(&page->references, 1);
    page->count = count;
    page->warn_from_ms = UINT64_MAX;
    for (size_t i = 0; i < count; i++) {
        page->items[i] = tls_credential_ref(items[i]);
        if (items[i]->warn_from_ms < page->warn_from_ms)
            page->warn_from_ms = items[i]->warn_from_ms;
    }
    return page;
}

static bool fill_pages(struct tls_sni_index *index, const struct tls_sni_index *previous,
                       struct tls_credential *const *credentials, size_t count)
{
    index->pages = calloc(page_count(count), sizeof(struct tls_sni_page *));
    if (index->pages == NULL)
        return false;
    index->count = count;
    for (size_t i = 0; i < page_count(count); i++) {
        const size_t first = i * PAGE_ITEMS, left = count - first;
        index->pages[i] =
            page_of(i < page_count(previous->count) ? previous->pages[i] : NULL,
                    credentials + first, left < PAGE_ITEMS ? left : PAGE_ITEMS);
        if (index->pages[i] == NULL)
            return false;
    }
    return true;
}

struct tls_credential *tls_sni_index_at(const struct tls_sni_index *index, size_t position)
{
    return index->pages[position / PAGE_ITEMS]->items[position % PAGE_ITEMS];
}

size_t tls_sni_index_next_due(const struct tls_sni_index *index, size_t position,
                              uint64_t wall_ms)
{
    while (position < index->count) {
        if (index->pages[position / PAGE_ITEMS]->warn_from_ms > wall_ms)
            position += PAGE_ITEMS - position % PAGE_ITEMS;
        else if (tls_sni_index_at(index, position)->warn_from_ms > wall_ms)
            position++;
        else
            return position;
    }
    return index->count;
}

/* --- names ---------------------------------------------------------------- */

static const struct host_entry *entry_of(const struct tls_sni_index *index,
                                         struct slice host)
{
    const struct cow_item *item = cow_map_get(&index->hosts, host);

    return item == NULL ? NULL : (const struct host_entry *)item;
}

const struct tls_sni_choice *tls_sni_index_find(const struct tls_sni_index *index,
                                                struct slice host)
{
    char lower[HOST_BYTES];

    if (host.size > 0 && host.data[host.size - 1] == '.')
        host.size--;
    if (host.size >= sizeof lower)
        return NULL;
    for (size_t i = 0; i < host.size; i++)
        lower[i] = host.data[i] >= 'A' && host.data[i] <= 'Z' ? (char)(host.data[i] | 0x20)
                                                              : host.data[i];
    host = slice_of(lower, host.size);
    const struct host_entry *entry = entry_of(index, host);
    const size_t dot = slice_find_byte(host, '.');
    if (entry == NULL && dot != SIZE_MAX && dot > 0) {
        lower[dot - 1] = '*';
        entry = entry_of(index, slice_from(host, dot - 1));
    }
    return entry == NULL ? NULL : &entry->choice;
}

struct candidate {
    struct tls_credential *credential;
    size_t position; /* in the new list; SIZE_MAX: it is not listed */
};

/* A name whose entry must be rebuilt, with the credentials that may have it. */
struct changed_host {
    struct candidate *items;
    size_t count, capacity;
};

struct derivation {
    const struct tls_sni_index *previous;
    struct arena arena;
    struct table changed; /* name to struct changed_host */
    size_t candidate_count;
};

static bool add_candidate(struct derivation *derivation, struct changed_host *host,
                          struct tls_credential *credential)
{
    struct candidate *candidate =
        arena_grow(&derivation->arena, (void **)&host->items, &host->count, &host->capacity,
                   sizeof *candidate);

    if (candidate != NULL)
        *candidate = (struct candidate){credential, SIZE_MAX};
    derivation->candidate_count++;
    return candidate != NULL;
}

static struct changed_host *changed_host_of(struct derivation *derivation,
                                            struct slice name)
{
    struct changed_host *host = table_get(&derivation->changed, name);

    if (host != NULL)
        return host;
    host = arena_zalloc(&derivation->arena, sizeof *host);
    if (host == NULL || !table_put(&derivation->changed, name, host))
        return NULL;
    const struct host_entry *old = entry_of(derivation->previous, name);
    for (size_t i = 0; old != NULL && i < old->count; i++)
        if (!add_candidate(derivation, host, old->candidates[i]))
            return NULL;
    return host;
}

static bool mark_changed(struct derivation *derivation, struct tls_credential *credential)
{
    struct slice hosts = credential->hosts, name;

    while (tls_credential_next_host(&hosts, &name)) {
        struct changed_host *host = changed_host_of(derivation, name);
        if (host == NULL || !add_candidate(derivation, host, credential))
            return false;
    }
    return true;
}

/* The credentials that it does not mark keep their relative order. */
static bool mark_differences(struct derivation *derivation,
                             struct tls_credential *const *credentials, size_t count)
{
    const struct tls_sni_index *previous = derivation->previous;
    size_t old_count = previous->count;
    bool is_marked = true;

    while (count > 0 && old_count > 0 &&
           credentials[count - 1] == tls_sni_index_at(previous, old_count - 1)) {
        count--;
        old_count--;
    }
    for (size_t i = 0; is_marked && (i < count || i < old_count); i++) {
        struct tls_credential *before =
            i < old_count ? tls_sni_index_at(previous, i) : NULL;
        struct tls_credential *after = i < count ? credentials[i] : NULL;
        if (before != after)
            is_marked = (before == NULL || mark_changed(derivation, before)) &&
                        (after == NULL || mark_changed(derivation, after));
    }
    return is_marked;
}

static int compare_addresses(const void *a, const void *b)
{
    const uintptr_t left = (uintptr_t)((const struct candidate *)a)->credential;
    const uintptr_t right = (uintptr_t)((const struct candidate *)b)->credential;

    return (left > right) - (left < right);
}

static int compare_positions(const void *a, const void *b)
{
    const size_t left = ((const struct candidate *)a)->position;
    const size_t right = ((const struct candidate *)b)->position;

    return (left > right) - (left < right);
}

/* For equal keys, bsearch() follows the same path and so finds the same item. */
static struct candidate *find_candidate(struct candidate *sorted, size_t count,
                                        struct tls_credential *credential)
{
    return bsearch(&(struct candidate){.credential = credential}, sorted, count,
                   sizeof *sorted, compare_addresses);
}

/* Gives each candidate its first position in the new list. */
static bool locate_candidates(struct derivation *derivation,
                              struct tls_credential *const *credentials, size_t count)
{
    struct candidate *all =
        arena_alloc(&derivation->arena, (derivation->candidate_count + 1) * sizeof *all);
    const struct table_slot *slot;
    size_t total = 0;

    if (all == NULL)
        return false;
    for (size_t at = 0; (slot = table_next(&derivation->changed, &at)) != NULL;) {
        const struct changed_host *host = slot->value;
        memcpy(all + total, host->items, host->count * sizeof *all);
        total += host->count;
    }
    qsort(all, total, sizeof *all, compare_addresses);
    for (size_t i = count; i-- > 0;) {
        struct candidate *found = find_candidate(all, total, credentials[i]);
        if (found != NULL)
            found->position = i;
    }
    for (size_t at = 0; (slot = table_next(&derivation->changed, &at)) != NULL;) {
        const struct changed_host *host = slot->value;
        for (size_t i = 0; i < host->count; i++)
            host->items[i] = *find_candidate(all, total, host->items[i].credential);
    }
    return true;
}

static void choose(struct tls_sni_choice *choice, struct tls_credential *credential)
{
    for (size_t i = 0; i < choice->count; i++)
        if (choice->members[i]->key_type == credential->key_type)
            return;
    if (choice->count < TLS_SNI_CHOICE_MAX)
        choice->members[choice->count++] = credential;
}

static void entry_free(struct cow_item *item)
{
    free(item);
}

static bool rebuild_host(struct tls_sni_index *index, struct slice name,
                         struct changed_host *host)
{
    size_t count = 0;

    qsort(host->items, host->count, sizeof *host->items, compare_positions);
    for (size_t i = 0; i < host->count && host->items[i].position != SIZE_MAX; i++)
        if (count == 0 || host->items[i].position != host->items[count - 1].position)
            host->items[count++] = host->items[i];
    if (count == 0)
        return cow_map_remove(&index->hosts, name);
    struct host_entry *entry =
        calloc(1, sizeof *entry + count * sizeof(struct tls_credential *) + name.size);
    if (entry == NULL)
        return false;
    void *key = memcpy((void *)&entry->candidates[count], name.data, name.size);
    cow_item_init(&entry->item, slice_of(key, name.size), entry_free);
    for (; entry->count < count; entry->count++) {
        entry->candidates[entry->count] = host->items[entry->count].credential;
        choose(&entry->choice, entry->candidates[entry->count]);
    }
    const bool is_put = cow_map_put(&index->hosts, &entry->item);
    cow_item_unref(&entry->item);
    return is_put;
}

static bool fill_hosts(struct tls_sni_index *index, const struct tls_sni_index *previous,
                       struct tls_credential *const *credentials, size_t count)
{
    struct derivation derivation = {.previous = previous};
    const struct table_slot *slot;

    arena_init(&derivation.arena, 0, 0);
    table_init(&derivation.changed);
    cow_map_share(&previous->hosts, &index->hosts);
    bool is_filled = mark_differences(&derivation, credentials, count) &&
                     locate_candidates(&derivation, credentials, count);
    for (size_t at = 0; is_filled && (slot = table_next(&derivation.changed, &at)) != NULL;)
        is_filled = rebuild_host(index, slot->key, slot->value);
    table_deinit(&derivation.changed);
    arena_deinit(&derivation.arena);
    return is_filled;
}

bool tls_sni_index_init(struct tls_sni_index *index, const struct tls_sni_index *previous,
                        struct tls_credential *const *credentials, size_t count)
{
    struct slice hosts = credentials[0]->hosts, first;

    *index = (struct tls_sni_index){.fallback = {{credentials[0]}, 1}};
    if (!fill_pages(index, previous, credentials, count) ||
        !fill_hosts(index, previous, credentials, count)) {
        tls_sni_index_deinit(index);
        return false;
    }
    if (tls_credential_next_host(&hosts, &first))
        index->fallback = entry_of(index, first)->choice;
    return true;
}

void tls_sni_index_deinit(struct tls_sni_index *index)
{
    cow_map_deinit(&index->hosts);
    for (size_t i = 0; i < page_count(index->count); i++)
        page_unref(index->pages[i]);
    free((void *)index->pages);
    *index = (struct tls_sni_index){.count = 0};
}
