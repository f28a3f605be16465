/* Structured log: one event a line, an event name and key=value pairs, or JSON.
 *
 * Any thread. Lines go to standard error through log_queue.h, and never mix.
 * Not for the request path: that has the access log. Values are escaped, so a
 * value never makes a second line. */
#ifndef GW_BASE_LOG_H
#define GW_BASE_LOG_H

#include "base/error.h"

#define LOG_LINE_SIZE 4096u

enum log_level { LOG_DEBUG, LOG_INFO, LOG_WARN, LOG_ERROR };
enum log_format { LOG_TEXT, LOG_JSON };

/* A pair: build with the macros below, which evaluate their value once. */
struct log_pair {
    const char *key;
    enum { LOG_PAIR_SLICE, LOG_PAIR_UNSIGNED, LOG_PAIR_SIGNED } type;
    struct slice text;
    uint64_t number;
};

#define LOG_STR(k, v) \
    ((struct log_pair){.key = (k), .type = LOG_PAIR_SLICE, .text = slice_from_string(v)})
#define LOG_SLICE(k, v) ((struct log_pair){.key = (k), .type = LOG_PAIR_SLICE, .text = (v)})
#define LOG_U64(k, v) \
    ((struct log_pair){.key = (k), .type = LOG_PAIR_UNSIGNED, .number = (uint64_t)(v)})
/* What happened, as a sentence for people. Tools match `event`, which never changes, so
 * only the message may be reworded. It comes last, so the other pairs keep their order. */
#define LOG_MESSAGE(text) LOG_STR("message", text)

/* Process-wide; set before threads start, level may change at any time. */
void log_configure(enum log_level level, enum log_format format, const char *node_name);
void log_level_set(enum log_level level);
const char *log_level_name(enum log_level level);

/* A module whose log level can temporarily differ from that of the process. */
struct log_module {
    const char *name;
    _Atomic int level;
    _Atomic uint64_t until_ms; /* time_monotonic_ms; 0: never set */
};
/* Borrows the array, which ends with a NULL name, until exit. May be called at any time. */
void log_modules_set(const struct log_module *modules);
enum log_level log_level_of(const char *module);

/* log_event(LOG_INFO, "member", "leader elected", LOG_U64("term", term),
 *           LOG_MESSAGE("a new leader was elected")); */
#define log_event(level, module, event, ...)              \
    do {                                                  \
        if ((level) >= log_level_of(module)) {            \
            const struct log_pair log_pairs_[] = {        \
                __VA_ARGS__ __VA_OPT__(, ){.key = NULL}}; \
            log_write(level, module, event, log_pairs_);  \
        }                                                 \
    } while (0)

/* `pairs` end with a NULL key. */
void log_write(enum log_level level, const char *module, const char *event,
               const struct log_pair *pairs);
/* Formats the line that log_write() would write. The result borrows `out`. */
struct slice log_format_line(char out[LOG_LINE_SIZE], enum log_level level,
                             const char *module, const char *event,
                             const struct log_pair *pairs);

#endif
