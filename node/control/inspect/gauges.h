/* Metrics of the control plane that are computed when they are read. Control thread only.
 */
#ifndef GW_NODE_CONTROL_INSPECT_GAUGES_H
#define GW_NODE_CONTROL_INSPECT_GAUGES_H

struct control;

/* Updates all of them. */
void gauges_update(struct control *control);
/* Updates those about the members (member_gauges.c). */
void members_gauges(struct control *control);

#endif
