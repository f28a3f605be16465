/* GET /v1/doctor: the findings of the cluster, worst first. The checks are in doctor_*.c
 * and are listed in findings_checks.h. */
#include "node/control/doctor/findings.h"

#include <stdlib.h>

void doctor_get(struct request *request)
{
    struct findings *findings = findings_collect(request->control);
    struct emit emit;

    if (findings == NULL) {
        request_fail(request, GW_NO_MEMORY, "collect the findings");
        return;
    }
    request_begin_own(request, &emit);
    findings_emit(&emit, findings);
    emit_object_end(&emit);
    free(findings);
    request_reply(request, 200, buffer_slice(&request->out));
}
