/* Addresses are sorted and unique, so equal sets have equal bytes. */
#include "node/control/discovery/discover_record.h"

#include "base/unpack.h"

#include <stdio.h>
#include <string.h>

struct slice discover_key_format(const struct discover_key *key, char *out)
{
    int size = snprintf(out, DISCOVER_KEY_SIZE, "_dns/%.*s/%s/%.*s", SLICE_ARG(key->region),
                        key->is_srv ? "srv" : "a", SLICE_ARG(key->name));

    return slice_of(out, size < DISCOVER_KEY_SIZE ? (size_t)size : 0);
}

bool discover_key_parse(struct slice text, struct discover_key *ret_key)
{
    struct slice type;

    if (!slice_starts_with(text, DISCOVER_PREFIX) ||
        slice_find_byte(text, '\0') != SIZE_MAX)
        return false;
    text = slice_from(text, DISCOVER_PREFIX.size);
    if (!slice_next(&text, '/', &ret_key->region) || !slice_next(&text, '/', &type))
        return false;
    ret_key->is_srv = slice_equal(type, SLICE("srv"));
    ret_key->name = text;
    return ret_key->region.size > 0 && text.size > 0 && text.size < DNS_NAME_SIZE &&
           (ret_key->is_srv || slice_equal(type, SLICE("a")));
}

void discover_set_pack(struct buffer *out, const struct discover_set *set)
{
    pack_array(out, 2);
    pack_u64(out, 1);
    pack_array(out, set->count);
    for (unsigned i = 0; i < set->count; i++) {
        const struct discover_address *address = &set->items[i];
        pack_array(out, 5);
        pack_bytes(out, slice_of(address->bytes, address->is_ip6 ? 16 : 4));
        pack_u64(out, address->port);
        pack_u64(out, address->weight);
        pack_u64(out, address->tier);
        pack_u64(out, address->target);
    }
}

bool discover_set_unpack(struct slice bytes, struct discover_set *ret_set)
{
    struct unpack in = unpack_init(bytes);
    struct discover_set set = {.count = 0};

    unpack_array(&in, 2);
    if (unpack_u64(&in) != 1)
        return false;
    uint32_t count = unpack_array_max(&in, DISCOVER_ADDRESSES_MAX);
    for (uint32_t i = 0; i < count && !in.failed; i++) {
        struct discover_address address = {.port = 0};
        unpack_array(&in, 5);
        struct slice host = unpack_bytes(&in, sizeof address.bytes);
        if (host.size != 4 && host.size != 16)
            return false;
        memcpy(address.bytes, host.data, host.size);
        address.is_ip6 = host.size == 16;
        address.port = (uint16_t)unpack_u64_max(&in, UINT16_MAX);
        address.weight = (uint16_t)unpack_u64_max(&in, UINT16_MAX);
        address.tier = (uint8_t)unpack_u64_max(&in, DISCOVERED_TIERS - 1);
        address.target = unpack_u64(&in);
        if (in.failed || !discover_set_follows(&set, &address))
            return false;
        set.items[set.count++] = address;
    }
    if (!unpack_done(&in))
        return false;
    *ret_set = set;
    return true;
}
