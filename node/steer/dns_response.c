/* A record is written in place, and removed again if it does not fit. */
#include "node/steer/dns_response.h"

#include <assert.h>

#define OPT_BYTES     11
#define SUBNET_BYTES  (8 + 16)
#define OPTION_SUBNET 8

/* ---- bytes ---- */

static void put(struct dns_response *reply, const void *data, size_t size)
{
    if (reply->is_full || reply->room - reply->size < size) {
        reply->is_full = true;
        return;
    }
    memcpy(reply->bytes + reply->size, data, size);
    reply->size += size;
}

static void put_u16(struct dns_response *reply, unsigned value)
{
    const uint8_t bytes[2] = {(uint8_t)(value >> 8), (uint8_t)value};
    put(reply, bytes, sizeof bytes);
}

static void put_u32(struct dns_response *reply, uint32_t value)
{
    put_u16(reply, value >> 16);
    put_u16(reply, value & 0xffff);
}

/* Writes labels until the rest is a suffix of the question's name, then a pointer to it. */
static void put_name(struct dns_response *reply, const struct domain *name)
{
    const struct domain *asked = &reply->dns_query->name;
    size_t at = 0;

    while (name->bytes[at] != 0) {
        size_t left = name->size - at;
        for (size_t i = 0; asked->bytes[i] != 0 && asked->size - i >= left;
             i += asked->bytes[i] + 1u) {
            if (asked->size - i == left &&
                memcmp(asked->bytes + i, name->bytes + at, left) == 0) {
                put_u16(reply, 0xc000 | (unsigned)(DNS_QUERY_HEADER_BYTES + i));
                return;
            }
        }
        put(reply, name->bytes + at, name->bytes[at] + 1u);
        at += name->bytes[at] + 1u;
    }
    put(reply, "", 1);
}

/* ---- records ---- */

/* Returns the offset of the record's RDLENGTH. */
static size_t begin_record(struct dns_response *reply, const struct domain *owner,
                           unsigned type, uint32_t ttl_s)
{
    put_name(reply, owner);
    put_u16(reply, type);
    put_u16(reply, CLASS_INTERNET);
    put_u32(reply, ttl_s);
    put_u16(reply, 0);
    return reply->size - 2;
}

static bool end_record(struct dns_response *reply, enum dns_response_section section,
                       size_t before, size_t size_at)
{
    if (reply->is_full) {
        reply->size = before;
        return false;
    }
    size_t size = reply->size - size_at - 2;
    reply->bytes[size_at] = (uint8_t)(size >> 8);
    reply->bytes[size_at + 1] = (uint8_t)size;
    reply->counts[section]++;
    return true;
}

bool dns_response_address(struct dns_response *reply, const struct domain *owner,
                          uint32_t ttl_s, const uint8_t *address, bool is_v6)
{
    size_t before = reply->size;
    size_t at = begin_record(reply, owner, is_v6 ? TYPE_AAAA : TYPE_A, ttl_s);

    put(reply, address, is_v6 ? 16 : 4);
    return end_record(reply, SECTION_ANSWER, before, at);
}

bool dns_response_nameserver(struct dns_response *reply, const struct domain *owner,
                             uint32_t ttl_s, const struct domain *server)
{
    size_t before = reply->size;
    size_t at = begin_record(reply, owner, TYPE_NS, ttl_s);

    put_name(reply, server);
    return end_record(reply, SECTION_ANSWER, before, at);
}

bool dns_response_service(struct dns_response *reply, const struct domain *owner,
                          uint32_t ttl_s, const struct dns_response_service *service)
{
    size_t before = reply->size;
    size_t at = begin_record(reply, owner, TYPE_SRV, ttl_s);

    put_u16(reply, service->priority);
    put_u16(reply, service->weight);
    put_u16(reply, service->port);
    put(reply, service->target.bytes, service->target.size); /* RFC 2782: not compressed */
    return end_record(reply, SECTION_ANSWER, before, at);
}

bool dns_response_authority(struct dns_response *reply, enum dns_response_section section,
                            const struct domain *owner, uint32_t ttl_s,
                            const struct dns_response_authority *authority)
{
    size_t before = reply->size;
    size_t at = begin_record(reply, owner, TYPE_SOA, ttl_s);

    put_name(reply, &authority->server);
    put_name(reply, &authority->contact);
    put_u32(reply, authority->serial);
    put_u32(reply, authority->refresh_s);
    put_u32(reply, authority->retry_s);
    put_u32(reply, authority->expire_s);
    put_u32(reply, authority->negative_s);
    return end_record(reply, section, before, at);
}

