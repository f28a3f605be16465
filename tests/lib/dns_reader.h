/* Builds DNS queries and decodes responses into text, for unit tests and ask.c. It
 * shares no code with the product, so that the two are unlikely to share a bug.
 *
 *   sections   one record a line: "gw.test 20 A 10.0.0.1" */
#ifndef GW_TESTS_LIB_DNS_READER_H
#define GW_TESTS_LIB_DNS_READER_H

#include <arpa/inet.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

struct dns_asking {
    uint16_t id;
    const char *name, *type; /* "A", "SRV", or a number */
    unsigned class;          /* 0: IN */
    unsigned edns;           /* advertised payload size; 0: no EDNS */
    unsigned version;        /* of EDNS */
    const char *subnet;      /* "10.0.0.0/24"; "0": empty prefix; NULL: no option */
    bool is_dnssec_ok;
};

struct dns_reading {
    uint16_t id, flags;
    unsigned code; /* including the extended bits in OPT */
    unsigned questions;
    bool is_cut, is_authoritative, has_edns;
    unsigned edns;
    char question[600];
    char sections[3][8192]; /* answer, authority, additional */
    unsigned counts[3];
    char subnet[80]; /* "10.0.0.0/24/16": with the scope */
    size_t size;
};

static const struct dns_type_name {
    const char *name;
    unsigned number;
} dns_type_names[] = {{"A", 1},   {"NS", 2},     {"CNAME", 5},  {"SOA", 6},   {"HINFO", 13},
                      {"MX", 15}, {"TXT", 16},   {"AAAA", 28},  {"SRV", 33},  {"OPT", 41},
                      {"DS", 43}, {"IXFR", 251}, {"AXFR", 252}, {"ANY", 255}, {NULL, 0}};

static const char *const dns_code_names[] = {"NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN",
                                             "NOTIMP",  "REFUSED", NULL};

static inline unsigned dns_type_number(const char *name)
{
    for (const struct dns_type_name *type = dns_type_names; type->name != NULL; type++)
        if (strcasecmp(type->name, name) == 0)
            return type->number;
    return (unsigned)atoi(name);
}

static inline void dns_number(uint8_t **out, uint64_t value, unsigned bytes)
{
    while (bytes-- > 0)
        *(*out)++ = (uint8_t)(value >> 8 * bytes);
}

/* `out` has 600 bytes. */
static inline size_t dns_ask(const struct dns_asking *asking, uint8_t *out)
{
    uint8_t *at = out;
    const char *name = asking->name;

    dns_number(&at, asking->id, 2);
    dns_number(&at, 0x0100, 2);
    dns_number(&at, 1, 2);
    dns_number(&at, 0, 4);
    dns_number(&at, asking->edns != 0, 2);
    while (*name != '\0' && *name != '.') {
        size_t size = strcspn(name, ".");
        dns_number(&at, size, 1);
        memcpy(at, name, size);
        at += size;
        name += size + (name[size] == '.');
    }
    dns_number(&at, 0, 1);
    dns_number(&at, dns_type_number(asking->type), 2);
    dns_number(&at, asking->class == 0 ? 1 : asking->class, 2);
    if (asking->edns == 0)
        return (size_t)(at - out);
    dns_number(&at, 0, 1);
    dns_number(&at, 41, 2);
    dns_number(&at, asking->edns, 2);
    dns_number(&at, asking->version, 2);
    dns_number(&at, asking->is_dnssec_ok ? 0x8000 : 0, 2);
    uint8_t *size_at = at;
    dns_number(&at, 0, 2);
    if (asking->subnet != NULL) {
        char text[80], *slash;
        uint8_t address[16] = {0};
        snprintf(text, sizeof text, "%s", asking->subnet);
        unsigned bits = (slash = strchr(text, '/')) == NULL ? 0 : (unsigned)atoi(slash + 1);
        if (slash != NULL)
            *slash = '\0';
        bool is_v6 = strchr(text, ':') != NULL;
        bool is_told = inet_pton(is_v6 ? AF_INET6 : AF_INET, text, address) == 1;
        unsigned bytes = (bits + 7) / 8;
        dns_number(&at, 8, 2);
        dns_number(&at, 4 + bytes, 2);
        dns_number(&at, !is_told ? 0 : is_v6 ? 2 : 1, 2);
        dns_number(&at, bits, 1);
        dns_number(&at, 0, 1);
        memcpy(at, address, bytes);
        at += bytes;
    }
    size_t size = (size_t)(at - size_at - 2);
    dns_number(&size_at, size, 2);
    return (size_t)(at - out);
}

static inline unsigned dns_u16(const uint8_t *bytes)
{
    return (unsigned)bytes[0] << 8 | bytes[1];
}

static inline unsigned dns_u32(const uint8_t *bytes)
{
    return dns_u16(bytes) << 16 | dns_u16(bytes + 2);
}

