/* GET /v1/doctor: the findings of the cluster, worst first. The checks are in doctor_*.c
 * and are listed in findings_checks.h. */
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/doctor/doctor_api_types.h"
#include "node/control/doctor/findings.h"

#include <stdlib.h>

static void doctor_get(struct request *request)
{
    struct findings *findings = findings_collect(request->control);
    struct json_writer writer;

    if (findings == NULL) {
        request_fail(request, GW_NO_MEMORY, "collect the findings");
        return;
    }
    request_begin_own(request, &writer);
    findings_emit(&writer, findings);
    json_write_object_end(&writer);
    free(findings);
    request_reply(request, 200, buffer_slice(&request->out));
}

/* ---- admin routes ---- */

/* clang-format off */
static TYPE(api_doctor, "Findings", "Findings, worst first.", INCLUDE(api_stamp),
     INCLUDE(api_findings));

static const struct admin_route admin_routes[] = {
    {"GET", "v1/doctor", LEAST_VIEWER, doctor_get,
     "listFindings", "List the problems of the cluster.",
     .responses = {{200, &api_doctor}}},
    {0},
};
/* clang-format on */

static struct control_module doctor_module = {
    .name = "doctor",
    .routes = admin_routes,
};
CONTROL_MODULE(doctor_module);
