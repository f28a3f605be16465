/* Findings about the configuration that this node could not put into effect. */
#include "node/control/doctor/findings.h"
#include "node/control/publish/listeners.h"
#include "node/control/publish/publish.h"

#include <stdio.h>

void doctor_check_published(struct findings *findings)
{
    const struct control *control = findings->control;

    for (size_t i = 0; i < publish_state(control)->listener_count; i++) {
        const struct listener_entry *listener = &publish_state(control)->listeners[i];
        char object[80], next[100];
        /* A draining node does not try to open new Listeners, so they have no error. */
        if (listener->state != LISTENER_FAILED || listener->why[0] == '\0')
            continue;
        snprintf(object, sizeof object, "listener/%.60s", listener->name);
        snprintf(next, sizeof next, "gwctl describe listener %.60s", listener->name);
        findings_add(findings, SEVERITY_CRITICAL, "listener_failed", object, next,
                     "not open on %s: %s", control->options.identity.name, listener->why);
    }
    if (publish_state(control)->failure[0] != '\0')
        findings_add(
            findings, SEVERITY_CRITICAL, "config_not_compiled", "configuration",
            "gwctl history; gwctl rollback",
            "the newest revision does not compile on %s, an older one is served: %s",
            control->options.identity.name, publish_state(control)->failure);
}

void doctor_check_files(struct findings *findings)
{
    const struct control_options *options = &findings->control->options;
    struct error status;

    if (options->files_status == NULL ||
        options->files_status(options->owner, &status) == GW_OK)
        return;
    findings_add(findings, SEVERITY_WARNING, "files_not_applied", "files",
                 status.code == GW_INVALID ? "correct the files and send SIGHUP to gwd"
                                           : "gwctl cluster status; gwd keeps retrying",
                 "the files of gwd -f are not applied on %s: %s", options->identity.name,
                 status.text);
}
