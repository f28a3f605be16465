/* A stored field is two 4-byte sizes followed by its bytes. Its HTTP/1 line is shorter, so
 * trailers can be converted to text in place. Cookie crumbs are joined on arrival, by
 * moving the fields after the first one. H2_CRUMBS_MAX bounds the cost of that. */
#include "http/h2_head.h"

#include "http/fields.h"
#include "http/lenient_response.h"
#include "http/uri.h"

/* ---- fields in memory ---- */

static uint32_t load_size(const char *at)
{
    uint32_t size;
    memcpy(&size, at, sizeof size);
    return size;
}

static void store_size(char *at, size_t size)
{
    uint32_t narrow = (uint32_t)size;
    memcpy(at, &narrow, sizeof narrow);
}

static bool join_cookie(struct h2_fields *fields, struct slice value)
{
    char *at = fields->data + fields->cookie - 1;
    size_t name_size = load_size(at), value_size = load_size(at + 4);
    if (value.size + 2 > fields->capacity - fields->size || fields->crumbs == H2_CRUMBS_MAX)
        return false;
    fields->crumbs++;
    char *end = at + H2_FIELD_OVERHEAD + name_size + value_size;
    memmove(end + 2 + value.size, end, (size_t)(fields->data + fields->size - end));
    memcpy(end, "; ", 2);
    if (value.size > 0)
        memcpy(end + 2, value.data, value.size);
    store_size(at + 4, value_size + 2 + value.size);
    fields->size += 2 + value.size;
    return true;
}

bool h2_fields_add(struct h2_fields *fields, struct slice name, struct slice value)
{
    bool is_cookie = slice_equal(name, SLICE("cookie"));
    if (is_cookie)
        value = slice_trim(value);
    if (is_cookie && fields->cookie > 0)
        return join_cookie(fields, value);
    size_t available = fields->capacity - fields->size;
    if (name.size > available || value.size > available ||
        H2_FIELD_OVERHEAD + name.size + value.size > available)
        return false;
    if (is_cookie)
        fields->cookie = fields->size + 1;
    char *at = fields->data + fields->size;
    store_size(at, name.size);
    store_size(at + 4, value.size);
    at += H2_FIELD_OVERHEAD;
    if (name.size > 0)
        memcpy(at, name.data, name.size);
    if (value.size > 0)
        memcpy(at + name.size, value.data, value.size);
    fields->size += H2_FIELD_OVERHEAD + name.size + value.size;
    fields->count++;
    return true;
}

static bool next(const struct h2_fields *fields, size_t *at, struct h2_field *ret_field)
{
    if (*at == fields->size)
        return false;
    const char *data = fields->data + *at;
    size_t name_size = load_size(data), value_size = load_size(data + 4);
    data += H2_FIELD_OVERHEAD;
    ret_field->name = slice_of(data, name_size);
    ret_field->value = slice_of(data + name_size, value_size);
    *at += H2_FIELD_OVERHEAD + name_size + value_size;
    return true;
}

/* ---- checks ---- */

/* RFC 9113 §8.2.1: a token in lower case. */
static bool is_name(struct slice name)
{
    for (size_t i = 0; i < name.size; i++)
        if (!fields_is(name.data[i], FIELDS_TOKEN) ||
            (name.data[i] >= 'A' && name.data[i] <= 'Z'))
            return false;
    return name.size > 0;
}

/* RFC 9113 §8.2.2: connection-specific header fields. */
static bool is_of_connection(enum http_header_id id)
{
    switch (id) {
    case HTTP_HEADER_CONNECTION:
    case HTTP_HEADER_KEEP_ALIVE:
    case HTTP_HEADER_PROXY_CONNECTION:
    case HTTP_HEADER_TRANSFER_ENCODING:
    case HTTP_HEADER_UPGRADE:
        return true;
    default:
        return false;
    }
}

/* Adds a regular field of a request, with its value trimmed. Content-Length is parsed
 * untrimmed: with whitespace nghttp2 would ignore it, and not check the body against it. */
