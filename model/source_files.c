#include "model/source_files.h"

#include "pki/keyfile.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>

#define FILE_MAX   VALUE_DOCUMENT_MAX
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

enum result source_files_add_stream(struct source *source, FILE *stream, const char *name,
                                    struct problems *problems, struct error *err)
{
    enum result result = GW_OK;
    struct buffer text;

    buffer_init(&text, FILE_MAX);
    while (result == GW_OK && !feof(stream)) {
        char *room = buffer_reserve(&text, CHUNK_SIZE);
        if (room == NULL) {
            result = error_set(err, GW_INVALID,
                               "%s: larger than 16 MiB; next: split it into several files",
                               name);
            break;
        }
        buffer_commit(&text, fread(room, 1, CHUNK_SIZE, stream));
        if (ferror(stream))
            result = error_set(err, GW_FAILED, "%s: %s", name, strerror(errno));
    }
    if (result == GW_OK)
        source_add(source, slice_from_string(name), buffer_slice(&text), problems);
    buffer_deinit(&text);
    return result;
}

enum result source_files_add_file(struct source *source, const char *path,
                                  struct problems *problems, struct error *err)
{
    FILE *stream = fopen(path, "rbe");

    if (stream == NULL)
        return error_set(err, GW_FAILED, "%s: %s", path, strerror(errno));
    enum result result = source_files_add_stream(source, stream, path, problems, err);
    fclose(stream);
    return result;
}

static bool is_configuration(const char *name)
{
    const char *ending = strrchr(name, '.');

    return name[0] != '.' && ending != NULL &&
           (strcmp(ending, ".yaml") == 0 || strcmp(ending, ".yml") == 0 ||
            strcmp(ending, ".json") == 0);
}

static bool is_directory(const char *path)
{
    struct stat info;

    return stat(path, &info) == 0 && S_ISDIR(info.st_mode);
}

enum result source_files_add_path(struct source *source, const char *path,
                                  struct problems *problems, struct error *err)
{
    enum result result = GW_OK;
    struct dirent **entries;

    if (!is_directory(path))
        return source_files_add_file(source, path, problems, err);
    const int count = scandir(path, &entries, NULL, alphasort);
    if (count < 0)
        return error_set(err, GW_FAILED, "%s: cannot be read: %s", path, strerror(errno));
    for (int i = 0; i < count; i++) {
        char full[4400];
        snprintf(full, sizeof full, "%s/%s", path, entries[i]->d_name);
        if (result == GW_OK && is_configuration(entries[i]->d_name) && !is_directory(full))
            result = source_files_add_file(source, full, problems, err);
        free(entries[i]);
    }
    free(entries);
    return result;
}
