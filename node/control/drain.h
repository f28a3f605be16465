/* Signal handlers: graceful shutdown and reload. `handle->data` is the struct control.
 * Control thread. */
#ifndef GW_NODE_CONTROL_DRAIN_H
#define GW_NODE_CONTROL_DRAIN_H

#include <uv.h>

void drain_on_signal(uv_signal_t *handle, int number); /* SIGTERM and SIGINT */
void drain_on_hangup(uv_signal_t *handle, int number); /* SIGHUP */

#endif
