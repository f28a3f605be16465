/* Parses the header, the question and the records after it, of which only OPT is used. */
#include "node/steer/dns_query.h"

#define RECORDS_MAX   8 /* enough for OPT, a signature and a zone transfer's SOA */
#define POINTER       0xc0
#define OPTION_SUBNET 8
#define FLAG_ANSWER   0x80
#define FLAG_RECURSE  0x01

static uint16_t u16(const char *bytes)
{
    return (uint16_t)((uint8_t)bytes[0] << 8 | (uint8_t)bytes[1]);
}

/* The question's name cannot be compressed, because no name precedes it. */
static bool read_name(struct slice message, size_t *at, struct domain *name)
{
    name->size = 0;
    for (;;) {
        if (*at >= message.size)
            return false;
        uint8_t size = (uint8_t)message.data[*at];
        if (size > LABEL_BYTES || *at + 1 + size > message.size ||
            name->size + size + 1u > DOMAIN_BYTES)
            return false;
        name->bytes[name->size++] = size;
        for (size_t i = 1; i <= size; i++) {
            char c = message.data[*at + i];
            name->bytes[name->size++] = (uint8_t)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
        }
        *at += 1u + size;
        if (size == 0)
            return true;
    }
}

/* Skips a record's owner name without following pointers. */
static bool skip_name(struct slice message, size_t *at)
{
    for (;;) {
        if (*at >= message.size)
            return false;
        uint8_t size = (uint8_t)message.data[*at];
        if ((size & POINTER) == POINTER) {
            *at += 2;
            return *at <= message.size;
        }
        if (size > LABEL_BYTES)
            return false;
        *at += 1u + size;
        if (size == 0)
            return true;
    }
}

/* RFC 7871 §6: only the bytes that the prefix needs, no bits set after it, and scope 0. */
static bool read_subnet(struct slice data, struct subnet *subnet)
{
    if (data.size < 4 || data.data[3] != 0)
        return false;
    subnet->family = u16(data.data);
    subnet->bits = (uint8_t)data.data[2];
    size_t bytes = (subnet->bits + 7u) / 8;
    unsigned most = subnet->family == 1 ? 32 : subnet->family == 2 ? 128 : 0;
    if (subnet->family > 2 || subnet->bits > most || data.size != 4 + bytes)
        return false;
    memset(subnet->address, 0, sizeof subnet->address);
    memcpy(subnet->address, data.data + 4, bytes);
    return subnet->bits % 8 == 0 ||
           (subnet->address[bytes - 1] & (0xff >> subnet->bits % 8)) == 0;
}

static bool read_options(struct slice data, struct dns_query *dns_query)
{
    while (data.size > 0) {
        if (data.size < 4 || data.size - 4 < u16(data.data + 2))
            return false;
        struct slice option = slice_sub(data, 4, u16(data.data + 2));
        if (u16(data.data) == OPTION_SUBNET) {
            if (dns_query->has_subnet || !read_subnet(option, &dns_query->subnet))
                return false;
            dns_query->has_subnet = true;
        }
        data = slice_from(data, 4 + option.size);
    }
    return true;
}

/* RFC 6891 §6.1: at most one OPT record, owned by the root. */
static bool read_record(struct slice message, size_t *at, struct dns_query *dns_query)
{
    bool is_root = *at < message.size && message.data[*at] == 0;

    if (!skip_name(message, at) || message.size - *at < 10)
        return false;
    const char *fields = message.data + *at;
    size_t size = u16(fields + 8);
    *at += 10;
    if (message.size - *at < size)
        return false;
    struct slice data = slice_sub(message, *at, size);
    *at += size;
    if (u16(fields) != TYPE_OPT)
        return true;
    if (!is_root || dns_query->has_edns)
        return false;
    dns_query->has_edns = true;
    if (u16(fields + 2) > dns_query->room_bytes)
        dns_query->room_bytes = u16(fields + 2);
    dns_query->version = (uint8_t)fields[5];
    dns_query->is_dnssec_ok = (fields[6] & 0x80) != 0;
    return dns_query->version != 0 || read_options(data, dns_query);
}

enum dns_query_state dns_query_read(struct slice message, struct dns_query *ret_question)
{
    struct dns_query *dns_query = ret_question;
    size_t at = DNS_QUERY_HEADER_BYTES;

    if (message.size < DNS_QUERY_HEADER_BYTES || (message.data[2] & FLAG_ANSWER) != 0)
        return DNS_QUERY_IGNORED;
    memset(dns_query, 0, sizeof *dns_query);
    dns_query->room_bytes = 512;
    dns_query->id = u16(message.data);
    dns_query->opcode = (uint8_t)message.data[2] >> 3 & 15;
    dns_query->wants_recursion = (message.data[2] & FLAG_RECURSE) != 0;
    if (dns_query->opcode != 0)
        return DNS_QUERY_UNSUPPORTED;
    unsigned records =
        (unsigned)u16(message.data + 6) + u16(message.data + 8) + u16(message.data + 10);
    if (message.size > DNS_QUERY_BYTES_MAX || u16(message.data + 4) != 1 ||
        records > RECORDS_MAX || !read_name(message, &at, &dns_query->name) ||
        message.size - at < 4)
        return DNS_QUERY_MALFORMED;
    dns_query->type = u16(message.data + at);
    dns_query->class = u16(message.data + at + 2);
    dns_query->end = at + 4;
    at = dns_query->end;
    while (records-- > 0)
        if (!read_record(message, &at, dns_query))
            return DNS_QUERY_MALFORMED;
    if (at != message.size)
        return DNS_QUERY_MALFORMED;
    return dns_query->version != 0 ? DNS_QUERY_NEWER : DNS_QUERY_FINE;
}
