/* Small helpers for field values: lists, tokens, parameters, media types
 * (RFC 9110 §5.6). Borrowed slices in, slices of them out. Any thread. */
#ifndef GW_HTTP_FIELDS_H
#define GW_HTTP_FIELDS_H

#include "base/slice.h"

/* Classes of bytes. */
#define FIELDS_TOKEN      1u /* tchar, RFC 9110 §5.6.2 */
#define FIELDS_VALUE      2u /* valid in a field value: visible, SP, HTAB, above 0x7f */
#define FIELDS_HEX        4u
#define FIELDS_HOST       8u  /* letters, digits, '-', '.', '_' */
#define FIELDS_UNRESERVED 16u /* RFC 3986 §2.3 */
extern const uint8_t fields_class[256];

static inline bool fields_is(char c, unsigned classes)
{
    return (fields_class[(unsigned char)c] & classes) != 0;
}
/* For scans of eight bytes at a time: the high bit of each byte of `word` that equals
 * `byte`. A byte above a match may be marked too. */
static inline uint64_t fields_equal_bytes(uint64_t word, unsigned char byte)
{
    const uint64_t ones = 0x0101010101010101u, highs = 0x8080808080808080u;
    const uint64_t zero = word ^ (ones * byte);
    return (zero - ones) & ~zero & highs;
}
/* Not empty, and token characters only. */
bool fields_is_token(struct slice s);
/* Whether two header names are the same CGI variable: case is ignored, and all punctuation
 * is equal. WSGI servers read "x_a" as "x-a", and PHP and lighttpd also read "x.a" so. */
bool fields_same_cgi_name(struct slice a, struct slice b);
/* No control bytes but HTAB. */
bool fields_is_value(struct slice s);
/* The offset of the first byte that is invalid in a value, or s.size. */
size_t fields_value_span(struct slice s);

/* The next element of a comma-separated list, trimmed; commas in quoted strings
 * do not count; empty elements are skipped. False at the end. */
bool fields_list_next(struct slice *rest, struct slice *ret_item);
/* The first element of a list; empty if there is none. */
static inline struct slice fields_list_first(struct slice list)
{
    struct slice item;
    return fields_list_next(&list, &item) ? item : SLICE("");
}
/* Whether the list has this token, in any case. */
bool fields_list_has(struct slice list, struct slice token);
/* Counts the elements of a list. */
size_t fields_list_count(struct slice list);
/* The trimmed part before the first ';', such as "text/html" in a media type. */
struct slice fields_media(struct slice value);
/* The parameter's value, without quotes (escapes in them stay as they are). */
bool fields_parameter(struct slice value, struct slice name, struct slice *ret_value);
/* The same for a bare parameter list such as "a=1;b=2". */
bool fields_pair(struct slice pairs, struct slice name, struct slice *ret_value);

#endif
