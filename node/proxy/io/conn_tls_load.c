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

static void run(uv_work_t *work)
{
    tls_server_load_run(&container_of(work, struct conn_tls_loader, work)->load);
}

static void start_next(struct conn_tls_loader *loader);

static void on_done(uv_work_t *work, int status)
{
    struct conn_tls_loader *loader = container_of(work, struct conn_tls_loader, work);
    struct conn_tls_waiter *waiter = loader->current;

    (void)status;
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

static void start_next(struct conn_tls_loader *loader)
{
    if (loader->is_running || (loader->current = first_waiter(loader)) == NULL)
        return;
    loader->is_running = true;
    tls_server_load_begin(&loader->load, loader->current->session);
    if (uv_queue_work(loader->loop, &loader->work, run, on_done) != 0)
        abort(); /* only for a missing callback */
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
