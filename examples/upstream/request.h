/* Incremental request parser: the headers, the body and the options in the query. */
#ifndef EXAMPLES_UPSTREAM_REQUEST_H
#define EXAMPLES_UPSTREAM_REQUEST_H

#include "examples/upstream/text.h"

#include <stdbool.h>

#define ECHO_LIMIT ((size_t)64 << 20)

/* Defaults for a request whose query sets no options. */
struct knobs {
    uint64_t latency_ms, size;
    double error_rate, hang_rate;
    bool has_size;
};

enum body_state {
    BODY_NONE,
    BODY_LENGTH,
    BODY_CHUNK_SIZE,
    BODY_CHUNK,
    BODY_CHUNK_END,
    BODY_TRAILER
};

struct request {
    struct span method, target; /* into head */
    enum body_state body;
    uint64_t left;      /* of the body, or of the chunk */
    uint64_t body_size; /* so far */
    bool keep_alive, is_head, is_http10;
    /* options from the query */
    uint64_t latency_ms, size;
    unsigned status;
    bool has_size, hang, chunked, close, reset, echo, health;
};

bool span_is(struct span a, const char *b); /* case-insensitive */
/* The next header line of a head from *position; false at the end. */
bool next_header(const struct text *head, size_t *position, struct span *ret_name,
                 struct span *ret_value);
size_t head_first_header(const struct text *head);

/* Parses complete headers, which the request borrows. Returns false if they are invalid or
 * unsupported. */
bool read_head(struct request *request, const struct text *head, const struct knobs *knobs,
               bool *ret_continue);
/* Consumes body bytes, and appends them to `kept` for echo. Returns their number, or
 * SIZE_MAX if they are malformed. request->body becomes BODY_NONE at the end of the body.
 */
size_t read_body(struct request *request, struct text *kept, const char *data, size_t size);

#endif
