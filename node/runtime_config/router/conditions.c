/* Matches headers and query parameters against a route's conditions. If a header is
 * repeated, one matching line is enough.
 *
 * Queries use HTML form encoding: '&' separators, percent escapes and '+' for a space.
 * Values are decoded while they are compared, so only a regex needs a copy. */
#include "node/runtime_config/router/conditions.h"

#include "http/fields.h"

#include <stdlib.h>

#define DECODED_ON_STACK 8192u

static bool value_matches(const struct condition *condition, struct slice value,
                          struct match_state *state)
{
    switch (condition->type) {
    case CONDITION_EXACT:
        return slice_equal(value, condition->text);
    case CONDITION_PREFIX:
        return slice_starts_with(value, condition->text);
    case CONDITION_REGEX:
        return pattern_match(condition->pattern, value, match_state_budget(state)) ==
               PATTERN_MATCH;
    default:
        return true;
    }
}

static bool has_alias(const struct http_message *message, struct slice name)
{
    for (size_t i = 0; i < message->header_count; i++) {
        const struct slice sent = message->headers[i].name;
        if (sent.size == name.size && !slice_equal_nocase(sent, name) &&
            fields_same_cgi_name(sent, name))
            return true;
    }
    return false;
}

static void note_alias(struct match_state *state, const struct slice *name)
{
    if (state->aliased_count > MATCH_STATE_ALIASES)
        return;
    for (uint32_t i = 0; i < state->aliased_count; i++)
        if (slice_equal(*state->aliased[i], *name))
            return;
    if (state->aliased_count < MATCH_STATE_ALIASES)
        state->aliased[state->aliased_count] = name;
    state->aliased_count++;
}

static bool header_holds(const struct condition *condition,
                         const struct http_message *message, struct match_state *state)
{
    const struct http_header *header = NULL;

    if (message == NULL)
        return condition->type == CONDITION_ABSENT;
    if (state != NULL && has_alias(message, condition->name))
        note_alias(state, &condition->name);
    if (condition->id != HTTP_HEADER_OTHER)
        header = message_header(message, condition->id);
    else
        header = message_find(message, condition->name, NULL);
    if (condition->type == CONDITION_ABSENT)
        return header == NULL;
    while (header != NULL) {
        if (value_matches(condition, header->value, state))
            return true;
        header = message_find(message, condition->name, header);
    }
    return false;
}

static int hex_digit(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    c |= 0x20;
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* Decodes the next byte. An invalid escape is taken literally. */
static char decode_next(struct slice *rest)
{
    char byte = rest->data[0];

    if (byte == '%' && rest->size >= 3) {
        int high = hex_digit(rest->data[1]), low = hex_digit(rest->data[2]);
        if (high >= 0 && low >= 0) {
            *rest = slice_from(*rest, 3);
            return (char)(high << 4 | low);
        }
    }
    *rest = slice_from(*rest, 1);
    return byte == '+' ? ' ' : byte;
}

struct slice conditions_decode(struct slice encoded, char *out, size_t capacity)
{
    size_t size = 0;

    while (encoded.size > 0 && size < capacity)
        out[size++] = decode_next(&encoded);
    return slice_of(out, size);
}

static bool decoded_equal(struct slice encoded, struct slice text)
{
    size_t at = 0;

    while (encoded.size > 0) {
        char byte = decode_next(&encoded);
        if (at == text.size || text.data[at] != byte)
            return false;
        at++;
    }
    return at == text.size;
}

static bool parameter_matches(const struct condition *condition, struct slice value,
                              struct match_state *state)
{
    char on_stack[DECODED_ON_STACK];

    if (condition->type == CONDITION_EXACT)
        return decoded_equal(value, condition->text);
    if (condition->type != CONDITION_REGEX)
        return true;
    /* Only a Listener with a raised targetBytes accepts a longer value. */
    char *decoded = value.size <= sizeof on_stack ? on_stack : malloc(value.size);
    if (decoded == NULL) {
        if (state != NULL)
            state->regex = (struct pattern_budget){.failed = condition->pattern,
                                                   .cause = "out of memory"};
        return false;
    }
    const bool fits =
        value_matches(condition, conditions_decode(value, decoded, value.size), state);
    if (decoded != on_stack)
        free(decoded);
    return fits;
}

bool conditions_next_parameter(struct slice *query, struct slice *ret_name,
                               struct slice *ret_value)
{
    struct slice part;

    while (slice_next(query, '&', &part)) {
        if (part.size == 0)
            continue;
        const size_t mark = slice_find_byte(part, '=');
        *ret_name = mark == SIZE_MAX ? part : slice_sub(part, 0, mark);
        *ret_value = mark == SIZE_MAX ? SLICE("") : slice_from(part, mark + 1);
        return true;
    }
    return false;
}

static bool parameter_holds(const struct condition *condition, struct slice query,
                            struct match_state *state)
{
    struct slice name, value;

    while (conditions_next_parameter(&query, &name, &value)) {
        if (!decoded_equal(name, condition->name))
            continue;
        if (condition->type == CONDITION_ABSENT)
            return false;
        if (parameter_matches(condition, value, state))
            return true;
    }
    return condition->type == CONDITION_ABSENT;
}

bool conditions_hold(const struct conditions_of_route *conditions,
                     const struct route_query *query, const struct condition **ret_miss)
{
    *ret_miss = NULL;
    if (conditions->listeners != NULL) {
        uint32_t number = route_query_listener_number(query);
        if (number / 64 >= conditions->listener_words ||
            (conditions->listeners[number / 64] >> number % 64 & 1) == 0)
            return false;
    }
    for (uint32_t i = 0; i < conditions->header_count; i++) {
        *ret_miss = &conditions->headers[i];
        if (!header_holds(*ret_miss, query->message, query->state))
            return false;
    }
    for (uint32_t i = 0; i < conditions->query_count; i++) {
        *ret_miss = &conditions->query[i];
        if (!parameter_holds(*ret_miss, query->query, query->state))
            return false;
    }
    return true;
}
