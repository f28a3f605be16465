#include "node/control/publish/file_cache.h"

#include "base/log.h"
#include "base/text.h"
#include "node/control/util/file_stamp.h"
#include "node/control/util/secrets.h"
#include "pki/key.h"
#include "pki/keyfile.h"

#include <stdlib.h>

struct cached_file {
    char *path; /* owned */
    struct buffer marks, content;
    bool is_sent; /* its content is sent to clients */
    bool has_content;
    enum result access; /* node_file_check() before the last read */
    struct error err;   /* of the last read */
    uint64_t round;     /* the compile that last used it */
};

static void cached_file_free(struct cached_file *file)
{
    free(file->path);
    buffer_deinit(&file->marks);
    buffer_wipe(&file->content);
    free(file);
}

static enum node_file_use use_of(const struct cached_file *file)
{
    return file->is_sent ? NODE_FILE_SERVED : NODE_FILE_PRIVATE;
}

/* A change of permissions, of the file or of a parent directory, does not change the
 * file stamp. */
static bool is_stale(const struct cached_file *file)
{
    struct error err;

    return file_stamp_has_changed(&file->marks) ||
           node_file_check(file->path, use_of(file), &err) != file->access;
}

/* A file that cannot be read keeps its last content, unless it has become forbidden. */
static void read_again(struct cached_file *file)
{
    struct buffer fresh;

    buffer_reset(&file->marks);
    file_stamp_note(&file->marks, file->path);
    buffer_init(&fresh, 0);
    file->access = node_file_check(file->path, use_of(file), &file->err);
    file->err = ERROR_NONE;
    if (keyfile_read_named(file->path, use_of(file),
                           file->is_sent ? FILE_CACHE_FILE_MAX : FILE_CACHE_LIST_MAX,
                           &fresh, &file->err) == GW_OK &&
        (file->is_sent || text_normalize(&fresh, &file->err) == GW_OK)) {
        buffer_wipe(&file->content);
        file->content = fresh;
        file->has_content = true;
        return;
    }
    buffer_wipe(&fresh);
    if (file->err.code == GW_FORBIDDEN) {
        buffer_wipe(&file->content);
        file->has_content = false;
    }
    if (file->has_content)
        log_event(
            LOG_ERROR, "http",
            file->is_sent ? "an answer's body stays as it was"
                          : "a file's content stays as it was",
            LOG_STR("why", file->err.text),
            LOG_MESSAGE("could not read a file again; its previous content stays in use"));
}

static struct cached_file *find_or_add(struct file_cache *cache, struct slice path,
                                       bool is_sent)
{
    struct table *files = &cache->files[is_sent ? NODE_FILE_SERVED : NODE_FILE_PRIVATE];
    struct cached_file *file = table_get(files, path);

    if (file != NULL)
        return file;
    if ((file = malloc(sizeof *file)) == NULL)
        return NULL;
    *file = (struct cached_file){.path = slice_to_string(path), .is_sent = is_sent};
    buffer_init(&file->marks, 0);
    buffer_init(&file->content, 0);
    if (file->path != NULL && table_put(files, (struct slice){file->path, path.size}, file))
        return file;
    cached_file_free(file);
    return NULL;
}

/* Returns the file with its content for this compile, or NULL with `err` set. */
static struct cached_file *current_file(struct file_cache *cache, struct slice path,
                                        bool is_sent, struct error *err)
{
    struct cached_file *file = find_or_add(cache, path, is_sent);

    if (file == NULL) {
        error_set(err, GW_NO_MEMORY, "out of memory");
        return NULL;
    }
    if (file->round != cache->round) {
        file->round = cache->round;
        if (!file->has_content || (cache->checks_files && is_stale(file)))
            read_again(file);
    }
    if (!file->has_content) {
        *err = file->err;
        return NULL;
    }
    return file;
}

static enum result read_file(void *owner, struct slice path, struct slice *ret_content,
                             struct error *err)
{
    struct cached_file *file = current_file(owner, path, true, err);

    if (file == NULL)
        return err->code;
    *ret_content = buffer_slice(&file->content);
    return GW_OK;
}

static enum result open_content(void *owner, const struct resource *resource,
                                const char *path, const struct blob *blob,
                                struct slice *ret_content, struct error *err)
{
    struct file_cache *cache = owner;

    if (blob->form == BLOB_NODE_FILE) {
        const struct cached_file *file = current_file(cache, blob->value, false, err);
        if (file == NULL)
            return err->code;
        *ret_content = buffer_slice(&file->content);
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
    for (size_t i = 0; i < FILE_CACHE_USES; i++)
        table_init(&cache->files[i]);
}

void file_cache_deinit(struct file_cache *cache)
{
    const struct table_slot *slot;

    for (size_t i = 0; i < FILE_CACHE_USES; i++) {
        for (size_t at = 0; (slot = table_next(&cache->files[i], &at)) != NULL;)
            cached_file_free(slot->value);
        table_deinit(&cache->files[i]);
    }
    buffer_wipe(&cache->unsealed);
    secret_keys_wipe(&cache->keys);
}

static bool is_same_key(const struct seal_key *a, const struct seal_key *b)
{
    return memcmp(a->bytes, b->bytes, sizeof a->bytes) == 0;
}

static void drop_unused(struct table *files, uint64_t round)
{
    const struct table_slot *slot;

    for (size_t at = 0; (slot = table_next(files, &at)) != NULL;)
        if (((const struct cached_file *)slot->value)->round != round)
            cached_file_free(table_remove(files, slot->key));
}

static size_t file_count(const struct file_cache *cache)
{
    return cache->files[NODE_FILE_PRIVATE].count + cache->files[NODE_FILE_SERVED].count;
}

void file_cache_begin(struct file_cache *cache, const struct secret_keys *keys)
{
    if (!is_same_key(&cache->keys.key, &keys->key) ||
        cache->keys.has_other != keys->has_other ||
        (keys->has_other && !is_same_key(&cache->keys.other, &keys->other)))
        cache->hooks.key_version++;
    cache->keys = *keys;
    buffer_wipe(&cache->unsealed);
    for (size_t i = 0; i < FILE_CACHE_USES; i++)
        drop_unused(&cache->files[i], cache->round);
    cache->round++;
    cache->checks_files = cache->has_stale || file_count(cache) <= FILE_CACHE_CHECKED_MAX;
    cache->has_stale = false;
}

bool file_cache_is_stale(struct file_cache *cache)
{
    const struct table_slot *slot;

    for (size_t i = 0; i < FILE_CACHE_USES; i++)
        for (size_t at = 0;
             !cache->has_stale && (slot = table_next(&cache->files[i], &at)) != NULL;)
            cache->has_stale = is_stale(slot->value);
    return cache->has_stale;
}

bool file_cache_has_files(const struct file_cache *cache)
{
    return file_count(cache) > 0;
}
