/* A TZif file lists past changes of the UTC offset, and ends with a POSIX TZ string for all
 * later ones (RFC 8536 §3.3). Times here are seconds since 1970. */
#include "model/formats/time_zone.h"

#include "base/time.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ZONE_DIRECTORY "/usr/share/zoneinfo"
#define NAME_LIMIT     64u
#define FILE_LIMIT     65536u
#define HEADER_SIZE    44u
#define HOUR_S         3600
#define DAY_S          86400
#define OFFSET_LIMIT_S (26 * HOUR_S)

/* When daylight saving time begins or ends each year. */
struct yearly_rule {
    char form; /* 'M': month, week and weekday; 'J': day 1 to 365; 'N': day 0 to 365 */
    int month, week, day;
    int time_s; /* local */
};

struct time_zone {
    const int64_t *changes;
    const int32_t *offsets_s; /* from each change on */
    size_t count;
    int first_offset_s;
    int standard_s, daylight_s; /* after the last change */
    bool has_daylight;
    struct yearly_rule begin, end;
};

/* ---- the calendar ---- */

/* Days from 1970-01-01 to the first of a month, which may be 13. */
static int64_t days_to_month(int64_t year, int month)
{
    year -= month <= 2;
    const int64_t of_era = year % 400;
    const int64_t of_year = (153 * (month > 2 ? month - 3 : month + 9) + 2) / 5;

    return year / 400 * 146097 + of_era * 365 + of_era / 4 - of_era / 100 + of_year -
           719468;
}

static struct time_civil civil_of(int64_t time_s)
{
    struct time_civil civil;

    time_civil(time_s < 0 ? 0 : (uint64_t)time_s * 1000, &civil);
    return civil;
}

static int64_t local_time_of(const struct yearly_rule *rule, int64_t year)
{
    int64_t day = days_to_month(year, rule->form == 'M' ? rule->month : 1);

    if (rule->form == 'M') {
        day += (rule->day + 7 - (day + 4) % 7) % 7 + 7 * (rule->week - 1);
        if (day >= days_to_month(year, rule->month + 1))
            day -= 7;                                  /* week 5 is the last one */
    } else if (rule->form == 'J' && rule->day >= 60) { /* February 29 is not counted */
        day = days_to_month(year, 3) + rule->day - 60;
    } else {
        day += rule->day - (rule->form == 'J');
    }
    return day * DAY_S + rule->time_s;
}

static int offset_by_rules(const struct time_zone *zone, int64_t time_s)
{
    if (!zone->has_daylight)
        return zone->standard_s;
    const int64_t year = (int64_t)civil_of(time_s + zone->standard_s).year;
    const int64_t begin_s = local_time_of(&zone->begin, year) - zone->standard_s;
    const int64_t end_s = local_time_of(&zone->end, year) - zone->daylight_s;
    const bool is_daylight = begin_s < end_s ? time_s >= begin_s && time_s < end_s
                                             : time_s >= begin_s || time_s < end_s;
    return is_daylight ? zone->daylight_s : zone->standard_s;
}

static int offset_at(const struct time_zone *zone, int64_t time_s)
{
    if (zone == NULL)
        return 0;
    if (zone->count == 0 || time_s >= zone->changes[zone->count - 1])
        return offset_by_rules(zone, time_s);
    size_t low = 0, high = zone->count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (zone->changes[middle] <= time_s)
            low = middle + 1;
        else
            high = middle;
    }
    return low == 0 ? zone->first_offset_s : zone->offsets_s[low - 1];
}

/* The first moment after `now_s` at which the local clock shows `midnight_s` or later. In
 * some zones daylight saving time skips or repeats midnight. */
static uint64_t reach_ms(const struct time_zone *zone, int64_t midnight_s, int64_t now_s)
{
    const int before_s = offset_at(zone, midnight_s - OFFSET_LIMIT_S);
    const int after_s = offset_at(zone, midnight_s + OFFSET_LIMIT_S);
    const int64_t early_s = midnight_s - (before_s > after_s ? before_s : after_s);
    const int64_t late_s = midnight_s - (before_s > after_s ? after_s : before_s);

    if (early_s > now_s && early_s + offset_at(zone, early_s) >= midnight_s)
        return (uint64_t)early_s * 1000;
    return (uint64_t)(late_s > now_s ? late_s : now_s + 1) * 1000;
}

uint64_t time_zone_day_end_ms(const struct time_zone *zone, uint64_t wall_ms)
{
    const int64_t now_s = (int64_t)(wall_ms / 1000);

    return reach_ms(zone, ((now_s + offset_at(zone, now_s)) / DAY_S + 1) * DAY_S, now_s);
}

uint64_t time_zone_month_end_ms(const struct time_zone *zone, uint64_t wall_ms)
{
    const int64_t now_s = (int64_t)(wall_ms / 1000);
    const struct time_civil local = civil_of(now_s + offset_at(zone, now_s));

    return reach_ms(zone, days_to_month((int64_t)local.year, (int)local.month + 1) * DAY_S,
                    now_s);
}

