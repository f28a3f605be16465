/* Trailer lines are collected in one block. Once all have arrived, those that may pass are
 * rewritten after the last chunk, with trimmed values. The lines of a response may be
 * malformed (chunked_init_response); such a field is omitted.
 *
 * A recipient may merge trailers into the headers, after all checks have run. So fields
 * that the gateway interprets (routing, credentials, caching) are dropped from requests
 * and from responses to HTTP/1.1 clients. HTTP/2 clients keep trailers apart, and gRPC
 * metadata may have any name. Fields that the configuration sets or removes are always
 * dropped. */
#include "node/proxy/exchange/trailers.h"

#include "http/fields.h"
#include "node/proxy/exchange/header_alias.h"
#include "node/proxy/exchange/header_rewrite.h"
#include "node/proxy/exchange/identity_headers.h"

bool trailers_add(struct exchange *exchange, struct block **kept, struct slice piece)
{
    return block_append(&exchange->worker->blocks, kept, piece);
}

static bool may_pass(const struct exchange *exchange, struct slice name, bool is_request)
{
    static const struct slice late[] = {
        SLICE("content-range"), SLICE("content-location"), SLICE("pragma"),
        SLICE("warning"),       SLICE("if-range"),         SLICE("if-unmodified-since")};
    enum http_header_id id = http_header_id_of(name);
    if (!is_request && trailers_client_is_h2(exchange))
        return !http_header_is_hop_by_hop(id) && id != HTTP_HEADER_CONTENT_LENGTH &&
               id != HTTP_HEADER_GW_RELAY &&
               !header_rewrite_is_changed(exchange, name, false);
    if (id != HTTP_HEADER_OTHER && id != HTTP_HEADER_ETAG)
        return false;
    for (size_t i = 0; i < sizeof late / sizeof late[0]; i++)
        if (slice_equal_nocase(name, late[i]))
            return false;
    if (is_request && (identity_headers_is_ours(exchange, name) ||
                       header_alias_is_checked(exchange->plan, name) ||
                       header_alias_is_dropped(exchange, name)))
        return false;
    return !header_rewrite_is_known_alias(name) &&
           !header_rewrite_is_changed(exchange, name, is_request);
}

/* Takes a field off *rest. Its line ends become spaces, which joins folded lines. */
static struct slice take_field(struct slice *rest)
{
    char *data = (char *)(uintptr_t)rest->data;
    size_t size = 0;

    do {
        size_t end = slice_find_byte(slice_from(*rest, size), '\n');
        if (end == SIZE_MAX) {
            size = rest->size;
            break;
        }
        if (end > 0 && data[size + end - 1] == '\r')
            data[size + end - 1] = ' ';
        size += end;
        data[size++] = ' ';
    } while (size < rest->size && (data[size] == ' ' || data[size] == '\t'));
    *rest = slice_from(*rest, size);
    return slice_of(data, size);
}

struct slice trailers_end(struct exchange *exchange, struct block **kept, bool is_request)
{
    struct worker *worker = exchange->worker;
    struct h1_write out;

    if (*kept == NULL)
        return CHUNKED_LAST;
    struct slice rest = block_slice(*kept);
    /* A line of at least three bytes grows by at most two: a space and a CR. */
    struct block *end = block_take(&worker->blocks, 2 * rest.size + CHUNKED_LAST.size);
    if (end == NULL)
        return CHUNKED_LAST;
    h1_write_init(&out, end->data, end->capacity);
    h1_write_literal(&out, "0\r\n");
    while (rest.size > 0) {
        struct slice field = take_field(&rest);
        size_t colon = slice_find_byte(field, ':');
        if (colon == SIZE_MAX)
            continue;
        struct slice name = slice_trim(slice_sub(field, 0, colon));
        struct slice value = slice_trim(slice_from(field, colon + 1));
        if (fields_is_token(name) && fields_is_value(value) &&
            may_pass(exchange, name, is_request))
            h1_write_header(&out, name, value);
    }
    h1_write_end(&out);
    end->size = out.size;
    block_give(&worker->blocks, *kept);
    *kept = end;
    return block_slice(end);
}

struct slice trailers_value(const struct block *kept, struct slice name)
{
    struct slice rest = kept == NULL ? SLICE("") : block_slice(kept);
    size_t end;

    while ((end = slice_find_byte(rest, '\n')) != SIZE_MAX) {
        const struct slice line =
            slice_sub(rest, 0, end - (end > 0 && rest.data[end - 1] == '\r'));
        const size_t colon = slice_find_byte(line, ':');
        if (colon != SIZE_MAX && slice_equal_nocase(slice_sub(line, 0, colon), name))
            return slice_trim(slice_from(line, colon + 1));
        rest = slice_from(rest, end + 1);
    }
    return SLICE("");
}
