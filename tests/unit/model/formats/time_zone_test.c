/* The ends of local days and months, compared with the C library for the same zone. */
#include "model/formats/time_zone.h"

#include "base/time.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

static uint64_t at(const char *text)
{
    uint64_t wall_ms;

    assert_true(time_parse(slice_from_string(text), &wall_ms));
    return wall_ms;
}

static struct tm local_of(uint64_t wall_ms)
{
    const time_t seconds = (time_t)(wall_ms / 1000);
    struct tm local;

    localtime_r(&seconds, &local);
    return local;
}

/* Zones whose daylight saving time skips or repeats midnight, is negative, is half an hour,
 * or spans the new year. The years reach past the changes that the files list. */
static void periods_end_where_the_local_date_changes(void **state)
{
    static const char *const names[] = {"Europe/Berlin",      "America/Havana",
                                        "America/Santiago",   "Europe/Dublin",
                                        "Asia/Kathmandu",     "Australia/Lord_Howe",
                                        "Pacific/Kiritimati", "Etc/GMT+12",
                                        "America/Nuuk",       "UTC"};
    const struct time_zone *zone;
    struct error err = ERROR_NONE;
    struct arena arena;

    (void)state;
    arena_init(&arena, 8192, 1u << 20);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        assert_int_equal(time_zone_load(&arena, slice_from_string(names[i]), &zone, &err),
                         GW_OK);
        setenv("TZ", names[i], 1);
        tzset();
        uint64_t month_end_ms = 0;
        for (uint64_t now_ms = at("2035-01-01T05:00:00Z");
             now_ms < at("2041-01-01T00:00:00Z");) {
            const uint64_t end_ms = time_zone_day_end_ms(zone, now_ms);
            assert_int_equal(local_of(end_ms - 1).tm_mday, local_of(now_ms).tm_mday);
            assert_int_not_equal(local_of(end_ms).tm_mday, local_of(now_ms).tm_mday);
            assert_int_equal(time_zone_day_end_ms(zone, end_ms - 1), end_ms);
            month_end_ms = time_zone_month_end_ms(zone, now_ms);
            assert_int_equal(month_end_ms == end_ms, local_of(end_ms).tm_mday == 1);
            now_ms = end_ms;
        }
    }
    unsetenv("TZ");
    arena_deinit(&arena);
}

static void a_zone_that_cannot_be_read_names_the_cause(void **state)
{
    const struct time_zone *zone;
    struct error err = ERROR_NONE;
    struct arena arena;

    (void)state;
    arena_init(&arena, 8192, 1u << 20);
    assert_false(time_zone_name_is_valid(SLICE("../../etc/passwd")));
    assert_false(time_zone_name_is_valid(SLICE("localtime")));
    assert_int_equal(time_zone_load(&arena, SLICE("Europe/Nowhere"), &zone, &err),
                     GW_NOT_FOUND);
    assert_non_null(strstr(err.text, "unknown time zone 'Europe/Nowhere'"));
    err = ERROR_NONE;
    assert_int_equal(time_zone_load(&arena, SLICE("Europe"), &zone, &err), GW_NOT_FOUND);
    err = ERROR_NONE;
    setenv("TZDIR", "/nonexistent", 1);
    assert_int_equal(time_zone_load(&arena, SLICE("UTC"), &zone, &err), GW_OK);
    assert_int_equal(time_zone_load(&arena, SLICE("Europe/Berlin"), &zone, &err), GW_IO);
    assert_non_null(strstr(err.text, "tzdata"));
    unsetenv("TZDIR");
    arena_deinit(&arena);
}

static void a_damaged_file_is_rejected_or_harmless(void **state)
{
    static char bytes[65536];
    FILE *file = fopen("/usr/share/zoneinfo/Europe/Berlin", "rb");
    struct arena arena;

    (void)state;
    assert_non_null(file);
    const size_t size = fread(bytes, 1, sizeof bytes, file);
    fclose(file);
    arena_init(&arena, 8192, 1u << 20);
    for (size_t i = 0; i < size; i++) {
        assert_null(time_zone_parse(&arena, slice_of(bytes, i)));
        bytes[i] ^= 0x55;
        const struct time_zone *zone = time_zone_parse(&arena, slice_of(bytes, size));
        assert_true(time_zone_day_end_ms(zone, at("2040-06-01T00:00:00Z")) >
                    at("2040-06-01T00:00:00Z"));
        bytes[i] ^= 0x55;
        arena_reset(&arena);
    }
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(periods_end_where_the_local_date_changes),
        cmocka_unit_test(a_zone_that_cannot_be_read_names_the_cause),
        cmocka_unit_test(a_damaged_file_is_rejected_or_harmless),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
