/* Removes identity headers. A message is never changed in place, because its parser may
 * need it again. Its list of headers is copied; the names and values are not. */
#include "node/proxy/exchange/identity_headers.h"

#include "http/fields.h"

static bool is_listed(const struct runtime_config_settings *settings, struct slice name)
{
    const struct access_names *names = &settings->identity_headers;

    if ((settings->identity_sizes >> name.size % 64 & 1) == 0)
        return false;
    for (uint32_t i = 0; i < names->count; i++)
        if (fields_same_cgi_name(name, names->items[i]))
            return true;
    return false;
}

bool identity_headers_is_ours(const struct exchange *exchange, struct slice name)
{
    return fields_same_cgi_name(name, SLICE("x-consumer")) ||
           fields_same_cgi_name(name, SLICE("x-consumer-groups")) ||
           is_listed(runtime_config_settings(exchange->worker_config->runtime), name);
}

static bool is_named(const struct slice *names, unsigned count, struct slice name)
{
    for (unsigned i = 0; i < count; i++)
        if (slice_equal_nocase(names[i], name))
            return true;
    return false;
}

static struct http_message *copy_frame(struct exchange *exchange,
                                       const struct http_message *message, unsigned more)
{
    size_t capacity = message->header_count + more;
    struct http_message *copy = arena_alloc(&exchange->arena, sizeof *copy);
    struct http_header *headers =
        arena_alloc(&exchange->arena, (capacity + 1) * sizeof *headers);

    if (copy == NULL || headers == NULL || capacity > HTTP_HEADERS_MAX)
        return NULL;
    *copy = *message;
    copy->headers = headers;
    copy->header_capacity = capacity;
    copy->header_count = 0;
    memset(copy->first, 0, sizeof copy->first);
    return copy;
}

static void append_header(struct http_message *copy, const struct http_header *header)
{
    copy->headers[copy->header_count++] = *header;
    if (header->id != HTTP_HEADER_OTHER && copy->first[header->id] == 0)
        copy->first[header->id] = (uint8_t)copy->header_count;
}

struct http_message *identity_headers_copy(struct exchange *exchange,
                                           const struct http_message *message,
                                           const struct slice *without,
                                           unsigned without_count, unsigned more)
{
    struct http_message *copy = copy_frame(exchange, message, more);

    for (size_t i = 0; copy != NULL && i < message->header_count; i++)
        if (!is_named(without, without_count, message->headers[i].name))
            append_header(copy, &message->headers[i]);
    return copy;
}

static bool has_identity_header(const struct exchange *exchange,
                                const struct http_message *message)
{
    const struct runtime_config_settings *settings =
        runtime_config_settings(exchange->worker_config->runtime);

    if (message->first[HTTP_HEADER_X_CONSUMER] != 0 ||
        message->first[HTTP_HEADER_X_CONSUMER_GROUPS] != 0)
        return true;
    for (size_t i = 0; settings->identity_headers.count > 0 && i < message->header_count;
         i++)
        if (is_listed(settings, message->headers[i].name))
            return true;
    return false;
}

const struct http_message *identity_headers_strip(struct exchange *exchange,
                                                  const struct http_message *message)
{
    if (!has_identity_header(exchange, message))
        return message;
    struct http_message *copy = copy_frame(exchange, message, 0);
    for (size_t i = 0; copy != NULL && i < message->header_count; i++)
        if (!identity_headers_is_ours(exchange, message->headers[i].name))
            append_header(copy, &message->headers[i]);
    return copy;
}
