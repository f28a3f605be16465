/* The content is a JSON object: {NAME: {"source": N, "fetchedAtMs": N, "document": TEXT}}.
 */
#include "node/control/discovery/jwks_cache.h"

#include "node/control/util/state_file.h"

#include <jansson.h>
#include <stdlib.h>

#define FILE_BYTES_MAX ((size_t)16 << 20)

struct jwks_cache {
    struct state_file *file;
    json_t *entries;
};

struct jwks_cache *jwks_cache_open(uv_loop_t *loop, const char *data_dir)
{
    struct jwks_cache *cache = calloc(1, sizeof *cache);

    if (cache == NULL)
        return NULL;
    cache->file = state_file_open(loop, data_dir, JWKS_CACHE_FILE, FILE_BYTES_MAX);
    const struct slice content = state_file_content(cache->file);
    if (content.size > 0)
        cache->entries = json_loadb(content.data, content.size, 0, NULL);
    if (!json_is_object(cache->entries)) {
        json_decref(cache->entries);
        cache->entries = json_object();
    }
    if (cache->file != NULL && cache->entries != NULL)
        return cache;
    jwks_cache_close(cache);
    return NULL;
}

static void save(struct jwks_cache *cache)
{
    char *text = json_dumps(cache->entries, JSON_COMPACT);

    if (text != NULL)
        state_file_save(cache->file, slice_from_string(text));
    free(text);
}

bool jwks_cache_get(const struct jwks_cache *cache, const char *name,
                    struct jwks_cache_entry *ret_entry)
{
    json_int_t source, fetched_ms;
    struct slice document;

    if (cache == NULL ||
        json_unpack(json_object_get(cache->entries, name), "{s:I,s:I,s:s%}", "source",
                    &source, "fetchedAtMs", &fetched_ms, "document", &document.data,
                    &document.size) != 0)
        return false;
    *ret_entry =
        (struct jwks_cache_entry){(uint64_t)source, (uint64_t)fetched_ms, document};
    return true;
}

void jwks_cache_put(struct jwks_cache *cache, const char *name,
                    const struct jwks_cache_entry *entry)
{
    if (cache == NULL)
        return;
    json_t *value = json_pack("{s:I,s:I,s:s%}", "source", (json_int_t)entry->source_hash,
                              "fetchedAtMs", (json_int_t)entry->fetched_wall_ms, "document",
                              entry->document.data, entry->document.size);
    /* The previous entry must go in any case: it may hold a key that has been revoked. */
    if (json_object_set_new(cache->entries, name, value) != 0)
        json_object_del(cache->entries, name);
    save(cache);
}

void jwks_cache_remove(struct jwks_cache *cache, const char *name)
{
    if (cache != NULL && json_object_del(cache->entries, name) == 0)
        save(cache);
}

void jwks_cache_prune(struct jwks_cache *cache, const struct catalog *catalog)
{
    if (cache == NULL)
        return;
    const size_t count = json_object_size(cache->entries);
    for (void *next = json_object_iter(cache->entries); next != NULL;) {
        const char *name = json_object_iter_key(next);
        const struct resource *resource =
            catalog_get(catalog, KIND_JWKS, slice_from_string(name));

        next = json_object_iter_next(cache->entries, next);
        if (resource == NULL || resource->jwks->keys.form != BLOB_NONE)
            json_object_del(cache->entries, name);
    }
    if (json_object_size(cache->entries) != count)
        save(cache);
}

void jwks_cache_close(struct jwks_cache *cache)
{
    if (cache == NULL)
        return;
    state_file_close(cache->file);
    json_decref(cache->entries);
    free(cache);
}
