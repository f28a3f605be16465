/* Base64 (RFC 4648): the standard alphabet with padding, and the URL alphabet without.
 * Decoding is strict: no white space, no missing or extra padding, and the unused bits of
 * the last digit must be zero. Each byte string therefore has exactly one encoding. Any
 * thread. */
#ifndef GW_PKI_BASE64_H
#define GW_PKI_BASE64_H

#include "base/arena.h"
#include "base/buffer.h"

/* Append to `out`; false when above its limit or out of memory. */
bool base64_encode(struct buffer *out, struct slice bytes);
bool base64url_encode(struct buffer *out, struct slice bytes);
/* Append to `out`. They return false for invalid base64, or as above. `out` may then hold
 * partial output, which the caller must discard. */
bool base64_decode(struct buffer *out, struct slice text);
bool base64url_decode(struct buffer *out, struct slice text);
/* The same into an arena. NULL data: invalid base64, or out of memory. */
struct slice base64url_decode_in(struct arena *arena, struct slice text);
/* The standard alphabet, with padding or without. */
struct slice base64_decode_in(struct arena *arena, struct slice text);

#endif
