/* A name server for tests: answers from a text with one record per line.
 *
 *   app.test A 1 127.0.0.2             app.test AAAA 1 ::1
 *   _web._tcp.app.test SRV 1 10 5 8080 a.app.test       (priority weight port target)
 *   * A 1 127.0.0.2                    for every name
 *   www.test CNAME 1 app.test          the target's records must be on later lines
 *   _web._tcp.app.test EXTRA 1 a.app.test 127.0.0.2     an A record in the additional
 *                                      section; must follow the SRV records
 *   bad.test SERVFAIL     bad.test SILENT     bad.test GARBAGE
 *   bad.test SERVFAIL_AAAA     bad.test SILENT_AAAA     only for AAAA queries
 *   big.test TRUNCATE     sets TC over UDP; serves its records over TCP
 *
 * An unlisted name gets NXDOMAIN. A name without records of the type gets NODATA. */
#ifndef GW_TESTS_LIB_DNS_SERVER_H
#define GW_TESTS_LIB_DNS_SERVER_H

#include <arpa/inet.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

#define DNS_SERVER_BYTES 8192

struct dns_message {
    uint8_t bytes[DNS_SERVER_BYTES];
    size_t size;
};

static void dns_put(struct dns_message *message, uint64_t value, unsigned bytes)
{
    while (bytes-- > 0)
        message->bytes[message->size++] = (uint8_t)(value >> 8 * bytes);
}

static void dns_put_name(struct dns_message *message, const char *name)
{
    while (*name != '\0' && *name != '.') {
        size_t size = strcspn(name, ".");
        dns_put(message, size, 1);
        memcpy(message->bytes + message->size, name, size);
        message->size += size;
        name += size + (name[size] == '.');
    }
    dns_put(message, 0, 1);
}

/* Reads the question's name. Returns the offset of its type, or 0 if it is malformed. */
static size_t dns_question(const uint8_t *query, size_t size, char *name)
{
    size_t at = 12, used = 0;

    while (at < size && query[at] != 0) {
        if (query[at] > 63 || at + query[at] + 1u >= size || used + query[at] + 2u > 256)
            return 0;
        memcpy(name + used, query + at + 1, query[at]);
        used += query[at];
        name[used++] = '.';
        at += query[at] + 1u;
    }
    name[used == 0 ? 0 : used - 1] = '\0';
    return at + 5 <= size ? at + 1 : 0;
}

/* NULL: the name in the question. */
static void dns_put_owner(struct dns_message *message, const char *owner)
{
    if (owner == NULL)
        dns_put(message, 0xc00c, 2);
    else
        dns_put_name(message, owner);
}

/* Appends one record of the zone. Returns false if it is of another type. */
static bool dns_record(struct dns_message *out, uint16_t type, const char *owner,
                       const char *kind, unsigned ttl, const char *data)
{
    uint8_t address[16];
    unsigned priority, weight, port;
    char target[256];

    if (type == 1 && strcmp(kind, "A") == 0 && inet_pton(AF_INET, data, address) == 1) {
        dns_put_owner(out, owner);
        dns_put(out, 1, 2), dns_put(out, 1, 2), dns_put(out, ttl, 4), dns_put(out, 4, 2);
        memcpy(out->bytes + out->size, address, 4);
        out->size += 4;
        return true;
    }
    if (type == 28 && strcmp(kind, "AAAA") == 0 &&
        inet_pton(AF_INET6, data, address) == 1) {
        dns_put_owner(out, owner);
        dns_put(out, 28, 2), dns_put(out, 1, 2), dns_put(out, ttl, 4), dns_put(out, 16, 2);
        memcpy(out->bytes + out->size, address, 16);
        out->size += 16;
        return true;
    }
    if (strcmp(kind, "CNAME") == 0) {
        dns_put_owner(out, owner);
        dns_put(out, 5, 2), dns_put(out, 1, 2), dns_put(out, ttl, 4);
        dns_put(out, strlen(data) + 2, 2);
        dns_put_name(out, data);
        return true;
    }
    if (type == 33 && strcmp(kind, "SRV") == 0 &&
        sscanf(data, "%u %u %u %255s", &priority, &weight, &port, target) == 4) {
        dns_put_owner(out, owner);
        dns_put(out, 33, 2), dns_put(out, 1, 2), dns_put(out, ttl, 4);
        size_t size_at = out->size;
        dns_put(out, 0, 2);
        dns_put(out, priority, 2), dns_put(out, weight, 2), dns_put(out, port, 2);
        dns_put_name(out, target);
        size_t size = out->size - size_at - 2;
        out->bytes[size_at] = (uint8_t)(size >> 8);
        out->bytes[size_at + 1] = (uint8_t)size;
        return true;
    }
    return false;
}

