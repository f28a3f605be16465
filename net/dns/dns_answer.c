/* Names may contain compression pointers. Each must point further back than the previous
 * one, which rules out loops. */
#include "net/dns/dns_answer.h"

#include <string.h>

#define HEADER_BYTES 12
#define CLASS_IN     1
#define POINTER      0xc0

static uint16_t read_u16(const char *bytes)
{
    return (uint16_t)((uint8_t)bytes[0] << 8 | (uint8_t)bytes[1]);
}

static uint32_t read_u32(const char *bytes)
{
    return (uint32_t)read_u16(bytes) << 16 | read_u16(bytes + 2);
}

/* Host name characters, and the underscore of SRV names. The name is used in further
 * queries. */
static bool is_name_byte(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           c == '-' || c == '_';
}

/* Advances *at past the name. `out` holds DNS_NAME_SIZE bytes, or is NULL. */
static bool read_name(struct slice bytes, size_t *at, char *out)
{
    size_t place = *at, lowest = *at, used = 0;
    bool has_jumped = false;

    for (;;) {
        if (place >= bytes.size)
            return false;
        uint8_t size = (uint8_t)bytes.data[place];
        if ((size & POINTER) == POINTER) {
            if (place + 2 > bytes.size)
                return false;
            size_t target = read_u16(bytes.data + place) & 0x3fff;
            if (!has_jumped)
                *at = place + 2;
            has_jumped = true;
            if (target >= lowest)
                return false;
            place = lowest = target;
            continue;
        }
        if ((size & POINTER) != 0 || place + 1 + size > bytes.size)
            return false;
        if (size == 0)
            break;
        if (used + size + 2 > DNS_NAME_SIZE)
            return false;
        for (size_t i = 0; out != NULL && i < size; i++)
            if (!is_name_byte(bytes.data[place + 1 + i]))
                return false;
        if (out != NULL) {
            if (used > 0)
                out[used - 1] = '.';
            memcpy(out + used, bytes.data + place + 1, size);
        }
        used += size + 1u;
        place += size + 1u;
    }
    if (!has_jumped)
        *at = place + 1;
    if (out != NULL)
        out[used > 0 ? used - 1 : 0] = '\0';
    return true;
}

bool dns_answer_open(struct dns_answer *answer, struct slice bytes)
{
    if (bytes.size < HEADER_BYTES)
        return false;
    *answer = (struct dns_answer){
        .bytes = bytes, .at = HEADER_BYTES, .left = read_u16(bytes.data + 6)};
    for (unsigned questions = read_u16(bytes.data + 4); questions > 0; questions--) {
        if (!read_name(bytes, &answer->at, NULL) || answer->at + 4 > bytes.size)
            return false;
        answer->at += 4;
    }
    return true;
}

/* Reads the record's type-specific data. Returns false if it is malformed. */
static bool read_data(struct slice bytes, size_t at, size_t size, struct dns_record *record)
{
    switch (record->type) {
    case DNS_RECORD_A:
    case DNS_RECORD_AAAA:
        if (size != (record->type == DNS_RECORD_A ? 4u : 16u))
            return false;
        memcpy(record->address, bytes.data + at, size);
        return true;
    case DNS_RECORD_SRV: {
        if (size < 7)
            return false;
        record->priority = read_u16(bytes.data + at);
        record->weight = read_u16(bytes.data + at + 2);
        record->port = read_u16(bytes.data + at + 4);
        size_t end = at + 6;
        return read_name(bytes, &end, record->target) && end == at + size;
    }
    default:
        return true;
    }
}

enum dns_answer_step dns_answer_next(struct dns_answer *answer,
                                     struct dns_record *ret_record)
{
    struct slice bytes = answer->bytes;

    while (answer->left > 0) {
        size_t owner_at = answer->at;
        answer->left--;
        if (!read_name(bytes, &answer->at, NULL) || answer->at + 10 > bytes.size)
            return DNS_ANSWER_MALFORMED;
        const char *fields = bytes.data + answer->at;
        uint16_t type = read_u16(fields), class = read_u16(fields + 2);
        uint32_t ttl_s = read_u32(fields + 4);
        size_t size = read_u16(fields + 8), at = answer->at + 10;
        if (at + size > bytes.size)
            return DNS_ANSWER_MALFORMED;
        answer->at = at + size;
        if (class != CLASS_IN || (type != DNS_RECORD_A && type != DNS_RECORD_AAAA &&
                                  type != DNS_RECORD_CNAME && type != DNS_RECORD_SRV))
            continue;
        memset(ret_record, 0, sizeof *ret_record);
        ret_record->type = type;
        if (answer->is_additional && !read_name(bytes, &owner_at, ret_record->target))
            continue;
        /* RFC 2181 §8: a TTL with the highest bit set counts as 0. */
        ret_record->ttl_s = ttl_s > INT32_MAX ? 0 : ttl_s;
        return read_data(bytes, at, size, ret_record) ? DNS_ANSWER_RECORD
                                                      : DNS_ANSWER_MALFORMED;
    }
    return DNS_ANSWER_END;
}

bool dns_answer_seek_additional(struct dns_answer *answer)
{
    enum dns_answer_step step;
    struct dns_record record;

    answer->left = read_u16(answer->bytes.data + 8); /* the authority section */
    do
        step = dns_answer_next(answer, &record);
    while (step == DNS_ANSWER_RECORD);
    answer->left = read_u16(answer->bytes.data + 10);
    answer->is_additional = true;
    return step == DNS_ANSWER_END;
}
