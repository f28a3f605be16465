/* The ClientHello is a message of nested lengths, parsed field by field as bytes arrive.
 * Every inner length must equal what the outer one leaves, so two counters suffice: the
 * bytes left in the message and in the current field. Inspected fields cost a few
 * nanoseconds per byte and skipped ones nothing, even if the client sends one byte at a
 * time. */
#include "net/tls/client_hello.h"

#define RECORD_HANDSHAKE 22u
#define RECORD_MAX       16384u /* RFC 8446 §5.1 */
#define CLIENT_HELLO     1u
#define SESSION_MAX      32u
#define SERVER_NAME      0u
#define HOST_NAME        0u

/* In wire order. */
enum step {
    STEP_TYPE,
    STEP_SIZE,
    STEP_VERSION,
    STEP_RANDOM,
    STEP_SESSION_SIZE,
    STEP_SESSION,
    STEP_CIPHERS_SIZE,
    STEP_CIPHERS,
    STEP_METHODS_SIZE,
    STEP_METHODS,
    STEP_EXTENSIONS_SIZE,
    STEP_EXTENSION,
    STEP_EXTENSION_SIZE,
    STEP_EXTENSION_BODY,
    STEP_NAMES_SIZE,
    STEP_NAME_TYPE,
    STEP_NAME_SIZE,
    STEP_NAME
};

void client_hello_init(struct client_hello *hello, size_t limit)
{
    *hello = (struct client_hello){
        .step = STEP_TYPE, .want = 1, .message_left = 1, .limit = limit};
}

static void refuse(struct client_hello *hello, enum client_hello_alert alert)
{
    hello->result = CLIENT_HELLO_BAD;
    hello->alert = (uint8_t)alert;
}

static void too_large(struct client_hello *hello)
{
    hello->result = CLIENT_HELLO_TOO_LARGE;
    hello->alert = ALERT_ILLEGAL_PARAMETER;
}

/* ---- the name ---- */

/* RFC 6066 §3: a DNS name in ASCII, without the dot that ends it. */
static bool is_name(struct slice name)
{
    char before = '.';
    for (size_t i = 0; i < name.size; i++) {
        char c = name.data[i];
        bool is_known = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' ||
                        c == '_' || c == '.';
        if (!is_known || (c == '.' && before == '.'))
            return false;
        before = c;
    }
    return before != '.';
}

static void take_name(struct client_hello *hello, struct slice piece)
{
    for (size_t i = 0; i < piece.size; i++) {
        char c = piece.data[i];
        hello->name[hello->name_size++] = c >= 'A' && c <= 'Z' ? (char)(c - 'A' + 'a') : c;
    }
}

/* ---- the fields ---- */

static void expect(struct client_hello *hello, enum step step, uint32_t want)
{
    hello->step = (uint8_t)step;
    hello->want = want;
    hello->number = 0;
    if (want > hello->message_left)
        refuse(hello, ALERT_DECODE_ERROR);
}

static void next_extension(struct client_hello *hello)
{
    if (hello->message_left == 0)
        hello->result = CLIENT_HELLO_DONE;
    else
        expect(hello, STEP_EXTENSION, 2);
}

static void begin_extension(struct client_hello *hello)
{
    hello->extension_size = (uint16_t)hello->number;
    if (hello->extension != SERVER_NAME) {
        expect(hello, STEP_EXTENSION_BODY, hello->number);
    } else if (hello->has_server_name) { /* RFC 8446 §4.2 */
        refuse(hello, ALERT_ILLEGAL_PARAMETER);
    } else if (hello->number < 2) {
        refuse(hello, ALERT_DECODE_ERROR);
    } else {
        hello->has_server_name = true;
        expect(hello, STEP_NAMES_SIZE, 2);
    }
}

