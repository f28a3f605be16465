/* Manages listening sockets across publishes, drains and hand-overs. */
#include "node/proxy/downstream/acceptor.h"

#include "base/log.h"
#include "node/proxy/downstream/client.h"
#include "node/proxy/downstream/h2_session.h"
#include "node/proxy/worker/drain_report.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

/* One listening socket. A Listener may have several, because the remaining workers take
 * over the sockets of workers that were removed. */
struct acceptor_socket {
    struct listener listener;
    struct acceptor *acceptor;
    struct list_link link;
    uint64_t id; /* assigned by the control thread; 0: none */
    bool is_wanted;
};

static void acceptor_free_if_done(struct acceptor *acceptor)
{
    if (acceptor->socket_count > 0 || acceptor->client_count > 0 ||
        !list_is_empty(&acceptor->sockets))
        return;
    deadline_stop(&acceptor->drained);
    list_remove(&acceptor->link);
    worker_config_unpin(acceptor->listener.worker_config);
    shared_zone_unref(&acceptor->listener.worker->shared_counters->shared_zone,
                      acceptor->node_connections);
    free(acceptor);
}

static void on_accepted(struct listener *listener, int fd, void *owner)
{
    struct acceptor_socket *socket = owner;
    (void)listener;
    client_open(socket->acceptor, fd);
}

static void on_closed(struct listener *listener, void *owner)
{
    struct acceptor_socket *socket = owner;
    struct acceptor *acceptor = socket->acceptor;
    (void)listener;
    free(socket);
    acceptor->socket_count--;
    acceptor_free_if_done(acceptor);
}

/* The drain time of a removed Listener has run out. Its clients are freed in a later turn
 * of the loop, and the acceptor with the last of them. */
static void on_drained(struct deadline *deadline, uint64_t now_ms)
{
    struct acceptor *acceptor = container_of(deadline, struct acceptor, drained);
    (void)now_ms;
    list_each (&acceptor->listener.worker->clients, link) {
        struct client *client = container_of(link, struct client, link);
        if (acceptor_of(&client->peer) != acceptor)
            continue;
        if (client->session == NULL && !conn_is_writing(&client->conn) &&
            (client->state == CLIENT_IDLE || client->state == CLIENT_LINGER)) {
            client_close(client);
            continue;
        }
        conn_limit_count(acceptor, CONN_LIMIT_DRAIN);
        client->peer.end_reason = REASON_DRAINED;
        client_abort(client);
    }
}

static struct acceptor *acceptor_new(struct worker *worker, const char *name,
                                     const struct runtime_config_listener *config)
{
    struct acceptor *acceptor = calloc(1, sizeof *acceptor);
    if (acceptor == NULL)
        return NULL;
    acceptor->node_connections =
        shared_zone_ref(&worker->shared_counters->shared_zone, 'l', slice_from_string(name),
                        sizeof *acceptor->node_connections);
    if (acceptor->node_connections == NULL) {
        free(acceptor);
        return NULL;
    }
    acceptor->listener.worker = worker;
    snprintf(acceptor->listener.name, sizeof acceptor->listener.name, "%s", name);
    list_init(&acceptor->sockets);
    deadline_init(&acceptor->drained, &worker->loop, on_drained);
    acceptor->active = worker_metrics_connections(&worker->counts, slice_from_string(name),
                                                  SLICE("http/1.1"));
    acceptor->active_h2 =
        worker_metrics_connections(&worker->counts, slice_from_string(name), SLICE("h2"));
    acceptor->listener.worker_config = worker_config_pin(worker->worker_config);
    acceptor->listener.config = config;
    list_append(&worker->acceptors, &acceptor->link);
    return acceptor;
}

static void socket_open(struct acceptor *acceptor, int fd, uint64_t id)
{
    struct error err;
    struct address address;
    struct acceptor_socket *socket = calloc(1, sizeof *socket);
    if (socket == NULL) {
        close(fd);
        return;
    }
    socket->acceptor = acceptor;
    socket->id = id;
    socket->is_wanted = true;
    if (address_of_socket(fd, &address))
        acceptor->listener.port = address_port(&address);
    if (listener_open(&socket->listener, &acceptor->listener.worker->uv, fd, on_accepted,
                      socket, &err) != GW_OK) {
        log_event(LOG_ERROR, "proxy", "listener not served",
                  LOG_STR("listener", acceptor->listener.name), LOG_STR("error", err.text),
                  LOG_MESSAGE("cannot accept connections on a socket of this Listener"));
        free(socket);
        return;
    }
    acceptor->socket_count++;
    list_append(&acceptor->sockets, &socket->link);
}

/* Closing a socket resets the connections in its queue, so `takes_rest` accepts them first.
 * That is unnecessary if another owner has the same socket. */
static void socket_close(struct acceptor_socket *socket, bool takes_rest)
{
    list_remove(&socket->link);
    while (takes_rest) {
        int fd = accept4(socket->listener.fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd < 0)
            break;
        client_open(socket->acceptor, fd);
    }
    listener_close(&socket->listener, on_closed);
}

static void sockets_close(struct acceptor *acceptor, bool takes_rest)
{
    struct list_link *link;
    if (acceptor->listener.is_closing)
        return;
    acceptor->listener.is_closing = true;
    /* Without a socket, no close callback would free the acceptor. */
    bool has_none = list_is_empty(&acceptor->sockets);
    while (!list_is_empty(&acceptor->sockets)) {
        link = acceptor->sockets.next;
        socket_close(container_of(link, struct acceptor_socket, link), takes_rest);
    }
    if (has_none)
        acceptor_free_if_done(acceptor);
}