bool dns_response_not_all(struct dns_response *reply, const struct domain *owner,
                          uint32_t ttl_s)
{
    static const char hardware[] =
        "\x07RFC8482"; /* the NUL is the length of the empty OS field */
    size_t before = reply->size;
    size_t at = begin_record(reply, owner, TYPE_HINFO, ttl_s);

    put(reply, hardware, sizeof hardware);
    return end_record(reply, SECTION_ANSWER, before, at);
}

/* ---- the message ---- */

void dns_response_begin(struct dns_response *reply, struct slice message,
                        const struct dns_query *dns_query, uint8_t *bytes, size_t room)
{
    assert(room >= DNS_RESPONSE_BYTES_MIN);
    *reply = (struct dns_response){
        .bytes = bytes,
        .room = room - (dns_query->has_edns ? OPT_BYTES + SUBNET_BYTES : 0),
        .size = dns_query->end,
        .start = dns_query->end,
        .dns_query = dns_query};
    memcpy(bytes, message.data, dns_query->end);
}

static size_t write_opt(const struct dns_query *dns_query, enum dns_response_code code,
                        bool with_subnet, uint8_t scope, uint8_t *out)
{
    const struct subnet *subnet = &dns_query->subnet;
    size_t address = with_subnet ? (subnet->bits + 7u) / 8 : 0;
    size_t size = OPT_BYTES;

    memset(out, 0, OPT_BYTES);
    out[2] = TYPE_OPT;
    out[3] = DNS_RESPONSE_DATAGRAM_MAX >> 8;
    out[4] = DNS_RESPONSE_DATAGRAM_MAX & 0xff;
    out[5] = (uint8_t)(code >> 4);
    out[7] = dns_query->is_dnssec_ok ? 0x80 : 0; /* RFC 3225 §3: copied */
    if (!with_subnet)
        return size;
    const uint8_t head[8] = {0,
                             OPTION_SUBNET,
                             0,
                             (uint8_t)(4 + address),
                             0,
                             (uint8_t)subnet->family,
                             subnet->bits,
                             scope};
    memcpy(out + size, head, sizeof head);
    memcpy(out + size + sizeof head, subnet->address, address);
    out[10] = (uint8_t)(sizeof head + address);
    return size + sizeof head + address;
}

static void write_header(const struct dns_query *dns_query, enum dns_response_code code,
                         bool is_cut, bool is_authoritative, unsigned questions,
                         const uint16_t counts[2], uint8_t *out)
{
    const unsigned words[4] = {questions, counts[0], counts[1], dns_query->has_edns};

    out[0] = (uint8_t)(dns_query->id >> 8);
    out[1] = (uint8_t)dns_query->id;
    out[2] = (uint8_t)(0x80 | dns_query->opcode << 3 | is_authoritative << 2 | is_cut << 1 |
                       dns_query->wants_recursion);
    out[3] = code & 15;
    for (int i = 0; i < 4; i++) {
        out[4 + 2 * i] = (uint8_t)(words[i] >> 8);
        out[5 + 2 * i] = (uint8_t)words[i];
    }
}

static size_t finish(struct dns_response *reply, enum dns_response_code code, bool is_cut,
                     bool is_authoritative)
{
    const struct dns_query *dns_query = reply->dns_query;

    write_header(dns_query, code, is_cut, is_authoritative, 1, reply->counts, reply->bytes);
    if (dns_query->has_edns)
        reply->size += write_opt(dns_query, code, dns_query->has_subnet, reply->scope,
                                 reply->bytes + reply->size);
    return reply->size;
}

size_t dns_response_end(struct dns_response *reply, enum dns_response_code code,
                        bool is_authoritative)
{
    return finish(reply, code, false, is_authoritative);
}

size_t dns_response_cut(struct dns_response *reply, bool is_authoritative)
{
    reply->size = reply->start;
    memset(reply->counts, 0, sizeof reply->counts);
    return finish(reply, DNS_RESPONSE_FINE, true, is_authoritative);
}

size_t dns_response_error(const struct dns_query *dns_query, enum dns_response_code code,
                          uint8_t *bytes)
{
    static const uint16_t none[2];

    write_header(dns_query, code, false, false, 0, none, bytes);
    return DNS_QUERY_HEADER_BYTES +
           (dns_query->has_edns
                ? write_opt(dns_query, code, false, 0, bytes + DNS_QUERY_HEADER_BYTES)
                : 0);
}
