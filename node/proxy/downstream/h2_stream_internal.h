/* What h2_stream.c and h2_stream_response.c share. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_H2_STREAM_INTERNAL_H
#define GW_NODE_PROXY_DOWNSTREAM_H2_STREAM_INTERNAL_H

#include "node/proxy/downstream/h2_stream.h"

static inline struct h2_stream *stream_of(struct downstream *downstream)
{
    return container_of(downstream, struct h2_stream, downstream);
}

static inline struct worker *worker_of(const struct h2_stream *stream)
{
    return stream->downstream.worker;
}

static inline nghttp2_session *nghttp2_of(const struct h2_stream *stream)
{
    return stream->session->nghttp2;
}

/* The `send` of a stream's struct downstream_type. */
enum conn_result h2_stream_send(struct downstream *downstream, struct send_vec *send_vec);

#endif
