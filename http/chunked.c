/* The chunk decoder handles framing byte by byte and data in runs.
 *
 * It is strict: hex digits only, CRLF only, and extensions by their grammar, without the
 * "bad" white space of RFC 9110 §5.6.3. A lone CR or LF in an extension or trailer is
 * rejected, because other parsers take it for a line end (TERM.EXT and EXT.TERM smuggling).
 * In a response, tolerate() may still accept a byte that these rules reject. */
#include "http/chunked.h"

#include "http/fields.h"

enum state {
    SIZE,      /* in the digits of a chunk size */
    EXTENSION, /* after ';', at the start of a name */
    EXT_NAME,
    EXT_VALUE, /* after '=', at the start of a value */
    EXT_TOKEN,
    EXT_QUOTED,
    EXT_ESCAPE, /* after a backslash in quotes */
    EXT_END,    /* after the closing quote */
    SIZE_PAD,   /* responses: in whitespace after the size */
    EXT_ANY,    /* responses: in an extension that is skipped unchecked */
    SIZE_LF,    /* after the CR of the size line */
    DATA,
    DATA_CR,
    DATA_LF,
    TRAILER_START, /* at the start of a trailer line, or of the last, empty one */
    TRAILER_NAME,
    TRAILER_VALUE,
    TRAILER_LF,
    LAST_LF,
    DONE,
    BAD,
    TOO_LARGE,
};

void chunked_init(struct chunked *chunked)
{
    *chunked = (struct chunked){.state = SIZE};
}

void chunked_init_response(struct chunked *chunked)
{
    *chunked = (struct chunked){.state = SIZE, .is_response = true};
}

uint64_t chunked_announced(const struct chunked *chunked)
{
    return chunked->state == DATA ? chunked->left : 0;
}

bool chunked_is_done(const struct chunked *chunked)
{
    return chunked->state == DONE;
}

static unsigned hex_value(char c)
{
    return (unsigned)(c <= '9' ? c - '0' : (c | 0x20) - 'a' + 10);
}

static enum state after_size(struct chunked *chunked, char c)
{
    if (fields_is(c, FIELDS_HEX)) {
        /* Sixteen digits would fit in 64 bits. Keep a margin, and also bound leading
         * zeros. */
        if (++chunked->digits > 15 || chunked->left >> 56 != 0)
            return BAD;
        chunked->left = chunked->left << 4 | hex_value(c);
        return SIZE;
    }
    if (chunked->digits == 0)
        return BAD;
    if (c == ';')
        return EXTENSION;
    return c == '\r' ? SIZE_LF : BAD;
}

/* What may follow a name, or a value. */
static enum state after_extension_part(char c, bool is_name)
{
    switch (c) {
    case ';':
        return EXTENSION;
    case '=':
        return is_name ? EXT_VALUE : BAD;
    case '\r':
        return SIZE_LF;
    default:
        return BAD;
    }
}

static enum state extension(enum state state, char c)
{
    switch (state) {
    case EXTENSION:
        return fields_is(c, FIELDS_TOKEN) ? EXT_NAME : BAD;
    case EXT_VALUE:
        if (c == '"')
            return EXT_QUOTED;
        return fields_is(c, FIELDS_TOKEN) ? EXT_TOKEN : BAD;
    case EXT_QUOTED:
        if (c == '"')
            return EXT_END;
        if (c == '\\')
            return EXT_ESCAPE;
        return fields_is(c, FIELDS_VALUE) ? EXT_QUOTED : BAD;
    case EXT_ESCAPE:
        return fields_is(c, FIELDS_VALUE) ? EXT_QUOTED : BAD;
    case EXT_NAME:
    case EXT_TOKEN:
        if (fields_is(c, FIELDS_TOKEN))
            return state;
        return after_extension_part(c, state == EXT_NAME);
    default:
        return after_extension_part(c, false);
    }
}

static enum state after_extension(struct chunked *chunked, char c)
{
    enum state next = extension((enum state)chunked->state, c);
    if (next != BAD && next != SIZE_LF &&
        (++chunked->extension_line > CHUNKED_EXTENSION_LINE_MAX ||
         ++chunked->extensions > CHUNKED_EXTENSION_MAX))
        return TOO_LARGE;
    return next;
}

static enum state after_trailer(struct chunked *chunked, char c)
{
    if (++chunked->trailers >
        (chunked->is_response ? CHUNKED_RESPONSE_TRAILER_MAX : CHUNKED_TRAILER_MAX))
        return TOO_LARGE;
    switch (chunked->state) {
    case TRAILER_START:
        if (c == '\r')
            return LAST_LF;
        return fields_is(c, FIELDS_TOKEN) ? TRAILER_NAME : BAD;
    case TRAILER_NAME:
        if (c == ':')
            return TRAILER_VALUE;
        return fields_is(c, FIELDS_TOKEN) ? TRAILER_NAME : BAD;
    case TRAILER_VALUE:
        if (c == '\r')
            return TRAILER_LF;
        return fields_is(c, FIELDS_VALUE) ? TRAILER_VALUE : BAD;
    case TRAILER_LF:
        return c == '\n' ? TRAILER_START : BAD;
    default:
        return c == '\n' ? DONE : BAD;
    }
}

