/* What a client says first of a TLS connection, read without TLS: the name of the server
 * that it asks for (ClientHello, RFC 8446 §4.1.2; server_name, RFC 6066 §3). For who
 * hands the connection on as it is. Pure: bytes in, a name out.
 *
 * Any cut of the input reads the same, and so does any cut of the message into records
 * (RFC 8446 §5.1); nothing is kept of it but the name. Strict in what the choice rests
 * on: every length must fit in the one around it to the byte, and a name be a name. What
 * else the message holds is the business of the server that gets it. An encrypted hello
 * (ECH) shows its outer name. */
#ifndef GW_NET_TLS_CLIENT_HELLO_H
#define GW_NET_TLS_CLIENT_HELLO_H

#include "base/slice.h"

#define CLIENT_HELLO_NAME_MAX 255u

enum client_hello_result {
    CLIENT_HELLO_MORE,
    CLIENT_HELLO_DONE,     /* what follows is not looked at */
    CLIENT_HELLO_NOT_TLS,  /* the first bytes begin no record of a handshake */
    CLIENT_HELLO_BAD,      /* `alert` says why */
    CLIENT_HELLO_TOO_LARGE /* the same */
};

/* Of alerts (RFC 8446 §6), those that are sent to who is refused. */
enum client_hello_alert {
    ALERT_UNEXPECTED_MESSAGE = 10,
    ALERT_RECORD_OVERFLOW = 22,
    ALERT_ILLEGAL_PARAMETER = 47,
    ALERT_DECODE_ERROR = 50,
    ALERT_PROTOCOL_VERSION = 70,
    ALERT_UNRECOGNIZED_NAME = 112
};

struct client_hello {
    uint8_t result; /* enum client_hello_result: once it is not MORE, it stays */
    uint8_t alert;  /* enum client_hello_alert; 0: none */
    uint8_t step;   /* of the message: which field comes */
    uint8_t head[5], head_size; /* of the record */
    bool has_server_name;
    uint16_t record_left;
    uint16_t extension, extension_size;
    uint32_t want;                    /* bytes the field still takes */
    uint32_t number;                  /* of those that came, if it is one */
    uint32_t message_left;            /* bytes of the message behind those that came */
    size_t limit, seen;               /* bytes of the input, records' heads included */
    size_t name_size;                 /* 0: no name was asked for */
    char name[CLIENT_HELLO_NAME_MAX]; /* lower case */
};

/* `limit`: above so many bytes it is too large. */
void client_hello_init(struct client_hello *hello, size_t limit);
/* The next bytes. */
enum client_hello_result client_hello_read(struct client_hello *hello, struct slice bytes);
/* After DONE; empty: none. Borrowed. */
static inline struct slice client_hello_name(const struct client_hello *hello)
{
    return slice_of(hello->name, hello->name_size);
}

/* An alert as a record in clear, as it is sent before any key is agreed on. */
#define TLS_ALERT_BYTES 7u
void tls_alert_write(uint8_t alert, char out[TLS_ALERT_BYTES]);

#endif
