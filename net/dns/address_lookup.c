/* Turns the resolver's records into socket addresses. */
#include "net/dns/address_lookup.h"

#include "net/dns/dns_config.h"
#include "net/dns/dns_resolver.h"

#include <arpa/inet.h>

struct address_list {
    struct address items[ADDRESS_LOOKUP_MAX];
    size_t count;
};

static void add_unique(struct address_list *list, const struct dns_record *record,
                       uint16_t port)
{
    struct address address;

    memset(&address, 0, sizeof address);
    if (record->type == DNS_RECORD_A) {
        address.ip4.sin_family = AF_INET;
        memcpy(&address.ip4.sin_addr, record->address, sizeof address.ip4.sin_addr);
        address.size = sizeof address.ip4;
    } else {
        address.ip6.sin6_family = AF_INET6;
        memcpy(&address.ip6.sin6_addr, record->address, sizeof address.ip6.sin6_addr);
        address.size = sizeof address.ip6;
    }
    address_set_port(&address, port);
    for (size_t i = 0; i < list->count; i++)
        if (address_equal(&list->items[i], &address))
            return;
    if (list->count < ADDRESS_LOOKUP_MAX)
        list->items[list->count++] = address;
}

/* Alternates the families, so that a broken one delays a connection once (RFC 8305 §4). */
static void add_interleaved(struct address_list *list, const struct dns_result *found,
                            uint16_t port)
{
    static const uint16_t types[] = {DNS_RECORD_A, DNS_RECORD_AAAA};
    size_t next[] = {0, 0};

    while (next[0] < found->count || next[1] < found->count) {
        for (size_t i = 0; i < 2; i++) {
            while (next[i] < found->count && found->records[next[i]].type != types[i])
                next[i]++;
            if (next[i] < found->count)
                add_unique(list, &found->records[next[i]++], port);
        }
    }
}

/* "localhost" means both loopback addresses (RFC 6761 §6.3), but /etc/hosts often lists
 * one, and an application often listens on the other. */
static void add_loopback(struct address_list *list, uint16_t port)
{
    static const struct dns_record ip4 = {.type = DNS_RECORD_A, .address = {127, 0, 0, 1}};
    static const struct dns_record ip6 = {.type = DNS_RECORD_AAAA, .address = {[15] = 1}};

    add_unique(list, &ip4, port);
    add_unique(list, &ip6, port);
}

static void on_lookup(void *owner, const struct dns_result *found, uint64_t valid_ms)
{
    struct address_lookup *lookup = owner;
    const struct slice host = dns_config_strip_root(slice_from_string(lookup->host));
    struct address_list list = {.count = 0};
    struct error err = ERROR_NONE;

    lookup->pending = NULL;
    lookup->valid_ms = valid_ms;
    if (found == NULL) {
        error_set(&err, GW_CLOSED, "look up '%s': cancelled or out of memory",
                  lookup->host);
    } else if (found->count == 0) {
        lookup->is_not_found = found->result <= DNS_NO_NAME;
        error_set(&err, GW_UNREACHABLE, "look up '%s': %s", lookup->host,
                  dns_status_text(found->result));
    } else {
        add_interleaved(&list, found, lookup->port);
        if (slice_equal_nocase(host, SLICE("localhost")))
            add_loopback(&list, lookup->port);
    }
    lookup->done(lookup, list.items, list.count, &err);
}

/* getaddrinfo(3) also accepts the short forms of inet_aton(3), such as "127.1". */
static bool from_short_number(const char *host, uint16_t port, struct address *address)
{
    memset(address, 0, sizeof *address);
    address->ip4.sin_family = AF_INET;
    address->ip4.sin_port = htons(port);
    address->size = sizeof address->ip4;
    return inet_aton(host, &address->ip4.sin_addr) != 0;
}

enum result address_resolve(uv_loop_t *loop, struct address_lookup *lookup,
                            struct slice text, address_lookup_fn done, void *owner,
                            struct error *err)
{
    struct slice host;
    struct address address;
    uint16_t port;

    if (address_split(text, &host, &port, err) != GW_OK)
        return err->code;
    *lookup = (struct address_lookup){.done = done, .owner = owner, .port = port};
    memcpy(lookup->host, host.data, host.size);
    if (address_from_ip(host, port, &address) ||
        from_short_number(lookup->host, port, &address)) {
        struct error none = ERROR_NONE;
        lookup->valid_ms = UINT32_MAX;
        done(lookup, &address, 1, &none);
        return GW_OK;
    }
    lookup->pending = dns_resolver_lookup(loop, host, DNS_CACHED, on_lookup, lookup);
    if (lookup->pending == NULL)
        return error_set(err, GW_UNREACHABLE, "look up '%s': out of memory or descriptors",
                         lookup->host);
    return GW_OK;
}

void address_resolve_cancel(struct address_lookup *lookup)
{
    dns_resolver_cancel(lookup->pending);
}

struct blocking_lookup {
    struct address *addresses;
    size_t count;
    struct error *err;
};

static void on_blocking_lookup(struct address_lookup *lookup,
                               const struct address *addresses, size_t count,
                               const struct error *err)
{
    struct blocking_lookup *result = lookup->owner;

    memcpy(result->addresses, addresses, count * sizeof *addresses);
    result->count = count;
    if (count == 0)
        *result->err = *err;
}

enum result address_resolve_blocking(struct slice text, struct address *ret_addresses,
                                     size_t *ret_count, struct error *err)
{
    struct blocking_lookup result = {.addresses = ret_addresses, .err = err};
    struct address_lookup lookup;
    uv_loop_t loop;
    const int rc = uv_loop_init(&loop);

    if (rc != 0)
        return error_set(err, GW_IO, "look up '%.*s': %s", SLICE_ARG(text),
                         uv_strerror(rc));
    if (address_resolve(&loop, &lookup, text, on_blocking_lookup, &result, err) == GW_OK)
        uv_run(&loop, UV_RUN_DEFAULT);
    uv_loop_close(&loop);
    *ret_count = result.count;
    return result.count > 0 ? GW_OK : err->code;
}
