/* File stamps: the modification time, size, inode and permissions of node files, recorded
 * to detect changes. The functions block on one stat() per file, so call them on the thread
 * pool. */
#ifndef GW_NODE_CONTROL_UTIL_FILE_STAMP_H
#define GW_NODE_CONTROL_UTIL_FILE_STAMP_H

#include "base/buffer.h"

/* Records a file's stamp. Call it before the read, so that a concurrent change is
 * detected. */
void file_stamp_note(struct buffer *marks, const char *path);
/* Whether one of the files has changed, appeared or disappeared. */
bool file_stamp_has_changed(const struct buffer *marks);

#endif
