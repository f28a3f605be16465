/* Fuzzes the PROXY protocol parser: a prefix of a header is reported as incomplete,
 * trailing bytes change nothing, and a re-encoded header parses the same. */
#include "http/proxy_protocol_header.h"

#include "tests/fuzz/fuzz.h"

#define ANY (PROXY_PROTOCOL_HEADER_V1 | PROXY_PROTOCOL_HEADER_V2)

static enum proxy_protocol_header_result parse(struct slice input,
                                               struct proxy_protocol_header *ret_header)
{
    char *memory = exact_copy(input.data, input.size);
    enum proxy_protocol_header_result result =
        proxy_protocol_header_parse(slice_of(memory, input.size), ANY, ret_header);
    free(memory);
    return result;
}

static bool is_equal(const struct proxy_protocol_header *a,
                     const struct proxy_protocol_header *b)
{
    return a->size == b->size && a->has_source == b->has_source && a->is_ip6 == b->is_ip6 &&
           memcmp(a->source, b->source, sizeof a->source) == 0 &&
           memcmp(a->target, b->target, sizeof a->target) == 0 &&
           a->source_port == b->source_port && a->target_port == b->target_port;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice input = slice_of(data, size);
    struct proxy_protocol_header whole, part;
    enum proxy_protocol_header_result result = parse(input, &whole);

    CHECK(result != PROXY_PROTOCOL_HEADER_MORE || size < PROXY_PROTOCOL_HEADER_V2_MAX);
    if (result != PROXY_PROTOCOL_HEADER_DONE)
        return 0;
    CHECK(whole.size <= size && whole.size <= PROXY_PROTOCOL_HEADER_V2_MAX);
    for (size_t i = 0; i < whole.size; i++)
        CHECK(parse(slice_sub(input, 0, i), &part) == PROXY_PROTOCOL_HEADER_MORE);
    CHECK(parse(slice_sub(input, 0, whole.size), &part) == PROXY_PROTOCOL_HEADER_DONE);
    CHECK(is_equal(&part, &whole));
    for (unsigned version = 1; version <= 2; version++) {
        char out[PROXY_PROTOCOL_HEADER_V1_MAX + 1];
        struct proxy_protocol_header again;
        size_t written = proxy_protocol_header_write(
            &whole, (enum proxy_protocol_header_versions)version, out);
        CHECK(proxy_protocol_header_parse(slice_of(out, written), version, &again) ==
              PROXY_PROTOCOL_HEADER_DONE);
        again.size = whole.size;
        CHECK(is_equal(&again, &whole));
    }
    return 0;
}
