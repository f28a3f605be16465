/* A Listener's httpsRedirects, compiled into a router of their own that is searched before
 * the Routes. Built by the compiling thread, then read-only. */
#ifndef GW_NODE_RUNTIME_CONFIG_HTTPS_REDIRECT_H
#define GW_NODE_RUNTIME_CONFIG_HTTPS_REDIRECT_H

#include "node/runtime_config/runtime_config_internal.h"

/* Compiles the redirects of `listener`. Each gets a copy of `base` as its plan, appended to
 * the runtime config's listener plans. */
enum result https_redirect_compile(struct compile *compile,
                                   const struct listener_spec *spec,
                                   const struct plan *base,
                                   struct runtime_config_listener *listener,
                                   struct error *err);
/* Returns the redirect for a request on a Listener that has redirects, or NULL if the
 * request goes on to the Routes. */
const struct plan *https_redirect_find(const struct route_query *query);

#endif
