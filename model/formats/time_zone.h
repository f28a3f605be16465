/* IANA time zones, read from the system's tzdata: $TZDIR, else /usr/share/zoneinfo.
 *
 * A zone never changes once it is loaded, and any thread may use it. The C library's
 * functions are not used, because they know only the one zone of the process. */
#ifndef GW_MODEL_FORMATS_TIME_ZONE_H
#define GW_MODEL_FORMATS_TIME_ZONE_H

#include "base/arena.h"
#include "base/error.h"

struct time_zone;

/* Whether `name` has the form of a zone's name, such as "Europe/Berlin". */
bool time_zone_name_is_valid(struct slice name);
/* Reads the zone's file, blocking, into `arena`. "UTC" needs no file, and gives NULL, which
 * stands for UTC below. GW_NOT_FOUND: tzdata has no such zone. GW_IO: tzdata is
 * missing or unreadable. GW_MALFORMED: the file is damaged. */
enum result time_zone_load(struct arena *arena, struct slice name,
                           const struct time_zone **ret_zone, struct error *err);
/* From the bytes of a TZif file (RFC 8536), version 2 or later. NULL: they are malformed,
 * or out of memory. */
const struct time_zone *time_zone_parse(struct arena *arena, struct slice bytes);
bool time_zone_equal(const struct time_zone *a, const struct time_zone *b);

/* The first moment after `wall_ms` that belongs to the next local day, or month. */
uint64_t time_zone_day_end_ms(const struct time_zone *zone, uint64_t wall_ms);
uint64_t time_zone_month_end_ms(const struct time_zone *zone, uint64_t wall_ms);

#endif
