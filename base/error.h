/* Result codes and error messages. One table gives each result its HTTP status, gwctl exit
 * code and name. Hot paths return `enum result`. Cold paths also fill a `struct error` with
 * a message that states what failed, then what to do. Any thread. */
#ifndef GW_BASE_ERROR_H
#define GW_BASE_ERROR_H

#include "base/slice.h"

/* X(name, HTTP status, gwctl exit code, `code` in problem documents, text)
 *
 * Peer messages and the Raft log carry results by number, so add new ones at the end. */
#define GW_RESULTS(X)                                                            \
    X(GW_OK, 200, 0, "ok", "success")                                            \
    X(GW_FAILED, 500, 1, "failed", "failed")                                     \
    X(GW_NO_MEMORY, 500, 1, "no_memory", "out of memory")                        \
    X(GW_USAGE, 400, 2, "usage", "bad usage")                                    \
    X(GW_NOT_FOUND, 404, 4, "not_found", "not found")                            \
    X(GW_COMPACTED, 410, 4, "compacted", "already compacted")                    \
    X(GW_CONFLICT, 409, 5, "conflict", "conflict")                               \
    X(GW_PRECONDITION, 412, 5, "precondition_failed", "precondition failed")     \
    X(GW_SESSION_EXPIRED, 409, 5, "session_expired", "session expired")          \
    X(GW_NO_QUORUM, 503, 6, "no_quorum", "no quorum")                            \
    X(GW_NOT_LEADER, 503, 6, "not_leader", "not the leader")                     \
    X(GW_UNREACHABLE, 503, 6, "unreachable", "unreachable")                      \
    X(GW_HALTED, 503, 6, "member_halted", "member halted")                       \
    X(GW_UNAUTHORISED, 401, 7, "unauthorised", "unauthorised")                   \
    X(GW_FORBIDDEN, 403, 7, "forbidden", "forbidden")                            \
    X(GW_INVALID, 422, 8, "invalid", "invalid")                                  \
    X(GW_MALFORMED, 400, 8, "malformed", "malformed")                            \
    X(GW_TOO_LARGE, 413, 8, "too_large", "too large")                            \
    X(GW_TIMEOUT, 504, 9, "timeout", "timed out")                                \
    X(GW_UNKNOWN_OUTCOME, 504, 9, "outcome_unknown", "outcome unknown")          \
    X(GW_LIMIT, 429, 1, "limit", "limit exceeded")                               \
    X(GW_IO, 500, 10, "io", "input/output error")                                \
    X(GW_DAMAGED, 500, 11, "damaged", "damaged data")                            \
    X(GW_LOCKED, 500, 11, "locked", "in use")                                    \
    X(GW_FOREIGN, 500, 11, "foreign", "ownership mismatch")                      \
    X(GW_NEWER, 500, 11, "newer_format", "unsupported newer format")             \
    X(GW_AGAIN, 503, 1, "again", "try again")                                    \
    X(GW_CLOSED, 503, 1, "closed", "closed")                                     \
    X(GW_METHOD_NOT_ALLOWED, 405, 1, "method_not_allowed", "method not allowed") \
    X(GW_DISK_LOW, 503, 1, "disk_low", "not enough disk space")                  \
    X(GW_QUARANTINED, 503, 1, "quarantined", "quarantined")                      \
    X(GW_MAP_FULL, 503, 1, "map_full", "the database has reached store.mapSize")

enum result {
#define X(name, status, exit_code, word, text) name,
    GW_RESULTS(X)
#undef X
        GW_RESULT_COUNT
};

struct error {
    enum result code;
    char text[1024]; /* a sentence without full stop, NUL-terminated */
};

#define ERROR_NONE ((struct error){GW_OK, ""})

int result_http_status(enum result result);
int result_exit_code(enum result result);
const char *result_name(enum result result); /* "no_quorum" */
const char *result_text(enum result result);
/* The inverse of result_name(). Returns GW_FAILED for an unknown word. */
enum result result_from_name(struct slice word);

/* Sets the code and the message. Returns the code, so that callers can return it. */
enum result error_set(struct error *err, enum result code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Prepends "prefix: " to the message. Keeps and returns the code. */
enum result error_wrap(struct error *err, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
