/* The upper-case copy of a method that the upstream receives. */
#include "node/runtime_config/request_method.h"

#include "node/runtime_config/router/router.h"

enum result request_method_normalize(struct route_query *query, const struct plan *plan,
                                     struct arena *arena)
{
    const struct http_message *message = query->message;

    if (message->method != HTTP_METHOD_OTHER ||
        (plan->policy->auth == NULL && (plan->match == NULL || !plan->match->has_methods)))
        return GW_OK;
    const enum http_method method = router_method_of(message->method_name);
    if (method == HTTP_METHOD_HEAD || method == HTTP_METHOD_CONNECT)
        return GW_MALFORMED;
    struct http_message *copy = arena_alloc(arena, sizeof *copy);
    char *name = arena_string(arena, message->method_name);
    if (copy == NULL || name == NULL)
        return GW_NO_MEMORY;
    for (char *at = name; *at != '\0'; at++)
        if (*at >= 'a' && *at <= 'z')
            *at = (char)(*at - 'a' + 'A');
    *copy = *message;
    copy->method_name.data = name;
    query->message = copy;
    return GW_OK;
}
