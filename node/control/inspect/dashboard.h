/* The dashboard: the files of /ui/, how a browser logs in, and what it may ask.
 *
 * Whatever comes from a browser only looks, whoever sits before it: else any page that an
 * administrator visits could send requests in his name, by a certificate or a forwarded
 * socket. So nothing here needs tokens against forgery. Control thread. */
#ifndef GW_NODE_CONTROL_INSPECT_DASHBOARD_H
#define GW_NODE_CONTROL_INSPECT_DASHBOARD_H

#include "node/control/core/request.h"
#include "node/control/inspect/dashboard_session.h"

/* Made by cmake/embed.cmake out of node/control/ui. */
struct dashboard_file {
    const char *name, *type, *etag;
    struct slice content;
};
extern const struct dashboard_file dashboard_files[];
extern const size_t dashboard_file_count;

/* True: it was for the dashboard, and is answered. `is_known`: by more than a session. */
bool dashboard_serve(struct control *control, struct http_call *call, bool is_known);
/* What a browser with a session may: look, in the name of who let it in, until his Admin
 * changes or his token expires, and from his sources. False: it has none. */
bool dashboard_rights(const struct control *control, const struct http_call *call,
                      struct rbac *ret_rights);
/* Whether it comes from a browser that asks more than the dashboard does. */
bool dashboard_forbids(const struct http_call *call);

/* Returns the module's state. */
struct dashboard_sessions *dashboard_state(const struct control *control);

#endif
