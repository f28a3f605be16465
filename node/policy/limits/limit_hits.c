/* The table is small and rarely written, so it is searched linearly. */
#include "node/policy/limits/limit_hits.h"

#include "base/log.h"

#include <stdio.h>

static const struct limit_description descriptions[LIMIT_KIND_COUNT] = {
#define X(name, word, object, setting, level) \
    [LIMIT_KIND_##name] = {word, object, setting, LIMIT_LEVEL_##level},
    LIMIT_KINDS(X)
#undef X
};

const struct limit_description *limit_hits_describe(enum limit_kind kind)
{
    return &descriptions[kind];
}

void limit_hits_init(struct limit_hits *hits)
{
    memset(hits->entries, 0, sizeof hits->entries);
    pthread_mutex_init(&hits->lock, NULL);
}

void limit_hits_deinit(struct limit_hits *hits)
{
    pthread_mutex_destroy(&hits->lock);
}

static bool is_recent(const struct limit_hit *hit, uint64_t now_ms)
{
    return hit->count > 0 && now_ms < hit->last_ms + LIMIT_HITS_RECENT_MS;
}

/* Returns NULL if the table is full. A new entry has a count of 0. */
static struct limit_hit *find_or_add(struct limit_hits *hits, enum limit_kind kind,
                                     const char *name, uint64_t now_ms)
{
    struct limit_hit *oldest = &hits->entries[0];

    for (unsigned i = 0; i < LIMIT_HITS_MAX; i++) {
        struct limit_hit *hit = &hits->entries[i];
        if (is_recent(hit, now_ms) && hit->kind == kind && strcmp(hit->name, name) == 0)
            return hit;
        if (oldest->count > 0 && (hit->count == 0 || hit->last_ms < oldest->last_ms))
            oldest = hit;
    }
    if (oldest->count > 0 && now_ms < oldest->logged_ms + LIMIT_HITS_LOG_MS)
        return NULL;
    *oldest = (struct limit_hit){.kind = kind, .first_ms = now_ms};
    snprintf(oldest->name, sizeof oldest->name, "%s", name);
    return oldest;
}

static void write_log(enum limit_kind kind, const char *name, uint64_t count)
{
    static const enum log_level levels[] = {[LIMIT_LEVEL_ROUTINE] = LOG_DEBUG,
                                            [LIMIT_LEVEL_DRAIN] = LOG_INFO,
                                            [LIMIT_LEVEL_NOTICE] = LOG_INFO,
                                            [LIMIT_LEVEL_WARNING] = LOG_WARN};
    const struct limit_description *limit = &descriptions[kind];
    char object[LIMIT_HITS_NAME_SIZE + 16];

    snprintf(object, sizeof object, "%s/%s", limit->object, name);
    log_event(levels[limit->level], "proxy", "limit reached", LOG_STR("limit", limit->word),
              LOG_STR("object", object), LOG_STR("setting", limit->setting),
              LOG_U64("count", count), LOG_MESSAGE("a limit was reached"));
}

void limit_hits_add(struct limit_hits *hits, enum limit_kind kind, const char *name,
                    uint64_t count, uint64_t now_ms)
{
    uint64_t count_to_log = 0;

    pthread_mutex_lock(&hits->lock);
    struct limit_hit *hit = find_or_add(hits, kind, name, now_ms);
    if (hit != NULL) {
        if (hit->count == 0 || now_ms >= hit->logged_ms + LIMIT_HITS_LOG_MS) {
            hit->logged_ms = now_ms;
            count_to_log = hit->count + count;
        }
        hit->count += count;
        if (now_ms > hit->last_ms) /* the clocks of the workers differ slightly */
            hit->last_ms = now_ms;
    }
    pthread_mutex_unlock(&hits->lock);
    if (count_to_log > 0)
        write_log(kind, name, count_to_log);
}

void limit_hits_each_recent(struct limit_hits *hits, uint64_t now_ms,
                            void (*visit)(void *owner, const struct limit_hit *hit),
                            void *owner)
{
    pthread_mutex_lock(&hits->lock);
    for (unsigned i = 0; i < LIMIT_HITS_MAX; i++) {
        const struct limit_hit *hit = &hits->entries[i];
        if (is_recent(hit, now_ms) && descriptions[hit->kind].level >= LIMIT_LEVEL_NOTICE)
            visit(owner, hit);
    }
    pthread_mutex_unlock(&hits->lock);
}
