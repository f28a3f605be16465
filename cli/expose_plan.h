/* What `gwctl expose` changes: turns its arguments and the stored resources into a draft.
 * Does no I/O. The steps are in expose_plan.c, expose_listener.c and expose_tls.c. */
#ifndef GW_CLI_EXPOSE_PLAN_H
#define GW_CLI_EXPOSE_PLAN_H

#include "cli/draft.h"
#include "cli/expose_args.h"

struct expose_plan {
    /* Inputs, borrowed. The draft has Listeners, Routes, Services and Certificates loaded.
     */
    const struct expose_args *args;
    struct draft *draft;
    const struct value *node_listeners; /* items of GET /v1/listeners; may be NULL */
    /* Results, in the draft's arena. */
    struct slice name;           /* of the Route and the Service */
    struct slice listener;       /* that serves the Route */
    struct slice plain_listener; /* that redirects to it; empty: none */
    bool is_tls;
    bool uses_internal_ca;
    struct slice warning; /* empty: none */
};

/* Fills the draft and the results. An error names the conflict and the next step. */
enum result expose_plan_make(struct expose_plan *plan, struct error *err);

/* For the steps. */

/* Returns a valid resource name that is readable and specific to `key`. */
struct slice expose_name(struct arena *arena, struct slice key);
/* Returns whether a host pattern of a Route or a redirect matches `host`. */
bool expose_pattern_matches(struct slice pattern, struct slice host);
/* Returns the `match` of a Route document. */
struct value *expose_route_match(const struct value *route);

/* Chooses the Listeners, and adds those that are missing to the draft. */
enum result expose_choose_listeners(struct expose_plan *plan, struct error *err);
/* Prepares the chosen Listener for a Route that `from` served until now. Fails if the Route
 * would lose a Policy or client certificate authentication. */
enum result expose_keep_protection(struct expose_plan *plan, struct slice route,
                                   struct slice from, struct error *err);

/* Gives the chosen TLS Listener a certificate for the host. */
enum result expose_add_certificate(struct expose_plan *plan, struct error *err);
/* Returns the entry of a Listener's httpsRedirects that redirects `host`, or NULL. */
struct value *expose_find_redirect(const struct value *listener_spec, struct slice host);
/* Redirects the host from the plain Listener to the TLS Listener. */
enum result expose_add_redirect(struct expose_plan *plan, struct error *err);
/* Stops a plain Listener from redirecting `host`. */
void expose_remove_redirect(struct draft *draft, struct slice listener, struct slice host);

#endif
