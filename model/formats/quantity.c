/* All arithmetic is on integers: a value is exact or rejected, and no locale applies. */
#include "model/formats/quantity.h"

#include "base/text.h"

#include <inttypes.h>
#include <stdio.h>

/* Far above any use, and far below the overflow of sums. */
#define QUANTITY_MAX ((uint64_t)1 << 53)
#define EXPONENT_MAX 30

#define TOO_LARGE     "the value is too large"
#define DECIMAL_COMMA "write a decimal point, and no thousands separator"

struct unit {
    const char *names; /* in any case, separated by spaces; the first is canonical */
    uint64_t factor;
    bool is_printed;
};

/* Printing takes the first unit that divides the value. */
static const struct unit duration_units[] = {
    {"w week weeks", 604800000, false},
    {"d day days", 86400000, true},
    {"h hr hrs hour hours", 3600000, true},
    {"m min mins minute minutes", 60000, true},
    {"s sec secs second seconds", 1000, true},
    {"ms msec millisecond milliseconds", 1, true},
    {NULL, 0, false},
};
static const struct unit size_units[] = {
    {"TiB Ti", 1ull << 40, false}, {"GiB Gi", 1ull << 30, true},
    {"MiB Mi", 1ull << 20, true},  {"KiB Ki", 1ull << 10, true},
    {"TB", 1000000000000, false},  {"GB", 1000000000, false},
    {"MB", 1000000, false},        {"KB", 1000, false},
    {"B byte bytes", 1, true},     {NULL, 0, false},
};

/* digits × 10^exponent */
struct decimal {
    uint64_t digits;
    int exponent;
};