void acceptor_close(struct acceptor *acceptor)
{
    /* A stopping worker would accept connections only to close them. Another process that
     * shares the socket may serve them. */
    sockets_close(acceptor, !acceptor->listener.worker->is_stopping);
}

void acceptor_hand_over(struct acceptor *acceptor)
{
    sockets_close(acceptor, false);
}

/* The Listener was removed: its clients may stay for `drain` at most. */
static void retire(struct acceptor *acceptor)
{
    struct worker *worker = acceptor->listener.worker;
    deadline_set(&acceptor->drained,
                 worker_now_ms(worker) + acceptor->listener.config->drain_ms);
    acceptor_close(acceptor);
    list_each (&worker->clients, link) {
        struct client *client = container_of(link, struct client, link);
        if (acceptor_of(&client->peer) == acceptor && client->session != NULL)
            h2_session_drain(client->session);
    }
}

static struct acceptor *acceptor_named(struct worker *worker, const char *name)
{
    list_each (&worker->acceptors, link) {
        struct acceptor *acceptor = container_of(link, struct acceptor, link);
        if (!acceptor->listener.is_closing && strcmp(acceptor->listener.name, name) == 0)
            return acceptor;
    }
    return NULL;
}

/* Sets the sockets of one Listener, and closes those that are not listed. */
static void update(struct worker *worker, const struct worker_socket *sockets, size_t count)
{
    const struct runtime_config_listener *config = runtime_config_listener_named(
        worker->worker_config->runtime, slice_from_string(sockets[0].listener));
    struct acceptor *acceptor = acceptor_named(worker, sockets[0].listener);
    bool is_refused = config == NULL || worker->is_stopping ||
                      worker->drain.phase >= DRAIN_CLOSED ||
                      (worker->drain.phase != DRAIN_NONE && worker->drain.is_handed_over);
    if (acceptor == NULL && !is_refused && sockets[0].fd >= 0)
        acceptor = acceptor_new(worker, sockets[0].listener, config);
    if (acceptor == NULL)
        is_refused = true;
    for (size_t i = 0; i < count && is_refused; i++)
        if (sockets[i].fd >= 0)
            close(sockets[i].fd);
    if (is_refused || sockets[0].fd < 0)
        return;
    list_each (&acceptor->sockets, link) {
        container_of(link, struct acceptor_socket, link)->is_wanted = false;
    }
    for (size_t i = 0; i < count; i++) {
        struct acceptor_socket *had = NULL;
        list_each (&acceptor->sockets, link) {
            struct acceptor_socket *socket =
                container_of(link, struct acceptor_socket, link);
            if (sockets[i].id != 0 && socket->id == sockets[i].id)
                had = socket;
        }
        if (had == NULL) {
            socket_open(acceptor, sockets[i].fd, sockets[i].id);
            continue;
        }
        had->is_wanted = true;
        close(sockets[i].fd);
    }
    /* The clients stay: they belong to the Listener, not to the socket. */
    list_each (&acceptor->sockets, link) {
        struct acceptor_socket *socket = container_of(link, struct acceptor_socket, link);
        if (!socket->is_wanted)
            socket_close(socket, true);
    }
}

void acceptor_update_all(struct worker *worker, const struct worker_socket *sockets,
                         size_t count)
{
    struct runtime_config *runtime = worker->worker_config->runtime;
    list_each (&worker->acceptors, link) {
        struct acceptor *acceptor = container_of(link, struct acceptor, link);
        if (acceptor->listener.is_closing)
            continue;
        const struct runtime_config_listener *config = runtime_config_listener_named(
            runtime, slice_from_string(acceptor->listener.name));
        if (config == NULL) {
            retire(acceptor);
            continue;
        }
        struct worker_config *before = acceptor->listener.worker_config;
        acceptor->listener.worker_config = worker_config_pin(worker->worker_config);
        acceptor->listener.config = config;
        worker_config_unpin(before);
    }
    for (size_t i = 0; i < count;) {
        size_t more = 1;
        while (i + more < count &&
               strcmp(sockets[i + more].listener, sockets[i].listener) == 0)
            more++;
        if (more > 1 || sockets[i].fd >= 0) /* else the Listener keeps its sockets */
            update(worker, sockets + i, more);
        i += more;
    }
}

void acceptor_relay(struct worker *worker, int fd)
{
    const struct runtime_config_relay *relay =
        worker->worker_config == NULL
            ? NULL
            : runtime_config_relay(worker->worker_config->runtime);
    struct acceptor *acceptor =
        relay == NULL || worker->is_stopping || worker->drain.phase >= DRAIN_CLOSED
            ? NULL
            : acceptor_named(worker, RUNTIME_CONFIG_RELAY);
    if (acceptor == NULL && relay != NULL && !worker->is_stopping &&
        worker->drain.phase < DRAIN_CLOSED)
        acceptor = acceptor_new(worker, RUNTIME_CONFIG_RELAY, &relay->listener);
    if (acceptor == NULL) {
        close(fd);
        return;
    }
    client_open(acceptor, fd);
    acceptor_free_if_done(acceptor); /* if the client was rejected */
}

void acceptor_count(const struct acceptor *acceptor)
{
    metric_set(acceptor->active, acceptor->client_count - acceptor->h2_count);
    metric_set(acceptor->active_h2, acceptor->h2_count);
}

void acceptor_client_gone(struct acceptor *acceptor)
{
    struct worker *worker = acceptor->listener.worker;
    acceptor->client_count--;
    worker->client_count--;
    acceptor_count(acceptor);
    acceptor_free_if_done(acceptor);
    drain_report_if_idle(worker);
}
