/* Parsing of valid and malformed DNS responses. */
#include "net/dns/dns_answer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define HEADER(answers) "\x12\x34\x81\x80\0\x01\0" answers "\0\0\0\0"
#define QUESTION \
    "\x03"       \
    "app\x04"    \
    "test\0\0\x01\0\x01"

#define BYTES(text) slice_of(text, sizeof(text) - 1)

static void an_address_comes_with_its_time(void **state)
{
    static const char message[] =
        HEADER("\x01") QUESTION "\xc0\x0c\0\x01\0\x01\0\0\x01\x2c\0\x04\x7f\0\0\x02";
    struct dns_answer answer;
    struct dns_record record;
    (void)state;

    assert_true(dns_answer_open(&answer, BYTES(message)));
    assert_int_equal(dns_answer_next(&answer, &record), DNS_ANSWER_RECORD);
    assert_int_equal(record.type, DNS_RECORD_A);
    assert_int_equal(record.ttl_s, 300);
    assert_memory_equal(record.address, "\x7f\0\0\x02", 4);
    assert_int_equal(dns_answer_next(&answer, &record), DNS_ANSWER_END);
}

static void a_target_may_point_back_into_the_message(void **state)
{
    static const char message[] = HEADER("\x01") QUESTION
        "\xc0\x0c\0\x21\0\x01\0\0\0\x05\0\x0a\0\x01\0\x02\x1f\x90\x01"
        "b\xc0\x0c";
    struct dns_answer answer;
    struct dns_record record;
    (void)state;

    assert_true(dns_answer_open(&answer, BYTES(message)));
    assert_int_equal(dns_answer_next(&answer, &record), DNS_ANSWER_RECORD);
    assert_int_equal(record.type, DNS_RECORD_SRV);
    assert_int_equal(record.priority, 1);
    assert_int_equal(record.weight, 2);
    assert_int_equal(record.port, 8080);
    assert_string_equal(record.target, "b.app.test");
}

static void a_name_that_points_to_itself_is_refused(void **state)
{
    static const char forward[] =
        HEADER("\x01") QUESTION "\xc0\x1a\0\x01\0\x01\0\0\0\x05\0\x04\x7f\0\0\x02";
    static const char target[] = HEADER("\x01") QUESTION
        "\xc0\x0c\0\x21\0\x01\0\0\0\x05\0\x08\0\x01\0\x02\x1f\x90\xc0\x2c";
    struct dns_answer answer;
    struct dns_record record;
    (void)state;

    assert_true(dns_answer_open(&answer, BYTES(forward)));
    assert_int_equal(dns_answer_next(&answer, &record), DNS_ANSWER_MALFORMED);
    assert_true(dns_answer_open(&answer, BYTES(target)));
    assert_int_equal(dns_answer_next(&answer, &record), DNS_ANSWER_MALFORMED);
}

static void a_target_with_foreign_bytes_is_refused(void **state)
{
    static const char message[] = HEADER("\x01") QUESTION
        "\xc0\x0c\0\x21\0\x01\0\0\0\x05\0\x0a\0\x01\0\x02\x1f\x90\x02"
        "a/\0";
    struct dns_answer answer;
    struct dns_record record;
    (void)state;

    assert_true(dns_answer_open(&answer, BYTES(message)));
    assert_int_equal(dns_answer_next(&answer, &record), DNS_ANSWER_MALFORMED);
}

/* Each length from memory of its own, so that the sanitizer sees a byte too many. */
static void a_message_cut_anywhere_is_malformed(void **state)
{
    static const char message[] = HEADER("\x01") QUESTION
        "\xc0\x0c\0\x21\0\x01\0\0\0\x05\0\x0a\0\x01\0\x02\x1f\x90\x01"
        "b\xc0\x0c";
    (void)state;

    for (size_t size = 0; size < sizeof message - 1; size++) {
        struct dns_answer answer;
        struct dns_record record;
        char *cut = malloc(size + 1);
        assert_non_null(cut);
        memcpy(cut, message, size);
        if (dns_answer_open(&answer, slice_of(cut, size)))
            assert_int_equal(dns_answer_next(&answer, &record), DNS_ANSWER_MALFORMED);
        free(cut);
    }
}

static void records_of_other_types_are_passed_over(void **state)
{
    static const char message[] =
        HEADER("\x02") QUESTION "\xc0\x0c\0\x10\0\x01\0\0\0\x05\0\x02\x01x"
                                "\xc0\x0c\0\x01\0\x01\xff\0\0\x05\0\x04\x7f\0\0\x02";
    struct dns_answer answer;
    struct dns_record record;
    (void)state;

    assert_true(dns_answer_open(&answer, BYTES(message)));
    assert_int_equal(dns_answer_next(&answer, &record), DNS_ANSWER_RECORD);
    assert_int_equal(record.type, DNS_RECORD_A);
    assert_int_equal(record.ttl_s, 0); /* the highest bit is set */
    assert_int_equal(dns_answer_next(&answer, &record), DNS_ANSWER_END);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_address_comes_with_its_time),
        cmocka_unit_test(a_target_may_point_back_into_the_message),
        cmocka_unit_test(a_name_that_points_to_itself_is_refused),
        cmocka_unit_test(a_target_with_foreign_bytes_is_refused),
        cmocka_unit_test(a_message_cut_anywhere_is_malformed),
        cmocka_unit_test(records_of_other_types_are_passed_over),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
