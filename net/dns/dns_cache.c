/* Both configuration files are checked with stat() on every lookup. That is cheap, because
 * workers keep their own copy of a result until it expires. */
#include "net/dns/dns_cache.h"

#include "base/buffer.h"
#include "base/log.h"
#include "base/table.h"
#include "base/time.h"
#include "net/dns/dns_failures.h"
#include "net/dns/dns_known.h"
#include "net/dns/dns_search.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ENTRIES_MAX 8192 /* beyond this, the least recently used name is dropped */
#define TTL_MIN_MS  1000 /* also how long a failure or NXDOMAIN is cached */
#define TTL_MAX_MS  30000
#define HOSTS_TTL_S 2
#define HOLD_MS     30000 /* how long addresses outlast NXDOMAIN, as HAProxy's `hold nx` */
/* How long a refresh is awaited before old records are used. Records of an earlier process
 * are more likely to be wrong. */
#define STALE_AFTER_MS    100
#define RESTORED_AFTER_MS 250
#define FILE_BYTES_MAX    ((size_t)64 << 20)

struct config_file {
    const char *path;
    struct stat info; /* when it was read */
    struct buffer text;
};

struct entry {
    struct dns_cache *cache;
    struct list_link link;       /* in `by_use` */
    char key[1 + DNS_NAME_SIZE]; /* 'a' or 's', then the name */
    struct dns_result *found;    /* owned; NULL before the first result */
    uint64_t expires_ms;
    uint64_t held_until_ms; /* 0 unless the name is missing from DNS */
    bool is_restored;       /* `found` is from an earlier process */
    bool is_searching;
    bool is_partial; /* the running search has reported one address family */
    bool is_late;    /* the running search has taken more than STALE_AFTER_MS */
    struct list_link waiters;
    uv_timer_t timer;
};

struct dns_cache {
    uv_loop_t *loop;
    struct dns_client *client; /* NULL: out of memory */
    struct config_file hosts, resolv_conf;
    struct dns_config config;
    uint64_t hold_ms;
    struct table entries;
    struct list_link by_use; /* least recently used first */
};

/* ---- configuration files ---- */

static bool is_same_version(const struct stat *a, const struct stat *b)
{
    return a->st_ino == b->st_ino && a->st_size == b->st_size &&
           a->st_ctim.tv_sec == b->st_ctim.tv_sec &&
           a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

static bool read_file(const char *path, struct buffer *out)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    char bytes[4096];
    ssize_t size;

    if (fd < 0)
        return errno == ENOENT;
    do
        size = read(fd, bytes, sizeof bytes);
    while (size > 0 && buffer_append(out, bytes, (size_t)size));
    close(fd);
    return size == 0;
}

/* Returns whether the text was replaced. After a failed read the old text stays. */
static bool reload(struct config_file *file)
{
    struct stat info;
    struct buffer text;

    if (stat(file->path, &info) != 0)
        memset(&info, 0, sizeof info);
    if (is_same_version(&info, &file->info))
        return false;
    buffer_init(&text, FILE_BYTES_MAX);
    if (!read_file(file->path, &text)) {
        buffer_deinit(&text);
        return false;
    }
    buffer_deinit(&file->text);
    file->text = text;
    file->info = info;
    return true;
}

/* The entries expire, but keep their records in case the new servers fail. */
static void apply_resolv_conf(struct dns_cache *cache)
{
    char host_name[DNS_NAME_SIZE] = "";

    if (gethostname(host_name, sizeof host_name - 1) != 0)
        host_name[0] = '\0';
    dns_config_parse(&cache->config, buffer_slice(&cache->resolv_conf.text), host_name,
                     getenv("LOCALDOMAIN"), getenv("RES_OPTIONS"));
    list_each (&cache->by_use, link) {
        container_of(link, struct entry, link)->expires_ms = 0;
    }
}

/* Returns false if the name is not in the hosts file. `localhost` is never sent to a name
 * server (RFC 6761 §6.3). */
static bool answer_from_hosts(struct dns_cache *cache, struct dns_waiter *waiter)
{
    const struct slice name = dns_config_strip_root(slice_from_string(waiter->name));
    struct dns_result *found = dns_result_new(DNS_OK);
    struct dns_record record;
    bool ok = found != NULL;

    reload(&cache->hosts);
    struct slice text = buffer_slice(&cache->hosts.text);
    while (ok && dns_config_next_host(&text, name, &record))
        ok = dns_result_add(found, &record);
    if (ok && found->count == 0 && slice_equal(name, SLICE("localhost")))
        ok = dns_result_add(
            found, &(struct dns_record){.type = DNS_RECORD_A, .address = {127, 0, 0, 1}});
    const bool is_answered = !ok || found->count > 0;
    if (ok)
        found->ttl_s = HOSTS_TTL_S;
    if (ok && is_answered)
        dns_failures_set(waiter->name, DNS_OK);
    if (is_answered)
        waiter->done(waiter, ok ? found : NULL, (uint64_t)HOSTS_TTL_S * 1000);
    dns_result_unref(found);
    return is_answered;
}

