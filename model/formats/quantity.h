/* Numbers with units: durations, sizes and rates. Pure functions, for any thread.
 *
 * A parser accepts the usual spellings ("1m30s", "10MB", "100/min"), or returns false and
 * writes nothing. A printer writes the canonical spelling, which every version accepts,
 * into UNIT_TEXT_SIZE bytes. */
#ifndef GW_MODEL_FORMATS_QUANTITY_H
#define GW_MODEL_FORMATS_QUANTITY_H

#include "model/formats/types.h"

#define UNIT_TEXT_SIZE 64

/* An integer, also when it is written as 1e3 or 5.0. */
bool number_parse(struct slice text, int64_t *ret_number);
bool duration_parse(struct slice text, uint64_t *ret_ms);
void duration_print(uint64_t ms, char *out);
/* KB, MB, GB and TB are powers of 1000; KiB, MiB, GiB and TiB are powers of 1024. */
bool size_parse(struct slice text, uint64_t *ret_bytes);
void size_print(uint64_t bytes, char *out);
bool rate_parse(struct slice text, struct rate *ret_rate);
void rate_print(struct rate rate, char *out);

enum quantity { QUANTITY_DURATION, QUANTITY_SIZE, QUANTITY_RATE };

/* Why the parser rejected `text`, as a static string. NULL if no cause is known. */
const char *quantity_hint(enum quantity quantity, struct slice text);

#endif
