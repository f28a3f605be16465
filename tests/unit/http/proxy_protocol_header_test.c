/* The PROXY protocol header: valid and invalid input, split in any way. */
#include "http/proxy_protocol_header.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define ANY      (PROXY_PROTOCOL_HEADER_V1 | PROXY_PROTOCOL_HEADER_V2)
#define BINARY   "\r\n\r\n\0\r\nQUIT\n"
#define IP4_BODY "\12\0\0\7\12\0\0\1\x1f\x90\0\x50"

static struct proxy_protocol_header header;

/* As a whole; and no beginning of what is one is taken or refused. */
static enum proxy_protocol_header_result parse(struct slice input, unsigned versions)
{
    enum proxy_protocol_header_result result =
        proxy_protocol_header_parse(input, versions, &header);
    if (result == PROXY_PROTOCOL_HEADER_DONE)
        for (size_t size = 0; size < header.size; size++) {
            struct proxy_protocol_header early;
            assert_int_equal(
                proxy_protocol_header_parse(slice_sub(input, 0, size), versions, &early),
                PROXY_PROTOCOL_HEADER_MORE);
        }
    return result;
}

static void a_line_of_version_1_tells_both_ends(void **state)
{
    (void)state;
    assert_int_equal(parse(SLICE("PROXY TCP4 10.0.0.7 10.0.0.1 8080 80\r\nGET /"),
                           PROXY_PROTOCOL_HEADER_V1),
                     PROXY_PROTOCOL_HEADER_DONE);
    assert_int_equal(header.size, 38);
    assert_true(header.has_source && !header.is_ip6);
    assert_memory_equal(header.source, "\12\0\0\7", 4);
    assert_memory_equal(header.target, "\12\0\0\1", 4);
    assert_int_equal(header.source_port, 8080);
    assert_int_equal(header.target_port, 80);
    assert_int_equal(parse(SLICE("PROXY TCP6 2001:db8::7 ::1 1 65535\r\n"), ANY),
                     PROXY_PROTOCOL_HEADER_DONE);
    assert_true(header.has_source && header.is_ip6);
    assert_int_equal(header.source[0], 0x20);
    assert_int_equal(header.target[15], 1);
}

static void an_unknown_source_is_told_as_none(void **state)
{
    (void)state;
    assert_int_equal(parse(SLICE("PROXY UNKNOWN\r\n"), ANY), PROXY_PROTOCOL_HEADER_DONE);
    assert_false(header.has_source);
    assert_int_equal(parse(SLICE("PROXY UNKNOWN ffff::1 what ever\r\n"), ANY),
                     PROXY_PROTOCOL_HEADER_DONE);
    assert_false(header.has_source);
    assert_int_equal(parse(SLICE(BINARY "\x20\0\0\0rest"), ANY),
                     PROXY_PROTOCOL_HEADER_DONE);
    assert_false(header.has_source);
    assert_int_equal(header.size, 16);
    assert_int_equal(parse(SLICE(BINARY "\x21\x31\0\2xxrest"), ANY),
                     PROXY_PROTOCOL_HEADER_DONE);
    assert_false(header.has_source);
    assert_int_equal(header.size, 18);
}

static void a_block_of_version_2_tells_both_ends_and_its_tlvs_are_passed_over(void **state)
{
    (void)state;
    assert_int_equal(parse(SLICE(BINARY "\x21\x11\0\x13" IP4_BODY "\3\0\4abcdGET"), ANY),
                     PROXY_PROTOCOL_HEADER_DONE);
    assert_int_equal(header.size, 16 + 12 + 7);
    assert_true(header.has_source && !header.is_ip6);
    assert_memory_equal(header.source, "\12\0\0\7", 4);
    assert_int_equal(header.source_port, 8080);
    assert_int_equal(header.target_port, 80);
}

