/* Walks directories of resource files. */
#include "model/source/source_walk.h"

#include "base/text.h"
#include "model/source/source_files.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>

struct visit {
    struct source_walk *walk;
    struct source *source;
    struct diagnostics *diagnostics;
    struct error *err;
    bool is_inspection;
    bool has_resources; /* inspection: a resource file was found */
    bool has_repeats;   /* it met a file or directory that was read before */
};

void source_walk_init(struct source_walk *walk, bool is_recursive)
{
    *walk = (struct source_walk){.is_recursive = is_recursive};
    arena_init(&walk->arena, 0, 0);
    table_init(&walk->visited);
}

void source_walk_deinit(struct source_walk *walk)
{
    table_deinit(&walk->visited);
    arena_deinit(&walk->arena);
}

void source_walk_note_empty(struct source_walk *walk, const char *path)
{
    if (walk->first_empty == NULL)
        walk->first_empty = path;
}

bool source_walk_is_broken_link(const char *path)
{
    struct stat info;

    return stat(path, &info) != 0 && lstat(path, &info) == 0 && S_ISLNK(info.st_mode);
}

static enum result no_memory(struct visit *visit)
{
    return error_set(visit->err, GW_NO_MEMORY, "out of memory");
}

static enum result unreadable(struct visit *visit, const char *path)
{
    return error_set(visit->err, GW_FAILED, "%s: cannot be read: %s", path,
                     strerror(errno));
}

static enum result mark_visited(struct visit *visit, const struct stat *info,
                                bool *ret_is_new)
{
    struct source_walk *walk = visit->walk;
    const uint64_t identity[2] = {info->st_dev, info->st_ino};
    struct slice key = slice_of(identity, sizeof identity);

    *ret_is_new = table_get(&walk->visited, key) == NULL;
    visit->has_repeats |= !*ret_is_new;
    if (!*ret_is_new)
        return GW_OK;
    key = arena_copy(&walk->arena, key);
    return key.data != NULL && table_put(&walk->visited, key, walk) ? GW_OK
                                                                    : no_memory(visit);
}

static bool has_resource_suffix(const char *name)
{
    const char *suffix = strrchr(name, '.');

    return suffix != NULL &&
           (strcasecmp(suffix, ".yaml") == 0 || strcasecmp(suffix, ".yml") == 0 ||
            strcasecmp(suffix, ".json") == 0);
}

/* Other tools keep YAML and JSON in the same trees. */
static bool may_hold_resources(struct slice text)
{
    return slice_find(text, SLICE(GW_API_VERSION)) != SIZE_MAX ||
           slice_find(text, SLICE("gw\\/")) != SIZE_MAX;
}

static enum result inspect_file(struct visit *visit, const char *path)
{
    struct buffer text;
    struct error ignored;

    buffer_init(&text, 0);
    const enum result result = source_files_load(path, &text, visit->err);
    /* A text that cannot be converted may hold anything. */
    if (result == GW_OK && (text_normalize(&text, &ignored) != GW_OK ||
                            may_hold_resources(buffer_slice(&text)))) {
        visit->has_resources = true;
        if (visit->source != NULL)
            source_add(visit->source, slice_from_string(path), buffer_slice(&text),
                       visit->diagnostics);
    }
    buffer_deinit(&text);
    return result;
}

static enum result visit_file(struct visit *visit, const char *path,
                              const struct stat *info)
{
    bool is_new;

    if (mark_visited(visit, info, &is_new) != GW_OK)
        return visit->err->code;
    if (visit->is_inspection)
        return is_new && S_ISREG(info->st_mode) ? inspect_file(visit, path) : GW_OK;
    /* In a tree, a link and its target are both found. */
    if (!is_new && visit->walk->is_recursive)
        return GW_OK;
    const size_t before = visit->source->object_count;
    const enum result result =
        source_files_add_file(visit->source, path, visit->diagnostics, visit->err);
    if (info->st_size == 0 && visit->source->object_count == before)
        source_walk_note_empty(visit->walk, path);
    return result;
}