/* ---- the TZ string: "CET-1CEST,M3.5.0,M10.5.0/3" ---- */

static bool take(struct slice *text, char wanted)
{
    if (text->size == 0 || text->data[0] != wanted)
        return false;
    *text = slice_from(*text, 1);
    return true;
}

static bool is_letter(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static bool take_abbreviation(struct slice *text)
{
    size_t size = 0;

    if (take(text, '<')) {
        size = slice_find_byte(*text, '>') + 1; /* 0: not closed */
    } else {
        while (size < text->size && is_letter(text->data[size]))
            size++;
    }
    *text = slice_from(*text, size);
    return size > 0;
}

static bool take_number(struct slice *text, int least, int most, int *ret_number)
{
    size_t size = 0;

    for (*ret_number = 0; size < text->size && size < 3 && is_digit(text->data[size]);
         size++)
        *ret_number = *ret_number * 10 + text->data[size] - '0';
    *text = slice_from(*text, size);
    return size > 0 && *ret_number >= least && *ret_number <= most;
}

/* [+-]hh[:mm[:ss]] */
static bool take_time(struct slice *text, int most_hours, int *ret_time_s)
{
    const bool is_negative = !take(text, '+') && take(text, '-');
    int hours, minutes = 0, seconds = 0;

    if (!take_number(text, 0, most_hours, &hours) ||
        (take(text, ':') && !take_number(text, 0, 59, &minutes)) ||
        (take(text, ':') && !take_number(text, 0, 59, &seconds)))
        return false;
    *ret_time_s = (is_negative ? -1 : 1) * (hours * HOUR_S + minutes * 60 + seconds);
    return true;
}

static bool take_rule(struct slice *text, struct yearly_rule *rule)
{
    bool is_good = take(text, ',');

    rule->form = take(text, 'M') ? 'M' : take(text, 'J') ? 'J' : 'N';
    rule->time_s = 2 * HOUR_S;
    if (rule->form == 'M')
        is_good = is_good && take_number(text, 1, 12, &rule->month) && take(text, '.') &&
                  take_number(text, 1, 5, &rule->week) && take(text, '.') &&
                  take_number(text, 0, 6, &rule->day);
    else
        is_good = is_good && take_number(text, rule->form == 'J', 365, &rule->day);
    return is_good && (!take(text, '/') || take_time(text, 167, &rule->time_s));
}

static bool parse_footer(struct slice text, struct time_zone *zone)
{
    int west_s;

    if (!take(&text, '\n'))
        return false;
    if (take(&text, '\n'))
        return true; /* the last offset stays */
    if (!take_abbreviation(&text) || !take_time(&text, 24, &west_s))
        return false;
    zone->standard_s = -west_s;
    if (take(&text, '\n'))
        return true;
    west_s -= HOUR_S;
    if (!take_abbreviation(&text) ||
        (text.size > 0 && text.data[0] != ',' && !take_time(&text, 24, &west_s)))
        return false;
    zone->has_daylight = true;
    zone->daylight_s = -west_s;
    return take_rule(&text, &zone->begin) && take_rule(&text, &zone->end) &&
           take(&text, '\n');
}

/* ---- the file ---- */

struct block {
    uint64_t changes, types, leap_seconds;
    size_t size; /* with its header */
};

static uint64_t big_endian(const char *bytes, unsigned size)
{
    uint64_t value = 0;

    for (unsigned i = 0; i < size; i++)
        value = value << 8 | (uint8_t)bytes[i];
    return value;
}

static bool read_header(struct slice bytes, unsigned time_size, struct block *ret_block)
{
    uint64_t counts[6]; /* UT flags, standard flags, leap seconds, changes, types, text */

    if (bytes.size < HEADER_SIZE || !slice_starts_with(bytes, SLICE("TZif")) ||
        bytes.data[4] < '2')
        return false;
    for (size_t i = 0; i < 6; i++)
        counts[i] = big_endian(bytes.data + 20 + 4 * i, 4);
    *ret_block = (struct block){
        .changes = counts[3],
        .types = counts[4],
        .leap_seconds = counts[2],
        .size = HEADER_SIZE + counts[0] + counts[1] + counts[2] * (time_size + 4) +
                counts[3] * (time_size + 1) + counts[4] * 6 + counts[5]};
    return ret_block->size <= bytes.size;
}

static bool read_offset(const char *types, const struct block *block, size_t type,
                        int32_t *ret_offset_s)
{
    if (type >= block->types)
        return false;
    *ret_offset_s = (int32_t)big_endian(types + 6 * type, 4);
    return *ret_offset_s >= -OFFSET_LIMIT_S && *ret_offset_s <= OFFSET_LIMIT_S;
}

const struct time_zone *time_zone_parse(struct arena *arena, struct slice bytes)
{
    struct block block;

    if (!read_header(bytes, 4, &block))
        return NULL;
    bytes = slice_from(bytes, block.size);
    if (!read_header(bytes, 8, &block) || block.leap_seconds > 0)
        return NULL;
    const char *times = bytes.data + HEADER_SIZE, *indexes = times + 8 * block.changes;
    const char *types = indexes + block.changes;
    struct time_zone *zone = arena_zalloc(arena, sizeof *zone);
    int64_t *changes = arena_alloc(arena, (block.changes + 1) * sizeof *changes);
    int32_t *offsets_s = arena_alloc(arena, (block.changes + 1) * sizeof *offsets_s);
    if (zone == NULL || changes == NULL || offsets_s == NULL ||
        !read_offset(types, &block, 0, &zone->first_offset_s))
        return NULL;
    for (size_t i = 0; i < block.changes; i++) {
        changes[i] = (int64_t)big_endian(times + 8 * i, 8);
        if (!read_offset(types, &block, (uint8_t)indexes[i], &offsets_s[i]))
            return NULL;
    }
    zone->changes = changes;
    zone->offsets_s = offsets_s;
    zone->count = block.changes;
    zone->standard_s = zone->count == 0 ? zone->first_offset_s : offsets_s[zone->count - 1];
    return parse_footer(slice_from(bytes, block.size), zone) ? zone : NULL;
}

static bool rule_equal(const struct yearly_rule *a, const struct yearly_rule *b)
{
    return a->form == b->form && a->month == b->month && a->week == b->week &&
           a->day == b->day && a->time_s == b->time_s;
}

bool time_zone_equal(const struct time_zone *a, const struct time_zone *b)
{
    if (a == NULL || b == NULL)
        return a == b;
    return a->count == b->count &&
           memcmp(a->changes, b->changes, a->count * sizeof *a->changes) == 0 &&
           memcmp(a->offsets_s, b->offsets_s, a->count * sizeof *a->offsets_s) == 0 &&
           a->first_offset_s == b->first_offset_s && a->standard_s == b->standard_s &&
           a->daylight_s == b->daylight_s && a->has_daylight == b->has_daylight &&
           rule_equal(&a->begin, &b->begin) && rule_equal(&a->end, &b->end);
}

/* Each part begins with a capital letter. That leaves out "..", "localtime", "posixrules"
 * and "right/", which are not zones or differ between machines. */
bool time_zone_name_is_valid(struct slice name)
{
    for (size_t i = 0; i < name.size; i++) {
        const char c = name.data[i];
        if (i == 0 || name.data[i - 1] == '/' ? c < 'A' || c > 'Z'
                                              : !is_letter(c) && !is_digit(c) && c != '/' &&
                                                    c != '_' && c != '-' && c != '+')
            return false;
    }
    return name.size > 0 && name.size <= NAME_LIMIT && name.data[name.size - 1] != '/';
}

static enum result fail_to_read(struct slice name, const char *directory, int number,
                                struct error *err)
{
    char path[1024];

    snprintf(path, sizeof path, "%s/UTC", directory);
    if (number != ENOENT && number != ENOTDIR && number != EISDIR)
        return error_set(err, GW_IO, "read time zone '%.*s' from '%s': %s", SLICE_ARG(name),
                         directory, strerror(number));
    if (access(path, R_OK) != 0)
        return error_set(
            err, GW_IO,
            "time zone '%.*s' cannot be read because '%s' has no zones: install "
            "the tzdata package",
            SLICE_ARG(name), directory);
    return error_set(
        err, GW_NOT_FOUND,
        "unknown time zone '%.*s': expected an IANA name that '%s' has, such as "
        "Europe/Berlin",
        SLICE_ARG(name), directory);
}

enum result time_zone_load(struct arena *arena, struct slice name,
                           const struct time_zone **ret_zone, struct error *err)
{
    const char *directory = getenv("TZDIR");
    char path[1024];

    *ret_zone = NULL;
    if (slice_equal(name, SLICE("UTC")))
        return GW_OK;
    if (directory == NULL || directory[0] == '\0')
        directory = ZONE_DIRECTORY;
    if (!time_zone_name_is_valid(name))
        return fail_to_read(name, directory, ENOENT, err);
    char *bytes = malloc(FILE_LIMIT);
    if (bytes == NULL)
        return error_set(err, GW_NO_MEMORY, "read time zone '%.*s'", SLICE_ARG(name));
    snprintf(path, sizeof path, "%s/%.*s", directory, SLICE_ARG(name));
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const ssize_t size = fd < 0 ? -1 : read(fd, bytes, FILE_LIMIT);
    const int number = errno;
    if (fd >= 0)
        close(fd);
    if (size >= 0)
        *ret_zone = time_zone_parse(arena, slice_of(bytes, (size_t)size));
    free(bytes);
    if (size < 0)
        return fail_to_read(name, directory, number, err);
    return *ret_zone != NULL
               ? GW_OK
               : error_set(err, GW_MALFORMED,
                           "time zone file '%s' is not a valid TZif file", path);
}
