/* Reads resource files from disk into a `struct source`, for gwctl -f and gwd -f.
 * Blocking; one thread per source. */
#ifndef GW_MODEL_SOURCE_SOURCE_FILES_H
#define GW_MODEL_SOURCE_SOURCE_FILES_H

#include "model/source/source.h"

#include <stdio.h>

/* These three fail if a file cannot be read (GW_FAILED) or is too large (GW_INVALID).
 * Syntax errors go to `diagnostics` and are not a failure. */
enum result source_files_add_stream(struct source *source, FILE *stream, const char *name,
                                    struct diagnostics *diagnostics, struct error *err);
enum result source_files_add_file(struct source *source, const char *path,
                                  struct diagnostics *diagnostics, struct error *err);
/* Appends the text of a file to `text`. */
enum result source_files_load(const char *path, struct buffer *text, struct error *err);

/* The `get` of a struct environment: this process's variables. */
const char *source_files_getenv(void *context, const char *name);
/* A source_read_fn: reads a path that is relative to the file that names it. */
bool source_files_read(void *context, struct arena *arena, struct slice file,
                       struct slice path, struct slice *ret_content, struct error *err);

#endif