/* A number and the letters after it. */
struct term {
    struct decimal number;
    struct slice unit;
};

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static bool is_letter(char c)
{
    return (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
}

static struct slice take_while(struct slice *rest, bool (*fits)(char c))
{
    size_t size = 0;

    while (size < rest->size && fits(rest->data[size]))
        size++;
    const struct slice taken = slice_sub(*rest, 0, size);
    *rest = slice_from(*rest, size);
    return taken;
}

static bool take_byte(struct slice *rest, char byte)
{
    if (rest->size == 0 || rest->data[0] != byte)
        return false;
    *rest = slice_from(*rest, 1);
    return true;
}

static bool append_digits(uint64_t *number, struct slice digits)
{
    for (size_t i = 0; i < digits.size; i++)
        if (__builtin_mul_overflow(*number, 10, number) ||
            __builtin_add_overflow(*number, digits.data[i] - '0', number))
            return false;
    return true;
}

static bool take_decimal(struct slice *rest, struct decimal *ret_number)
{
    const struct slice whole = take_while(rest, is_digit);
    const bool has_point = take_byte(rest, '.');
    struct slice fraction = take_while(rest, is_digit);

    if ((has_point ? fraction.size : whole.size) == 0)
        return false;
    while (slice_ends_with(fraction, SLICE("0")))
        fraction.size--;
    if (fraction.size > EXPONENT_MAX)
        return false;
    *ret_number = (struct decimal){.exponent = -(int)fraction.size};
    return append_digits(&ret_number->digits, whole) &&
           append_digits(&ret_number->digits, fraction);
}

static bool take_term(struct slice *rest, struct term *ret_term)
{
    if (!take_decimal(rest, &ret_term->number))
        return false;
    *rest = text_trim(*rest);
    ret_term->unit = take_while(rest, is_letter);
    *rest = text_trim(*rest);
    return true;
}

enum scaled { SCALED_EXACT, SCALED_FRACTION, SCALED_TOO_LARGE };

static enum scaled scale(struct decimal number, uint64_t factor, uint64_t max,
                         uint64_t *ret_value)
{
    __uint128_t value = (__uint128_t)number.digits * factor;

    for (; number.exponent < 0; number.exponent++, value /= 10)
        if (value % 10 != 0)
            return SCALED_FRACTION;
    for (; number.exponent > 0 && value <= max; number.exponent--)
        value *= 10;
    if (value > max)
        return SCALED_TOO_LARGE;
    *ret_value = (uint64_t)value;
    return SCALED_EXACT;
}

/* 0 if there is no such unit. */
static uint64_t factor_of(const struct unit *units, struct slice name)
{
    for (; units->names != NULL; units++) {
        struct slice rest = slice_from_string(units->names), known;
        while (slice_next(&rest, ' ', &known))
            if (slice_equal_nocase(name, known))
                return units->factor;
    }
    return 0;
}

static void print(const struct unit *unit, uint64_t value, char *out)
{
    while (!unit->is_printed || value % unit->factor != 0)
        unit++;
    snprintf(out, UNIT_TEXT_SIZE, "%" PRIu64 "%.*s", value / unit->factor,
             (int)strcspn(unit->names, " "), unit->names);
}

/* "10.000" is ten in some countries and ten thousand in others. */
static bool may_group_thousands(struct slice text)
{
    const struct slice whole = take_while(&text, is_digit);

    return whole.size > 0 && whole.size <= 3 && whole.data[0] != '0' &&
           slice_equal(text, SLICE(".000"));
}

bool number_parse(struct slice text, int64_t *ret_number)
{
    const bool is_negative = take_byte(&text, '-');
    struct decimal number;
    uint64_t value;

    if (!is_negative)
        take_byte(&text, '+');
    if (may_group_thousands(text) || !take_decimal(&text, &number))
        return false;
    if (take_byte(&text, 'e') || take_byte(&text, 'E')) {
        const bool is_down = take_byte(&text, '-');
        if (!is_down)
            take_byte(&text, '+');
        if (!slice_parse_u64(take_while(&text, is_digit), &value) || value > EXPONENT_MAX)
            return false;
        number.exponent += is_down ? -(int)value : (int)value;
    }
    if (text.size > 0 || scale(number, 1, INT64_MAX, &value) != SCALED_EXACT)
        return false;
    *ret_number = is_negative ? -(int64_t)value : (int64_t)value;
    return true;
}

/* --- durations ----------------------------------------------------------------------- */

/* These read functions set *ret_hint when they know why they return false. */
static bool reject(const char **ret_hint, const char *hint)
{
    *ret_hint = hint;
    return false;
}

static bool read_duration_term(struct term term, uint64_t *previous_factor,
                               uint64_t *ret_ms, const char **ret_hint)
{
    const uint64_t factor = factor_of(duration_units, term.unit);

    if (term.unit.size == 0)
        return reject(ret_hint, "add a unit: ms, s, m, h or d");
    if (slice_equal(term.unit, SLICE("M")))
        return reject(ret_hint, "M could mean minutes or months: write m or d");
    if (factor == 0)
        return reject(ret_hint, "the units are ms, s, m, h, d and w");
    if (factor >= *previous_factor)
        return reject(ret_hint, "write each unit once, the largest first, as in 1m30s");
    *previous_factor = factor;
    const enum scaled scaled = scale(term.number, factor, QUANTITY_MAX, ret_ms);
    return scaled == SCALED_EXACT ||
           reject(ret_hint,
                  scaled == SCALED_FRACTION ? "the resolution is 1ms" : TOO_LARGE);
}

static bool read_duration(struct slice text, uint64_t *ret_ms, const char **ret_hint)
{
    uint64_t total_ms = 0, previous_factor = UINT64_MAX;

    if (slice_find_byte(text, ',') != SIZE_MAX)
        return reject(ret_hint, DECIMAL_COMMA);
    if (text.size == 0)
        return false;
    if (slice_equal(text, SLICE("0")))
        text = SLICE("0s");
    while (text.size > 0) {
        struct term term;
        uint64_t ms;
        if (!take_term(&text, &term) ||
            !read_duration_term(term, &previous_factor, &ms, ret_hint))
            return false;
        total_ms += ms;
    }
    if (total_ms > QUANTITY_MAX)
        return reject(ret_hint, TOO_LARGE);
    *ret_ms = total_ms;
    return true;
}

bool duration_parse(struct slice text, uint64_t *ret_ms)
{
    const char *hint;

    return read_duration(text, ret_ms, &hint);
}

void duration_print(uint64_t ms, char *out)
{
    if (ms == 0)
        snprintf(out, UNIT_TEXT_SIZE, "0s");
    else
        print(duration_units, ms, out);
}

/* --- sizes --------------------------------------------------------------------------- */

/* Mb and Mib, but not mb: a writer who uses both cases may mean bits by a small b. */
static bool may_mean_bits(struct slice unit)
{
    return slice_ends_with(unit, SLICE("b")) && unit.data[0] >= 'A' && unit.data[0] <= 'Z';
}

static bool read_size(struct slice text, uint64_t *ret_bytes, const char **ret_hint)
{
    struct term term;

    if (slice_find_byte(text, ',') != SIZE_MAX)
        return reject(ret_hint, DECIMAL_COMMA);
    if (slice_equal(text, SLICE("0")))
        text = SLICE("0B");
    if (!take_term(&text, &term) || text.size > 0)
        return false;
    const uint64_t factor = factor_of(size_units, term.unit);
    if (term.unit.size == 0)
        return reject(ret_hint, "add a unit, such as B for bytes");
    /* nginx reads 10m as binary, and Kubernetes reads 10M as decimal. */
    if (term.unit.size == 1 && strchr("kmgt", term.unit.data[0] | 0x20) != NULL)
        return reject(ret_hint, "the unit is ambiguous: write KB, MB or GB for powers of "
                                "1000, or KiB, MiB or GiB for powers of 1024");
    if (factor == 0)
        return reject(ret_hint, "the units are B, KB, MB, GB, TB, KiB, MiB, GiB and TiB");
    if (may_mean_bits(term.unit))
        return reject(ret_hint, "a lower-case b may mean bits: write B for bytes");
    const enum scaled scaled = scale(term.number, factor, QUANTITY_MAX, ret_bytes);
    return scaled == SCALED_EXACT ||
           reject(ret_hint, scaled == SCALED_FRACTION ? "it is not a whole number of bytes"
                                                      : TOO_LARGE);
}

bool size_parse(struct slice text, uint64_t *ret_bytes)
{
    const char *hint;

    return read_size(text, ret_bytes, &hint);
}

void size_print(uint64_t bytes, char *out)
{
    if (bytes == 0)
        snprintf(out, UNIT_TEXT_SIZE, "0B");
    else
        print(size_units, bytes, out);
}

/* --- rates --------------------------------------------------------------------------- */

static bool read_period(struct slice text, uint64_t *ret_ms, const char **ret_hint)
{
    uint64_t previous_factor = UINT64_MAX;
    struct slice rest = text;
    const struct term one = {{.digits = 1}, take_while(&rest, is_letter)};

    if (one.unit.size > 0 && rest.size == 0)
        return read_duration_term(one, &previous_factor, ret_ms, ret_hint);
    return read_duration(text, ret_ms, ret_hint) &&
           (*ret_ms > 0 || reject(ret_hint, "the period must be longer than 0s"));
}

static bool read_rate(struct slice text, struct rate *ret_rate, const char **ret_hint)
{
    static const struct unit requests[] = {{"r req requests", 1, false}, {NULL, 0, false}};
    const bool has_point =
        slice_find_byte(text, '.') < slice_find_byte(text, '/'); /* 1.000/s is ambiguous */
    struct term count;
    struct rate rate;

    if (slice_find_byte(text, ',') != SIZE_MAX || has_point)
        return reject(ret_hint, "the count is a whole number without separators, as in "
                                "1000/s or 1/2s");
    if (!take_term(&text, &count))
        return false;
    if (!take_byte(&text, '/'))
        return reject(ret_hint, "add a period, as in 100/s or 100/min");
    if ((count.unit.size > 0 && factor_of(requests, count.unit) == 0) ||
        !read_period(text_trim(text), &rate.per_ms, ret_hint))
        return false;
    if (scale(count.number, 1, QUANTITY_MAX, &rate.count) != SCALED_EXACT)
        return reject(ret_hint, TOO_LARGE);
    *ret_rate = rate;
    return true;
}

bool rate_parse(struct slice text, struct rate *ret_rate)
{
    const char *hint;

    return read_rate(text, ret_rate, &hint);
}

void rate_print(struct rate rate, char *out)
{
    char period[UNIT_TEXT_SIZE];

    duration_print(rate.per_ms, period);
    snprintf(out, UNIT_TEXT_SIZE, "%" PRIu64 "/%.20s", rate.count, period);
}

const char *quantity_hint(enum quantity quantity, struct slice text)
{
    const char *hint = NULL;
    struct rate rate;
    uint64_t amount;

    if (quantity == QUANTITY_DURATION)
        read_duration(text, &amount, &hint);
    else if (quantity == QUANTITY_SIZE)
        read_size(text, &amount, &hint);
    else
        read_rate(text, &rate, &hint);
    return hint;
}
