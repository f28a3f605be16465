/* In protobuf, partial_success is field 1, with rejected_spans in field 1 and error_message
 * in field 2. In JSON, a 64-bit integer may be a number or a string, and some collectors
 * write the field names in snake_case. */
#include "node/control/util/otlp_response.h"

#include "base/protobuf.h"
#include "http/fields.h"

#include <jansson.h>
#include <stdio.h>

static const json_t *member(const json_t *object, const char *name, const char *snake_name)
{
    const json_t *value = json_object_get(object, name);

    return value != NULL ? value : json_object_get(object, snake_name);
}

static uint64_t count_of(const json_t *value)
{
    const double number = json_number_value(value);
    uint64_t count;

    if (json_is_string(value))
        return slice_parse_u64(slice_from_string(json_string_value(value)), &count) ? count
                                                                                    : 0;
    return number > 0 && number < 1e18 ? (uint64_t)number : 0;
}

static void read_json(struct slice body, struct otlp_partial_success *ret_partial)
{
    json_t *root = json_loadb(body.data, body.size, 0, NULL);
    const json_t *partial = member(root, "partialSuccess", "partial_success");
    const char *message =
        json_string_value(member(partial, "errorMessage", "error_message"));

    ret_partial->rejected_spans =
        count_of(member(partial, "rejectedSpans", "rejected_spans"));
    if (message != NULL)
        snprintf(ret_partial->message, sizeof ret_partial->message, "%s", message);
    json_decref(root);
}

static void read_protobuf(struct slice body, struct otlp_partial_success *ret_partial)
{
    struct protobuf_field partial, count, message;

    if (!protobuf_find(body, 1, &partial) || !protobuf_find(partial.bytes, 1, &count) ||
        !protobuf_find(partial.bytes, 2, &message))
        return;
    ret_partial->rejected_spans = count.varint <= INT64_MAX ? count.varint : 0;
    if (message.bytes.size > 0)
        snprintf(ret_partial->message, sizeof ret_partial->message, "%.*s",
                 SLICE_ARG(message.bytes));
}

void otlp_response_read(struct slice content_type, struct slice body,
                        struct otlp_partial_success *ret_partial)
{
    const struct slice type = fields_media(content_type);

    *ret_partial = (struct otlp_partial_success){0};
    if (body.size == 0)
        return;
    if (slice_equal_nocase(type, SLICE("application/x-protobuf")) ||
        slice_equal_nocase(type, SLICE("application/protobuf")))
        read_protobuf(body, ret_partial);
    else
        read_json(body, ret_partial);
}
