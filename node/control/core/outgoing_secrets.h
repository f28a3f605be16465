/* Secrets in the headers of outgoing requests (webhooks, OTLP). The loop's thread only. */
#ifndef GW_NODE_CONTROL_CORE_OUTGOING_SECRETS_H
#define GW_NODE_CONTROL_CORE_OUTGOING_SECRETS_H

#include "base/buffer.h"
#include "base/error.h"
#include "model/catalog/resource.h"

struct control;

/* Reads the secret at `path`, such as "spec.secret", into `plain`. Strips the trailing
 * newline that editors add to files. Returns false with `err` set on failure. The
 * caller wipes `plain` with buffer_wipe(). */
bool outgoing_secret(const struct control *control, const struct resource *resource,
                     const char *path, const struct blob *blob, struct buffer *plain,
                     struct error *err);
/* Appends a header line for each entry of the map at `path`. Skips invalid headers. */
bool outgoing_headers(const struct control *control, const struct resource *resource,
                      const char *path, const struct secret_pair *pairs, size_t count,
                      struct buffer *out, struct error *err);

#endif
