/* For any time t, a bucket is full no sooner than t + interval x (requests since t). The
 * state is this sum for one t, `start_ns`, over the requests that are known. That makes it
 * a lower bound whatever is lost, late or out of order. */
#include "resilience/quota/bucket.h"

#include "base/injected_bug.h"

#define REPORT_DELAY_NS (250 * NS_IN_MS) /* allowed for in the debt of a bucket */
#define LEVEL_MAX_NS    (BUCKET_ROOM_MAX * 2)
#define MS_IN_HOUR      UINT64_C(3600000)

static uint64_t at_most(unsigned __int128 value, uint64_t most)
{
    return value > most ? most : (uint64_t)value;
}

static uint64_t due_after_change(const struct bucket *bucket, uint64_t interval_ns,
                                 uint64_t burst, uint64_t at_ns)
{
    unsigned __int128 level_ns = bucket_level_ns(bucket, at_ns);

    return at_ns +
           at_most(level_ns * interval_ns / bucket->interval_ns, burst * interval_ns);
}

void bucket_convert(struct bucket *bucket, uint64_t interval_ns, uint64_t burst,
                    struct bucket_change change)
{
    if (bucket->interval_ns == interval_ns && bucket->burst == burst)
        return;
    if (bucket->interval_ns != 0 && bucket->due_ns > change.first_ns) {
        uint64_t early_ns = due_after_change(bucket, interval_ns, burst, change.first_ns);
        uint64_t late_ns = due_after_change(bucket, interval_ns, burst, change.last_ns);
        bucket->due_ns = early_ns < late_ns ? early_ns : late_ns;
        bucket->start_ns = early_ns < late_ns ? change.first_ns : change.last_ns;
    }
    bucket->interval_ns = interval_ns;
    bucket->burst = burst;
}

void bucket_add(struct bucket *bucket, uint64_t count, uint64_t at_ns, uint32_t nodes,
                uint64_t now_ns)
{
    const unsigned __int128 room_ns = bucket->burst * bucket->interval_ns;
    const uint64_t most_ns =
        now_ns + at_most((room_ns + REPORT_DELAY_NS) * nodes, LEVEL_MAX_NS);
    unsigned __int128 price_ns = (unsigned __int128)count * bucket->interval_ns;

    if (at_ns >= bucket->due_ns) {
        bucket->due_ns = bucket->start_ns = at_ns;
    } else if (at_ns < bucket->start_ns && !GW_INJECTED_BUG("usage-out-of-order")) {
        if (price_ns <= bucket->start_ns - at_ns)
            return; /* refilled before the requests that the bucket holds */
        price_ns -= bucket->start_ns - at_ns;
        bucket->start_ns = at_ns;
    }
    if (bucket->due_ns < most_ns)
        bucket->due_ns = at_most(bucket->due_ns + price_ns, most_ns);
    if (at_ns > bucket->touched_ns)
        bucket->touched_ns = at_ns;
}

static uint64_t shifted(uint64_t time_ns, uint64_t from_ns, uint64_t to_ns)
{
    return time_ns + to_ns > from_ns ? time_ns + to_ns - from_ns : 0;
}

void bucket_shift(struct bucket *bucket, uint64_t from_ns, uint64_t to_ns)
{
    bucket->due_ns = shifted(bucket->due_ns, from_ns, to_ns);
    bucket->start_ns = shifted(bucket->start_ns, from_ns, to_ns);
    bucket->touched_ns = shifted(bucket->touched_ns, from_ns, to_ns);
}

static bool is_current(uint64_t end_ms, uint64_t gap_ms, uint64_t wall_ms)
{
    return end_ms > wall_ms && end_ms - wall_ms <= gap_ms + gap_ms / 4;
}

bool period_enter(struct bucket *counter, uint64_t end_ms, uint64_t hours, uint64_t wall_ms)
{
    const uint64_t gap_ms = hours * MS_IN_HOUR, before_ms = counter->interval_ns;

    if (!is_current(end_ms, gap_ms, wall_ms))
        return false;
    if (!is_current(before_ms, gap_ms, wall_ms) || end_ms >= before_ms + gap_ms)
        counter->due_ns = 0;
    else if (end_ms + gap_ms <= before_ms)
        return false;
    counter->interval_ns = end_ms;
    counter->burst = hours;
    return true;
}