/* Handles a complete field and selects the next one. */
static void end_field(struct client_hello *hello)
{
    const uint32_t number = hello->number;

    switch ((enum step)hello->step) {
    case STEP_TYPE:
        hello->message_left = 3;
        if (number != CLIENT_HELLO)
            refuse(hello, ALERT_UNEXPECTED_MESSAGE);
        else
            expect(hello, STEP_SIZE, 3);
        break;
    case STEP_SIZE:
        hello->message_left = number;
        if (number + 4 + sizeof hello->head > hello->limit)
            too_large(hello);
        else
            expect(hello, STEP_VERSION, 2);
        break;
    case STEP_VERSION:
        if (number >> 8 != 3)
            refuse(hello, ALERT_PROTOCOL_VERSION);
        else
            expect(hello, STEP_RANDOM, 32);
        break;
    case STEP_RANDOM:
        expect(hello, STEP_SESSION_SIZE, 1);
        break;
    case STEP_SESSION_SIZE:
        if (number > SESSION_MAX)
            refuse(hello, ALERT_DECODE_ERROR);
        else
            expect(hello, STEP_SESSION, number);
        break;
    case STEP_SESSION:
        expect(hello, STEP_CIPHERS_SIZE, 2);
        break;
    case STEP_CIPHERS_SIZE:
        if (number == 0 || number % 2 != 0)
            refuse(hello, ALERT_DECODE_ERROR);
        else
            expect(hello, STEP_CIPHERS, number);
        break;
    case STEP_CIPHERS:
        expect(hello, STEP_METHODS_SIZE, 1);
        break;
    case STEP_METHODS_SIZE:
        if (number == 0)
            refuse(hello, ALERT_DECODE_ERROR);
        else
            expect(hello, STEP_METHODS, number);
        break;
    case STEP_METHODS:
        if (hello->message_left == 0) /* before TLS 1.3 they may be missing */
            hello->result = CLIENT_HELLO_DONE;
        else
            expect(hello, STEP_EXTENSIONS_SIZE, 2);
        break;
    case STEP_EXTENSIONS_SIZE:
        if (number != hello->message_left)
            refuse(hello, ALERT_DECODE_ERROR);
        else
            next_extension(hello);
        break;
    case STEP_EXTENSION:
        hello->extension = (uint16_t)number;
        expect(hello, STEP_EXTENSION_SIZE, 2);
        break;
    case STEP_EXTENSION_SIZE:
        begin_extension(hello);
        break;
    case STEP_NAMES_SIZE:
        if (number + 2 != hello->extension_size || number < 4)
            refuse(hello, ALERT_DECODE_ERROR);
        else
            expect(hello, STEP_NAME_TYPE, 1);
        break;
    case STEP_NAME_TYPE: /* the only defined type; others cannot be skipped */
        if (number != HOST_NAME)
            refuse(hello, ALERT_DECODE_ERROR);
        else
            expect(hello, STEP_NAME_SIZE, 2);
        break;
    case STEP_NAME_SIZE: /* the only name must fill the list */
        if (number + 5 != hello->extension_size || number > CLIENT_HELLO_NAME_MAX)
            refuse(hello, ALERT_DECODE_ERROR);
        else
            expect(hello, STEP_NAME, number);
        break;
    case STEP_NAME:
        if (!is_name(client_hello_name(hello)))
            refuse(hello, ALERT_ILLEGAL_PARAMETER);
        else
            next_extension(hello);
        break;
    case STEP_EXTENSION_BODY:
        next_extension(hello);
        break;
    }
}

static bool is_number(uint8_t step)
{
    return step != STEP_RANDOM && step != STEP_SESSION && step != STEP_CIPHERS &&
           step != STEP_METHODS && step != STEP_EXTENSION_BODY && step != STEP_NAME;
}

/* Bytes of the message, within one record. */
static void read_message(struct client_hello *hello, struct slice bytes)
{
    while (hello->result == CLIENT_HELLO_MORE) {
        struct slice piece = slice_sub(bytes, 0, hello->want);
        bytes = slice_from(bytes, piece.size);
        if (is_number(hello->step))
            for (size_t i = 0; i < piece.size; i++)
                hello->number = hello->number << 8 | (uint8_t)piece.data[i];
        else if (hello->step == STEP_NAME)
            take_name(hello, piece);
        hello->want -= (uint32_t)piece.size;
        hello->message_left -= (uint32_t)piece.size;
        if (hello->want > 0)
            return;
        end_field(hello);
    }
}

/* ---- records ---- */

static void take_head_byte(struct client_hello *hello, uint8_t byte)
{
    const bool is_first = hello->seen < sizeof hello->head;
    uint32_t size;

    hello->head[hello->head_size++] = byte;
    switch (hello->head_size) {
    case 1:
        if (byte == RECORD_HANDSHAKE)
            break;
        if (is_first)
            hello->result = CLIENT_HELLO_NOT_TLS;
        else
            refuse(hello, ALERT_UNEXPECTED_MESSAGE);
        break;
    case 2: /* the minor version is ignored (RFC 8446 §5.1) */
        if (byte == 3)
            break;
        if (is_first)
            hello->result = CLIENT_HELLO_NOT_TLS;
        else
            refuse(hello, ALERT_PROTOCOL_VERSION);
        break;
    case 5:
        size = (uint32_t)hello->head[3] << 8 | byte;
        hello->head_size = 0;
        hello->record_left = (uint16_t)size;
        if (size > RECORD_MAX)
            refuse(hello, ALERT_RECORD_OVERFLOW);
        else if (size == 0)
            refuse(hello, ALERT_DECODE_ERROR);
        break;
    default:
        break;
    }
}

enum client_hello_result client_hello_read(struct client_hello *hello, struct slice bytes)
{
    while (hello->result == CLIENT_HELLO_MORE && bytes.size > 0) {
        size_t size = 1;
        if (hello->seen == hello->limit) {
            too_large(hello);
        } else if (hello->record_left == 0) {
            take_head_byte(hello, (uint8_t)bytes.data[0]);
        } else {
            size = bytes.size < hello->record_left ? bytes.size : hello->record_left;
            if (size > hello->limit - hello->seen)
                size = hello->limit - hello->seen;
            hello->record_left = (uint16_t)(hello->record_left - size);
            read_message(hello, slice_sub(bytes, 0, size));
        }
        hello->seen += size;
        bytes = slice_from(bytes, size);
    }
    return (enum client_hello_result)hello->result;
}

void tls_alert_write(uint8_t alert, char out[TLS_ALERT_BYTES])
{
    /* Alert record, TLS 1.2, length 2, level fatal. The description follows. */
    static const char head[] = {21, 3, 3, 0, 2, 2};
    memcpy(out, head, sizeof head);
    out[6] = (char)alert;
}
