/* Findings about Jwks resources for which this node has no keys. */
#include "node/control/discovery/jwks_fetch.h"
#include "node/control/doctor/findings.h"
#include "node/control/publish/publish.h"
#include "node/runtime_config/missing_keys.h"

#include <stdio.h>

static void report(void *owner, struct slice name)
{
    struct findings *findings = owner;
    const char *why = jwks_fetch_why_no_keys(findings->control->jwks_fetch, name);
    char object[80], next[100];

    if (why == NULL)
        return;
    snprintf(object, sizeof object, "jwks/%.*s", SLICE_ARG(name));
    snprintf(next, sizeof next, "gwctl describe jwks %.*s", SLICE_ARG(name));
    findings_add(findings, SEVERITY_CRITICAL, "jwks_unavailable", object, next,
                 "no keys, so all of its tokens are rejected: %s", why);
}

void doctor_check_jwks(struct findings *findings)
{
    const struct control *control = findings->control;

    if (publish_state(control)->current != NULL && !control_is_witness(control))
        missing_keys_each(publish_state(control)->current, report, findings);
}
