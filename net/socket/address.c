/* Parses and prints addresses. */
#include "net/socket/address.h"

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

bool address_from_ip(struct slice host, uint16_t port, struct address *address)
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
    if (!address_from_ip(host, port, &address))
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
