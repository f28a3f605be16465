/* What `gwctl expose` changes: turns its arguments and the stored resources into a draft.
 * Only expose_load() does I/O. The steps are in expose_plan.c, expose_listener.c,
 * expose_tls.c and expose_check.c. */
#ifndef GW_CLI_EXPOSE_EXPOSE_PLAN_H
#define GW_CLI_EXPOSE_EXPOSE_PLAN_H

#include "cli/config/draft.h"
#include "cli/expose/expose_args.h"

struct expose_plan {
    /* Inputs, borrowed. The draft has Listeners, Routes, Services and Certificates
     * loaded. */
    const struct expose_args *args;
    struct draft *draft;
    const struct value *node_listeners; /* items of GET /v1/listeners; may be NULL */
    /* Results, in the draft's arena. */
    struct slice name;           /* of the Route and the Service */
    struct slice listener;       /* that serves the Route */
    struct slice plain_listener; /* that redirects to it; empty: none */
    bool is_tls;
    bool uses_internal_ca;
    bool moves_requests;   /* a redirect is added, or a Route changes its Listener */
    struct slice warnings; /* lines for stderr; empty: none */
};

/* Loads the kinds that a plan needs. Returns an exit code, after printing any error. */
int expose_load(const struct invocation *invocation, struct draft *draft);
/* Fills the draft and the results. An error names the conflict and the next step. */
enum result expose_plan_make(struct expose_plan *plan, struct error *err);

/* Annotates new Listeners as created by expose. The output of a dry run is meant for a
 * file, so it loses that annotation instead. */
void expose_mark_listeners(struct draft *draft, bool is_dry_run);

/* For the steps. */

void expose_warn(struct expose_plan *plan, struct slice text);
/* Returns the name of the Route and the Service for a host and a prefix. */
struct slice expose_route_name(struct arena *arena, struct slice host, struct slice prefix);
/* Returns 0 if no pattern matches `host`. A larger number is a more specific match. */
size_t expose_specificity(const struct value *patterns, struct slice host);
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

/* Returns whether a stored Listener has the annotation of expose_mark_listeners(). */
bool expose_has_created(const struct value *document);
/* Returns the name of the host's Certificate from the internal CA. */
struct slice expose_certificate_name(const struct expose_plan *plan);
/* Takes the host out of all `hosts` and `except` lists of a Listener's redirects. */
void expose_forget_host(struct value *listener_spec, struct slice host);
/* Gives the chosen TLS Listener a certificate for the host. */
enum result expose_add_certificate(struct expose_plan *plan, struct error *err);
/* Returns the entry of a Listener's httpsRedirects that redirects `host`, or NULL. */
struct value *expose_find_redirect(const struct value *listener_spec, struct slice host);
/* Redirects the host from the plain Listener to the TLS Listener. */
enum result expose_add_redirect(struct expose_plan *plan, struct error *err);
/* Stops a plain Listener from redirecting `host`. */
void expose_remove_redirect(struct draft *draft, struct slice listener, struct slice host);

/* Returns the quoted names of the other Routes that serve `host` on Listener `from` today,
 * and would not on Listener `to`. Empty: none. */
struct slice expose_routes_left_behind(struct expose_plan *plan, struct slice host,
                                       struct slice from, struct slice to);
/* Fails if the draft's redirects make another Route unreachable. */
enum result expose_check_other_routes(struct expose_plan *plan, struct error *err);
/* Warns of changes to Listeners and Routes that a resource file may define. */
void expose_warn_of_foreign_changes(struct expose_plan *plan);

#endif
