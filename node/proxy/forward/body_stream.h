/* Bodies, both ways, with back-pressure: a direction has one read in flight at
 * most; when a socket does not take all of it, its source is not read until it did.
 *
 * Framing is taken off and put on anew: chunks of one read leave as one chunk,
 * trailers are dropped, and what the other side sees was counted here. */
#ifndef GW_NODE_PROXY_FORWARD_BODY_STREAM_H
#define GW_NODE_PROXY_FORWARD_BODY_STREAM_H

#include "node/proxy/exchange/exchange.h"

/* Bytes of the request's body from *data, into `held` or to the upstream. */
enum body_stream_result body_stream_request(struct exchange *exchange, struct slice *data);
/* Holds all of `data`, from an HTTP/2 stream that closes in PHASE_UPLOAD, for
 * body_stream_held. False: the body cannot be completed. */
bool body_stream_hold_rest(struct exchange *exchange, struct slice data);
/* The next run of what is held, and the end where it is the last of the body. */
void body_stream_gather_held(struct exchange *exchange, struct send_vec *send_vec);
/* Sends on what is held. BLOCKED: until the upstream has drained. */
enum body_stream_result body_stream_held(struct exchange *exchange);
/* What was held has left: it is dropped, unless it is kept for another try. */
void body_stream_sent(struct exchange *exchange);
/* Bytes of the answer's body, behind `head` (may be empty), to the client.
 * *data keeps what follows the body. BLOCKED: all is taken, the client's flow queues. */
enum body_stream_result body_stream_answer(struct exchange *exchange, struct slice head,
                                           struct slice *data);
/* One piece of the answer's body off *data; empty at the end of the input or the body. */
enum body_stream_result body_stream_answer_piece(struct exchange *exchange,
                                                 struct slice *data,
                                                 struct slice *ret_piece);
/* The upstream's end was the body's: says so to the client. */
enum body_stream_result body_stream_answer_end(struct exchange *exchange);

#endif
