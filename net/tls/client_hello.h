/* Extracts the server name (SNI, RFC 6066 §3) from a TLS ClientHello (RFC 8446 §4.1.2)
 * without terminating TLS, for passthrough. No I/O; one thread per parser.
 *
 * The parser is incremental and keeps only the name. The result does not depend on how the
 * input is split into reads or records (RFC 8446 §5.1). It validates what routing depends
 * on: every length must match the enclosing one exactly, and the name must be valid. The
 * upstream validates the rest. An encrypted ClientHello (ECH) yields its outer name. */
#ifndef GW_NET_TLS_CLIENT_HELLO_H
#define GW_NET_TLS_CLIENT_HELLO_H

#include "base/slice.h"

#define CLIENT_HELLO_NAME_MAX 255u

enum client_hello_result {
    CLIENT_HELLO_MORE,
    CLIENT_HELLO_DONE,     /* further input is ignored */
    CLIENT_HELLO_NOT_TLS,  /* the input does not start with a handshake record */
    CLIENT_HELLO_BAD,      /* `alert` has the reason */
    CLIENT_HELLO_TOO_LARGE /* the same */
};

/* The alerts (RFC 8446 §6) that are sent to a rejected client. */
enum client_hello_alert {
    ALERT_UNEXPECTED_MESSAGE = 10,
    ALERT_RECORD_OVERFLOW = 22,
    ALERT_ILLEGAL_PARAMETER = 47,
    ALERT_DECODE_ERROR = 50,
    ALERT_PROTOCOL_VERSION = 70,
    ALERT_UNRECOGNIZED_NAME = 112
};

struct client_hello {
    uint8_t result;             /* enum client_hello_result; final unless MORE */
    uint8_t alert;              /* enum client_hello_alert; 0: none */
    uint8_t step;               /* the next field of the message */
    uint8_t head[5], head_size; /* of the record */
    bool has_server_name;
    uint16_t record_left;
    uint16_t extension, extension_size;
    uint32_t want;                    /* bytes left in the field */
    uint32_t number;                  /* the value so far of a numeric field */
    uint32_t message_left;            /* bytes left in the message */
    size_t limit, seen;               /* input bytes, including record headers */
    size_t name_size;                 /* 0: no SNI */
    char name[CLIENT_HELLO_NAME_MAX]; /* lower case */
};

/* `limit` is the most input bytes that are accepted. */
void client_hello_init(struct client_hello *hello, size_t limit);
/* Feeds the next bytes to the parser. */
enum client_hello_result client_hello_read(struct client_hello *hello, struct slice bytes);
/* After DONE; empty: none. Borrowed. */
static inline struct slice client_hello_name(const struct client_hello *hello)
{
    return slice_of(hello->name, hello->name_size);
}

/* An unencrypted alert record, as sent before the key exchange. */
#define TLS_ALERT_BYTES 7u
void tls_alert_write(uint8_t alert, char out[TLS_ALERT_BYTES]);

#endif
