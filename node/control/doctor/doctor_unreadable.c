/* Findings about response bodies and secret headers that this node cannot read. */
#include "node/control/doctor/findings.h"
#include "node/control/publish/publish.h"
#include "node/runtime_config/unreadable.h"

#include <ctype.h>
#include <stdio.h>

void doctor_check_unreadable(struct findings *findings)
{
    const struct control *control = findings->control;
    const struct unreadable *entry;
    char object[96];

    if (publish_state(control)->current == NULL || control_is_witness(control))
        return;
    for (uint32_t i = 0;
         (entry = unreadable_at(publish_state(control)->current, i)) != NULL; i++) {
        snprintf(object, sizeof object, "%.*s", SLICE_ARG(entry->object));
        object[0] = (char)tolower((unsigned char)object[0]);
        if (entry->is_secret)
            findings_add(findings, SEVERITY_CRITICAL, "secret_unavailable", object,
                         "correct the file on that node, or apply the secret again",
                         "requests that need this secret get 503: %.*s",
                         SLICE_ARG(entry->cause));
        else
            findings_add(findings, SEVERITY_WARNING, "node_file_not_served", object,
                         "correct the file on that node, or give the body as {file}",
                         "the file is not served: %.*s", SLICE_ARG(entry->cause));
    }
}
