/* A log line is built on the stack and written within one write(2). Lines are kept below
 * PIPE_BUF bytes, so the kernel does not interleave them. A pair that does not fit is
 * omitted, and the line is marked as truncated. */
#include "base/log.h"

#include "base/escape.h"
#include "base/log_queue.h"
#include "base/time.h"

#include <stdatomic.h>
#include <stdio.h>

#define LINE_RESERVE 32u /* for the mark of truncation and the end */

static _Atomic int level_now = LOG_INFO;
static const struct log_module *_Atomic modules_now;
static enum log_format format_now = LOG_TEXT;
static char node_now[64];

static const char *const level_words[] = {"debug", "info", "warn", "error"};

struct line {
    char *data; /* LOG_LINE_SIZE bytes */
    size_t size;
    bool full;
};

static void put(struct line *line, const char *data, size_t size)
{
    if (line->full || size > LOG_LINE_SIZE - LINE_RESERVE - line->size) {
        line->full = true;
        return;
    }
    memcpy(line->data + line->size, data, size);
    line->size += size;
}

static void put_string(struct line *line, const char *string)
{
    put(line, string, strlen(string));
}

/* Writes a quoted value. In both formats, a value cannot close its quotes, end the line or
 * send control bytes to a terminal. JSON has no \x escape. */
static void put_quoted(struct line *line, struct slice s)
{
    bool json = format_now == LOG_JSON;

    put(line, "\"", 1);
    while (s.size > 0 && !line->full) {
        const struct escape_character next = escape_first_character(s);
        const unsigned char c = (unsigned char)s.data[0];
        char escape[16];
        if (next.point == ESCAPE_INVALID) {
            snprintf(escape, sizeof escape, json ? "\\ufffd" : "\\x%02x", c);
            put_string(line, escape);
        } else if (c == '"' || c == '\\') {
            put(line, "\\", 1);
            put(line, s.data, 1);
        } else if (c == '\n' || c == '\r' || c == '\t') {
            put_string(line, c == '\n' ? "\\n" : c == '\r' ? "\\r" : "\\t");
        } else if (next.is_control) {
            snprintf(escape, sizeof escape, json || next.size > 1 ? "\\u%04x" : "\\x%02x",
                     next.point);
            put_string(line, escape);
        } else {
            put(line, s.data, next.size);
        }
        s = slice_from(s, next.size);
    }
    put(line, "\"", 1);
}

static bool is_plain(struct slice s)
{
    for (size_t i = 0; i < s.size; i++) {
        unsigned char c = (unsigned char)s.data[i];
        if (c <= ' ' || c >= 0x7f || c == '"' || c == '\\' || c == '=')
            return false;
    }
    return s.size > 0;
}

static void put_key(struct line *line, const char *key)
{
    if (format_now == LOG_JSON) {
        put(line, line->size == 0 ? "{" : ",", 1);
        put_quoted(line, slice_from_string(key));
        put(line, ":", 1);
    } else {
        if (line->size > 0)
            put(line, " ", 1);
        put_string(line, key);
        put(line, "=", 1);
    }
}

static void put_slice(struct line *line, const char *key, struct slice value)
{
    size_t before = line->size;
    put_key(line, key);
    if (format_now == LOG_TEXT && is_plain(value))
        put(line, value.data, value.size);
    else
        put_quoted(line, value);
    if (line->full)
        line->size = before;
}

static void put_number(struct line *line, const struct log_pair *pair)
{
    size_t before = line->size;
    char digits[24];
    if (pair->type == LOG_PAIR_SIGNED)
        snprintf(digits, sizeof digits, "%lld", (long long)pair->number);
    else
        snprintf(digits, sizeof digits, "%llu", (unsigned long long)pair->number);
    put_key(line, pair->key);
    put_string(line, digits);
    if (line->full)
        line->size = before;
}

void log_configure(enum log_level level, enum log_format format, const char *node_name)
{
    format_now = format;
    snprintf(node_now, sizeof node_now, "%s", node_name == NULL ? "" : node_name);
    log_level_set(level);
}

void log_level_set(enum log_level level)
{
    atomic_store_explicit(&level_now, (int)level, memory_order_relaxed);
}

const char *log_level_name(enum log_level level)
{
    return level_words[level];
}

void log_modules_set(const struct log_module *modules)
{
    modules_now = modules;
}

enum log_level log_level_of(const char *module)
{
    for (const struct log_module *at = modules_now; at != NULL && at->name != NULL; at++)
        if (strcmp(at->name, module) == 0 && time_monotonic_ms() < at->until_ms)
            return (enum log_level)at->level;
    return (enum log_level)atomic_load_explicit(&level_now, memory_order_relaxed);
}

struct slice log_format_line(char out[LOG_LINE_SIZE], enum log_level level,
                             const char *module, const char *event,
                             const struct log_pair *pairs)
{
    struct line line = {.data = out};
    char time_text[TIME_TEXT_SIZE];
    bool truncated = false;

    time_format(time_wall_ms(), time_text);
    put_slice(&line, "time", slice_from_string(time_text));
    put_slice(&line, "level", slice_from_string(level_words[level]));
    if (node_now[0] != '\0')
        put_slice(&line, "node", slice_from_string(node_now));
    put_slice(&line, "module", slice_from_string(module));
    put_slice(&line, "event", slice_from_string(event));
    for (; pairs->key != NULL; pairs++) {
        if (pairs->type == LOG_PAIR_SLICE)
            put_slice(&line, pairs->key, pairs->text);
        else
            put_number(&line, pairs);
        truncated |= line.full;
        line.full = false;
    }
    /* This uses the reserved bytes, beyond the limit of put(). */
    bool json = format_now == LOG_JSON;
    const char *end = json ? (truncated ? ",\"truncated\":true}\n" : "}\n")
                           : (truncated ? " truncated=true\n" : "\n");
    memcpy(line.data + line.size, end, strlen(end));
    line.size += strlen(end);
    return slice_of(line.data, line.size);
}

void log_write(enum log_level level, const char *module, const char *event,
               const struct log_pair *pairs)
{
    char line[LOG_LINE_SIZE];

    log_queue_put(log_format_line(line, level, module, event, pairs));
}
