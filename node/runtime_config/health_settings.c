/* Settings are compared as bytes, so a new field needs no code here unless it is a pointer.
 * A difference in padding would only prevent sharing. */
#include "node/runtime_config/health_settings.h"

#include "base/list.h"

#include <stdlib.h>

/* The key of `item` extends from `settings.rules` to the end of the allocation. */
struct shared_settings {
    struct cow_item item;
    struct target_health_settings settings;
    uint32_t path_size, host_size; /* make the key unambiguous */
    uint16_t expect[];             /* followed by the path, the host and the method */
};

static void shared_free(struct cow_item *item)
{
    free(container_of(item, struct shared_settings, item));
}

/* Leaves a NUL after the text. */
static struct slice append_text(char **end, struct slice text)
{
    const struct slice copy = slice_of(*end, text.size);

    if (text.size > 0)
        memcpy(*end, text.data, text.size);
    *end += text.size + 1;
    return copy;
}

static struct shared_settings *shared_new(const struct target_health_settings *settings)
{
    const size_t expect_bytes = settings->expect_count * sizeof *settings->expect;
    struct shared_settings *shared =
        calloc(1, sizeof *shared + expect_bytes + settings->path.size +
                      settings->host.size + settings->method.size + 3);

    if (shared == NULL)
        return NULL;
    memcpy(&shared->settings, settings, sizeof *settings);
    shared->path_size = (uint32_t)settings->path.size;
    shared->host_size = (uint32_t)settings->host.size;
    if (expect_bytes > 0)
        memcpy(shared->expect, settings->expect, expect_bytes);
    shared->settings.expect = shared->expect;
    char *end = (char *)shared->expect + expect_bytes;
    shared->settings.path = append_text(&end, settings->path);
    shared->settings.host = append_text(&end, settings->host);
    shared->settings.method = append_text(&end, settings->method);
    const char *key = (char *)shared + offsetof(struct shared_settings, settings.rules);
    cow_item_init(&shared->item, slice_of(key, (size_t)(end - key)), shared_free);
    return shared;
}

const struct target_health_settings *
health_settings_share(struct cow_map *known, const struct target_health_settings *settings)
{
    struct shared_settings *fresh = shared_new(settings);

    if (fresh == NULL)
        return NULL;
    struct cow_item *found = cow_item_ref(cow_map_get(known, fresh->item.key));
    if (found == NULL && cow_map_put(known, &fresh->item))
        return &fresh->settings;
    free(fresh);
    return found == NULL ? NULL
                         : &container_of(found, struct shared_settings, item)->settings;
}

void health_settings_unref(const struct target_health_settings *settings)
{
    struct target_health_settings *counted =
        (struct target_health_settings *)(uintptr_t)settings;

    if (counted != NULL)
        cow_item_unref(&container_of(counted, struct shared_settings, settings)->item);
}
