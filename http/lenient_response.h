/* Reads response heads that break the grammar in ways that curl, nginx and HAProxy accept.
 * Used by the HTTP/1 and HTTP/2 response parsers, and only once the strict rules have
 * failed. Never used for requests.
 *
 * Every resulting header is valid: its name is a token, and its value has no control bytes
 * and no whitespace at its ends. Values are repaired in place, so the input must be
 * writable. No allocation. One thread. */
#ifndef GW_HTTP_LENIENT_RESPONSE_H
#define GW_HTTP_LENIENT_RESPONSE_H

#include "http/h1_parse.h"

/* Parses the status line and the headers, from the start of `data`. Call it again with more
 * bytes after H1_MORE; `parse->at` and `parse->scanned` must be 0 before the first call. */
enum h1_result lenient_response_parse_lines(struct h1_parse *parse,
                                            struct http_message *message,
                                            struct slice data);
/* Adds a header, or omits it if its name is printable but not a token. H1_BAD: the name is
 * empty or has whitespace or control bytes, or the value has CR, LF or NUL. */
enum h1_result lenient_response_add_header(struct http_message *message, struct slice name,
                                           struct slice value);
/* Sets has_length and content_length from all Content-Length headers, which may be lists.
 * False: they are not all the same number, and neither field is set. */
bool lenient_response_read_length(struct http_message *message);
/* Reads all Transfer-Encoding headers. False: one names a coding other than chunked or
 * identity. */
bool lenient_response_read_coding(const struct http_message *message, bool *ret_chunked);

#endif
