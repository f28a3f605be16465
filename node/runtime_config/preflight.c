/* Routing of CORS preflight requests. */
#include "node/runtime_config/runtime_config.h"

const struct plan *runtime_config_preflight_plan(const struct runtime_config *runtime,
                                                 const struct route_query *query)
{
    const struct http_message *message = query->message;
    uint32_t allowed = 0;

    if (message->method != HTTP_METHOD_OPTIONS ||
        message_header(message, HTTP_HEADER_ORIGIN) == NULL)
        return NULL;
    const struct http_header *method =
        message_find(message, SLICE("access-control-request-method"), NULL);
    if (method == NULL)
        return NULL;
    struct http_message announced = *message;
    announced.method = (uint8_t)http_method_of(method->value);
    announced.method_name = method->value;
    struct route_query announced_query = *query;
    announced_query.message = &announced;
    const struct plan *plan = runtime_config_plan(runtime, &announced_query, &allowed);
    return plan != NULL && plan->policy->cors != NULL ? plan : NULL;
}
