/* Small files for keys, certificates and the identity. Writes are atomic and survive a
 * power failure. Blocking: use it at start-up, in init and join, or on the thread pool. */
#ifndef GW_PKI_KEYFILE_H
#define GW_PKI_KEYFILE_H

#include "base/buffer.h"
#include "base/error.h"
#include "base/node_file.h"

#include <sys/types.h>

/* Writes a temporary file beside it, fsyncs it, renames it over `path` and
 * fsyncs the directory. Secrets take mode 0600. GW_IO. */
enum result keyfile_write(const char *path, struct slice bytes, mode_t mode,
                          struct error *err);
/* Renames within a directory and fsyncs it. GW_IO. */
enum result keyfile_rename(const char *from, const char *to, struct error *err);
/* Appends the whole file. GW_NOT_FOUND, GW_TOO_LARGE above `limit`, GW_IO. */
enum result keyfile_read(const char *path, size_t limit, struct buffer *out,
                         struct error *err);
/* Reads a file that a person may have written into the empty `out`, in the normal form of
 * base/text.h. Also GW_MALFORMED. */
enum result keyfile_read_text(const char *path, size_t limit, struct buffer *out,
                              struct error *err);
/* keyfile_read() of a path that a resource names. GW_FORBIDDEN: see node_file_open(). */
enum result keyfile_read_named(const char *path, enum node_file_use use, size_t limit,
                               struct buffer *out, struct error *err);

#endif
