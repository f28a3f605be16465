/* After a PROXY protocol header, trust depends on the address in the header. The proxy
 * vouches for the client's address, but not for what that client claims about others. */
#include "node/proxy/client_info/proxy_protocol.h"

#include "http/proxy_protocol_header.h"
#include "net/socket/address.h"

#include <arpa/inet.h>

/* Converts an IPv4-mapped address to IPv4. Returns whether the result is IPv6. */
static bool plain_ip(const uint8_t *ip, bool is_ip6, uint8_t ret_ip[16])
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    if (is_ip6 && memcmp(ip, mapped, sizeof mapped) == 0) {
        ip += sizeof mapped;
        is_ip6 = false;
    }
    memset(ret_ip, 0, 16);
    memcpy(ret_ip, ip, is_ip6 ? 16 : 4);
    return is_ip6;
}

static void set_ip(struct client_info *peer, const uint8_t *ip, bool is_ip6)
{
    peer->is_ip6 = plain_ip(ip, is_ip6, peer->ip);
    const char *text = inet_ntop(peer->is_ip6 ? AF_INET6 : AF_INET, peer->ip, peer->ip_text,
                                 sizeof peer->ip_text);
    peer->ip_text_size = text == NULL ? 0 : (uint8_t)strlen(text);
}

void proxy_protocol_peer(struct client_info *peer, int fd)
{
    struct address address;
    if (!address_of_peer(fd, &address))
        return;
    if (address.any.sa_family == AF_INET6)
        set_ip(peer, address.ip6.sin6_addr.s6_addr, true);
    else
        set_ip(peer, (const uint8_t *)&address.ip4.sin_addr, false);
    peer->port = address_port(&address);
}

bool proxy_protocol_is_due(const struct client_info *peer)
{
    const struct runtime_config_listener *config = peer->listener->config;
    return config->proxy_versions != 0 &&
           cidr_set_has(config->trusted_proxies, peer->ip, peer->is_ip6);
}

enum proxy_protocol_result proxy_protocol_read(struct worker *worker,
                                               struct client_info *peer, struct slice *data)
{
    struct worker_listener *listener = peer->listener;
    struct proxy_protocol_header header;

    switch (proxy_protocol_header_parse(*data, listener->config->proxy_versions, &header)) {
    case PROXY_PROTOCOL_HEADER_MORE:
        return PROXY_PROTOCOL_MORE;
    case PROXY_PROTOCOL_HEADER_DONE:
        *data = slice_from(*data, header.size);
        if (header.has_source) {
            set_ip(peer, header.source, header.is_ip6);
            peer->port = header.source_port;
            peer->target_is_ip6 = plain_ip(header.target, header.is_ip6, peer->target);
            peer->target_port = header.target_port;
            peer->has_target = true;
        }
        return PROXY_PROTOCOL_DONE;
    case PROXY_PROTOCOL_HEADER_BAD:
        break;
    }
    worker_metrics_proxy_refused(&worker->counts, slice_from_string(listener->name));
    return PROXY_PROTOCOL_BAD;
}

bool proxy_protocol_find_target(const struct client_info *peer,
                                struct proxy_protocol_header *header, bool *ret_is_ip6)
{
    struct address address;
    if (peer->has_target) {
        memcpy(header->target, peer->target, sizeof header->target);
        header->target_port = peer->target_port;
        *ret_is_ip6 = peer->target_is_ip6;
        return true;
    }
    if (peer->conn->fd < 0 || !address_of_socket(peer->conn->fd, &address))
        return false;
    *ret_is_ip6 =
        address.any.sa_family == AF_INET6
            ? plain_ip(address.ip6.sin6_addr.s6_addr, true, header->target)
            : plain_ip((const uint8_t *)&address.ip4.sin_addr, false, header->target);
    header->target_port = address_port(&address);
    return true;
}

void proxy_protocol_copy_peer(const struct client_info *peer, struct client_info *ret_copy)
{
    struct proxy_protocol_header header = {.size = 0};

    *ret_copy = (struct client_info){
        .is_ip6 = peer->is_ip6, .port = peer->port, .has_target = true};
    list_init(&ret_copy->kept);
    if (!proxy_protocol_find_target(peer, &header, &ret_copy->target_is_ip6))
        return;
    memcpy(ret_copy->ip, peer->ip, sizeof peer->ip);
    memcpy(ret_copy->ip_text, peer->ip_text, sizeof peer->ip_text);
    ret_copy->ip_text_size = peer->ip_text_size;
    memcpy(ret_copy->target, header.target, sizeof ret_copy->target);
    ret_copy->target_port = header.target_port;
}

/* Maps IPv4 to IPv6, because both addresses of a header must be of one family. */
static void widen(uint8_t ip[16])
{
    memmove(ip + 12, ip, 4);
    memset(ip, 0, 10);
    ip[10] = ip[11] = 0xff;
}

bool proxy_protocol_write(struct conn *conn, unsigned version,
                          const struct client_info *peer)
{
    static const struct client_info none = {0};

    if (peer == NULL) /* the gateway's own connection: LOCAL or UNKNOWN */
        peer = &none;
    struct proxy_protocol_header header = {.is_ip6 = peer->is_ip6,
                                           .source_port = peer->port};
    char out[PROXY_PROTOCOL_HEADER_V1_MAX + 1];
    bool target_is_ip6;

    memcpy(header.source, peer->ip, sizeof header.source);
    header.has_source =
        peer->ip_text_size > 0 && proxy_protocol_find_target(peer, &header, &target_is_ip6);
    if (header.has_source && target_is_ip6 != peer->is_ip6) {
        widen(peer->is_ip6 ? header.target : header.source);
        header.is_ip6 = true;
    }
    size_t size = proxy_protocol_header_write(
        &header, (enum proxy_protocol_header_versions)version, out);
    return conn_first(conn, slice_of(out, size));
}
