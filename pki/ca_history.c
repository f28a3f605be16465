#include "pki/ca_history.h"

#include "pki/certificate.h"
#include "pki/keyfile.h"

#include <stdio.h>

#define FILE_MAX  (1u << 20)
#define PATH_SIZE 4200
#define HEX_SIZE  (2 * CERTIFICATE_SHA256_SIZE + 1)

static const char *path_of(const char *data_dir, const char *name, char out[PATH_SIZE])
{
    snprintf(out, PATH_SIZE, "%s/%s", data_dir, name);
    return out;
}

static bool contains(const struct buffer *history, const char *hex)
{
    return history->size > 0 &&
           slice_find(buffer_slice(history), slice_from_string(hex)) != SIZE_MAX;
}

static enum result append_missing(struct buffer *history, struct slice ca_pem,
                                  struct error *err)
{
    struct certificate_bundle bundle = {0};

    if (certificate_bundle_from_pem(ca_pem, &bundle, err) != GW_OK)
        return err->code;
    for (size_t i = 0; i < bundle.count; i++) {
        uint8_t hash[CERTIFICATE_SHA256_SIZE];
        char hex[HEX_SIZE];

        certificate_sha256(bundle.items[i], hash);
        slice_to_hex(slice_of(hash, sizeof hash), hex);
        if (!contains(history, hex))
            buffer_printf(history, "%s\n", hex);
    }
    certificate_bundle_deinit(&bundle);
    return history->failed ? error_set(err, GW_NO_MEMORY, "extend the CA history") : GW_OK;
}

/* A missing file leaves `history` empty. */
static enum result read_history(const char *data_dir, struct buffer *history,
                                struct error *err)
{
    char path[PATH_SIZE];

    enum result result =
        keyfile_read(path_of(data_dir, CA_HISTORY_FILE, path), FILE_MAX, history, err);
    if (result != GW_NOT_FOUND)
        return result;
    *err = ERROR_NONE;
    return GW_OK;
}

static enum result extend(const char *data_dir, struct buffer *history, struct slice ca_pem,
                          struct error *err)
{
    const size_t size_before = history->size;
    char path[PATH_SIZE];

    enum result result = append_missing(history, ca_pem, err);
    if (result != GW_OK || history->size == size_before)
        return result;
    return keyfile_write(path_of(data_dir, CA_HISTORY_FILE, path), buffer_slice(history),
                         0644, err);
}

enum result ca_history_create(const char *data_dir, struct slice ca_pem, struct error *err)
{
    struct buffer history;

    buffer_init(&history, 0);
    enum result result = extend(data_dir, &history, ca_pem, err);
    buffer_deinit(&history);
    return result;
}

enum result ca_history_add(const char *data_dir, struct slice ca_pem, struct error *err)
{
    struct buffer history;

    buffer_init(&history, 0);
    enum result result = read_history(data_dir, &history, err);
    if (result == GW_OK && history.size > 0)
        result = extend(data_dir, &history, ca_pem, err);
    buffer_deinit(&history);
    return result;
}

enum result ca_history_find(const char *data_dir, const uint8_t *sha256, bool *ret_is_found,
                            struct error *err)
{
    struct buffer history, pem;
    char path[PATH_SIZE], hex[HEX_SIZE];

    buffer_init(&history, 0);
    buffer_init(&pem, 0);
    enum result result = read_history(data_dir, &history, err);
    if (result == GW_OK)
        result = keyfile_read(path_of(data_dir, "ca.pem", path), FILE_MAX, &pem, err);
    if (result == GW_OK)
        result = append_missing(&history, buffer_slice(&pem), err);
    slice_to_hex(slice_of(sha256, CERTIFICATE_SHA256_SIZE), hex);
    *ret_is_found = contains(&history, hex);
    buffer_deinit(&history);
    buffer_deinit(&pem);
    return result;
}
