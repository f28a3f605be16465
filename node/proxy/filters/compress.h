/* Answers on their way to the client as gzip, where the policy and the client want
 * it. A piece that has come is sent on compressed at once: nothing waits for more.
 * The worker's thread only. */
#ifndef GW_NODE_PROXY_FILTERS_COMPRESS_H
#define GW_NODE_PROXY_FILTERS_COMPRESS_H

#include "node/proxy/exchange/body_stream.h"

/* Header changes that compress_begin makes at most. */
#define COMPRESS_CHANGES 4u

/* Whether the plan compresses, and the client takes it. */
bool compress_is_wanted(const struct exchange *exchange,
                        const struct http_message *request);
/* Decides whether to compress the response, and changes its headers, which have room. */
void compress_begin(struct exchange *exchange, const struct http_message *answer);
/* As body_stream_answer and body_stream_answer_end, for an exchange with a stream. */
enum body_stream_result compress_answer(struct exchange *exchange, struct slice head,
                                        struct slice *data);
enum body_stream_result compress_end(struct exchange *exchange);
/* Nothing of the answer has gone, nor will: another one takes its place. */
void compress_undo(struct exchange *exchange);
/* The exchange is over. */
void compress_drop(struct exchange *exchange);
void compress_free_all(struct worker *worker);

#endif
