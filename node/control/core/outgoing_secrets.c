/* Secrets are decrypted for each request and then wiped, so none stays in memory. The
 * cost is that a secret in a node file is read on the loop. */
#include "node/control/core/outgoing_secrets.h"

#include "model/kinds/secret_header.h"
#include "node/control/core/control_internal.h"
#include "node/control/util/secrets.h"
#include "pki/key.h"

#include <stdio.h>

static bool read_secret(const struct control *control, const struct resource *resource,
                        const char *path, const struct blob *blob, struct buffer *plain,
                        struct error *err)
{
    struct secret_keys keys = {control->key, control->other_key, control->has_other_key};

    buffer_reset(plain);
    enum result result = secrets_read(&keys, resource, path, blob, NULL, plain, err);
    secret_keys_wipe(&keys);
    return result == GW_OK;
}

bool outgoing_secret(const struct control *control, const struct resource *resource,
                     const char *path, const struct blob *blob, struct buffer *plain,
                     struct error *err)
{
    if (!read_secret(control, resource, path, blob, plain, err))
        return false;
    while (plain->size > 0 &&
           (plain->data[plain->size - 1] == '\n' || plain->data[plain->size - 1] == '\r'))
        plain->size--;
    return true;
}

bool outgoing_headers(const struct control *control, const struct resource *resource,
                      const char *path, const struct secret_pair *pairs, size_t count,
                      struct buffer *out, struct error *err)
{
    struct buffer plain, text;
    bool ok = true;

    buffer_init(&plain, SECRET_MAX);
    buffer_init(&text, 0);
    for (size_t i = 0; ok && i < count; i++) {
        char at[300];
        snprintf(at, sizeof at, "%s.%.*s", path, SLICE_ARG(pairs[i].name));
        ok = read_secret(control, resource, at, &pairs[i].value, &plain, err);
        struct slice value;
        if (ok && token_is_valid(pairs[i].name) &&
            secret_header_value(buffer_slice(&plain), &text, &value))
            buffer_printf(out, "%.*s: %.*s\r\n", SLICE_ARG(pairs[i].name),
                          SLICE_ARG(value));
    }
    buffer_wipe(&plain);
    buffer_wipe(&text);
    return ok;
}
