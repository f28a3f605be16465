#include "node/control/traffic/breaker_rules.h"

#include "model/kinds/kind_cluster.h"
#include "model/schema/schema.h"
#include "node/control/core/control_internal.h"
#include "resilience/breaker/egress_breaker.h"

bool breaker_rules_of(const struct catalog *catalog, struct slice service,
                      struct breaker_rules *ret_rules)
{
    const struct resource *resource = catalog_get(catalog, KIND_SERVICE, service);
    const struct cluster_spec *cluster = catalog_settings(catalog);

    if (egress_breaker_is_key(service)) {
        egress_breaker_rules(ret_rules, &cluster->verdicts,
                             catalog_count(catalog, KIND_SERVICE), catalog->revision);
        return true;
    }
    if (resource == NULL)
        return false;
    struct service_spec spec =
        service_effective(resource->service, &cluster->defaults.service);
    rules_of_service(ret_rules, &spec, &cluster->verdicts, spec.endpoints.count,
                     catalog->revision);
    return true;
}

bool breaker_rules_find(const struct control *control, struct slice service,
                        struct breaker_rules *ret_rules)
{
    if (control->visible == NULL ||
        !breaker_rules_of(&control->visible->catalog, service, ret_rules))
        return false;
    rules_limit_to_format(ret_rules, control->nodes.format);
    return true;
}
