/* gRPC support: detecting requests, mapping statuses, timeouts and message size limits. Any
 * thread. */
#ifndef GW_HTTP_GRPC_H
#define GW_HTTP_GRPC_H

#include "base/slice.h"

#define GRPC_DEADLINE_EXCEEDED  4u
#define GRPC_RESOURCE_EXHAUSTED 8u

/* Whether Content-Type is application/grpc, optionally with "+proto" and parameters.
 * application/grpc-web is a different protocol and does not match. */
bool grpc_is_call(struct slice content_type);
/* The grpc-status for a non-gRPC response, as in gRPC's http-grpc-status-mapping.md. */
unsigned grpc_status_of(unsigned http_status);
/* Parses grpc-timeout, such as "100m": up to eight digits and one of H M S m u n
 * (PROTOCOL-HTTP2.md, Timeout). Rounds up to milliseconds. Returns false if it is
 * invalid. */
bool grpc_timeout(struct slice value, uint64_t *ret_ms);
/* Formats a grpc-timeout value, rounding up. */
#define GRPC_TIMEOUT_SIZE 10
struct slice grpc_timeout_text(uint64_t ms, char out[GRPC_TIMEOUT_SIZE]);

/* The position in a stream of length-prefixed messages. Starts as zeros. */
struct grpc_messages {
    uint64_t left_bytes;  /* of the current message; if unframed, the bytes seen so far */
    uint8_t prefix_bytes; /* read of the next prefix */
    bool is_unframed;
};
/* Follows the next bytes of the stream. False: a message is longer than `limit_bytes`,
 * which is known from its prefix. After an invalid prefix, the rest counts as one message.
 */
bool grpc_messages_fit(struct grpc_messages *messages, struct slice data,
                       uint64_t limit_bytes);

#endif
