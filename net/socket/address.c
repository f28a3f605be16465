/* Parses and prints addresses, and turns the resolver's records into socket addresses. */
#include "net/socket/address.h"

#include "net/dns/dns_config.h"
#include "net/dns/dns_resolver.h"

#include <arpa/inet.h>
#include <stdio.h>

#define UNIX_PREFIX SLICE("unix:/")

enum result address_split(struct slice text, struct slice *ret_host, uint16_t *ret_port,
                          struct error *err)
{
    struct slice host;
    struct slice port_text;
    uint64_t port = 0;
    size_t colon = SIZE_MAX;

    for (size_t i = 0; i < text.size; i++) {
        unsigned char c = (unsigned char)text.data[i];
        if (c <= ' ' || c >= 0x7f || c == '/' || c == '@')
            goto malformed;
        if (c == ':')
            colon = i;
    }
    if (colon == SIZE_MAX)
        goto malformed;
    host = slice_sub(text, 0, colon);
    port_text = slice_from(text, colon + 1);
    if (host.size > 0 && host.data[0] == '[') {
        if (host.size < 4 || host.data[host.size - 1] != ']')
            goto malformed;
        host = slice_sub(host, 1, host.size - 2);
    } else if (slice_find_byte(host, ':') != SIZE_MAX) {
        goto malformed;
    }
    if (host.size >= ADDRESS_HOST_SIZE || port_text.size > 5 ||
        !slice_parse_u64(port_text, &port) || port > 65535)
        goto malformed;
    *ret_host = host;
    *ret_port = (uint16_t)port;
    return GW_OK;

malformed:
    return error_set(err, GW_MALFORMED,
                     "invalid address '%.*s'; next: write HOST:PORT, [IPV6]:PORT or :PORT",
                     (int)(text.size > 200 ? 200 : text.size), text.data);
}

const char *address_join(struct slice host, uint16_t port, char *out, size_t size)
{
    const bool needs_brackets =
        slice_find_byte(host, ':') != SIZE_MAX && host.data[0] != '[';

    if (slice_starts_with(host, UNIX_PREFIX))
        snprintf(out, size, "%.*s", SLICE_ARG(host));
    else
        snprintf(out, size, needs_brackets ? "[%.*s]:%u" : "%.*s:%u", SLICE_ARG(host),
                 (unsigned)port);
    return out;
}

static bool from_number(struct slice host, uint16_t port, struct address *address)
{
    char string[ADDRESS_HOST_SIZE];

    memset(address, 0, sizeof *address);
    if (host.size == 0) {
        address->ip6.sin6_family = AF_INET6;
        address->ip6.sin6_port = htons(port);
        address->size = sizeof address->ip6;
        address->is_wildcard = true;
        return true;
    }
    memcpy(string, host.data, host.size);
    string[host.size] = '\0';
    if (inet_pton(AF_INET, string, &address->ip4.sin_addr) == 1) {
        address->ip4.sin_family = AF_INET;
        address->ip4.sin_port = htons(port);
        address->size = sizeof address->ip4;
        return true;
    }
    if (inet_pton(AF_INET6, string, &address->ip6.sin6_addr) == 1) {
        address->ip6.sin6_family = AF_INET6;
        address->ip6.sin6_port = htons(port);
        address->size = sizeof address->ip6;
        return true;
    }
    return false;
}

enum result address_parse(struct slice text, struct address *ret_address, struct error *err)
{
    struct slice host;
    struct address address;
    uint16_t port;

    if (address_split(text, &host, &port, err) != GW_OK)
        return err->code;
    if (!from_number(host, port, &address))
        return error_set(
            err, GW_MALFORMED,
            "'%.*s' is not a numeric address; next: write an IP address, not a name",
            SLICE_ARG(text));
    *ret_address = address;
    return GW_OK;
}

