/* A file in the data directory that keeps a cache across restarts. It has a checksum, and
 * a missing or damaged file counts as empty. Writes run on libuv's thread pool and replace
 * the file atomically. The loop's thread only. */
#ifndef GW_NODE_CONTROL_UTIL_STATE_FILE_H
#define GW_NODE_CONTROL_UTIL_STATE_FILE_H

#include "base/buffer.h"

#include <uv.h>

struct state_file;

/* Reads "DIRECTORY/NAME", blocking. `limit_bytes` bounds the content in both directions.
 * Returns NULL when out of memory. */
struct state_file *state_file_open(uv_loop_t *loop, const char *directory, const char *name,
                                   size_t limit_bytes);
/* The content that was last read or saved. Borrowed until the next save. Accepts NULL. */
struct slice state_file_content(const struct state_file *file);
/* Copies `content` and writes it in the background, unless the file already has it. A
 * failure is logged once, and the next call tries again. Accepts NULL. */
void state_file_save(struct state_file *file, struct slice content);
/* Blocks until the saved content is written, as before another process reads it. Accepts
 * NULL. */
void state_file_flush(struct state_file *file);
/* Flushes. The loop must run afterwards to free the memory. Accepts NULL. */
void state_file_close(struct state_file *file);

#endif
