/* Passes lookups to the resolver's thread and results back. One mutex guards the hand-over
 * in both directions; it is never held during I/O. The thread lasts until the process ends.
 */
#include "net/dns/dns_resolver.h"

#include "net/dns/dns_cache.h"

#include <ctype.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>

struct dns_lookup {
    struct dns_waiter waiter;
    uv_async_t wake; /* on the caller's loop */
    dns_lookup_fn done;
    void *owner;
    /* Guarded by the mutex. */
    unsigned references; /* the caller's loop and the resolver's thread */
    bool is_closing;     /* `wake` must not be signalled, and the result is final */
    struct dns_result *found;
    uint64_t valid_ms;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct {
    uv_loop_t loop;
    uv_async_t wake;
    struct dns_cache *cache;
    /* Guarded by the mutex. */
    bool has_loop, has_wake, has_thread, is_configured;
    struct list_link queue;
    struct dns_sources sources;
} resolver;

static void lookup_unref(struct dns_lookup *lookup)
{
    pthread_mutex_lock(&mutex);
    const bool is_last = --lookup->references == 0;
    pthread_mutex_unlock(&mutex);
    if (!is_last)
        return;
    dns_result_unref(lookup->found);
    free(lookup);
}

/* ---- the resolver's thread ---- */

static void on_found(struct dns_waiter *waiter, struct dns_result *found, uint64_t valid_ms)
{
    struct dns_lookup *lookup = container_of(waiter, struct dns_lookup, waiter);

    pthread_mutex_lock(&mutex);
    if (!lookup->is_closing) {
        lookup->found = dns_result_ref(found);
        lookup->valid_ms = valid_ms;
        uv_async_send(&lookup->wake);
    }
    pthread_mutex_unlock(&mutex);
    lookup_unref(lookup);
}

static void on_queue(uv_async_t *wake)
{
    struct list_link queue, *link;
    (void)wake;

    list_init(&queue);
    pthread_mutex_lock(&mutex);
    list_move_all(&queue, &resolver.queue);
    const struct dns_sources sources = resolver.sources;
    const bool needs_reset = !resolver.is_configured;
    resolver.is_configured = true;
    pthread_mutex_unlock(&mutex);
    if (needs_reset)
        dns_cache_reset(resolver.cache, &sources);
    while ((link = list_take_first(&queue)) != NULL)
        dns_cache_get(resolver.cache, container_of(link, struct dns_waiter, link));
}

static void *run(void *argument)
{
    (void)argument;
    prctl(PR_SET_NAME, "gw-resolver");
    uv_run(&resolver.loop, UV_RUN_DEFAULT);
    return NULL;
}

/* Called with the mutex held. After a failure the next call continues where it stopped. */
static bool start_thread(void)
{
    sigset_t all, before;
    pthread_t thread;

    if (resolver.has_thread)
        return true;
    resolver.has_loop = resolver.has_loop || uv_loop_init(&resolver.loop) == 0;
    if (!resolver.has_loop)
        return false;
    resolver.has_wake =
        resolver.has_wake || uv_async_init(&resolver.loop, &resolver.wake, on_queue) == 0;
    if (resolver.cache == NULL)
        resolver.cache = dns_cache_new(&resolver.loop);
    if (!resolver.has_wake || resolver.cache == NULL)
        return false;
    list_init(&resolver.queue);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    resolver.has_thread = pthread_create(&thread, NULL, run, NULL) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (resolver.has_thread)
        pthread_detach(thread);
    return resolver.has_thread;
}

/* ---- the caller's thread ---- */

static void on_closed(uv_handle_t *handle)
{
    struct dns_lookup *lookup = handle->data;

    lookup->done(lookup->owner, lookup->found, lookup->valid_ms);
    lookup_unref(lookup);
}

static void lookup_close(struct dns_lookup *lookup)
{
    pthread_mutex_lock(&mutex);
    const bool was_closing = lookup->is_closing;
    lookup->is_closing = true;
    pthread_mutex_unlock(&mutex);
    if (!was_closing)
        uv_close((uv_handle_t *)&lookup->wake, on_closed);
}

static void on_wake(uv_async_t *wake)
{
    lookup_close(wake->data);
}

struct dns_lookup *dns_resolver_lookup(uv_loop_t *loop, struct slice name,
                                       enum dns_mode mode, dns_lookup_fn done, void *owner)
{
    pthread_mutex_lock(&mutex);
    const bool is_running = start_thread();
    pthread_mutex_unlock(&mutex);
    struct dns_lookup *lookup =
        is_running && name.size < DNS_NAME_SIZE ? calloc(1, sizeof *lookup) : NULL;
    if (lookup == NULL || uv_async_init(loop, &lookup->wake, on_wake) != 0) {
        free(lookup);
        return NULL;
    }
    for (size_t i = 0; i < name.size; i++)
        lookup->waiter.name[i] = (char)tolower((unsigned char)name.data[i]);
    lookup->waiter.mode = mode;
    lookup->waiter.done = on_found;
    lookup->wake.data = lookup;
    lookup->done = done;
    lookup->owner = owner;
    lookup->references = 2;
    pthread_mutex_lock(&mutex);
    list_append(&resolver.queue, &lookup->waiter.link);
    pthread_mutex_unlock(&mutex);
    uv_async_send(&resolver.wake);
    return lookup;
}

void dns_resolver_cancel(struct dns_lookup *lookup)
{
    if (lookup == NULL)
        return;
    lookup_close(lookup);
    dns_result_unref(lookup->found); /* the resolver's thread no longer writes it */
    lookup->found = NULL;
}

void dns_resolver_configure(const struct dns_sources *sources)
{
    pthread_mutex_lock(&mutex);
    resolver.sources = *sources;
    resolver.is_configured = false;
    pthread_mutex_unlock(&mutex);
}
