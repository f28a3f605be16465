#include "node/files_record.h"

#include "model/value/value.h"
#include "pki/keyfile.h"

#include <stdio.h>

#define FILE_MAX  4096
#define PATH_SIZE 4200

static const char *path_of(const char *data_dir, char out[PATH_SIZE])
{
    snprintf(out, PATH_SIZE, "%s/files.applied", data_dir);
    return out;
}

static void copy(char out[FILES_DIGEST_SIZE], const struct value *root, const char *key)
{
    const struct slice text = value_text(root, key);

    if (text.size > 0)
        snprintf(out, FILES_DIGEST_SIZE, "%.*s", SLICE_ARG(text));
}

enum result files_record_read(const char *data_dir, struct files_record *ret_record,
                              struct error *err)
{
    char path[PATH_SIZE];
    struct buffer text;
    struct arena arena;

    memset(ret_record, 0, sizeof *ret_record);
    buffer_init(&text, 0);
    arena_init(&arena, 0, 0);
    enum result result = keyfile_read(path_of(data_dir, path), FILE_MAX, &text, err);
    if (result == GW_OK) {
        const struct value *root = json_read(&arena, buffer_slice(&text), err);
        copy(ret_record->applied, root, "applied");
        copy(ret_record->pending, root, "pending");
        copy(ret_record->request_id, root, "requestId");
        if (value_get(root, "applied") == NULL)
            result = error_set(err, GW_DAMAGED,
                               "'%s' is damaged; delete it to apply the files again", path);
    } else if (result == GW_NOT_FOUND) {
        *err = ERROR_NONE;
        result = GW_OK;
    }
    arena_deinit(&arena);
    buffer_deinit(&text);
    return result;
}

enum result files_record_write(const char *data_dir, const struct files_record *record,
                               struct error *err)
{
    char path[PATH_SIZE], text[FILE_MAX];

    snprintf(text, sizeof text,
             "{\"applied\":\"%s\",\"pending\":\"%s\",\"requestId\":\"%s\"}\n",
             record->applied, record->pending, record->request_id);
    return keyfile_write(path_of(data_dir, path), slice_from_string(text), 0600, err);
}
