/* Clocks, the UTC calendar and RFC 3339 timestamps. Only event loops and main functions
 * read clocks; other code takes the time as an argument. Wall time is for display and
 * validity periods. Any thread. */
#ifndef GW_BASE_TIME_H
#define GW_BASE_TIME_H

#include "base/slice.h"

#define TIME_TEXT_SIZE 32

uint64_t time_monotonic_ms(void);
uint64_t time_monotonic_us(void);
uint64_t time_boot_ms(void); /* CLOCK_BOOTTIME: includes suspend */
uint64_t time_wall_ms(void); /* since 1970 */
/* The calendar in UTC. */
struct time_civil {
    uint64_t year;
    unsigned month, day; /* from 1 */
    unsigned weekday;    /* 0: Sunday */
    unsigned hour, minute, second, millisecond;
};
void time_civil(uint64_t wall_ms, struct time_civil *ret);
/* RFC 3339 in UTC with milliseconds, "2026-01-02T03:04:05.678Z"; `out` holds
 * TIME_TEXT_SIZE. */
void time_format(uint64_t wall_ms, char *out);
/* RFC 3339, with Z or an offset. */
bool time_parse(struct slice text, uint64_t *ret_wall_ms);

#endif
