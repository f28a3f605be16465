/* There are few files, and most are small, so they are found by a linear search. */
#include "node/control/publish/file_cache.h"

#include "base/log.h"
#include "base/text.h"
#include "node/control/util/file_stamp.h"
#include "node/control/util/secrets.h"
#include "pki/key.h"
#include "pki/keyfile.h"

#include <stdlib.h>

struct page {
    char *path; /* owned */
    struct buffer marks, content;
    bool is_sent; /* its content is sent to clients */
    bool has_content;
    enum result access; /* node_file_check() before the last read */
    struct error err;   /* of the last read */
    uint64_t round;     /* the compile that last used it */
};

static void page_deinit(struct page *page)
{
    free(page->path);
    buffer_deinit(&page->marks);
    buffer_wipe(&page->content);
}

static enum node_file_use use_of(const struct page *page)
{
    return page->is_sent ? NODE_FILE_SERVED : NODE_FILE_PRIVATE;
}

/* A change of permissions, of the file or of a parent directory, does not change the
 * file stamp. */
static bool is_stale(const struct page *page)
{
    struct error err;

    return file_stamp_has_changed(&page->marks) ||
           node_file_check(page->path, use_of(page), &err) != page->access;
}

/* A file that cannot be read keeps its last content, unless it has become forbidden. */
static void read_page(struct page *page)
{
    struct buffer fresh;

    buffer_reset(&page->marks);
    file_stamp_note(&page->marks, page->path);
    buffer_init(&fresh, 0);
    page->access = node_file_check(page->path, use_of(page), &page->err);
    page->err = ERROR_NONE;
    if (keyfile_read_named(page->path, use_of(page),
                           page->is_sent ? FILE_CACHE_FILE_MAX : FILE_CACHE_LIST_MAX,
                           &fresh, &page->err) == GW_OK &&
        (page->is_sent || text_normalize(&fresh, &page->err) == GW_OK)) {
        buffer_wipe(&page->content);
        page->content = fresh;
        page->has_content = true;
        return;
    }
    buffer_wipe(&fresh);
    if (page->err.code == GW_FORBIDDEN) {
        buffer_wipe(&page->content);
        page->has_content = false;
    }
    if (page->has_content)
        log_event(
            LOG_ERROR, "http",
            page->is_sent ? "an answer's body stays as it was"
                          : "a file's content stays as it was",
            LOG_STR("why", page->err.text),
            LOG_MESSAGE("could not read a file again; its previous content stays in use"));
}

static struct page *page_of(struct file_cache *cache, struct slice path, bool is_sent)
{
    for (size_t i = 0; i < cache->count; i++)
        if (cache->items[i].is_sent == is_sent &&
            slice_equal(slice_from_string(cache->items[i].path), path))
            return &cache->items[i];
    if (cache->count == cache->capacity) {
        size_t capacity = cache->capacity == 0 ? 8 : 2 * cache->capacity;
        struct page *grown = realloc(cache->items, capacity * sizeof *grown);
        if (grown == NULL)
            return NULL;
        cache->items = grown;
        cache->capacity = capacity;
    }
    char *copy = slice_to_string(path);
    if (copy == NULL)
        return NULL;
    struct page *page = &cache->items[cache->count++];
    *page = (struct page){.path = copy, .is_sent = is_sent};
    buffer_init(&page->marks, 0);
    buffer_init(&page->content, 0);
    return page;
}

/* Returns the file with its content for this compile, or NULL with `err` set. */
static struct page *current_page(struct file_cache *cache, struct slice path, bool is_sent,
                                 struct error *err)
{
    struct page *page = page_of(cache, path, is_sent);

    if (page == NULL) {
        error_set(err, GW_NO_MEMORY, "out of memory");
        return NULL;
    }
    if (page->round != cache->round) {
        page->round = cache->round;
        if (!page->has_content || is_stale(page))
            read_page(page);
    }
    if (!page->has_content) {
        *err = page->err;
        return NULL;
    }
    return page;
}

static enum result read_file(void *owner, struct slice path, struct slice *ret_content,
                             struct error *err)
{
    struct page *page = current_page(owner, path, true, err);

    if (page == NULL)
        return err->code;
    *ret_content = buffer_slice(&page->content);
    return GW_OK;
}

static enum result open_content(void *owner, const struct resource *resource,
                                const char *path, const struct blob *blob,
                                struct slice *ret_content, struct error *err)
{
    struct file_cache *cache = owner;

    if (blob->form == BLOB_NODE_FILE) {
        const struct page *page = current_page(cache, blob->value, false, err);
        if (page == NULL)
            return err->code;
        *ret_content = buffer_slice(&page->content);
        return GW_OK;
    }
    buffer_wipe(&cache->unsealed);
    buffer_init(&cache->unsealed, SECRET_MAX);
    if (secrets_read(&cache->keys, resource, path, blob, NULL, &cache->unsealed, err) !=
        GW_OK)
        return err->code;
    *ret_content = buffer_slice(&cache->unsealed);
    return GW_OK;
}

void file_cache_init(struct file_cache *cache)
{
    *cache = (struct file_cache){
        .hooks = {.owner = cache, .read = read_file, .open = open_content}};
}

void file_cache_deinit(struct file_cache *cache)
{
    for (size_t i = 0; i < cache->count; i++)
        page_deinit(&cache->items[i]);
    free(cache->items);
    cache->items = NULL;
    cache->count = cache->capacity = 0;
    buffer_wipe(&cache->unsealed);
    secret_keys_wipe(&cache->keys);
}

static bool is_same_key(const struct seal_key *a, const struct seal_key *b)
{
    return memcmp(a->bytes, b->bytes, sizeof a->bytes) == 0;
}

void file_cache_begin(struct file_cache *cache, const struct secret_keys *keys)
{
    if (!is_same_key(&cache->keys.key, &keys->key) ||
        cache->keys.has_other != keys->has_other ||
        (keys->has_other && !is_same_key(&cache->keys.other, &keys->other)))
        cache->hooks.key_version++;
    cache->keys = *keys;
    buffer_wipe(&cache->unsealed);
    for (size_t i = 0; i < cache->count;) {
        if (cache->items[i].round == cache->round) {
            i++;
            continue;
        }
        page_deinit(&cache->items[i]);
        cache->items[i] = cache->items[--cache->count];
    }
    cache->round++;
}

bool file_cache_is_stale(const struct file_cache *cache)
{
    for (size_t i = 0; i < cache->count; i++)
        if (is_stale(&cache->items[i]))
            return true;
    return false;
}

bool file_cache_has_files(const struct file_cache *cache)
{
    return cache->count > 0;
}
