/* The report is mail to the control thread, and is sent once. */
#include "node/proxy/worker/drain_report.h"

#include "node/proxy/worker/worker_internal.h"

#include <stdlib.h>

void drain_report_now(struct worker *worker)
{
    if (worker->drain.phase == DRAIN_DONE)
        return;
    worker->drain.phase = DRAIN_DONE;
    wheel_stop(&worker->loop.wheel, &worker->drain.timer);
    struct worker_mail *mail = calloc(1, sizeof *mail);
    if (mail == NULL)
        return;
    mail->type = WORKER_DRAINED;
    mail->worker = worker->number;
    if (worker->control == NULL || !mailbox_post(worker->control, &mail->mail))
        free(mail);
}

void drain_report_if_idle(struct worker *worker)
{
    if ((worker->drain.phase == DRAIN_CLOSED ||
         (worker->drain.phase == DRAIN_ANNOUNCED && worker->drain.is_handed_over)) &&
        worker->client_count == 0 && list_is_empty(&worker->detached_uploads))
        drain_report_now(worker);
}
