/* The sample upstream's responses: the request as JSON, a given number of bytes, or a file.
 */
#ifndef EXAMPLES_UPSTREAM_RESPONSE_H
#define EXAMPLES_UPSTREAM_RESPONSE_H

#include "examples/upstream/request.h"

struct identity {
    const char *name;
    struct text file; /* the body of every response; empty: describe the request */
};

/* Writes a complete response to `out`. `kept` is the request body, for echo. */
void write_response(struct text *out, const struct identity *identity,
                    const struct request *request, const struct text *head,
                    const struct text *kept);

#endif
