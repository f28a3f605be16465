#include "node/control/core/log_clock.h"

#include "base/time.h"
#include "node/control/core/control_internal.h"

/* Called when more entries are visible. */
static void log_clock_visible(struct control *control)
{
    uint64_t log_ms = control->nodes.state.now_ms;

    if (log_ms != control->moment.log_ms)
        control->moment = (struct log_clock){log_ms, control_now_ms(control)};
}

static uint64_t at(const struct log_clock *moment, uint64_t now_ms)
{
    return moment->log_ms + (now_ms > moment->at_ms ? now_ms - moment->at_ms : 0);
}

uint64_t log_clock_now_ms(const struct control *control)
{
    return at(&control->moment, control_now_ms(control));
}

void log_clock_format(const struct log_clock *moment, uint64_t now_ms, uint64_t wall_ms,
                      uint64_t log_ms, char *out)
{
    int64_t ahead_ms = (int64_t)log_ms - (int64_t)at(moment, now_ms);
    int64_t then_ms = (int64_t)wall_ms + ahead_ms;

    time_format(then_ms > 0 ? (uint64_t)then_ms : 0, out);
}

void log_clock_emit(struct json_writer *writer, const struct control *control,
                    const char *key, uint64_t log_ms)
{
    char text[TIME_TEXT_SIZE];

    json_write_key(writer, key);
    if (log_ms == 0) {
        json_write_null(writer);
        return;
    }
    log_clock_format(&control->moment, control_now_ms(control), time_wall_ms(), log_ms,
                     text);
    json_write_cstring(writer, text);
}

static struct control_module log_clock_module = {
    .name = "log_clock",
    .order = ORDER_LOG_CLOCK,
    .on_commit = log_clock_visible,
};
CONTROL_MODULE(log_clock_module);