/* ---- entries ---- */

static void on_entry_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void note_failure(const struct entry *entry, enum dns_status result)
{
    if (entry->key[0] == 'a')
        dns_failures_set(entry->key + 1, result);
}

static void entry_free(struct entry *entry)
{
    note_failure(entry, DNS_OK);
    list_remove(&entry->link);
    table_remove(&entry->cache->entries, slice_from_string(entry->key));
    dns_result_unref(entry->found);
    uv_close((uv_handle_t *)&entry->timer, on_entry_closed);
}

static void evict(struct dns_cache *cache, size_t keep)
{
    list_each (&cache->by_use, link) {
        struct entry *entry = container_of(link, struct entry, link);
        if (cache->entries.count <= keep)
            break;
        if (!entry->is_searching)
            entry_free(entry);
    }
}

static bool wants_srv(const struct dns_waiter *waiter)
{
    return waiter->mode == DNS_FRESH_SRV || waiter->mode == DNS_REFRESH_SRV;
}

static struct entry *entry_get(struct dns_cache *cache, const struct dns_waiter *waiter)
{
    char key[1 + DNS_NAME_SIZE];

    snprintf(key, sizeof key, "%c%s", wants_srv(waiter) ? 's' : 'a', waiter->name);
    struct entry *entry = table_get(&cache->entries, slice_from_string(key));
    if (entry == NULL) {
        evict(cache, ENTRIES_MAX - 1);
        entry = calloc(1, sizeof *entry);
        if (entry == NULL)
            return NULL;
        memcpy(entry->key, key, sizeof key);
        if (!table_put(&cache->entries, slice_from_string(entry->key), entry)) {
            free(entry);
            return NULL;
        }
        entry->cache = cache;
        entry->found = dns_known_get(key);
        entry->is_restored = entry->found != NULL;
        list_init(&entry->waiters);
        uv_timer_init(cache->loop, &entry->timer);
        entry->timer.data = entry;
    }
    list_remove(&entry->link);
    list_append(&cache->by_use, &entry->link);
    return entry;
}

static void answer(const struct entry *entry, struct dns_waiter *waiter)
{
    const uint64_t now_ms = uv_now(entry->cache->loop);

    list_remove(&waiter->link);
    waiter->done(waiter, entry->found,
                 entry->expires_ms > now_ms ? entry->expires_ms - now_ms : TTL_MIN_MS);
}

static bool has_records(const struct entry *entry)
{
    return entry->found != NULL && entry->found->count > 0;
}

static void on_late(uv_timer_t *timer)
{
    struct entry *entry = timer->data;

    entry->is_late = true;
    if (entry->found == NULL)
        note_failure(entry, DNS_TIMEOUT);
    list_each (&entry->waiters, link) {
        struct dns_waiter *waiter = container_of(link, struct dns_waiter, link);
        if (waiter->mode == DNS_CACHED && has_records(entry))
            answer(entry, waiter);
    }
}

static uint64_t lifetime_ms(const struct dns_result *found, bool is_final)
{
    const uint64_t ttl_ms = is_final ? (uint64_t)found->ttl_s * 1000 : 0;

    return ttl_ms < TTL_MIN_MS ? TTL_MIN_MS : ttl_ms > TTL_MAX_MS ? TTL_MAX_MS : ttl_ms;
}

/* Returns a reference to the result to cache. A name that is missing from DNS keeps its
 * addresses for a while, because a restart or a zone update often removes it briefly. */
static struct dns_result *apply_hold(struct entry *entry, struct dns_result *found)
{
    const uint64_t now_ms = uv_now(entry->cache->loop);

    if (found->count > 0 || !has_records(entry) || entry->key[0] == 's') {
        entry->held_until_ms = 0;
        return dns_result_ref(found);
    }
    if (entry->held_until_ms == 0)
        entry->held_until_ms = now_ms + entry->cache->hold_ms;
    struct dns_result *held =
        now_ms < entry->held_until_ms ? dns_result_new(found->result) : NULL;
    if (held == NULL || !dns_result_add_all(held, entry->found, 0)) {
        dns_result_unref(held);
        return dns_result_ref(found);
    }
    memcpy(held->source, entry->found->source, sizeof held->source);
    return held;
}

