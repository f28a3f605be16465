/* Version 1 is a line of text. Version 2 is binary, with a signature that no text protocol
 * begins with. The first byte therefore identifies the version. */
#include "http/proxy_protocol_header.h"

#include <arpa/inet.h>
#include <stdio.h>

static const char signature[12] = "\r\n\r\n\0\r\nQUIT\n";

#define COMMAND_LOCAL 0x20u
#define COMMAND_PROXY 0x21u
#define FAMILY_TCP4   0x11u
#define FAMILY_TCP6   0x21u
#define ADDRESSES_IP4 12u
#define ADDRESSES_IP6 36u

/* Compares the common length of both. */
static bool begins_alike(struct slice input, const char *text, size_t size)
{
    return memcmp(input.data, text, input.size < size ? input.size : size) == 0;
}

/* ---- version 1 ---- */

/* The next word, which exactly one space, or the end of the line, follows. */
static bool next_word(struct slice *line, struct slice *ret_word)
{
    size_t end = slice_find_byte(*line, ' ');
    *ret_word = slice_sub(*line, 0, end);
    *line = end == SIZE_MAX ? (struct slice){NULL, 0} : slice_from(*line, end + 1);
    return ret_word->size > 0;
}

static bool parse_ip(struct slice word, bool is_ip6, uint8_t *ret_ip)
{
    char text[INET6_ADDRSTRLEN];
    if (word.size >= sizeof text)
        return false;
    memcpy(text, word.data, word.size);
    text[word.size] = '\0';
    return memchr(text, '\0', word.size) == NULL &&
           inet_pton(is_ip6 ? AF_INET6 : AF_INET, text, ret_ip) == 1;
}

static bool parse_port(struct slice word, uint16_t *ret_port)
{
    uint64_t port;
    if (!slice_parse_u64(word, &port) || port > UINT16_MAX ||
        (word.size > 1 && word.data[0] == '0'))
        return false;
    *ret_port = (uint16_t)port;
    return true;
}

static enum proxy_protocol_header_result parse_v1(struct slice input,
                                                  struct proxy_protocol_header *header)
{
    size_t end =
        slice_find(slice_sub(input, 0, PROXY_PROTOCOL_HEADER_V1_MAX), SLICE("\r\n"));
    struct slice line, word, from, to, from_port, to_port;

    if (end == SIZE_MAX)
        return input.size < PROXY_PROTOCOL_HEADER_V1_MAX ? PROXY_PROTOCOL_HEADER_MORE
                                                         : PROXY_PROTOCOL_HEADER_BAD;
    line = slice_sub(input, 6, end - 6);
    header->size = end + 2;
    if (end < 6 || !next_word(&line, &word))
        return PROXY_PROTOCOL_HEADER_BAD;
    if (slice_equal(word, SLICE("UNKNOWN")))
        return PROXY_PROTOCOL_HEADER_DONE; /* the rest of the line is ignored */
    header->is_ip6 = slice_equal(word, SLICE("TCP6"));
    if (!header->is_ip6 && !slice_equal(word, SLICE("TCP4")))
        return PROXY_PROTOCOL_HEADER_BAD;
    header->has_source = true;
    return next_word(&line, &from) && next_word(&line, &to) &&
                   next_word(&line, &from_port) && next_word(&line, &to_port) &&
                   line.data == NULL && parse_ip(from, header->is_ip6, header->source) &&
                   parse_ip(to, header->is_ip6, header->target) &&
                   parse_port(from_port, &header->source_port) &&
                   parse_port(to_port, &header->target_port)
               ? PROXY_PROTOCOL_HEADER_DONE
               : PROXY_PROTOCOL_HEADER_BAD;
}

/* ---- version 2 ---- */

static uint16_t port_at(const uint8_t *at)
{
    return (uint16_t)(at[0] << 8 | at[1]);
}

static enum proxy_protocol_header_result parse_v2(struct slice input,
                                                  struct proxy_protocol_header *header)
{
    const uint8_t *at = (const uint8_t *)input.data;
    size_t size;