bool address_parse_unix(struct slice text, struct address *ret_address)
{
    if (!slice_starts_with(text, UNIX_PREFIX))
        return false;
    const struct slice path = slice_from(text, UNIX_PREFIX.size - 1);
    if (path.size >= sizeof ret_address->local.sun_path)
        return false;
    memset(ret_address, 0, sizeof *ret_address);
    ret_address->local.sun_family = AF_UNIX;
    memcpy(ret_address->local.sun_path, path.data, path.size);
    ret_address->size = sizeof ret_address->local;
    return true;
}

bool address_is_numeric(struct slice text)
{
    struct error err;
    struct address address;
    return address_parse(text, &address, &err) == GW_OK;
}

const char *address_format(const struct address *address, char *out)
{
    char ip[INET6_ADDRSTRLEN] = "?";

    if (address->any.sa_family == AF_INET) {
        inet_ntop(AF_INET, &address->ip4.sin_addr, ip, sizeof ip);
        snprintf(out, ADDRESS_TEXT_SIZE, "%s:%u", ip, ntohs(address->ip4.sin_port));
    } else if (address->any.sa_family == AF_INET6) {
        inet_ntop(AF_INET6, &address->ip6.sin6_addr, ip, sizeof ip);
        snprintf(out, ADDRESS_TEXT_SIZE, "[%s]:%u", ip, ntohs(address->ip6.sin6_port));
    } else {
        snprintf(out, ADDRESS_TEXT_SIZE, "?");
    }
    return out;
}

uint16_t address_port(const struct address *address)
{
    return ntohs(address->any.sa_family == AF_INET6 ? address->ip6.sin6_port
                                                    : address->ip4.sin_port);
}

void address_set_port(struct address *address, uint16_t port)
{
    if (address->any.sa_family == AF_INET6)
        address->ip6.sin6_port = htons(port);
    else
        address->ip4.sin_port = htons(port);
}

bool address_is_loopback(const struct address *address)
{
    if (address->any.sa_family == AF_INET)
        return ntohl(address->ip4.sin_addr.s_addr) >> 24 == 127;
    if (address->any.sa_family != AF_INET6)
        return false;
    const struct in6_addr *ip = &address->ip6.sin6_addr;
    return IN6_IS_ADDR_LOOPBACK(ip) || (IN6_IS_ADDR_V4MAPPED(ip) && ip->s6_addr[12] == 127);
}

bool address_equal(const struct address *a, const struct address *b)
{
    if (a->any.sa_family != b->any.sa_family || address_port(a) != address_port(b))
        return false;
    if (a->any.sa_family == AF_INET)
        return a->ip4.sin_addr.s_addr == b->ip4.sin_addr.s_addr;
    return memcmp(&a->ip6.sin6_addr, &b->ip6.sin6_addr, sizeof a->ip6.sin6_addr) == 0;
}

static bool read_name(int (*get)(int, struct sockaddr *, socklen_t *), int fd,
                      struct address *ret_address)
{
    struct address address;

    memset(&address, 0, sizeof address);
    address.size = sizeof address.storage;
    if (get(fd, &address.any, &address.size) != 0 ||
        (address.any.sa_family != AF_INET && address.any.sa_family != AF_INET6))
        return false;
    *ret_address = address;
    return true;
}

static int socket_name(int fd, struct sockaddr *name, socklen_t *size)
{
    return getsockname(fd, name, size);
}

static int peer_name(int fd, struct sockaddr *name, socklen_t *size)
{
    return getpeername(fd, name, size);
}

bool address_of_socket(int fd, struct address *ret_address)
{
    return read_name(socket_name, fd, ret_address);
}

bool address_of_peer(int fd, struct address *ret_address)
{
    return read_name(peer_name, fd, ret_address);
}

/* ---- names ---- */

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
static void add_interleaved(struct address_list *list, const struct dns_found *found,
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

static void on_lookup(void *owner, const struct dns_found *found, uint64_t valid_ms)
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
                  dns_found_result_text(found->result));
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
    if (from_number(host, port, &address) ||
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
