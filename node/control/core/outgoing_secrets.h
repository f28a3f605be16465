/* Secrets in the headers of outgoing requests (webhooks, OTLP). The loop's thread only. */
#ifndef GW_NODE_CONTROL_CORE_OUTGOING_SECRETS_H
#define GW_NODE_CONTROL_CORE_OUTGOING_SECRETS_H

#include "base/buffer.h"
#include "base/error.h"
#include "model/catalog/resource.h"

struct control;

/* Into `plain`, without the end of its line, which editors put into files. `path`:
 * "spec.secret". False: `err` says why. To be wiped by key_buffer_wipe. */
bool outgoing_secret(const struct control *control, const struct resource *resource,
                     const char *path, const struct blob *blob, struct buffer *plain,
                     struct error *err);
/* A line for each of a map at `path`; what is no valid header is left out. */
bool outgoing_headers(const struct control *control, const struct resource *resource,
                      const char *path, const struct secret_pair *pairs, size_t count,
                      struct buffer *out, struct error *err);

#endif
