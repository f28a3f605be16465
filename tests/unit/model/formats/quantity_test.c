/* Durations, sizes, rates and integers as people spell them. */
#include "tests/unit/model/fixture.h"

#include "model/formats/quantity.h"

/* Each returns the canonical spelling, or the reason for the rejection. */
typedef const char *(*respell_fn)(struct slice text, char *out);

static const char *respell_duration(struct slice text, char *out)
{
    uint64_t ms;

    if (!duration_parse(text, &ms))
        return quantity_hint(QUANTITY_DURATION, text);
    duration_print(ms, out);
    return out;
}

static const char *respell_size(struct slice text, char *out)
{
    uint64_t bytes;

    if (!size_parse(text, &bytes))
        return quantity_hint(QUANTITY_SIZE, text);
    size_print(bytes, out);
    return out;
}

static const char *respell_rate(struct slice text, char *out)
{
    struct rate rate;

    if (!rate_parse(text, &rate))
        return quantity_hint(QUANTITY_RATE, text);
    rate_print(rate, out);
    return out;
}

static void accepts(respell_fn respell, const char *text, const char *canonical)
{
    char out[UNIT_TEXT_SIZE];

    assert_ptr_equal(respell(slice_from_string(text), out), out);
    assert_string_equal(out, canonical);
}

static void rejects(respell_fn respell, const char *text, const char *cause)
{
    char out[UNIT_TEXT_SIZE];
    const char *hint = respell(slice_from_string(text), out);

    assert_ptr_not_equal(hint, out);
    if (cause != NULL && (hint == NULL || strstr(hint, cause) == NULL))
        fail_msg("'%s': the hint lacks '%s'", text, cause);
}

static void durations_may_be_compound_or_fractional(void **state)
{
    (void)state;
    accepts(respell_duration, "1m30s", "90s");
    accepts(respell_duration, "1h 30 min", "90m");
    accepts(respell_duration, "1h0m0s", "1h");
    accepts(respell_duration, "1.5s", "1500ms");
    accepts(respell_duration, ".25S", "250ms");
    accepts(respell_duration, "2 weeks", "14d");
    accepts(respell_duration, "0", "0s");
    rejects(respell_duration, "30", "add a unit");
    rejects(respell_duration, "1m30", "add a unit");
    rejects(respell_duration, "30s1m", "largest first");
    rejects(respell_duration, "1M", "months");
    rejects(respell_duration, "1y", "the units are");
    rejects(respell_duration, "1,5s", "decimal point");
    rejects(respell_duration, "0.5ms", "resolution");
    rejects(respell_duration, "999999999999d", "too large");
    rejects(respell_duration, "1 000s", NULL);
    rejects(respell_duration, "1.s", NULL);
    rejects(respell_duration, "s", NULL);
}

static void sizes_are_decimal_or_binary_and_never_guessed(void **state)
{
    (void)state;
    accepts(respell_size, "10MB", "10000000B");
    accepts(respell_size, "10 mb", "10000000B");
    accepts(respell_size, "1kB", "1000B");
    accepts(respell_size, "1.5GiB", "1536MiB");
    accepts(respell_size, "64Ki", "64KiB");
    accepts(respell_size, "1TiB", "1024GiB");
    rejects(respell_size, "10m", "ambiguous");
    rejects(respell_size, "10K", "ambiguous");
    rejects(respell_size, "10Mb", "bits");
    rejects(respell_size, "10Mbit", "the units are");
    rejects(respell_size, "1024", "add a unit");
    rejects(respell_size, "0.1KiB", "whole number");
    rejects(respell_size, "1MB1B", NULL);
}

static void rates_may_leave_out_the_length_of_the_period(void **state)
{
    (void)state;
    accepts(respell_rate, "100/s", "100/1s");
    accepts(respell_rate, "100/min", "100/1m");
    accepts(respell_rate, "100 / hour", "100/1h");
    accepts(respell_rate, "10r/m", "10/1m");
    accepts(respell_rate, "3/1.5s", "3/1500ms");
    rejects(respell_rate, "100", "add a period");
    rejects(respell_rate, "1.000/s", "whole number");
    rejects(respell_rate, "100/month", "the units are");
    rejects(respell_rate, "100/0", "longer than 0s");
    rejects(respell_rate, "10k/s", NULL);
    rejects(respell_rate, "100/", NULL);
}

static void integers_may_have_an_exponent_but_no_fraction(void **state)
{
    static const char *const thousands[] = {"1000", "+1000", "1e3", "1.0E+3", "10000e-1"};
    static const char *const others[] = {"1.5", "1e-1", "1e19", "1e", "", "-", "1,000"};
    int64_t number;

    (void)state;
    for (size_t i = 0; i < sizeof thousands / sizeof *thousands; i++) {
        assert_true(number_parse(slice_from_string(thousands[i]), &number));
        assert_int_equal(number, 1000);
    }
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        assert_false(number_parse(slice_from_string(others[i]), &number));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(durations_may_be_compound_or_fractional),
        cmocka_unit_test(sizes_are_decimal_or_binary_and_never_guessed),
        cmocka_unit_test(rates_may_leave_out_the_length_of_the_period),
        cmocka_unit_test(integers_may_have_an_exponent_but_no_fraction),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
