/* Merges a Service's configured endpoints with those discovered by DNS. Only the first
 * occurrence of an address is kept, because counters and health state use the key
 * "service/address:port". */
#include "node/runtime_config/runtime_config_internal.h"

static bool add_discovered(struct compile *compile, struct table *seen,
                           const struct service_dns *dns,
                           const struct discovered_address *from,
                           struct compile_endpoint *ret_endpoint)
{
    uint16_t port = dns->type == DNS_SRV ? from->port : dns->port;
    struct slice text = discovered_text(&compile->scratch, from, port);

    if (text.data == NULL || table_get(seen, text) != NULL)
        return false;
    *ret_endpoint =
        (struct compile_endpoint){.spec = {.name = text,
                                           .address = text,
                                           .region = dns->region,
                                           .zone = slice_of("", 0),
                                           .weight = dns->weight * from->weight},
                                  .dns = dns->name,
                                  .tier = from->tier};
    return table_put(seen, text, ret_endpoint);
}

struct compile_endpoint *compile_endpoints(struct compile *compile,
                                           const struct service_spec *spec,
                                           size_t *ret_count)
{
    size_t count = 0, capacity = spec->endpoints.count + 1;
    struct table seen;

    for (size_t i = 0; i < spec->dns.count; i++) {
        const struct service_dns *dns = &spec->dns.items[i];
        const struct discovered_name *found =
            discovered_get(compile->options->discovered, dns->name, dns->type == DNS_SRV);
        capacity += found == NULL ? 0 : found->count;
    }
    struct compile_endpoint *endpoints =
        arena_zalloc(&compile->scratch, capacity * sizeof *endpoints);
    if (endpoints == NULL)
        return NULL;
    table_init(&seen);
    for (size_t i = 0; i < spec->endpoints.count; i++) {
        endpoints[count].spec = spec->endpoints.items[i];
        table_put(&seen, endpoints[count].spec.address, &endpoints[count]);
        count++;
    }
    for (size_t i = 0; i < spec->dns.count; i++) {
        const struct service_dns *dns = &spec->dns.items[i];
        const struct discovered_name *found =
            discovered_get(compile->options->discovered, dns->name, dns->type == DNS_SRV);
        for (size_t k = 0; found != NULL && k < found->count; k++)
            count += add_discovered(compile, &seen, dns, &found->addresses[k],
                                    &endpoints[count]);
    }
    table_deinit(&seen);
    *ret_count = count;
    return endpoints;
}

bool compile_dns_names(struct arena *arena, const struct service_spec *spec,
                       struct target_service *service)
{
    if (spec->dns.count == 0)
        return true;
    struct target_name *names = arena_alloc(arena, spec->dns.count * sizeof *names);
    for (size_t i = 0; names != NULL && i < spec->dns.count; i++) {
        const struct service_dns *dns = &spec->dns.items[i];
        names[i] = (struct target_name){arena_copy(arena, dns->name), dns->port,
                                        dns->type == DNS_SRV};
        if (names[i].name.data == NULL)
            return false;
    }
    service->names = names;
    service->name_count = (uint32_t)spec->dns.count;
    return names != NULL;
}
