/* Internals shared by request.c, request_wire.c and request_leader.c. Control thread
 * only. */
#ifndef GW_NODE_CONTROL_CORE_REQUEST_INTERNAL_H
#define GW_NODE_CONTROL_CORE_REQUEST_INTERNAL_H

#include "node/control/core/request.h"

/* Frees the request without a response. */
void request_free(struct request *request);
/* Sends the response, and frees the request. */
void request_reply_typed(struct request *request, unsigned status, const char *type,
                         struct slice body);

/* The wire format of a forwarded request. A decoded request borrows from the payload. */
void request_encode(const struct request *request, struct buffer *out);
bool request_decode(struct request *request, struct slice payload);

struct request_response {
    uint64_t status; /* 0: the node is not the leader */
    struct slice etag;
    uint64_t revision;
    struct slice body, laggards;
};
void request_response_encode(struct buffer *out, unsigned status, const char *etag,
                             uint64_t revision, struct slice laggards, struct slice body);
/* The result borrows from `payload`. */
bool request_response_decode(struct slice payload, struct request_response *ret_response);

#endif
