/* Requests and responses earn grants, which later frames spend. Only a frame without a
 * grant counts against the Listener's rates. */
#include "node/proxy/downstream/h2_flood.h"

#include "node/proxy/downstream/h2_stream.h"
#include "node/proxy/io/h2_options.h"

/* The WINDOW_UPDATE and priority frames that a DATA frame or a request justifies. A client
 * may update both windows after each read of its application, however large the frames
 * were, so every GRANTED_BYTES justify one more. Up to GRANTS_MAX are saved: Go's client
 * sends that many for 2 GiB in flight. */
#define GRANTS_DATA    2u
#define GRANTED_BYTES  64u
#define GRANTS_REQUEST 4u
#define GRANTS_MAX     (1u << 20)
/* A DATA frame that a window cut below this size justifies nothing (data dribble,
 * CVE-2019-9511). */
#define DRIBBLE_BYTES 16u
/* Each frame of a request or response justifies one other control frame: gRPC clients probe
 * the bandwidth with PING and SETTINGS, and Go's client sends a PING with each
 * cancellation. Fewer are saved than nghttp2 queues acknowledgements (h2_options.c). */
#define CONTROL_GRANTS_MAX 900u
/* A stream that is reset this soon after it began, before its response, is a rapid reset.
 * A client that waits longer is limited by `http2.streams`, as any other client is. */
#define RAPID_RESET_MS   10u
#define RESET_GRANTS_MAX 1000u

static bool is_over(struct h2_rate *rate, struct runtime_config_rate limit, uint64_t now_ms)
{
    if (limit.per_ms == 0)
        return false;
    if (now_ms - rate->since_ms >= limit.per_ms) {
        rate->since_ms = now_ms;
        rate->count = 0;
    }
    return ++rate->count > limit.count;
}

void h2_flood_end_session(struct h2_session *session, enum h2_excess excess)
{
    static const struct {
        enum limit_kind kind;
        enum reason reason;
    } limits[H2_EXCESS_COUNT] = {
        [H2_EXCESS_RESETS] = {LIMIT_KIND_H2_RESETS, REASON_HTTP2_RESETS},
        [H2_EXCESS_CONTROL] = {LIMIT_KIND_H2_CONTROL, REASON_HTTP2_CONTROL},
        [H2_EXCESS_HEAD] = {LIMIT_KIND_H2_HEAD, REASON_HTTP2_HEAD}};
    struct client_info *peer = &session->client->peer;

    if (session->going == H2_ENDING)
        return;
    worker_metrics_h2_excess(&h2_session_worker(session)->counts, excess);
    limit_report(h2_session_worker(session), limits[excess].kind,
                 slice_from_string(peer->listener->name));
    peer->end_reason = (uint8_t)limits[excess].reason;
    nghttp2_session_terminate_session(session->nghttp2, NGHTTP2_ENHANCE_YOUR_CALM);
    session->going = H2_ENDING;
}

void h2_flood_count_reset(struct h2_session *session)
{
    if (is_over(&session->resets, h2_session_config(session)->h2_resets,
                worker_now_ms(h2_session_worker(session))))
        h2_flood_end_session(session, H2_EXCESS_RESETS);
}

static void count_control(struct h2_session *session)
{
    if (is_over(&session->controls, h2_session_config(session)->h2_control_frames,
                worker_now_ms(h2_session_worker(session))))
        h2_flood_end_session(session, H2_EXCESS_CONTROL);
}

void h2_flood_tolerate_up_to(struct h2_session *session, int32_t id)
{
    if (id > session->tolerated_id)
        session->tolerated_id = id;
}

void h2_flood_count_refusal(struct h2_session *session, int32_t id)
{
    struct worker *worker = h2_session_worker(session);

    worker_metrics_reason(&worker->counts, worker->counts.unmatched, REASON_HTTP2_STREAMS);
    limit_report(worker, LIMIT_KIND_H2_STREAMS,
                 slice_from_string(session->client->peer.listener->name));
    h2_flood_tolerate_up_to(session, id);
    h2_flood_count_reset(session);
}

static void earn(unsigned *grants, unsigned most)
{
    if (*grants < most)
        ++*grants;
}

static bool spend(unsigned *grants)
{
    if (*grants == 0)
        return false;
    --*grants;
    return true;
}

void h2_flood_count_control(struct h2_session *session)
{
    if (!spend(&session->control_grants))
        count_control(session);
}

/* Whether a client's RST_STREAM counts against `http2.resets`. `stream` is NULL if it is
 * closed: the reset may have crossed the end of the response. */
static bool is_counted_reset(struct h2_session *session, const struct h2_stream *stream)
{
    if (h2_session_config(session)->h2_counts_all_resets)
        return stream == NULL || !stream->is_response_sent;
    if (stream != NULL &&
        (stream->has_responded ||
         worker_now_ms(h2_session_worker(session)) >= stream->opened_ms + RAPID_RESET_MS))
        return false;
    return !spend(&session->reset_grants);
}

static void grant(struct h2_session *session, size_t count)
{
    session->window_grants += count;
    if (session->window_grants > GRANTS_MAX)
        session->window_grants = GRANTS_MAX;
}

void h2_flood_count_frame(struct h2_session *session, uint32_t size, uint8_t type,
                          uint8_t flags, int32_t id)
{
    switch (type) {
    case NGHTTP2_DATA:
        if (size == 0 && (flags & NGHTTP2_FLAG_END_STREAM) == 0)
            h2_flood_count_control(session);
        break;
    case NGHTTP2_HEADERS:
        session->continuations = 0;
        grant(session, GRANTS_REQUEST);
        earn(&session->control_grants, CONTROL_GRANTS_MAX);
        break;
    case NGHTTP2_CONTINUATION: /* CVE-2024-27316 */
        if (++session->continuations >
            h2_options_continuations(h2_session_config(session)->header_bytes))
            h2_flood_end_session(session, H2_EXCESS_HEAD);
        break;
    case NGHTTP2_SETTINGS: /* nghttp2 ends the connection on an unexpected ACK */
        if ((flags & NGHTTP2_FLAG_ACK) == 0)
            h2_flood_count_control(session);
        break;
    case NGHTTP2_WINDOW_UPDATE:
    case NGHTTP2_PRIORITY:
    case NGHTTP2_PRIORITY_UPDATE: /* browsers may send one more per request */
        if (session->window_grants > 0)
            session->window_grants--;
        else
            count_control(session);
        break;
    case NGHTTP2_RST_STREAM:
        if (is_counted_reset(session, h2_session_stream(session->nghttp2, id)))
            h2_flood_count_reset(session);
        break;
    default: /* PING, GOAWAY and unknown types */
        h2_flood_count_control(session);
        break;
    }
}

void h2_flood_note_data(struct h2_session *session)
{
    earn(&session->control_grants, CONTROL_GRANTS_MAX);
}

void h2_flood_note_sent(struct h2_session *session, const nghttp2_frame *frame,
                        const struct h2_stream *stream)
{
    if (frame->hd.type == NGHTTP2_HEADERS) {
        earn(&session->control_grants, CONTROL_GRANTS_MAX);
        earn(&session->reset_grants, RESET_GRANTS_MAX);
    } else if (frame->hd.length >= DRIBBLE_BYTES || stream == NULL ||
               stream->out_bytes == 0) {
        earn(&session->control_grants, CONTROL_GRANTS_MAX);
        grant(session, GRANTS_DATA + frame->hd.length / GRANTED_BYTES);
    }
}
