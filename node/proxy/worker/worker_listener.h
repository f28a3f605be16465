/* A Listener as the requests of one worker see it. It is part of the worker's acceptor
 * (downstream/acceptor.h), and lives as long as that has clients. The worker's thread only.
 */
#ifndef GW_NODE_PROXY_WORKER_WORKER_LISTENER_H
#define GW_NODE_PROXY_WORKER_WORKER_LISTENER_H

#include "node/proxy/worker/worker_internal.h"

struct worker_listener {
    struct worker *worker;
    struct worker_config *worker_config;          /* pinned; the newest that has it */
    const struct runtime_config_listener *config; /* in `worker_config` */
    bool is_closing; /* it accepts no more, and asks its clients to close */
    uint16_t port;
    char name[64];
};

#endif
