/* Keeps a hot restart from losing the certificates of Listeners. A running process serves
 * the last good content of a file that has become unreadable, and a new process cannot.
 *
 * The new process refuses to take over if it would serve less than the old one. The old
 * process then opens another control plane, which continues with the TLS contexts of the
 * previous one. Control thread only. */
#ifndef GW_NODE_CONTROL_PUBLISH_TLS_HANDOVER_H
#define GW_NODE_CONTROL_PUBLISH_TLS_HANDOVER_H

#include "base/error.h"

struct control;

/* Sets publish->maker: to the contexts from before a failed hot restart, or to new ones. */
void tls_handover_open(struct control *control);
/* In a process that a hot restart started: fails if an inherited Listener would fail, or
 * would leave out a Certificate that the old process serves. Call it after
 * tls_contexts_begin(). */
enum result tls_handover_check(struct control *control, struct error *err);
/* In a hot restart, keeps the contexts and notes their unusable Certificates. */
void tls_handover_close(struct control *control);
/* Frees the contexts that `control` owns. Later control planes must be closed by then. */
void tls_handover_deinit(struct control *control);

#endif
