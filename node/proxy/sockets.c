/* Nothing is kept in order for this, as that would cost every request. The clients are
 * walked, and to make up for the walk several go at once. */
#include "node/proxy/sockets.h"

#include "node/proxy/client.h"
#include "node/proxy/h2_session.h"

/* One in so many goes at once: a walk's steps for each new client, at worst. */
#define BATCH_PART 512u
/* The newest stay, one in so many: they have had no time to say anything. */
#define SPARED_PART 8u
#define LOOK_MS     100u

void sockets_init(struct worker *worker, struct metrics *metrics, uint64_t descriptors)
{
    const struct slice none = {NULL, 0};
    const int shard = (int)worker->number;

    worker->sockets = (struct sockets){
        .descriptors = descriptors,
        .full = UINT64_MAX,
        .open = metrics_gauge(metrics, "gw_sockets_open",
                              "Connections of clients and to endpoints.", none, shard),
        .limit = metrics_gauge(metrics, "gw_sockets_limit",
                               "How many may be open: the limit on open files, less a "
                               "reserve. 0: no limit.",
                               none, shard),
        .denied = metrics_counter(metrics, "gw_sockets_denied_total",
                                  "Connections to endpoints not made for want of a socket.",
                                  none, shard),
    };
}

static uint64_t reserve_of(uint64_t count)
{
    return count / 4 < SOCKETS_RESERVE ? count / 4 : SOCKETS_RESERVE;
}

void sockets_update(struct worker *worker)
{
    struct sockets *sockets = &worker->sockets;
    const uint64_t limit =
        core_part(worker, sockets->descriptors - reserve_of(sockets->descriptors));

    if (limit == 0)
        return;
    worker->flows.socket_limit = limit;
    sockets->full = limit - reserve_of(limit);
    metric_set(sockets->limit, limit);
}

void sockets_sweep(struct worker *worker)
{
    metric_set(worker->sockets.open, worker->flows.socket_count);
    metric_set(worker->sockets.denied, worker->flows.denied_total);
}

/* ---- who makes way ---- */

static bool has_call(const struct client *client)
{
    const struct h2_session *session = client->session;

    if (flow_is_writing(&client->flow))
        return true;
    if (session == NULL)
        return client->state == CLIENT_EXCHANGE;
    return session->pending_count > 0 || session->stream_count > (session->in_head != NULL);
}

static bool is_suspect(const struct client *client)
{
    return client->state != CLIENT_LINGER &&
           (client->served == 0 || client->flow.is_suspect);
}

/* Since when is told by its deadline; who has none may have rested for ever. */
static bool has_rested(const struct client *client)
{
    const struct snapshot_listener *config = client->peer.acceptor->config;
    const bool is_in_head = client->session == NULL ? client->state == CLIENT_HEAD
                                                    : client->session->in_head != NULL;
    const uint64_t allowed_ms = client->state == CLIENT_LINGER ? CLIENT_LINGER_MS
                                : is_in_head                   ? config->header_timeout_ms
                                                               : config->idle_ms;

    return client->deadline.due_ms == UINT64_MAX ||
           client->deadline.due_ms + SOCKETS_REST_MS <=
               core_now_ms(client->caller.worker) + allowed_ms;
}

/* Until no more than `most` sockets are open. */
static void displace(struct worker *worker, bool (*may_go)(const struct client *),
                     uint64_t most)
{
    const struct list_link *spared = &worker->clients;

    for (uint64_t i = worker->client_count / SPARED_PART + 1; i > 0; i--)
        if (spared->prev != &worker->clients)
            spared = spared->prev;
    list_each (&worker->clients, link) {
        struct client *client = container_of(link, struct client, link);
        if (link == spared || worker->flows.socket_count <= most)
            return;
        if (has_call(client) || !may_go(client))
            continue;
        door_count(client->peer.acceptor, DOOR_DISPLACED);
        client_close(client);
    }
}

bool sockets_make_room(struct worker *worker)
{
    struct sockets *sockets = &worker->sockets;

    if (worker->flows.socket_count < sockets->full)
        return true;
    if (core_now_ms(worker) < sockets->next_look_ms)
        return false;
    const uint64_t most = sockets->full - 1 - sockets->full / BATCH_PART;
    displace(worker, is_suspect, most);
    if (worker->flows.socket_count > most)
        displace(worker, has_rested, most);
    if (worker->flows.socket_count > most)
        sockets->next_look_ms = core_now_ms(worker) + LOOK_MS;
    return worker->flows.socket_count < sockets->full;
}
