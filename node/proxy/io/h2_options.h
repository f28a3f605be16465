/* nghttp2's built-in flood limits, set so that they never apply before a Listener's own.
 * Which of them exist depends on the version and on the distribution's patches, and is
 * detected at build time. */
#ifndef GW_NODE_PROXY_IO_H2_OPTIONS_H
#define GW_NODE_PROXY_IO_H2_OPTIONS_H

#include <nghttp2/nghttp2.h>

/* The most CONTINUATION frames of one header block that is limited to `header_bytes`. */
static inline size_t h2_options_continuations(uint64_t header_bytes)
{
    const size_t least = 8, frames = (size_t)(header_bytes / 4096);

    return frames > least ? frames : least;
}

/* Sets the limits of the next session that is created with `option`. `control_frames` is
 * the count of `http2.controlFrames`, or 0. */
void h2_options_set_limits(nghttp2_option *option, uint64_t header_bytes,
                           uint64_t control_frames);

#endif
