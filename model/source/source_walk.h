/* Finds the resource files of the paths given to gwctl -f and gwd -f, and the
 * subdirectories that were left out. Blocking; one thread per walk.
 *
 * A directory contributes its .yaml, .yml and .json files (in any case) in byte order of
 * their names. Names that start with a dot are ignored, as is `lost+found`. Symbolic links
 * are followed, so a Kubernetes ConfigMap volume is read once, through the links beside its
 * hidden `..data`. */
#ifndef GW_MODEL_SOURCE_SOURCE_WALK_H
#define GW_MODEL_SOURCE_SOURCE_WALK_H

#include "model/source/source.h"

struct source_walk {
    bool is_recursive;
    /* Subdirectories and broken links that were not read. After source_walk_inspect(): only
     * those that hold resource files, or may. */
    const char **skipped;
    size_t skipped_count, skipped_capacity;
    /* The first given path without objects, or file of zero bytes in a directory. A failed
     * renderer leaves those. NULL if there is none. */
    const char *first_empty;
    /* private */
    struct arena arena;
    struct table visited; /* by device and inode */
};

void source_walk_init(struct source_walk *walk, bool is_recursive);
void source_walk_deinit(struct source_walk *walk);

/* Reads a file or a directory into `source`. Borrows `path`. Fails as
 * source_files_add_file() does. */
enum result source_walk_add(struct source_walk *walk, const char *path,
                            struct source *source, struct diagnostics *diagnostics,
                            struct error *err);
/* Call it once, after the last source_walk_add(). Looks for resource files at any depth of
 * the skipped directories, and reads them into `source` unless that is NULL. What cannot be
 * read or parsed is an error in `diagnostics`. */
void source_walk_inspect(struct source_walk *walk, struct source *source,
                         struct diagnostics *diagnostics);
/* For an input that the caller reads itself. Borrows `path`. */
void source_walk_note_empty(struct source_walk *walk, const char *path);
bool source_walk_is_broken_link(const char *path);

#endif