static void what_is_broken_is_refused(void **state)
{
    static const struct slice bad[] = {
        SLICE("GET / HTTP/1.1\r\n"),
        SLICE("PROXX"),
        SLICE("PROXY\r\n"),
        SLICE("PROXY \r\n"),
        SLICE("PROXY TCP4\r\n"),
        SLICE("PROXY TCP5 10.0.0.7 10.0.0.1 8080 80\r\n"),
        SLICE("PROXY TCP4  10.0.0.7 10.0.0.1 8080 80\r\n"),
        SLICE("PROXY TCP4 10.0.0.7 10.0.0.1 8080 80 \r\n"),
        SLICE("PROXY TCP4 10.0.0.7 10.0.0.1 8080\r\n"),
        SLICE("PROXY TCP4 10.0.0.7 10.0.0.1 8080 80 1\r\n"),
        SLICE("PROXY TCP4 10.0.0.7 10.0.0.1 65536 80\r\n"),
        SLICE("PROXY TCP4 10.0.0.7 10.0.0.1 +80 80\r\n"),
        SLICE("PROXY TCP4 10.0.0.7 10.0.0.1 080 80\r\n"),
        SLICE("PROXY TCP4 10.0.0.07 10.0.0.1 80 80\r\n"),
        SLICE("PROXY TCP4 ::1 ::1 80 80\r\n"),
        SLICE("PROXY TCP6 10.0.0.7 10.0.0.1 80 80\r\n"),
        SLICE("PROXY TCP4 10.0.0.7\0 10.0.0.1 80 80\r\n"),
        SLICE(BINARY "\x11\x11\0\14" IP4_BODY), /* version 1 in there */
        SLICE(BINARY "\x22\x11\0\14" IP4_BODY), /* no such command */
        SLICE(BINARY "\x21\x11\0\13" IP4_BODY), /* too short for its family */
        SLICE(BINARY "\x21\x21\0\14" IP4_BODY),
        SLICE(BINARY "\x21\x11\xff\xff"), /* longer than any real header */
        SLICE("\r\n\r\n\r"),
    };
    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        enum proxy_protocol_header_result result = parse(bad[i], ANY);
        if (result != PROXY_PROTOCOL_HEADER_BAD)
            print_error("number %zu\n", i);
        assert_int_equal(result, PROXY_PROTOCOL_HEADER_BAD);
    }
}

static void a_line_without_an_end_is_refused_at_its_limit(void **state)
{
    char line[PROXY_PROTOCOL_HEADER_V1_MAX];
    (void)state;
    memset(line, ' ', sizeof line);
    memcpy(line, "PROXY UNKNOWN", 13);
    assert_int_equal(parse(slice_of(line, sizeof line - 1), ANY),
                     PROXY_PROTOCOL_HEADER_MORE);
    assert_int_equal(parse(slice_of(line, sizeof line), ANY), PROXY_PROTOCOL_HEADER_BAD);
    memcpy(line + sizeof line - 2, "\r\n", 2);
    assert_int_equal(parse(slice_of(line, sizeof line), ANY), PROXY_PROTOCOL_HEADER_DONE);
}

static void only_the_versions_asked_for_are_taken(void **state)
{
    (void)state;
    assert_int_equal(parse(SLICE("PROXY UNKNOWN\r\n"), PROXY_PROTOCOL_HEADER_V2),
                     PROXY_PROTOCOL_HEADER_BAD);
    assert_int_equal(parse(SLICE(BINARY "\x20\0\0\0"), PROXY_PROTOCOL_HEADER_V1),
                     PROXY_PROTOCOL_HEADER_BAD);
}

static void what_is_written_reads_the_same(void **state)
{
    char out[PROXY_PROTOCOL_HEADER_V1_MAX + 1];
    (void)state;
    for (unsigned version = 1; version <= 2; version++)
        for (unsigned kind = 0; kind < 3; kind++) {
            struct proxy_protocol_header given = {.has_source = kind > 0,
                                                  .is_ip6 = kind == 2,
                                                  .source = {10, 0, 0, 7},
                                                  .target = {255, 255, 255, 255},
                                                  .source_port = 65535,
                                                  .target_port = 8};
            if (kind == 0)
                given = (struct proxy_protocol_header){0};
            given.size = proxy_protocol_header_write(
                &given, (enum proxy_protocol_header_versions)version, out);
            assert_int_equal(parse(slice_of(out, given.size), version),
                             PROXY_PROTOCOL_HEADER_DONE);
            assert_memory_equal(&header, &given, sizeof given);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_line_of_version_1_tells_both_ends),
        cmocka_unit_test(an_unknown_source_is_told_as_none),
        cmocka_unit_test(a_block_of_version_2_tells_both_ends_and_its_tlvs_are_passed_over),
        cmocka_unit_test(what_is_broken_is_refused),
        cmocka_unit_test(a_line_without_an_end_is_refused_at_its_limit),
        cmocka_unit_test(only_the_versions_asked_for_are_taken),
        cmocka_unit_test(what_is_written_reads_the_same),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