static enum result note_skipped(struct visit *visit, const char *path)
{
    struct source_walk *walk = visit->walk;
    const char **entry =
        arena_grow(&walk->arena, (void **)&walk->skipped, &walk->skipped_count,
                   &walk->skipped_capacity, sizeof *entry);

    if (entry == NULL)
        return no_memory(visit);
    *entry = path;
    return GW_OK;
}

static enum result visit_directory(struct visit *visit, const char *path,
                                   const struct stat *info);

static enum result visit_entry(struct visit *visit, const char *directory, const char *name)
{
    const bool has_slash = slice_ends_with(slice_from_string(directory), SLICE("/"));
    const char *path =
        arena_printf(&visit->walk->arena, "%s%s%s", directory, has_slash ? "" : "/", name)
            .data;
    const bool descends = visit->is_inspection || visit->walk->is_recursive;
    struct stat info;

    if (path == NULL)
        return no_memory(visit);
    if (stat(path, &info) != 0) {
        const bool is_dangling = errno == ENOENT || errno == ELOOP || errno == ENOTDIR;
        if (has_resource_suffix(name) || (descends && !is_dangling))
            return unreadable(visit, path);
        /* A broken link may have led to a directory of resource files. */
        if (!visit->is_inspection)
            return note_skipped(visit, path);
        return visit->source != NULL ? unreadable(visit, path) : GW_OK;
    }
    if (S_ISDIR(info.st_mode))
        return descends ? visit_directory(visit, path, &info) : note_skipped(visit, path);
    return has_resource_suffix(name) ? visit_file(visit, path, &info) : GW_OK;
}

/* `lost+found` is at the root of many volumes, and only root may read it. */
static int is_visible(const struct dirent *entry)
{
    return entry->d_name[0] != '.' && strcmp(entry->d_name, "lost+found") != 0;
}

static int compare_names(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

static enum result visit_directory(struct visit *visit, const char *path,
                                   const struct stat *info)
{
    struct dirent **entries;
    bool is_new;

    enum result result = mark_visited(visit, info, &is_new);
    if (result != GW_OK || !is_new)
        return result;
    const int count = scandir(path, &entries, is_visible, compare_names);
    if (count < 0)
        return unreadable(visit, path);
    for (int i = 0; i < count; i++) {
        if (result == GW_OK && !(visit->has_resources && visit->source == NULL))
            result = visit_entry(visit, path, entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
    return result;
}

static enum result visit_path(struct visit *visit, const char *path)
{
    struct stat info;

    if (stat(path, &info) != 0)
        return error_set(visit->err, GW_FAILED, "%s: %s", path, strerror(errno));
    return S_ISDIR(info.st_mode) ? visit_directory(visit, path, &info)
                                 : visit_file(visit, path, &info);
}

enum result source_walk_add(struct source_walk *walk, const char *path,
                            struct source *source, struct diagnostics *diagnostics,
                            struct error *err)
{
    struct visit visit = {
        .walk = walk, .source = source, .diagnostics = diagnostics, .err = err};
    const size_t before = source->object_count;
    const enum result result = visit_path(&visit, path);

    if (source->object_count == before && !visit.has_repeats)
        source_walk_note_empty(walk, path);
    return result;
}

void source_walk_inspect(struct source_walk *walk, struct source *source,
                         struct diagnostics *diagnostics)
{
    size_t kept = 0;

    for (size_t i = 0; i < walk->skipped_count; i++) {
        struct error err = ERROR_NONE;
        struct visit visit = {.walk = walk,
                              .source = source,
                              .diagnostics = diagnostics,
                              .err = &err,
                              .is_inspection = true};
        if (visit_path(&visit, walk->skipped[i]) != GW_OK)
            diagnostics_add(diagnostics, NULL, "unreadable", "%s", err.text);
        if (visit.has_resources || err.code != GW_OK)
            walk->skipped[kept++] = walk->skipped[i];
    }
    walk->skipped_count = kept;
}
