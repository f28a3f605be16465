/* The queue is first in, first out. A handshake whose certificate an earlier one has loaded
 * continues without a load of its own. */
#include "node/proxy/io/conn_tls_load.h"

#include "base/log.h"

#include <stdlib.h>

/* Handshakes that continue in one turn of the loop. Each costs a signature. */
#define RESUME_BATCH 16u

void conn_tls_loader_init(struct conn_tls_loader *loader, uv_loop_t *loop,
                          conn_tls_loaded_fn on_loaded)
{
    *loader = (struct conn_tls_loader){.loop = loop, .on_loaded = on_loaded};
    list_init(&loader->queue);
}

void conn_tls_loader_deinit(struct conn_tls_loader *loader)
{
    if (!loader->has_thread)
        return;
    loader->is_stopping = true;
    uv_sem_post(&loader->wake);
    uv_thread_join(&loader->thread);
    uv_sem_destroy(&loader->wake);
    loader->has_thread = loader->is_stopping = false;
}

void conn_tls_loader_cancel(struct conn_tls_loader *loader, struct conn_tls_waiter *waiter)
{
    if (waiter->session == NULL)
        return;
    if (loader->current == waiter)
        loader->current = NULL;
    list_remove(&waiter->link);
    loader->queue_count--;
    waiter->session = NULL;
}

static void resume(struct conn_tls_loader *loader, struct conn_tls_waiter *waiter)
{
    conn_tls_loader_cancel(loader, waiter);
    loader->on_loaded(waiter);
}

static struct conn_tls_waiter *first_waiter(const struct conn_tls_loader *loader)
{
    return list_is_empty(&loader->queue)
               ? NULL
               : container_of(loader->queue.next, struct conn_tls_waiter, link);
}

static void load(struct conn_tls_loader *loader)
{
    tls_server_load_run(&loader->load);
    uv_async_send(&loader->done);
}

static void run(void *context)
{
    struct conn_tls_loader *loader = context;

    for (uv_sem_wait(&loader->wake); !loader->is_stopping; uv_sem_wait(&loader->wake))
        load(loader);
}

static bool start_thread(struct conn_tls_loader *loader)
{
    if (uv_sem_init(&loader->wake, 0) != 0)
        return false;
    loader->has_thread = uv_thread_create(&loader->thread, run, loader) == 0;
    if (!loader->has_thread)
        uv_sem_destroy(&loader->wake);
    return loader->has_thread;
}

static void start_next(struct conn_tls_loader *loader);

static void on_done(uv_handle_t *handle)
{
    struct conn_tls_loader *loader = handle->data;
    struct conn_tls_waiter *waiter = loader->current;

    tls_server_load_end(&loader->load, waiter == NULL ? NULL : waiter->session);
    if (waiter != NULL)
        resume(loader, waiter);
    for (unsigned i = 0; i < RESUME_BATCH; i++) {
        waiter = first_waiter(loader);
        if (waiter == NULL || !tls_server_is_loaded(waiter->session))
            break;
        resume(loader, waiter);
    }
    loader->is_running = false;
    start_next(loader);
}

static void on_signal(uv_async_t *done)
{
    uv_close((uv_handle_t *)done, on_done);
}

static void start_next(struct conn_tls_loader *loader)
{
    if (loader->is_running || (loader->current = first_waiter(loader)) == NULL)
        return;
    loader->is_running = true;
    tls_server_load_begin(&loader->load, loader->current->session);
    if (uv_async_init(loader->loop, &loader->done, on_signal) != 0)
        abort(); /* it needs only the eventfd that uv_loop_init() has opened */
    loader->done.data = loader;
    if (loader->has_thread || start_thread(loader))
        uv_sem_post(&loader->wake);
    else
        load(loader); /* blocking the worker briefly is better than failing the handshake */
}

bool conn_tls_loader_wait(struct conn_tls_loader *loader, struct conn_tls_waiter *waiter,
                          SSL *session)
{
    if (loader->queue_count == CONN_TLS_LOAD_QUEUE_MAX) {
        loader->rejected++;
        if ((loader->rejected & (loader->rejected - 1)) == 0) /* at each power of two */
            log_event(LOG_WARN, "tls", "certificate queue full",
                      LOG_U64("rejected", loader->rejected),
                      LOG_MESSAGE("rejected a handshake because too many wait for a "
                                  "certificate; raise tls.cachedCertificates in gwd.yaml"));
        return false;
    }
    waiter->session = session;
    list_append(&loader->queue, &waiter->link);
    loader->queue_count++;
    start_next(loader);
    return true;
}
