/* Flood limits of a client's HTTP/2 connection: stream resets, control frames and
 * CONTINUATION frames. Frames that accompany real traffic are free. The counts are kept in
 * the session. The worker's thread only. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_H2_FLOOD_H
#define GW_NODE_PROXY_DOWNSTREAM_H2_FLOOD_H

#include "node/proxy/downstream/h2_session.h"

/* The WINDOW_UPDATE and priority frames that a new connection may send. */
#define H2_FLOOD_FIRST_GRANTS 128u

/* Ends the connection because it exceeded a limit. */
void h2_flood_end_session(struct h2_session *session, enum h2_excess excess);
/* Counts a stream reset that the client sent or provoked. Both cost the server the same
 * work (CVE-2023-44487, CVE-2025-8671). */
void h2_flood_count_reset(struct h2_session *session);
/* Frames of closed streams up to `id` are ignored instead of ending the connection. */
void h2_flood_tolerate_up_to(struct h2_session *session, int32_t id);
/* Records a stream that exceeded `http2.streams`. It counts as a reset at once, because the
 * RST_STREAM is never sent to a client that does not read. */
void h2_flood_count_refusal(struct h2_session *session, int32_t id);
/* Counts a control frame, unless the connection's traffic justifies it. */
void h2_flood_count_control(struct h2_session *session);
/* Counts a frame that carries no part of a request. This uses the frame header, because
 * nghttp2 does not report frames of unknown types or of closed streams. */
void h2_flood_count_frame(struct h2_session *session, uint32_t size, uint8_t type,
                          uint8_t flags, int32_t id);
/* A DATA frame with content was received. */
void h2_flood_note_data(struct h2_session *session);
/* A HEADERS or DATA frame was sent. `stream` is NULL if it is closed. */
void h2_flood_note_sent(struct h2_session *session, const nghttp2_frame *frame,
                        const struct h2_stream *stream);

#endif
