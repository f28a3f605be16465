/* Reads resource files from disk. */
#include "model/source/source_files.h"

#include "pki/keyfile.h"

#include <errno.h>
#include <stdlib.h>

#define FILE_MAX   VALUE_DOCUMENT_MAX
#define INPUT_MAX  (1u << 30) /* ends an endless stream, such as /dev/zero */
#define CHUNK_SIZE 65536

const char *source_files_getenv(void *context, const char *name)
{
    (void)context;
    return getenv(name);
}

bool source_files_read(void *context, struct arena *arena, struct slice file,
                       struct slice path, struct slice *ret_content, struct error *err)
{
    struct buffer text;
    size_t folder = file.size;
    struct slice full = path;

    (void)context;
    while (folder > 0 && file.data[folder - 1] != '/')
        folder--;
    if (path.size > 0 && path.data[0] != '/' && folder > 0)
        full = arena_printf(arena, "%.*s%.*s", (int)folder, file.data, SLICE_ARG(path));
    buffer_init(&text, FILE_MAX);
    bool is_read = keyfile_read(arena_string(arena, full), FILE_MAX, &text, err) == GW_OK;
    if (is_read)
        *ret_content = arena_copy(arena, buffer_slice(&text));
    buffer_deinit(&text);
    return is_read;
}

static enum result read_stream(FILE *stream, const char *name, struct buffer *text,
                               struct error *err)
{
    char chunk[CHUNK_SIZE];

    while (!feof(stream)) {
        const size_t size = fread(chunk, 1, sizeof chunk, stream);
        if (ferror(stream))
            return error_set(err, GW_FAILED, "%s: %s", name, strerror(errno));
        if (text->size + size > INPUT_MAX)
            return error_set(err, GW_INVALID,
                             "%s: larger than 1 GiB; next: split it into several files",
                             name);
        if (!buffer_append(text, chunk, size))
            return error_set(err, GW_NO_MEMORY, "%s: out of memory", name);
    }
    return GW_OK;
}

enum result source_files_load(const char *path, struct buffer *text, struct error *err)
{
    FILE *stream = fopen(path, "rbe");

    if (stream == NULL)
        return error_set(err, GW_FAILED, "%s: %s", path, strerror(errno));
    const enum result result = read_stream(stream, path, text, err);
    fclose(stream);
    return result;
}

/* Reads `stream`, or the file `name` if that is NULL. */
static enum result add(struct source *source, FILE *stream, const char *name,
                       struct diagnostics *diagnostics, struct error *err)
{
    struct buffer text;

    buffer_init(&text, 0);
    enum result result = stream != NULL ? read_stream(stream, name, &text, err)
                                        : source_files_load(name, &text, err);
    if (result == GW_OK &&
        !source_add(source, slice_from_string(name), buffer_slice(&text), diagnostics) &&
        !diagnostics_failed(diagnostics))
        result = error_set(err, GW_NO_MEMORY, "%s: out of memory", name);
    buffer_deinit(&text);
    return result;
}

enum result source_files_add_stream(struct source *source, FILE *stream, const char *name,
                                    struct diagnostics *diagnostics, struct error *err)
{
    return add(source, stream, name, diagnostics, err);
}

enum result source_files_add_file(struct source *source, const char *path,
                                  struct diagnostics *diagnostics, struct error *err)
{
    return add(source, NULL, path, diagnostics, err);
}