/* Returns false if no response is to be sent. */
static bool dns_server_answer(const char *zone, const uint8_t *query, size_t size,
                              bool is_tcp, struct dns_message *out)
{
    char name[260], line[512], owner[256], kind[16], extra[256], ip[64];
    unsigned answers = 0, extras = 0, rcode = 3, flags = 0x8180;
    bool is_garbage = false, is_target = false;

    if (size < 17 || size > 512)
        return false;
    size_t end = dns_question(query, size, name);
    if (end == 0)
        return false;
    uint16_t type = (uint16_t)(query[end] << 8 | query[end + 1]);
    memcpy(out->bytes, query, end + 4);
    out->size = end + 4;
    for (const char *at = zone; at != NULL && *at != '\0';) {
        size_t length = strcspn(at, "\n");
        unsigned ttl = 0;
        int data = 0;
        snprintf(line, sizeof line, "%.*s", (int)length, at);
        at += length + (at[length] == '\n');
        if (sscanf(line, "%255s %15s %u %n", owner, kind, &ttl, &data) < 2 ||
            (strcasecmp(owner, name) != 0 && strcmp(owner, "*") != 0))
            continue;
        if (rcode == 3)
            rcode = 0;
        if (strcmp(kind, "SERVFAIL") == 0 ||
            (type == 28 && strcmp(kind, "SERVFAIL_AAAA") == 0))
            rcode = 2;
        else if (strcmp(kind, "SILENT") == 0 ||
                 (type == 28 && strcmp(kind, "SILENT_AAAA") == 0))
            return false;
        else if (strcmp(kind, "GARBAGE") == 0)
            is_garbage = true;
        else if (strcmp(kind, "TRUNCATE") == 0)
            flags |= is_tcp ? 0 : 0x0200;
        else if (strcmp(kind, "EXTRA") == 0 &&
                 sscanf(line + data, "%255s %63s", extra, ip) == 2)
            extras += dns_record(out, 1, extra, "A", ttl, ip);
        else if (out->size + 300 < sizeof out->bytes && data > 0)
            answers +=
                dns_record(out, type, is_target ? name : NULL, kind, ttl, line + data);
        if (strcmp(kind, "CNAME") == 0) {
            snprintf(name, sizeof name, "%.255s", line + data);
            is_target = true;
        }
    }
    if ((flags & 0x0200) != 0 || rcode != 0) {
        answers = extras = 0;
        out->size = end + 4;
    }
    if (is_garbage) {
        answers = 3;
        memcpy(out->bytes + out->size, "\xc0\xff\xee\x01\x02", 5);
        out->size += 5;
    }
    flags |= rcode;
    const uint8_t head[10] = {
        (uint8_t)(flags >> 8), (uint8_t)flags, 0, 1, 0, (uint8_t)answers, 0, 0, 0,
        (uint8_t)extras};
    memcpy(out->bytes + 2, head, sizeof head);
    return true;
}

struct dns_sockets {
    int udp, tcp;
    uint16_t port;
};

/* Binds UDP and TCP to one port of 127.0.0.1. Port 0 picks a free one. */
static bool dns_server_open(struct dns_sockets *sockets, uint16_t port)
{
    for (int i = 0; i < 100; i++) {
        struct sockaddr_in address = {.sin_family = AF_INET,
                                      .sin_port = htons(port),
                                      .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
        socklen_t size = sizeof address;
        int on = 1;
        sockets->udp = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        sockets->tcp = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        setsockopt(sockets->tcp, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
        if (bind(sockets->udp, (struct sockaddr *)&address, size) == 0 &&
            getsockname(sockets->udp, (struct sockaddr *)&address, &size) == 0 &&
            bind(sockets->tcp, (struct sockaddr *)&address, size) == 0 &&
            listen(sockets->tcp, 16) == 0) {
            sockets->port = ntohs(address.sin_port);
            return true;
        }
        close(sockets->udp);
        close(sockets->tcp);
    }
    return false;
}

static void dns_server_tcp(int fd, const char *zone)
{
    struct dns_message out;
    uint8_t query[514], head[2];
    struct timeval limit = {.tv_sec = 2};

    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    while (recv(fd, head, 2, MSG_WAITALL) == 2) {
        size_t size = (size_t)(head[0] << 8 | head[1]);
        if (size > sizeof query || recv(fd, query, size, MSG_WAITALL) != (ssize_t)size ||
            !dns_server_answer(zone, query, size, true, &out))
            break;
        head[0] = (uint8_t)(out.size >> 8);
        head[1] = (uint8_t)out.size;
        if (send(fd, head, 2, MSG_MORE | MSG_NOSIGNAL) != 2 ||
            send(fd, out.bytes, out.size, MSG_NOSIGNAL) != (ssize_t)out.size)
            break;
    }
    close(fd);
}

/* Answers the queries that arrive within `wait_ms`, and returns their number. */
static unsigned dns_server_step(const struct dns_sockets *sockets, const char *zone,
                                int wait_ms)
{
    struct pollfd polls[2] = {{sockets->udp, POLLIN, 0}, {sockets->tcp, POLLIN, 0}};
    unsigned questions = 0;

    if (poll(polls, 2, wait_ms) <= 0)
        return 0;
    if ((polls[0].revents & POLLIN) != 0) {
        struct dns_message out;
        struct sockaddr_storage from;
        socklen_t from_size = sizeof from;
        uint8_t query[512];
        ssize_t size = recvfrom(sockets->udp, query, sizeof query, MSG_DONTWAIT,
                                (struct sockaddr *)&from, &from_size);
        if (size > 0 && dns_server_answer(zone, query, (size_t)size, false, &out))
            sendto(sockets->udp, out.bytes, out.size, 0, (struct sockaddr *)&from,
                   from_size);
        questions++;
    }
    if ((polls[1].revents & POLLIN) != 0) {
        int fd = accept(sockets->tcp, NULL, NULL);
        if (fd >= 0)
            dns_server_tcp(fd, zone);
        questions++;
    }
    return questions;
}

#endif
