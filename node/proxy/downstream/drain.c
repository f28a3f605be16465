/* A connection that looks idle may have a request in transit, so none is closed during the
 * delay. Its next response announces the close. A connection that was idle for the whole
 * delay is closed with the listening sockets. */
#include "node/proxy/downstream/drain.h"

#include "node/proxy/downstream/client_timeouts.h"
#include "node/proxy/downstream/h2_session.h"
#include "node/proxy/worker/drain_report.h"

static void close_sockets(struct worker *worker)
{
    worker->drain.phase = DRAIN_CLOSED;
    list_each (&worker->acceptors, link) {
        acceptor_close(container_of(link, struct acceptor, link));
    }
    list_each (&worker->clients, link) {
        client_timeouts_dismiss(container_of(link, struct client, link));
    }
    drain_report_if_idle(worker);
}

static void on_timer(struct wheel_timer *timer, uint64_t now_ms)
{
    struct worker *worker = container_of(timer, struct worker, drain.timer);
    if (worker->drain.phase == DRAIN_ANNOUNCED) {
        close_sockets(worker);
        if (worker->drain.phase == DRAIN_CLOSED)
            wheel_start(&worker->loop.wheel, timer, now_ms + worker->drain.wait_ms);
    } else {
        drain_report_now(worker);
    }
}

void drain_start(struct worker *worker, uint32_t delay_ms, uint32_t wait_ms,
                 bool is_handed_over)
{
    if (worker->drain.phase != DRAIN_NONE)
        return;
    worker->drain.is_handed_over = is_handed_over;
    worker->drain.phase = DRAIN_ANNOUNCED;
    worker->drain.wait_ms = wait_ms;
    worker->drain.timer.fire = on_timer;
    list_each (&worker->clients, link) {
        struct client *client = container_of(link, struct client, link);
        if (client->session != NULL)
            h2_session_drain(client->session);
    }
    loop_start_timer(&worker->loop, &worker->drain.timer, delay_ms);
    if (!is_handed_over)
        return;
    list_each (&worker->acceptors, link) {
        acceptor_hand_over(container_of(link, struct acceptor, link));
    }
    drain_report_if_idle(worker);
}