static bool take(struct http_message *message, const struct h2_field *field)
{
    if (!is_name(field->name) || !fields_is_value(field->value) ||
        !message_add(message, field->name, slice_trim(field->value)))
        return false;
    const struct http_header *header = &message->headers[message->header_count - 1];
    if (is_of_connection(header->id))
        return false;
    switch (header->id) {
    case HTTP_HEADER_TE:
        if (!slice_equal_nocase(header->value, SLICE("trailers")))
            return false;
        /* In HTTP/2, TE always comes from the direct peer, so Connection need not list
         * it. */
        message->te_trailers = message->te_listed = true;
        return true;
    case HTTP_HEADER_CONTENT_LENGTH:
        if (message->has_length ||
            !slice_parse_u64(field->value, &message->content_length) ||
            message->content_length > INT64_MAX)
            return false;
        message->has_length = true;
        return true;
    case HTTP_HEADER_HOST: /* one at most */
        return message->first[HTTP_HEADER_HOST] == message->header_count;
    default:
        return true;
    }
}

/* ---- requests ---- */

struct pseudo {
    struct slice method, scheme, authority, path; /* data NULL: not there */
};

static bool once(struct slice *place, struct slice value)
{
    if (place->data != NULL)
        return false;
    *place = value;
    return true;
}

static bool take_pseudo(struct pseudo *pseudo, const struct h2_field *field)
{
    if (slice_equal(field->name, SLICE(":method")))
        return once(&pseudo->method, field->value);
    if (slice_equal(field->name, SLICE(":scheme")))
        return once(&pseudo->scheme, field->value);
    if (slice_equal(field->name, SLICE(":authority")))
        return once(&pseudo->authority, field->value);
    if (slice_equal(field->name, SLICE(":path")))
        return once(&pseudo->path, field->value);
    return false; /* :protocol too, which was not offered */
}

static bool is_pseudo(const struct h2_field *field)
{
    return field->name.size > 0 && field->name.data[0] == ':';
}

static enum h1_result take_authority(struct http_message *message,
                                     const struct pseudo *pseudo)
{
    const struct http_header *host = message_header(message, HTTP_HEADER_HOST);
    struct uri_host of_host, of_authority;

    if (host != NULL && !uri_host_split(host->value, &of_host))
        return H1_BAD;
    if (pseudo->authority.data == NULL) {
        if (host == NULL)
            return H1_BAD;
        message->host = host->value;
        message->host_name = of_host.host;
        return H1_DONE;
    }
    if (!uri_host_split(pseudo->authority, &of_authority))
        return H1_BAD;
    message->host = pseudo->authority;
    message->host_name = of_authority.host;
    if (host != NULL)
        return uri_host_equal(&of_host, &of_authority, uri_default_port(pseudo->scheme))
                   ? H1_DONE
                   : H1_BAD;
    return message_add(message, SLICE("host"), message->host) ? H1_DONE
                                                              : H1_HEADER_TOO_LARGE;
}

static enum h1_result take_target(struct http_message *message, const struct pseudo *pseudo,
                                  size_t target_bytes)
{
    struct uri uri;

    message->target = pseudo->path;
    if (pseudo->path.size > target_bytes)
        return H1_TARGET_TOO_LONG;
    if (slice_equal(pseudo->path, SLICE("*"))) {
        message->target_form = HTTP_TARGET_ASTERISK;
        message->path = pseudo->path;
        return message->method == HTTP_METHOD_OPTIONS ? H1_DONE : H1_BAD;
    }
    /* Only the origin form is allowed: the absolute form would name a second host. */
    if (pseudo->path.size == 0 || pseudo->path.data[0] != '/' ||
        !uri_split(pseudo->path, &uri))
        return H1_BAD;
    message->path = uri.path;
    message->query = uri.query;
    return H1_DONE;
}

/* The body has the declared length, or else ends with the stream. */
static enum h1_result take_framing(struct http_message *message, bool has_body)
{
    message->framing = HTTP_FRAMING_NONE;
    if (!has_body)
        return message->content_length > 0 ? H1_BAD : H1_DONE;
    if (!message->has_length)
        message->framing = HTTP_FRAMING_STREAM;
    else if (message->content_length > 0)
        message->framing = HTTP_FRAMING_LENGTH;
    return H1_DONE;
}

