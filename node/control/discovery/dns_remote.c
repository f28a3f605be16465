/* Addresses are compared as text, as in compile_dns.c. One that is found twice, or is also
 * configured, counts once. */
#include "node/control/discovery/dns_remote.h"

#include "base/table.h"
#include "node/control/discovery/discover_record.h"
#include "store/records.h"

struct seen {
    struct arena arena;
    struct table addresses; /* keys are in the arena or the runtime config */
};

static enum result add_name(struct seen *seen, struct txn *txn, struct slice region,
                            const struct target_name *name)
{
    const struct discover_key key = {region, name->name, name->is_srv};
    struct discovered_address found[DISCOVER_ADDRESSES_MAX];
    char text[DISCOVER_KEY_SIZE];
    struct discover_set set;
    struct record record;

    enum result result = record_get(txn, discover_key_format(&key, text), &record);
    if (result != GW_OK)
        return result;
    if (!discover_set_unpack(record.value, &set))
        return GW_NOT_FOUND;
    discover_set_write(&set, found);
    for (unsigned i = 0; i < set.count; i++) {
        struct slice address = discovered_text(&seen->arena, &found[i],
                                               name->is_srv ? found[i].port : name->port);
        if (address.data == NULL || !table_put(&seen->addresses, address, seen))
            return GW_NO_MEMORY;
    }
    return GW_OK;
}

/* Adds the runtime config's endpoints that came from `dns`, or the static ones if it is
 * empty. */
static enum result add_own(struct seen *seen, const struct target_service *service,
                           struct slice dns)
{
    for (uint32_t i = 0; i < service->endpoint_count; i++) {
        const struct target_endpoint *endpoint = &service->endpoints[i];
        const struct slice address = slice_from(endpoint->key, service->name.size + 1);
        if (slice_equal(endpoint->dns, dns) && !table_put(&seen->addresses, address, seen))
            return GW_NO_MEMORY;
    }
    return GW_OK;
}

static enum result add_region(struct seen *seen, struct txn *txn,
                              const struct target_service *service, struct slice region)
{
    enum result result = GW_OK;

    for (uint32_t i = 0; i < service->name_count && result == GW_OK; i++) {
        result = add_name(seen, txn, region, &service->names[i]);
        if (result == GW_NOT_FOUND)
            result = add_own(seen, service, service->names[i].name);
    }
    return result;
}

enum result dns_remote(struct env *env, const struct target_service *service,
                       const struct slice *regions, size_t region_count,
                       struct slice address, uint32_t *ret_count, bool *ret_has)
{
    struct seen seen;
    struct txn *txn;

    enum result result = env_begin_read(env, &txn);
    if (result != GW_OK)
        return result;
    arena_init(&seen.arena, 0, 0);
    table_init(&seen.addresses);
    result = add_own(&seen, service, SLICE(""));
    for (size_t i = 0; i < region_count && result == GW_OK; i++)
        result = add_region(&seen, txn, service, regions[i]);
    txn_abort(txn);
    if (result == GW_OK) {
        *ret_count = (uint32_t)seen.addresses.count;
        *ret_has = address.size > 0 && table_get(&seen.addresses, address) != NULL;
    }
    table_deinit(&seen.addresses);
    arena_deinit(&seen.arena);
    return result;
}
