/* Gives each Service a sticky cookie of its own. Services that are configured with the same
 * cookie name would overwrite each other's cookie in a browser, so each of them appends a
 * hash of its name. Both names are read, so that clients stay at their endpoints when a
 * second Service begins or ceases to use the name. */
#include "node/runtime_config/runtime_config_internal.h"

#include "base/hash.h"

bool compile_sticky_cookie(struct arena *arena, const struct service_spec *spec,
                           bool shares_cookie, struct target_service *service)
{
    if (spec->sticky == NULL)
        return true;
    service->sticky_ttl_s = spec->sticky->ttl_ms / 1000;
    service->sticky_secure = spec->sticky->secure;
    if (spec->sticky->cookie.size == 0)
        return true;
    const struct slice configured = arena_copy(arena, spec->sticky->cookie);
    const struct slice own =
        arena_printf(arena, "%.*s-%08x", SLICE_ARG(spec->sticky->cookie),
                     (unsigned)(hash_stable(service->name) >> 32));
    service->sticky_cookie = shares_cookie ? own : configured;
    service->sticky_other_cookie = shares_cookie ? configured : own;
    return configured.data != NULL && own.data != NULL;
}
