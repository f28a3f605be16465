/* h2_flood.c counts resets, control frames and CONTINUATION frames itself, and names the
 * limit when it ends a connection. nghttp2 would end it without a reason. */
#include "node/proxy/io/h2_options.h"

/* nghttp2's default for acknowledgements that wait to be sent. */
#define OUTBOUND_ACKS 1000u

void h2_options_set_limits(nghttp2_option *option, uint64_t header_bytes,
                           uint64_t control_frames)
{
    nghttp2_option_set_max_outbound_ack(option, (size_t)(OUTBOUND_ACKS + control_frames));
#ifdef HAVE_NGHTTP2_STREAM_RESET_RATE_LIMIT
    nghttp2_option_set_stream_reset_rate_limit(option, UINT32_MAX, UINT32_MAX);
#endif
#ifdef HAVE_NGHTTP2_GLITCH_RATE_LIMIT
    nghttp2_option_set_glitch_rate_limit(option, UINT32_MAX, UINT32_MAX);
#endif
#ifdef HAVE_NGHTTP2_MAX_CONTINUATIONS
    nghttp2_option_set_max_continuations(option,
                                         h2_options_continuations(header_bytes) + 1);
#else
    (void)header_bytes;
#endif
}