static void on_result(void *owner, struct dns_result *found, bool is_final)
{
    struct entry *entry = owner;

    uv_timer_stop(&entry->timer);
    entry->is_searching = entry->is_partial = !is_final;
    if (found != NULL) {
        struct dns_result *result = apply_hold(entry, found);
        dns_result_unref(entry->found);
        entry->found = result;
        entry->is_restored = false;
        note_failure(entry, has_records(entry) ? DNS_OK : result->result);
        dns_known_put(entry->key, result, time_wall_ms());
        entry->expires_ms = uv_now(entry->cache->loop) + lifetime_ms(found, is_final);
    }
    list_each (&entry->waiters, link) {
        answer(entry, container_of(link, struct dns_waiter, link));
    }
}

static void start_search(struct entry *entry, enum dns_mode mode)
{
    struct dns_cache *cache = entry->cache;
    const struct dns_search_options options = {.loop = cache->loop,
                                               .client = cache->client,
                                               .config = &cache->config,
                                               .name = entry->key + 1,
                                               .is_srv = entry->key[0] == 's',
                                               .is_refresh = mode == DNS_REFRESH ||
                                                             mode == DNS_REFRESH_SRV,
                                               .known = entry->found};

    entry->is_searching = true;
    entry->is_late = false;
    uv_timer_start(&entry->timer, on_late,
                   entry->is_restored ? RESTORED_AFTER_MS : STALE_AFTER_MS, 0);
    dns_search_start(&options, on_result, entry);
}

void dns_cache_get(struct dns_cache *cache, struct dns_waiter *waiter)
{
    if (!wants_srv(waiter) && answer_from_hosts(cache, waiter))
        return;
    if (cache->client != NULL && reload(&cache->resolv_conf)) {
        apply_resolv_conf(cache);
        dns_client_reopen(cache->client);
    }
    struct entry *entry = cache->client == NULL ? NULL : entry_get(cache, waiter);
    if (entry == NULL) {
        waiter->done(waiter, NULL, TTL_MIN_MS);
        return;
    }
    const bool is_fresh = entry->expires_ms > uv_now(cache->loop);
    const bool is_stale_usable =
        entry->is_searching && entry->is_late && has_records(entry);
    list_append(&entry->waiters, &waiter->link);
    if (entry->is_partial || (waiter->mode == DNS_CACHED && (is_fresh || is_stale_usable)))
        answer(entry, waiter);
    else if (!entry->is_searching)
        start_search(entry, waiter->mode);
}

static uint64_t read_hold_ms(void)
{
    const char *text = getenv("GW_DNS_HOLD_MS");
    uint64_t hold_ms;

    if (text == NULL)
        return HOLD_MS;
    if (slice_parse_u64(slice_from_string(text), &hold_ms) && hold_ms <= UINT32_MAX)
        return hold_ms;
    log_event(
        LOG_WARN, "resolver", "invalid GW_DNS_HOLD_MS: expected milliseconds; using 30000",
        LOG_STR("value", text),
        LOG_MESSAGE(
            "GW_DNS_HOLD_MS is not a valid number of milliseconds; the default is used"));
    return HOLD_MS;
}

void dns_cache_reset(struct dns_cache *cache, const struct dns_sources *sources)
{
    dns_client_close(cache->client); /* ends every search */
    if (cache->client != NULL)       /* the first call keeps what was loaded from disk */
        dns_known_import(SLICE(""), 0);
    evict(cache, 0);
    cache->hold_ms = read_hold_ms();
    buffer_deinit(&cache->hosts.text);
    buffer_deinit(&cache->resolv_conf.text);
    cache->hosts = (struct config_file){
        .path = sources->hosts_path != NULL ? sources->hosts_path : "/etc/hosts"};
    cache->resolv_conf = (struct config_file){.path = sources->resolv_conf_path != NULL
                                                          ? sources->resolv_conf_path
                                                          : "/etc/resolv.conf"};
    reload(&cache->resolv_conf);
    apply_resolv_conf(cache);
    cache->client = dns_client_open(
        cache->loop, sources->servers != NULL ? sources->servers : getenv("GW_RESOLVERS"),
        cache->resolv_conf.path);
}

struct dns_cache *dns_cache_new(uv_loop_t *loop)
{
    struct dns_cache *cache = calloc(1, sizeof *cache);

    if (cache == NULL)
        return NULL;
    cache->loop = loop;
    table_init(&cache->entries);
    list_init(&cache->by_use);
    return cache;
}
