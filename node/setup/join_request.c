/* The file holds the line "NAME PEER", the key as PEM, and the CSR as PEM. */
#include "node/setup/join_request.h"

#include "pki/keyfile.h"

#include <unistd.h>

#define FILE_MAX (64u << 10)

static bool load(const char *path, struct slice heading, EVP_PKEY **ret_key,
                 struct buffer *csr)
{
    struct error ignored = ERROR_NONE;
    struct buffer text;
    bool is_loaded = false;

    buffer_init(&text, 0);
    if (keyfile_read(path, FILE_MAX, &text, &ignored) == GW_OK &&
        slice_starts_with(buffer_slice(&text), heading)) {
        const struct slice pem = slice_from(buffer_slice(&text), heading.size);
        const size_t at = slice_find(pem, SLICE("-----BEGIN CERTIFICATE REQUEST"));
        is_loaded = at != SIZE_MAX &&
                    key_from_pem(slice_sub(pem, 0, at), ret_key, &ignored) == GW_OK;
        if (is_loaded)
            buffer_append_slice(csr, slice_from(pem, at));
    }
    buffer_wipe(&text);
    return is_loaded;
}

enum result join_request_prepare(const struct offline_options *options, EVP_PKEY **ret_key,
                                 struct buffer *csr, bool *ret_is_resumed,
                                 struct error *err)
{
    const char *path = options->request_file;
    struct buffer text;

    buffer_init(&text, FILE_MAX);
    buffer_printf(&text, "%s %s\n", options->name, directory_peer(options));
    *ret_is_resumed = path != NULL && load(path, buffer_slice(&text), ret_key, csr);
    if (!*ret_is_resumed && key_generate(ret_key, err) == GW_OK &&
        certificate_request_make(*ret_key, slice_from_string(options->name), csr, err) ==
            GW_OK &&
        path != NULL && key_to_pem(*ret_key, &text, err) == GW_OK) {
        if (buffer_append_slice(&text, buffer_slice(csr)))
            keyfile_write(path, buffer_slice(&text), 0600, err);
        else
            error_set(err, GW_NO_MEMORY, "save the join request");
    }
    buffer_wipe(&text);
    return err->code;
}

void join_request_discard(const struct offline_options *options)
{
    /* A request that stays is harmless: the next attempt sends it again. */
    if (options->request_file != NULL)
        (void)!truncate(options->request_file, 0);
}
