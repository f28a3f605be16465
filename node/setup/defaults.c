#include "node/setup/defaults.h"

#include "net/dns/address_lookup.h"

#include <ctype.h>
#include <stdio.h>
#include <unistd.h>

const char *defaults_name_from(const char *host_name, char out[DEFAULTS_NAME_SIZE])
{
    size_t size = 0;

    for (const char *at = host_name;
         *at != '\0' && *at != '.' && size < DEFAULTS_NAME_SIZE - 1; at++) {
        if (isalnum((unsigned char)*at))
            out[size++] = (char)tolower((unsigned char)*at);
        else if (size > 0)
            out[size++] = '-';
    }
    while (size > 0 && out[size - 1] == '-')
        size--;
    out[size] = '\0';
    if (size == 0)
        snprintf(out, DEFAULTS_NAME_SIZE, "node");
    return out;
}

const char *defaults_name(char out[DEFAULTS_NAME_SIZE])
{
    char host_name[256] = "";

    if (gethostname(host_name, sizeof host_name - 1) != 0)
        host_name[0] = '\0';
    return defaults_name_from(host_name, out);
}

/* Connecting a UDP socket selects the source address and sends nothing. */
static bool find_source(const char *peer, struct address *ret_address)
{
    struct address addresses[ADDRESS_LOOKUP_MAX];
    struct error ignored = ERROR_NONE;
    size_t count;
    bool is_found = false;

    if (address_resolve_blocking(slice_from_string(peer), addresses, &count, &ignored) !=
        GW_OK)
        return false;
    for (size_t i = 0; i < count && !is_found; i++) {
        int fd = socket(addresses[i].any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        if (fd < 0)
            continue;
        is_found = connect(fd, &addresses[i].any, addresses[i].size) == 0 &&
                   address_of_socket(fd, ret_address);
        close(fd);
    }
    return is_found;
}

enum result defaults_peer(const struct token *token, char out[DIRECTORY_ADDRESS],
                          struct error *err)
{
    struct address address;

    for (size_t i = 0; i < token->peer_count; i++) {
        if (!find_source(token->peers[i], &address))
            continue;
        address_set_port(&address, 7000);
        address_format(&address, out);
        return GW_OK;
    }
    return error_set(err, GW_FAILED,
                     "cannot choose a peer address: no route to '%s' of the join token; "
                     "next: check DNS and the network, or give --peer HOST:PORT",
                     token->peers[0]);
}
