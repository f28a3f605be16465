/* How files of the node's were when they were read, so that it shows when they are others:
 * of each its time, size and number. Blocking, a stat per file: pool. */
#ifndef GW_NODE_CONTROL_UTIL_FILE_STAMP_H
#define GW_NODE_CONTROL_UTIL_FILE_STAMP_H

#include "base/buffer.h"

/* Before it is read: what changes meanwhile is then seen as a change. */
void file_stamp_note(struct buffer *marks, const char *path);
/* Whether one of them is another by now, or there or gone. */
bool file_stamp_are_stale(const struct buffer *marks);

#endif
