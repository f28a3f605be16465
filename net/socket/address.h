/* Network addresses: conversion between text and sockaddr. Any thread.
 * Name lookups are in net/dns/address_lookup.h. */
#ifndef GW_NET_SOCKET_ADDRESS_H
#define GW_NET_SOCKET_ADDRESS_H

#include "base/error.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <uv.h>

#define ADDRESS_TEXT_SIZE 64
#define ADDRESS_HOST_SIZE 256

struct address {
    union {
        struct sockaddr any;
        struct sockaddr_in ip4;
        struct sockaddr_in6 ip6;
        struct sockaddr_un local;
        struct sockaddr_storage storage;
    };
    socklen_t size;
    /* True for ":7000": all local addresses, in both families if the machine has both. */
    bool is_wildcard;
};

/* Splits "host:port", "[::1]:80" or ":7000" (empty host), or returns GW_MALFORMED. Port 0
 * is accepted; for a listener it means any free port. */
enum result address_split(struct slice text, struct slice *ret_host, uint16_t *ret_port,
                          struct error *err);
/* The reverse: writes "host:port", with an IPv6 address in brackets. A `host` of the
 * form "unix:/PATH" is written without a port. Returns `out`. */
const char *address_join(struct slice host, uint16_t port, char *out, size_t size);
/* Parses a numeric address: "127.0.0.1:80", "[::1]:80" or ":7000". Otherwise
 * GW_MALFORMED. */
enum result address_parse(struct slice text, struct address *ret_address,
                          struct error *err);
/* Converts an IP address without brackets; an empty `host` is the wildcard. Returns false
 * for a name. `host` must be shorter than ADDRESS_HOST_SIZE, as address_split() ensures. */
bool address_from_ip(struct slice host, uint16_t port, struct address *address);
/* Reads "unix:/PATH". Returns false for any other text, or if the path is too long. */
bool address_parse_unix(struct slice text, struct address *ret_address);
/* Whether address_parse() accepts it. */
bool address_is_numeric(struct slice text);
/* "127.0.0.1:80" or "[::1]:80"; `out` holds ADDRESS_TEXT_SIZE. Returns `out`. */
const char *address_format(const struct address *address, char *out);
uint16_t address_port(const struct address *address);
void address_set_port(struct address *address, uint16_t port);
bool address_equal(const struct address *a, const struct address *b);
/* A socket's local and remote address. They return false unless it is an IP socket. */
bool address_of_socket(int fd, struct address *ret_address);
bool address_of_peer(int fd, struct address *ret_address);

#endif