/* Advances *at past the name, and preserves case. Returns false if it is malformed. */
static inline bool dns_read_name(const uint8_t *bytes, size_t size, size_t *at, char *out)
{
    size_t place = *at, used = 0;
    unsigned jumps = 0;

    while (place < size && bytes[place] != 0) {
        if (bytes[place] >= 0xc0) {
            if (place + 2 > size || ++jumps > 20)
                return false;
            if (jumps == 1)
                *at = place + 2;
            place = dns_u16(bytes + place) & 0x3fff;
            continue;
        }
        if (bytes[place] > 63 || place + 1 + bytes[place] >= size ||
            used + bytes[place] + 2u > 255)
            return false;
        if (used > 0)
            out[used++] = '.';
        memcpy(out + used, bytes + place + 1, bytes[place]);
        used += bytes[place];
        place += bytes[place] + 1u;
    }
    if (place >= size)
        return false;
    if (jumps == 0)
        *at = place + 1;
    out[used] = '\0';
    return true;
}

static inline void dns_read_opt(const uint8_t *fields, const uint8_t *data, size_t size,
                                struct dns_reading *reading)
{
    reading->has_edns = true;
    reading->edns = dns_u16(fields + 2);
    reading->code |= (unsigned)fields[4] << 4;
    for (size_t at = 0; at + 4 <= size; at += 4 + dns_u16(data + at + 2)) {
        const uint8_t *option = data + at + 4;
        uint8_t address[16] = {0};
        char text[64];
        if (dns_u16(data + at) != 8 || at + 8 > size || option[2] > 128)
            continue;
        memcpy(address, option + 4, (option[2] + 7u) / 8);
        inet_ntop(option[1] == 2 ? AF_INET6 : AF_INET, address, text, sizeof text);
        snprintf(reading->subnet, sizeof reading->subnet, "%s/%u/%u", text, option[2],
                 option[3]);
    }
}

/* Decodes a record's data. */
static inline bool dns_read_data(const uint8_t *bytes, size_t size, size_t at,
                                 size_t data_size, unsigned type, char *out, size_t room)
{
    const uint8_t *data = bytes + at;
    char one[256], two[256];
    size_t end = at;

    switch (type) {
    case 1:
    case 28:
        return data_size == (type == 1 ? 4u : 16u) &&
               inet_ntop(type == 1 ? AF_INET : AF_INET6, data, out, (socklen_t)room) !=
                   NULL;
    case 2:
    case 5:
        return dns_read_name(bytes, size, &end, out) && end == at + data_size;
    case 6:
        if (!dns_read_name(bytes, size, &end, one) ||
            !dns_read_name(bytes, size, &end, two) || end + 20 != at + data_size)
            return false;
        snprintf(out, room, "%s %s %u %u %u %u %u", one, two, dns_u32(bytes + end),
                 dns_u32(bytes + end + 4), dns_u32(bytes + end + 8),
                 dns_u32(bytes + end + 12), dns_u32(bytes + end + 16));
        return true;
    case 13:
        snprintf(out, room, "\"%.*s\"", data[0], (const char *)data + 1);
        return data_size == data[0] + 1u + data[data[0] + 1] + 1u;
    case 33:
        end = at + 6;
        if (data_size < 7 || !dns_read_name(bytes, size, &end, one))
            return false;
        snprintf(out, room, "%u %u %u %s", dns_u16(data), dns_u16(data + 2),
                 dns_u16(data + 4), one);
        return end == at + data_size;
    default:
        snprintf(out, room, "%zu bytes", data_size);
        return true;
    }
}

static inline bool dns_read(const uint8_t *bytes, size_t size, struct dns_reading *reading)
{
    size_t at = 12;
    char name[256], data[700];

    memset(reading, 0, sizeof *reading);
    if (size < 12)
        return false;
    reading->size = size;
    reading->id = (uint16_t)dns_u16(bytes);
    reading->flags = (uint16_t)dns_u16(bytes + 2);
    reading->code = reading->flags & 15;
    reading->is_cut = (reading->flags & 0x0200) != 0;
    reading->is_authoritative = (reading->flags & 0x0400) != 0;
    reading->questions = dns_u16(bytes + 4);
    for (unsigned i = 0; i < reading->questions; i++) {
        if (!dns_read_name(bytes, size, &at, name) || at + 4 > size)
            return false;
        snprintf(reading->question, sizeof reading->question, "%s %u", name,
                 dns_u16(bytes + at));
        at += 4;
    }
    for (int section = 0; section < 3; section++) {
        char *out = reading->sections[section];
        for (unsigned left = dns_u16(bytes + 6 + 2 * section); left > 0; left--) {
            if (!dns_read_name(bytes, size, &at, name) || at + 10 > size)
                return false;
            const uint8_t *fields = bytes + at;
            unsigned type = dns_u16(fields), data_size = dns_u16(fields + 8);
            at += 10;
            if (at + data_size > size)
                return false;
            if (type == 41) {
                dns_read_opt(fields, bytes + at, data_size, reading);
                at += data_size;
                continue;
            }
            if (!dns_read_data(bytes, size, at, data_size, type, data, sizeof data))
                return false;
            const struct dns_type_name *known = dns_type_names;
            while (known->name != NULL && known->number != type)
                known++;
            size_t used = strlen(out);
            snprintf(out + used, sizeof reading->sections[section] - used, "%s %u %s %s\n",
                     name, dns_u32(fields + 4), known->name == NULL ? "?" : known->name,
                     data);
            at += data_size;
            reading->counts[section]++;
        }
    }
    return at == size;
}

#endif