static bool is_in_trailer(const struct chunked *chunked)
{
    return chunked->state >= TRAILER_START && chunked->state <= TRAILER_LF;
}

static enum state after_size_line(const struct chunked *chunked)
{
    return chunked->left == 0 ? TRAILER_START : DATA;
}

static enum state strict_step(struct chunked *chunked, char c)
{
    switch ((enum state)chunked->state) {
    case SIZE:
        return after_size(chunked, c);
    case EXTENSION:
    case EXT_NAME:
    case EXT_VALUE:
    case EXT_TOKEN:
    case EXT_QUOTED:
    case EXT_ESCAPE:
    case EXT_END:
        return after_extension(chunked, c);
    case SIZE_LF:
        return c == '\n' ? after_size_line(chunked) : BAD;
    case SIZE_PAD:
    case EXT_ANY:
        return BAD;
    case DATA_CR:
        return c == '\r' ? DATA_LF : BAD;
    case DATA_LF:
        chunked->digits = 0;
        chunked->extension_line = 0;
        return c == '\n' ? SIZE : BAD;
    default:
        return after_trailer(chunked, c);
    }
}

static enum state tolerate_size_line(struct chunked *chunked, char c)
{
    if (++chunked->extension_line > CHUNKED_RESPONSE_LINE_MAX)
        return TOO_LARGE;
    if (chunked->digits == 0)
        return BAD;
    if (c == '\n')
        return after_size_line(chunked);
    if (c == '\r')
        return SIZE_LF;
    if (c == ';' || (chunked->state != SIZE && chunked->state != SIZE_PAD))
        return EXT_ANY;
    if (c == ' ' || c == '\t')
        return SIZE_PAD;
    if (chunked->state != SIZE || !fields_is(c, FIELDS_HEX) || chunked->left >> 56 != 0)
        return BAD;
    chunked->digits = 1; /* the size has leading zeros */
    chunked->left = chunked->left << 4 | hex_value(c);
    return SIZE;
}

/* The next state for a byte of a response that the strict rules reject. */
static enum state tolerate(struct chunked *chunked, char c, enum state rejection)
{
    chunked->is_irregular = true;
    if (chunked->state < SIZE_LF)
        return tolerate_size_line(chunked, c);
    if (chunked->state == DATA_CR && c == '\n') {
        chunked->digits = 0;
        chunked->extension_line = 0;
        return SIZE;
    }
    if (!is_in_trailer(chunked) || rejection == TOO_LARGE)
        return rejection;
    if (c != '\n')
        return TRAILER_VALUE;
    return chunked->state == TRAILER_START ? DONE : TRAILER_START;
}

static enum state step(struct chunked *chunked, char c)
{
    enum state next = strict_step(chunked, c);

    return next >= BAD && chunked->is_response ? tolerate(chunked, c, next) : next;
}

/* A run of trailer bytes, without the CR of the empty line at their end. */
static struct slice trailer_run(struct chunked *chunked, struct slice *input)
{
    size_t used = 0, taken = 0;
    while (used < input->size && is_in_trailer(chunked)) {
        chunked->state = (uint8_t)step(chunked, input->data[used++]);
        if (is_in_trailer(chunked))
            taken = used;
    }
    struct slice run = slice_sub(*input, 0, taken);
    *input = slice_from(*input, used);
    return run;
}

enum chunked_result chunked_next(struct chunked *chunked, struct slice *input,
                                 struct slice *ret_data)
{
    for (;;) {
        switch ((enum state)chunked->state) {
        case DONE:
            return CHUNKED_DONE;
        case BAD:
            return CHUNKED_BAD;
        case TOO_LARGE:
            return CHUNKED_TOO_LARGE;
        default:
            break;
        }
        if (input->size == 0)
            return CHUNKED_MORE;
        if (chunked->state == DATA) {
            struct slice data = slice_sub(
                *input, 0,
                chunked->left < input->size ? (size_t)chunked->left : input->size);
            input->data += data.size;
            input->size -= data.size;
            chunked->left -= data.size;
            if (chunked->left == 0)
                chunked->state = DATA_CR;
            *ret_data = data;
            return CHUNKED_DATA;
        }
        if (chunked->gives_trailers && is_in_trailer(chunked)) {
            struct slice run = trailer_run(chunked, input);
            if (run.size == 0)
                continue;
            *ret_data = run;
            return CHUNKED_TRAILER;
        }
        chunked->state = (uint8_t)step(chunked, *input->data);
        input->data++;
        input->size--;
    }
}

size_t chunked_head(uint64_t size, char out[CHUNKED_HEAD_MAX])
{
    static const char digits[] = "0123456789abcdef";
    unsigned count = size == 0 ? 1 : (67u - (unsigned)__builtin_clzll(size)) / 4;
    for (unsigned i = count; i-- > 0; size >>= 4)
        out[i] = digits[size & 15];
    out[count] = '\r';
    out[count + 1] = '\n';
    return count + 2;
}