    if (input.size > 12 && at[12] != COMMAND_LOCAL && at[12] != COMMAND_PROXY)
        return PROXY_PROTOCOL_HEADER_BAD;
    if (input.size < 16)
        return PROXY_PROTOCOL_HEADER_MORE;
    size = 16u + port_at(at + 14);
    if (size > PROXY_PROTOCOL_HEADER_V2_MAX)
        return PROXY_PROTOCOL_HEADER_BAD;
    if (input.size < size)
        return PROXY_PROTOCOL_HEADER_MORE;
    header->size = size;
    if (at[12] == COMMAND_LOCAL)
        return PROXY_PROTOCOL_HEADER_DONE;
    size_t addresses = at[13] == FAMILY_TCP6 ? ADDRESSES_IP6 : ADDRESSES_IP4;
    if (at[13] != FAMILY_TCP4 && at[13] != FAMILY_TCP6)
        return PROXY_PROTOCOL_HEADER_DONE; /* a family without an IP address (§2.2) */
    if (size < 16 + addresses)
        return PROXY_PROTOCOL_HEADER_BAD;
    size_t width = at[13] == FAMILY_TCP6 ? 16 : 4;
    header->has_source = true;
    header->is_ip6 = width == 16;
    memcpy(header->source, at + 16, width);
    memcpy(header->target, at + 16 + width, width);
    header->source_port = port_at(at + 16 + 2 * width);
    header->target_port = port_at(at + 18 + 2 * width);
    return PROXY_PROTOCOL_HEADER_DONE;
}

enum proxy_protocol_header_result
proxy_protocol_header_parse(struct slice input, unsigned versions,
                            struct proxy_protocol_header *ret_header)
{
    struct proxy_protocol_header header = {0};
    enum proxy_protocol_header_result result = PROXY_PROTOCOL_HEADER_BAD;

    if (input.size == 0)
        return PROXY_PROTOCOL_HEADER_MORE;
    if ((versions & PROXY_PROTOCOL_HEADER_V1) != 0 && begins_alike(input, "PROXY ", 6))
        result = parse_v1(input, &header);
    else if ((versions & PROXY_PROTOCOL_HEADER_V2) != 0 &&
             begins_alike(input, signature, sizeof signature))
        result = parse_v2(input, &header);
    if (result == PROXY_PROTOCOL_HEADER_DONE)
        *ret_header = header;
    return result;
}

/* ---- writing ---- */

static size_t write_v1(const struct proxy_protocol_header *header, char *out)
{
    char from[INET6_ADDRSTRLEN], to[INET6_ADDRSTRLEN];
    int family = header->is_ip6 ? AF_INET6 : AF_INET;

    if (!header->has_source)
        return (size_t)(stpcpy(out, "PROXY UNKNOWN\r\n") - out);
    inet_ntop(family, header->source, from, sizeof from);
    inet_ntop(family, header->target, to, sizeof to);
    return (size_t)snprintf(out, PROXY_PROTOCOL_HEADER_V1_MAX + 1,
                            "PROXY TCP%c %s %s %u %u\r\n", header->is_ip6 ? '6' : '4', from,
                            to, (unsigned)header->source_port,
                            (unsigned)header->target_port);
}

static size_t write_v2(const struct proxy_protocol_header *header, char *out)
{
    uint8_t *at = (uint8_t *)out;
    size_t width = header->is_ip6 ? 16 : 4;
    size_t size = header->has_source ? 2 * width + 4 : 0;

    memcpy(out, signature, sizeof signature);
    at[12] = header->has_source ? COMMAND_PROXY : COMMAND_LOCAL;
    at[13] = !header->has_source ? 0 : header->is_ip6 ? FAMILY_TCP6 : FAMILY_TCP4;
    at[14] = 0;
    at[15] = (uint8_t)size;
    if (!header->has_source)
        return 16;
    memcpy(at + 16, header->source, width);
    memcpy(at + 16 + width, header->target, width);
    at += 16 + 2 * width;
    at[0] = (uint8_t)(header->source_port >> 8);
    at[1] = (uint8_t)header->source_port;
    at[2] = (uint8_t)(header->target_port >> 8);
    at[3] = (uint8_t)header->target_port;
    return 16 + size;
}

size_t proxy_protocol_header_write(const struct proxy_protocol_header *header,
                                   enum proxy_protocol_header_versions version, char *out)
{
    return version == PROXY_PROTOCOL_HEADER_V1 ? write_v1(header, out)
                                               : write_v2(header, out);
}
