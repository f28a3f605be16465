/* Hides the password of USER:PASSWORD@HOST in messages, because they end up in CI logs.
 * Any thread. */
#ifndef GW_MODEL_FORMATS_PASSWORD_MASK_H
#define GW_MODEL_FORMATS_PASSWORD_MASK_H

#include "base/slice.h"

/* Copies the first `capacity` bytes of `text` to `out`, with a '*' for each byte of a
 * password, and returns the copy. Pass the uncut text: a password is recognised by the '@'
 * after it. `out` may be the memory of `text`. */
struct slice password_mask(struct slice text, char *out, size_t capacity);
/* Whether password_mask() finds a password in the first 4 KiB of `text`. */
bool password_mask_is_needed(struct slice text);

#endif