enum h1_result h2_head_request(const struct h2_fields *fields, struct http_message *message,
                               size_t target_bytes, bool has_body)
{
    struct pseudo pseudo = {.method = {NULL, 0}};
    struct h2_field field;
    size_t at = 0;
    bool has_ordinary = false;

    message->minor = 1;
    message->keep_alive = true;
    message->head_size = fields->size;
    while (next(fields, &at, &field)) {
        if (is_pseudo(&field)) {
            if (has_ordinary || !take_pseudo(&pseudo, &field))
                return H1_BAD;
            continue;
        }
        has_ordinary = true;
        if (message->header_count == message->header_capacity)
            return H1_HEADER_TOO_LARGE;
        if (!take(message, &field))
            return H1_BAD;
    }
    if (!fields_is_token(pseudo.method))
        return H1_BAD;
    message->method_name = pseudo.method;
    message->method = (uint8_t)http_method_of(pseudo.method);
    if (message->method == HTTP_METHOD_CONNECT) /* RFC 9113 §8.5 */
        return pseudo.scheme.data == NULL && pseudo.path.data == NULL ? H1_CONNECT : H1_BAD;
    if (pseudo.path.data == NULL || !uri_scheme_is_valid(pseudo.scheme))
        return H1_BAD;
    if (pseudo.method.size > HTTP_METHOD_BYTES_MAX)
        return H1_NOT_IMPLEMENTED;
    enum h1_result result = take_authority(message, &pseudo);
    if (result == H1_DONE)
        result = take_target(message, &pseudo, target_bytes);
    if (result == H1_DONE)
        result = take_framing(message, has_body);
    /* With a length of 0, only the end of the stream shows that no DATA follows. */
    if (has_body && message->framing == HTTP_FRAMING_NONE)
        message->framing = HTTP_FRAMING_STREAM;
    if (result == H1_DONE && message->first[HTTP_HEADER_EXPECT] != 0)
        message_read_expectations(message);
    return result;
}

/* ---- responses ---- */

static bool read_status(struct slice text, unsigned *ret_status)
{
    uint64_t status;
    /* RFC 9113 §8.6: there is nothing to switch to. */
    if (text.size != 3 || !slice_parse_u64(text, &status) || status < 100 || status == 101)
        return false;
    *ret_status = (unsigned)status;
    return true;
}

enum h1_result h2_head_response(const struct h2_fields *fields,
                                struct http_message *message, enum http_method method,
                                bool has_body)
{
    struct h2_field field;
    size_t at = 0;

    message->minor = 1;
    message->keep_alive = true;
    message->head_size = fields->size;
    if (!next(fields, &at, &field) || !slice_equal(field.name, SLICE(":status")) ||
        !read_status(field.value, &message->status))
        return H1_BAD;
    while (next(fields, &at, &field)) {
        /* Connection-specific fields are flagged hop-by-hop, and go no further. */
        enum h1_result result =
            is_pseudo(&field)
                ? H1_BAD
                : lenient_response_add_header(message, field.name, field.value);
        if (result != H1_DONE)
            return result;
    }
    if (message->status < 200) /* the stream must not end without a final response */
        return has_body ? H1_DONE : H1_BAD;
    if (message->status == 204)
        return H1_DONE;
    const bool is_length_valid = message->first[HTTP_HEADER_CONTENT_LENGTH] == 0 ||
                                 lenient_response_read_length(message);
    if (method == HTTP_METHOD_HEAD || message->status == 304)
        return H1_DONE;
    return is_length_valid ? take_framing(message, has_body) : H1_BAD;
}

/* ---- trailers ---- */

static char *put(char *to, struct slice s)
{
    memmove(to, s.data, s.size);
    return to + s.size;
}

bool h2_head_trailers(struct h2_fields *fields, bool is_response, struct slice *ret_lines)
{
    struct h2_field field;
    size_t at = 0;
    char *to = fields->data;

    while (next(fields, &at, &field)) {
        const bool is_valid =
            (is_response ? fields_is_token(field.name) : is_name(field.name)) &&
            fields_is_value(field.value) &&
            !is_of_connection(http_header_id_of(field.name));
        if (!is_valid && !is_response)
            return false;
        if (!is_valid)
            continue;
        /* A line is never longer than its stored field, and the name comes first. */
        to = put(to, field.name);
        *to++ = ':';
        *to++ = ' ';
        to = put(to, slice_trim(field.value));
        *to++ = '\r';
        *to++ = '\n';
    }
    *ret_lines = slice_of(fields->data, (size_t)(to - fields->data));
    fields->size = 0;
    return true;
}

