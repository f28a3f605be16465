/* Each byte earns time, as with MinRate of Apache's mod_reqtimeout. */
#include "node/proxy/downstream/min_body_rate.h"

void min_body_rate_begin(struct min_body_rate *pace, uint64_t now_ms)
{
    *pace = (struct min_body_rate){.began_ms = now_ms};
}

void min_body_rate_discount(struct min_body_rate *pace, uint64_t paused_ms,
                            uint32_t grace_ms, uint64_t now_ms)
{
    const uint64_t end_ms = pace->began_ms + min_body_rate_window_ms(grace_ms);

    if (now_ms > end_ms)
        pace->began_ms += paused_ms < now_ms - end_ms ? paused_ms : now_ms - end_ms;
}

bool min_body_rate_holds(struct min_body_rate *pace, uint64_t rate, uint32_t grace_ms,
                         uint64_t now_ms)
{
    const bool is_excused = pace->is_excused;

    if (!is_excused)
        pace->counted_ms += now_ms - pace->began_ms;
    pace->began_ms = now_ms;
    pace->is_excused = false;
    if (is_excused || rate == 0 || pace->counted_ms < grace_ms)
        return true;
    return pace->bytes * 1000 / rate >=
           pace->counted_ms - grace_ms + min_body_rate_window_ms(grace_ms);
}
