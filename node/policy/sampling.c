/* Compiles a route's own sampling rates for the access log and for traces, which override
 * the Cluster's. */
#include "node/policy/policy.h"

static enum result compile_sample(struct policy_compile *compile,
                                  const struct effective *effective,
                                  struct policy_set *ret_set, struct error *err)
{
    const struct sample_policy *log = effective->access_log, *trace = effective->trace;

    (void)compile;
    (void)err;
    ret_set->log_sample = log == NULL ? GW_ABSENT_SHARE : log->sample;
    ret_set->trace_sample = trace == NULL ? GW_ABSENT_SHARE : trace->sample;
    return GW_OK;
}

const struct policy_type policy_sample = {.name = "accessLog", .compile = compile_sample};