/* ---- out ---- */

/* The next line off *rest, without its end. False: there is none. */
static bool next_line(struct slice *rest, struct slice *ret_line)
{
    const char *end = memchr(rest->data, '\n', rest->size);
    if (rest->size == 0 || end == NULL || end == rest->data)
        return false;
    size_t size = (size_t)(end - rest->data);
    *ret_line = slice_of(rest->data, size - 1);
    *rest = slice_from(*rest, size + 1);
    return true;
}

/* Splits "name: value" and lowercases the name in place. */
static bool split_line(struct slice line, struct h2_field *ret_field)
{
    char *name = (char *)(uintptr_t)line.data;
    size_t i = 0;
    for (; i < line.size && name[i] != ':'; i++)
        if (name[i] >= 'A' && name[i] <= 'Z')
            name[i] = (char)(name[i] | 0x20);
    if (i == line.size || i == 0)
        return false;
    ret_field->name = slice_of(name, i);
    ret_field->value = slice_trim(slice_from(line, i + 1));
    return true;
}

/* Appends the lines up to the empty one as fields, starting at *count. */
static bool take_lines(struct slice rest, struct h2_field *fields, size_t capacity,
                       size_t *count, struct slice *ret_host)
{
    struct slice line;
    while (next_line(&rest, &line) && line.size > 0) {
        struct h2_field field;
        if (*count == capacity || !split_line(line, &field))
            return false;
        enum http_header_id id = http_header_id_of(field.name);
        if (is_of_connection(id))
            continue;
        if (id == HTTP_HEADER_TE &&
            (ret_host == NULL || !slice_equal_nocase(field.value, SLICE("trailers"))))
            continue;
        if (id == HTTP_HEADER_HOST && ret_host != NULL) {
            *ret_host = field.value;
            continue;
        }
        fields[(*count)++] = field;
    }
    return true;
}

size_t h2_head_of_response(struct slice head, struct h2_field *fields, size_t capacity,
                           unsigned *ret_status)
{
    static const size_t at = sizeof("HTTP/1.1 ") - 1;
    struct slice line;
    size_t count = 0;
    if (capacity < H2_HEAD_EXTRA || !next_line(&head, &line) || line.size < at + 3 ||
        !read_status(slice_sub(line, at, 3), ret_status))
        return 0;
    fields[count++] = (struct h2_field){SLICE(":status"), slice_sub(line, at, 3)};
    return take_lines(head, fields, capacity, &count, NULL) ? count : 0;
}

size_t h2_head_of_request(struct slice head, struct slice scheme, struct h2_field *fields,
                          size_t capacity)
{
    struct slice line, host = {NULL, 0};
    size_t count = H2_HEAD_EXTRA;
    if (capacity < H2_HEAD_EXTRA || !next_line(&head, &line))
        return 0;
    size_t method = slice_find_byte(line, ' ');
    struct slice target = slice_from(line, method == SIZE_MAX ? line.size : method + 1);
    size_t end = slice_find_byte(target, ' ');
    if (end == SIZE_MAX || end == 0 || method == 0)
        return 0;
    fields[0] = (struct h2_field){SLICE(":method"), slice_sub(line, 0, method)};
    fields[1] = (struct h2_field){SLICE(":scheme"), scheme};
    fields[3] = (struct h2_field){SLICE(":path"), slice_sub(target, 0, end)};
    if (!take_lines(head, fields, capacity, &count, &host) || host.size == 0)
        return 0;
    fields[2] = (struct h2_field){SLICE(":authority"), host};
    return count;
}

size_t h2_head_of_trailers(struct slice lines, struct h2_field *fields, size_t capacity)
{
    size_t count = 0;
    return take_lines(lines, fields, capacity, &count, NULL) ? count : 0;
}
