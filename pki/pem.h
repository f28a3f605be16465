/* PEM text as people save and paste it. OpenSSL silently skips a block that is indented,
 * follows a byte order mark or shares a line with the previous block, so all PEM input is
 * normalized first. Any thread may call these functions. */
#ifndef GW_PKI_PEM_H
#define GW_PKI_PEM_H

#include "base/buffer.h"
#include "base/error.h"

#include <openssl/bio.h>

/* Appends `text` in the normal form of base/text.h, with the lines of each PEM block
 * trimmed. Text outside the blocks is kept. Fails as text_append_normalized() does. */
enum result pem_append_normalized(struct buffer *out, struct slice text, struct error *err);
/* A BIO that owns a normalized copy of `text`. BIO_free() wipes the copy. NULL if `text`
 * is empty or cannot be converted. */
BIO *pem_open(struct slice text);

#endif
