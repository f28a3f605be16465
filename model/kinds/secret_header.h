/* Header values that come from secrets. Any thread. */
#ifndef GW_MODEL_KINDS_SECRET_HEADER_H
#define GW_MODEL_KINDS_SECRET_HEADER_H

#include "base/buffer.h"

#define SECRET_HEADER_EXPECTED                                                     \
    "the secret is not a header value: expected one line of text without control " \
    "characters"

/* The value that a secret's content stands for: in UTF-8, without a byte order mark and
 * without the white space around it. It borrows from `text`, which the caller wipes. False
 * if the value is empty or has a control character, such as a line break. */
bool secret_header_value(struct slice content, struct buffer *text,
                         struct slice *ret_value);

#endif
