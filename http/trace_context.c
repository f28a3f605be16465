/* The fields of "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01" have fixed
 * offsets, so parsing reads each byte once. */
#include "http/trace_context.h"

#define TRACE_AT    3u
#define SPAN_AT     TRACE_PARENT_SPAN_AT
#define FLAGS_AT    53u
#define MEMBERS_MAX 32u
#define PART_MAX    256u
#define ALL         10000u /* a share of 100 % */

static const char digits[] = "0123456789abcdef";

/* Lower case only. -1: none. */
static int digit_of(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

static bool read_id(const char *text, size_t size, char *out)
{
    int any = 0;

    for (size_t i = 0; i < size; i++) {
        int digit = digit_of(text[i]);
        if (digit < 0)
            return false;
        any |= digit;
    }
    memcpy(out, text, size);
    return any != 0;
}

static int read_byte(const char *text)
{
    int high = digit_of(text[0]), low = digit_of(text[1]);
    return high < 0 || low < 0 ? -1 : high << 4 | low;
}

bool trace_context_parse(struct slice value, struct trace_context *ret_context)
{
    struct trace_context context;

    if (value.size < TRACE_PARENT_SIZE)
        return false;
    const int version = read_byte(value.data), flags = read_byte(value.data + FLAGS_AT);
    /* A later version may add fields after another dash. */
    bool ends = value.size == TRACE_PARENT_SIZE ||
                (version > 0 && value.data[TRACE_PARENT_SIZE] == '-');
    if (version < 0 || version == 0xff || flags < 0 || !ends || value.data[2] != '-' ||
        value.data[SPAN_AT - 1] != '-' || value.data[FLAGS_AT - 1] != '-' ||
        !read_id(value.data + TRACE_AT, TRACE_ID_SIZE, context.trace) ||
        !read_id(value.data + SPAN_AT, TRACE_SPAN_SIZE, context.span))
        return false;
    context.flags = (uint8_t)(flags & (int)TRACE_FLAG_SAMPLED);
    *ret_context = context;
    return true;
}

void trace_context_write(const struct trace_context *context, char out[TRACE_PARENT_SIZE])
{
    memcpy(out, "00-", TRACE_AT);
    memcpy(out + TRACE_AT, context->trace, TRACE_ID_SIZE);
    out[SPAN_AT - 1] = out[FLAGS_AT - 1] = '-';
    memcpy(out + SPAN_AT, context->span, TRACE_SPAN_SIZE);
    out[FLAGS_AT] = digits[context->flags >> 4];
    out[FLAGS_AT + 1] = digits[context->flags & 15];
}

void trace_id_write(uint64_t id, char out[TRACE_SPAN_SIZE])
{
    id += id == 0;
    for (size_t i = TRACE_SPAN_SIZE; i-- > 0; id >>= 4)
        out[i] = digits[id & 15];
}

static bool is_key_byte(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ||
           (c != '\0' && strchr("_-*/@", c) != NULL);
}

static bool is_member(struct slice member)
{
    size_t equals = slice_find_byte(member, '=');

    if (equals == SIZE_MAX || equals == 0 || equals > PART_MAX || member.data[0] == '_' ||
        !is_key_byte(member.data[0]))
        return false;
    for (size_t i = 0; i < equals; i++)
        if (!is_key_byte(member.data[i]))
            return false;
    struct slice value = slice_from(member, equals + 1);
    if (value.size == 0 || value.size > PART_MAX)
        return false;
    for (size_t i = 0; i < value.size; i++)
        if (value.data[i] < ' ' || value.data[i] > '~' || value.data[i] == '=')
            return false;
    return true;
}

bool trace_state_is_valid(struct slice list)
{
    unsigned count = 0;

    while (list.size > 0) {
        size_t comma = slice_find_byte(list, ',');
        struct slice member = slice_trim(slice_sub(list, 0, comma));
        list = comma == SIZE_MAX ? (struct slice){NULL, 0} : slice_from(list, comma + 1);
        if (member.size > 0 && (!is_member(member) || ++count > MEMBERS_MAX))
            return false;
    }
    return count > 0;
}

uint64_t trace_context_randomness(const struct trace_context *context)
{
    uint64_t randomness = 0;

    for (size_t i = TRACE_ID_SIZE - 14; i < TRACE_ID_SIZE; i++)
        randomness = randomness << 4 | (uint64_t)digit_of(context->trace[i]);
    return randomness;
}

/* As in OpenTelemetry's samplers, the upper part of the range is sampled. */
bool trace_randomness_is_within(uint64_t randomness, uint32_t share)
{
    const uint64_t least = (UINT64_C(1) << 56) / ALL * (ALL - (share > ALL ? ALL : share));
    return share > 0 && randomness >= least;
}
