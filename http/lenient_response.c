/* An HTTP/1 head is parsed only once it is complete, because a later line can continue an
 * earlier one. Until then each call looks only at the new bytes. The status line is checked
 * early, so that a server which does not speak HTTP fails without a timeout. */
#include "http/lenient_response.h"

#include "http/fields.h"

#define LEADING_LINE_ENDS_MAX 4u /* bytes, left over from the previous response */

static char *writable(const char *data)
{
    return (char *)(uintptr_t)data;
}

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static bool is_blank(char c)
{
    return c == ' ' || c == '\t';
}

static bool has_line_end_or_nul(struct slice s)
{
    for (size_t i = 0; i < s.size; i++)
        if (s.data[i] == '\r' || s.data[i] == '\n' || s.data[i] == '\0')
            return true;
    return false;
}

/* ---- headers ---- */

enum h1_result lenient_response_add_header(struct http_message *message, struct slice name,
                                           struct slice value)
{
    for (size_t i = 0; i < name.size; i++)
        if (is_blank(name.data[i]) || !fields_is(name.data[i], FIELDS_VALUE))
            return H1_BAD;
    if (name.size == 0)
        return H1_BAD;
    if (!fields_is_value(value)) {
        if (has_line_end_or_nul(value))
            return H1_BAD;
        for (size_t i = 0; i < value.size; i++)
            if (!fields_is(value.data[i], FIELDS_VALUE))
                writable(value.data)[i] = ' ';
    }
    if (!fields_is_token(name))
        return H1_DONE;
    return message_add(message, name, slice_trim(value)) ? H1_DONE : H1_HEADER_TOO_LARGE;
}

bool lenient_response_read_length(struct http_message *message)
{
    bool has_length = false;
    uint64_t length = 0, other;

    message->has_length = false;
    message->content_length = 0;
    for (size_t i = 0; i < message->header_count; i++) {
        struct slice list = message->headers[i].value, item;
        if (message->headers[i].id != HTTP_HEADER_CONTENT_LENGTH)
            continue;
        if (!fields_list_next(&list, &item))
            return false;
        do {
            if (!slice_parse_u64(item, &other) || other > INT64_MAX ||
                (has_length && other != length))
                return false;
            has_length = true;
            length = other;
        } while (fields_list_next(&list, &item));
    }
    message->has_length = has_length;
    message->content_length = length;
    return true;
}

bool lenient_response_read_coding(const struct http_message *message, bool *ret_chunked)
{
    *ret_chunked = false;
    for (size_t i = 0; i < message->header_count; i++) {
        struct slice list = message->headers[i].value, item;
        while (message->headers[i].id == HTTP_HEADER_TRANSFER_ENCODING &&
               fields_list_next(&list, &item)) {
            if (slice_equal_nocase(item, SLICE("chunked")))
                *ret_chunked = true;
            else if (!slice_equal_nocase(item, SLICE("identity")))
                return false;
        }
    }
    return true;
}

/* ---- HTTP/1 lines ---- */

static struct slice without_cr(struct slice line)
{
    while (line.size > 0 && line.data[line.size - 1] == '\r')
        line.size--;
    return line;
}

/* Takes a line off *rest, which has one, and returns it without its line end. */
static struct slice take_line(struct slice *rest)
{
    size_t end = slice_find_byte(*rest, '\n');
    struct slice line = slice_sub(*rest, 0, end);

    *rest = slice_from(*rest, end + 1);
    return without_cr(line);
}

static struct slice skip_line_ends(struct slice data)
{
    size_t at = 0;

    while (at < data.size && at < LEADING_LINE_ENDS_MAX &&
           (data.data[at] == '\r' || data.data[at] == '\n'))
        at++;
    return slice_from(data, at);
}

/* `line` starts after "HTTP/". Any version from 1.1 up is read as 1.1. */
static bool read_status_line(struct slice line, struct http_message *message)
{
    uint64_t status;

    if (line.size < 3 || line.data[0] < '1' || line.data[0] > '9' ||
        has_line_end_or_nul(line))
        return false;
    message->minor = !slice_starts_with(line, SLICE("1.0"));
    line = slice_from(line, line.data[1] == '.' && is_digit(line.data[2]) ? 3 : 1);
    if (line.size == 0 || !is_blank(line.data[0]))
        return false;
    line = slice_trim(line);
    if (!slice_parse_u64(slice_sub(line, 0, 3), &status) || status < 100 ||
        (line.size > 3 && is_digit(line.data[3])))
        return false;
    message->status = (unsigned)status;
    line = slice_from(line, 3);
    if (line.size > 0 && is_blank(line.data[0]) && fields_is_value(line))
        message->reason = slice_trim(line);
    return true;
}

/* Takes a header with its continuation lines, whose line ends become spaces (RFC 9112
 * §5.2). */
static struct slice take_unfolded(struct slice *rest)
{
    struct slice line = take_line(rest);

    while (line.size > 0 && is_blank(rest->data[0])) {
        const char *end = line.data + line.size;
        memset(writable(end), ' ', (size_t)(rest->data - end));
        struct slice more = take_line(rest);
        line.size = (size_t)(more.data + more.size - line.data);
    }
    return line;
}

static enum h1_result read_head(struct slice head, struct http_message *message)
{
    struct slice rest = skip_line_ends(head), line;

    message_init(message, message->headers, message->header_capacity);
    if (!read_status_line(slice_from(take_line(&rest), SLICE("HTTP/").size), message))
        return H1_BAD;
    while ((line = take_unfolded(&rest)).size > 0) {
        size_t colon = slice_find_byte(line, ':');
        if (colon == SIZE_MAX || is_blank(line.data[0]))
            return H1_BAD;
        /* RFC 9112 §5.1: a proxy removes whitespace before the colon. */
        enum h1_result result = lenient_response_add_header(
            message, slice_trim(slice_sub(line, 0, colon)), slice_from(line, colon + 1));
        if (result != H1_DONE)
            return result;
    }
    message->head_size = head.size;
    message->is_irregular = true;
    return H1_DONE;
}

enum h1_result lenient_response_parse_lines(struct h1_parse *parse,
                                            struct http_message *message, struct slice data)
{
    const struct slice start = skip_line_ends(data);
    const size_t start_at = data.size - start.size;
    size_t end;

    if (!slice_starts_with(SLICE("HTTP/"), slice_sub(start, 0, SLICE("HTTP/").size)))
        return H1_BAD;
    if (parse->at < start_at)
        parse->at = parse->scanned = start_at;
    while ((end = slice_find_byte(slice_from(data, parse->scanned), '\n')) != SIZE_MAX) {
        end += parse->scanned;
        struct slice line = without_cr(slice_sub(data, parse->at, end - parse->at));
        parse->at = parse->scanned = end + 1;
        if (!parse->past_start &&
            !read_status_line(slice_from(line, SLICE("HTTP/").size), message))
            return H1_BAD;
        parse->past_start = true;
        if (line.size == 0)
            return read_head(slice_sub(data, 0, parse->at), message);
    }
    parse->scanned = data.size;
    return H1_MORE;
}
