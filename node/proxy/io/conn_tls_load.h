/* The queue of one worker's TLS handshakes that wait for a certificate to be loaded.
 *
 * Each worker loads one certificate at a time, on a thread that it starts for the first
 * load. libuv's pool is not used, because password checks can occupy all of its threads.
 * Handshakes whose certificate is cached never enter the queue. The worker's thread only.
 */
#ifndef GW_NODE_PROXY_IO_CONN_TLS_LOAD_H
#define GW_NODE_PROXY_IO_CONN_TLS_LOAD_H

#include "base/list.h"
#include "net/tls/tls_server.h"

#include <uv.h>

/* A few seconds of loading; a client would not wait much longer. */
#define CONN_TLS_LOAD_QUEUE_MAX 4096u

/* Starts as zeros. */
struct conn_tls_waiter {
    struct list_link link;
    SSL *session; /* borrowed; NULL: it does not wait */
};

typedef void (*conn_tls_loaded_fn)(struct conn_tls_waiter *waiter);

struct conn_tls_loader {
    uv_loop_t *loop;
    conn_tls_loaded_fn on_loaded;
    struct list_link queue;
    unsigned queue_count;
    bool is_running;
    struct conn_tls_waiter *current; /* of the running load; NULL: it was cancelled */
    struct tls_server_load load;
    uv_async_t done; /* open during a load, which keeps the loop alive */
    uv_thread_t thread;
    uv_sem_t wake; /* posted for each load, and to stop the thread */
    bool has_thread, is_stopping;
    uint64_t rejected; /* handshakes, because the queue was full */
};

/* The loader must stay valid until the loop has ended. */
void conn_tls_loader_init(struct conn_tls_loader *loader, uv_loop_t *loop,
                          conn_tls_loaded_fn on_loaded);
/* Stops the thread. Call it after the loop has ended. */
void conn_tls_loader_deinit(struct conn_tls_loader *loader);
/* Queues a paused handshake. `on_loaded` follows in a later callback of the loop. False:
 * the queue is full. */
bool conn_tls_loader_wait(struct conn_tls_loader *loader, struct conn_tls_waiter *waiter,
                          SSL *session);
/* Call it before the session is freed. It ignores a waiter that does not wait. */
void conn_tls_loader_cancel(struct conn_tls_loader *loader, struct conn_tls_waiter *waiter);

#endif
