/* Reports to the control thread that a worker has drained (downstream/drain.h). The
 * worker's thread only. */
#ifndef GW_NODE_PROXY_WORKER_DRAIN_REPORT_H
#define GW_NODE_PROXY_WORKER_DRAIN_REPORT_H

struct worker;

/* Reports it, whatever is still in flight. */
void drain_report_now(struct worker *worker);
/* Reports it if the worker accepts no more connections and has no client or upload left. */
void drain_report_if_idle(struct worker *worker);

#endif
