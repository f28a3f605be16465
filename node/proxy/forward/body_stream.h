/* Streams bodies in both directions, with backpressure. A direction has at most one read
 * in flight. If a socket does not accept all of it, the source is not read until it has.
 *
 * Framing is decoded and encoded again, so the receiver sees only sizes that the gateway
 * counted. The chunks of one read are sent as one chunk, and trailers are filtered by
 * exchange/trailers.h. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_BODY_STREAM_H
#define GW_NODE_PROXY_FORWARD_BODY_STREAM_H

#include "node/proxy/exchange/exchange.h"

/* Moves request body bytes from *data into `held`, or to the upstream. */
enum body_stream_result body_stream_request(struct exchange *exchange, struct slice *data);
/* Holds all of `data`, from an HTTP/2 stream that closes in PHASE_UPLOAD, for
 * body_stream_held. False: the body cannot be completed. */
bool body_stream_hold_rest(struct exchange *exchange, struct slice data);
/* Adds the next run of held bytes to `send_vec`, and the body's end if it is the last. */
void body_stream_gather_held(struct exchange *exchange, struct send_vec *send_vec);
/* Sends the held bytes. BLOCKED: the upstream's write queue has to drain first. */
enum body_stream_result body_stream_held(struct exchange *exchange);
/* The held bytes have been sent. Frees them, unless they are kept for a retry. */
void body_stream_sent(struct exchange *exchange);
/* Sends `head`, which may be empty, and response body bytes to the client. *data keeps
 * what follows the body. BLOCKED: all input was taken, but some is queued for the
 * client. */
enum body_stream_result body_stream_response(struct exchange *exchange, struct slice head,
                                             struct slice *data);
/* Takes one piece of the response body from *data. The piece is empty at the end of the
 * input or of the body. */
enum body_stream_result body_stream_response_piece(struct exchange *exchange,
                                                   struct slice *data,
                                                   struct slice *ret_piece);
/* The upstream's close has ended the body. Sends the end of the body to the client. */
enum body_stream_result body_stream_response_end(struct exchange *exchange);

#endif
