/* URI paths: validation, and the normal form that routes and rules are matched on.
 * docs/reference/paths.md has the rules. Any thread; no state and no allocation. */
#ifndef GW_HTTP_URI_PATH_H
#define GW_HTTP_URI_PATH_H

#include "base/slice.h"

/* The size of the buffer that the normal form of a path of `size` bytes may need. */
#define URI_PATH_CAPACITY(size) (3 * (size) + 1)

/* The fast test for an ordinary path. True means that the path is in normal form and that
 * all servers read it alike. False proves nothing. */
bool uri_path_is_plain(struct slice path);

/* RFC 3986 §6.2.2: decodes unreserved characters (once: "%252e" stays), writes other
 * escapes in upper case, escapes bytes that are not visible ASCII, merges "//" and resolves
 * "." and "..". An empty path becomes "/".
 *
 * Returns false for a malformed escape, NUL, overlong UTF-8, and a dot segment that only
 * some servers see ("..;x", "..%2F", "..\"). `out` holds URI_PATH_CAPACITY(path.size) bytes
 * and does not overlap the path. *ret_path is the input itself if nothing changes. */
bool uri_path_normalise(struct slice path, char *out, struct slice *ret_path);

/* The functions below take a path that uri_path_normalise accepts. */

/* Whether a segment is "." or "..", escaped or not. */
bool uri_path_has_dot_segment(struct slice path);
/* The normal form, but with repeated slashes and dot segments left in place. */
struct slice uri_path_normalise_escapes(struct slice path, char *out);
/* Merges repeated slashes and changes nothing else. `out` holds path.size bytes and may be
 * path.data. */
struct slice uri_path_merge_slashes(struct slice path, char *out);
/* Translates an offset in the normal form to an offset in `path`, which has no dot
 * segments. An offset never falls inside an escape or a run of slashes. */
size_t uri_path_offset(struct slice path, size_t normal_offset);
/* False for a path with a backslash, the byte 0xC0 or 0xC1, or a segment that starts with
 * ';', in any spelling. */
bool uri_path_is_conservative(struct slice path);

/* Reads the byte or the escape at *at and moves *at past it. Returns the byte, or -1 for a
 * malformed escape. */
int uri_path_next_byte(struct slice path, size_t *at);
/* Reads an overlong UTF-8 sequence at *at, moves *at past it and returns its code point.
 * Returns -1 and leaves *at if there is none. */
int32_t uri_path_next_overlong(struct slice path, size_t *at);

#endif
