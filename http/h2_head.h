/* Converts between HTTP/2 fields and message heads. Received fields become a message, and a
 * head written as HTTP/1 text is split into fields.
 *
 * Received fields are validated by RFC 9113 §8.2 and §8.3, and as strictly as by the HTTP/1
 * parser, so a valid message is unambiguous when written as HTTP/1. Independent of frames
 * and of nghttp2. No allocation. One thread. */
#ifndef GW_HTTP_H2_HEAD_H
#define GW_HTTP_H2_HEAD_H

#include "http/h1_parse.h"

struct h2_field {
    struct slice name;
    struct slice value;
};

/* ---- in ---- */

/* Received fields, stored consecutively in the caller's memory, which may be moved or
 * enlarged between two fields. Cookie crumbs are joined (RFC 9113 §8.2.3). */
/* Browsers keep about 180 cookies for a domain. */
#define H2_CRUMBS_MAX 1000u

struct h2_fields {
    char *data; /* borrowed */
    size_t size;
    size_t capacity;
    size_t cookie;   /* 1 + the offset of the cookie; 0: none yet */
    unsigned count;  /* all cookie crumbs count as one field */
    unsigned crumbs; /* joined to the first one; at most H2_CRUMBS_MAX */
};

/* The most bytes that a field needs in addition to its name and value. */
#define H2_FIELD_OVERHEAD 8u

static inline void h2_fields_init(struct h2_fields *fields, void *data, size_t capacity)
{
    *fields = (struct h2_fields){.data = data, .capacity = capacity};
}
/* Returns false, and changes nothing, if the field does not fit. */
bool h2_fields_add(struct h2_fields *fields, struct slice name, struct slice value);

/* Fills the message with slices of the fields. `has_body`: DATA frames or trailers follow.
 * After H1_BAD the stream is reset with PROTOCOL_ERROR; other errors get a response.
 * header_capacity must exceed the number of fields by one, because Host is added if there
 * is only :authority. */
enum h1_result h2_head_request(const struct h2_fields *fields, struct http_message *message,
                               size_t target_bytes, bool has_body);
/* `method` is the request's method. Interim responses are returned like any other. Fields
 * are read by the rules of lenient_response.h. */
enum h1_result h2_head_response(const struct h2_fields *fields,
                                struct http_message *message, enum http_method method,
                                bool has_body);
/* Turns them into lines "name: value CR LF", in place, with trimmed values. A malformed
 * field is omitted from a response, and makes the result false for a request. */
bool h2_head_trailers(struct h2_fields *fields, bool is_response, struct slice *ret_lines);

/* ---- out ---- */

/* Extra field capacity for the pseudo-headers and the empty line. */
#define H2_HEAD_EXTRA 4u

/* Splits a response head from h1_write.h into fields, and lowercases the names in place.
 * HTTP/1 connection headers are omitted. Returns the number of fields, or 0 if they exceed
 * `capacity` or the head is invalid. */
size_t h2_head_of_response(struct slice head, struct h2_field *fields, size_t capacity,
                           unsigned *ret_status);
/* The same for a request. "TE: trailers" stays. */
size_t h2_head_of_request(struct slice head, struct slice scheme, struct h2_field *fields,
                          size_t capacity);
/* The same for lines of trailers. */
size_t h2_head_of_trailers(struct slice lines, struct h2_field *fields, size_t capacity);

#endif
