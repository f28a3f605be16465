/* Query parameter names are compared without decoding. So that percent-encoding cannot
 * bypass redaction, the value of any name that uses it is hidden. */
#include "node/proxy/worker/redact.h"

#define HIDDEN SLICE("***")

struct text {
    char *data;
    size_t size, room;
};

static bool is_hidden(const struct access_names *names, struct slice name)
{
    for (uint32_t i = 0; i < names->count; i++)
        if (slice_equal_nocase(names->items[i], name))
            return true;
    return false;
}

static void add(struct text *text, struct slice s)
{
    s = slice_sub(s, 0, text->room - text->size);
    if (s.size > 0)
        memcpy(text->data + text->size, s.data, s.size);
    text->size += s.size;
}

/* Appends a query or cookies, a list of NAME=VALUE, and hides the values of `names`. */
static void add_pairs(struct text *text, struct slice pairs, char separator,
                      const struct access_names *names)
{
    bool is_first = true;
    while (pairs.size > 0) {
        size_t end = slice_find_byte(pairs, separator);
        struct slice pair = slice_sub(pairs, 0, end);
        pairs = end == SIZE_MAX ? (struct slice){NULL, 0} : slice_from(pairs, end + 1);
        size_t equals = slice_find_byte(pair, '=');
        struct slice name = slice_trim(slice_sub(pair, 0, equals));
        if (!is_first)
            add(text, slice_of(&separator, 1));
        is_first = false;
        bool hides = equals != SIZE_MAX &&
                     (is_hidden(names, name) ||
                      (separator == '&' && slice_find_byte(name, '%') != SIZE_MAX));
        add(text, hides ? slice_sub(pair, 0, equals + 1) : pair);
        if (hides)
            add(text, HIDDEN);
    }
}

struct slice redact_query(const struct runtime_config_settings *settings,
                          struct slice query, char *out, size_t room)
{
    struct text text = {.data = out, .room = room};
    if (settings->log_hidden_query.count == 0)
        return slice_sub(query, 0, room);
    add_pairs(&text, query, '&', &settings->log_hidden_query);
    return slice_of(text.data, text.size);
}

struct slice redact_target(const struct runtime_config_settings *settings,
                           const struct http_message *message, char *out, size_t room)
{
    struct text text = {.data = out, .room = room};
    add(&text, message->path);
    if (message->query.data != NULL) {
        add(&text, SLICE("?"));
        if (settings->log_hidden_query.count == 0)
            add(&text, message->query);
        else
            add_pairs(&text, message->query, '&', &settings->log_hidden_query);
    }
    return slice_of(text.data, text.size);
}

struct slice redact_header(const struct runtime_config_settings *settings,
                           const struct http_message *message, struct slice name, char *out,
                           size_t room)
{
    struct text text = {.data = out, .room = room};
    const struct http_header *header = message_find(message, name, NULL);
    if (header == NULL)
        return (struct slice){NULL, 0};
    if (is_hidden(&settings->log_hidden_headers, name))
        return HIDDEN;
    if (header->id != HTTP_HEADER_COOKIE || settings->log_hidden_cookies.count == 0)
        return header->value;
    add_pairs(&text, header->value, ';', &settings->log_hidden_cookies);
    return slice_of(text.data, text.size);
}

struct slice redact_relayed_header(const struct http_message *message, struct slice name)
{
    return message_find(message, name, NULL) == NULL ? (struct slice){NULL, 0} : HIDDEN;
}
