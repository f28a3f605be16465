/* The TLS ClientHello parser: the server name across any splits and records, input that
 * is not TLS, inconsistent lengths, and oversized messages. */
#include "net/tls/client_hello.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include <openssl/ssl.h>

#define LIMIT 16384u

static struct client_hello hello;
static size_t session_size = 4;

/* All at once, byte by byte, and in two pieces cut anywhere: one answer. */
static enum client_hello_result read_all(struct slice input)
{
    struct client_hello again;
    client_hello_init(&hello, LIMIT);
    enum client_hello_result result = client_hello_read(&hello, input);

    client_hello_init(&again, LIMIT);
    for (size_t i = 0; i < input.size; i++)
        client_hello_read(&again, slice_sub(input, i, 1));
    assert_int_equal(again.result, result);
    assert_int_equal(again.alert, hello.alert);
    assert_true(slice_equal(client_hello_name(&again), client_hello_name(&hello)));
    for (size_t cut = 0; cut < input.size; cut++) {
        client_hello_init(&again, LIMIT);
        client_hello_read(&again, slice_sub(input, 0, cut));
        assert_int_equal(client_hello_read(&again, slice_from(input, cut)), result);
    }
    return result;
}

/* ---- messages made by hand ---- */

struct text {
    char data[20000];
    size_t size;
};

static void put(struct text *text, const void *data, size_t size)
{
    memcpy(text->data + text->size, data, size);
    text->size += size;
}

static void put_number(struct text *text, size_t number, unsigned width)
{
    while (width-- > 0)
        text->data[text->size++] = (char)(number >> 8 * width);
}

static struct slice slice_of_text(const struct text *text)
{
    return slice_of(text->data, text->size);
}

static void put_extension(struct text *text, unsigned type, struct slice body)
{
    put_number(text, type, 2);
    put_number(text, body.size, 2);
    put(text, body.data, body.size);
}

/* One name of the type of a host. */
static struct text server_name(struct slice name)
{
    struct text body = {.size = 0};
    put_number(&body, name.size + 3, 2);
    put_number(&body, 0, 1);
    put_number(&body, name.size, 2);
    put(&body, name.data, name.size);
    return body;
}

/* A message up to its extensions, of which there are none yet. */
static struct text message_of(struct slice extensions)
{
    struct text body = {.size = 0}, message = {.size = 0};
    static const char random[32] = "what was said was said at random";
    put_number(&body, 0x0303, 2);
    put(&body, random, 32);
    put_number(&body, session_size, 1);
    for (size_t i = 0; i < session_size; i++)
        put(&body, "s", 1);
    put_number(&body, 4, 2);
    put_number(&body, 0x13011302, 4);
    put_number(&body, 1, 1);
    put_number(&body, 0, 1);
    if (extensions.data != NULL) {
        put_number(&body, extensions.size, 2);
        put(&body, extensions.data, extensions.size);
    }
    put_number(&message, 1, 1);
    put_number(&message, body.size, 3);
    put(&message, body.data, body.size);
    return message;
}

/* In records of at most `most` bytes. */
static struct text records_of(struct slice message, size_t most)
{
    struct text text = {.size = 0};
    while (message.size > 0) {
        struct slice piece = slice_sub(message, 0, most);
        message = slice_from(message, piece.size);
        put_number(&text, 22, 1);
        put_number(&text, 0x0301, 2);
        put_number(&text, piece.size, 2);
        put(&text, piece.data, piece.size);
    }
    return text;
}

static struct text asking_for(struct slice name)
{
    struct text extensions = {.size = 0}, body = server_name(name);
    put_extension(&extensions, 23, SLICE(""));
    put_extension(&extensions, 0, slice_of_text(&body));
    put_extension(&extensions, 43, SLICE("\2\3\4"));
    return message_of(slice_of_text(&extensions));
}

static enum client_hello_result read_message(const struct text *message)
{
    struct text text = records_of(slice_of_text(message), 16384);
    return read_all(slice_of_text(&text));
}

static void assert_refused(const struct text *message, enum client_hello_alert alert)
{
    assert_int_equal(read_message(message), CLIENT_HELLO_BAD);
    assert_int_equal(hello.alert, alert);
}

static void assert_name(const char *name)
{
    struct slice got = client_hello_name(&hello);
    assert_int_equal(got.size, strlen(name));
    assert_memory_equal(got.data, name, got.size);
}

/* ---- what is one ---- */

static void the_name_is_found_and_in_lower_case(void **state)
{
    struct text message = asking_for(SLICE("Shop.Example.COM"));
    (void)state;
    assert_int_equal(read_message(&message), CLIENT_HELLO_DONE);
    assert_name("shop.example.com");
}

static void a_message_may_come_in_any_records(void **state)
{
    struct text message = asking_for(SLICE("a.example"));
    (void)state;
    for (size_t most = 1; most <= message.size; most++) {
        struct text text = records_of(slice_of_text(&message), most);
        assert_int_equal(read_all(slice_of_text(&text)), CLIENT_HELLO_DONE);
        assert_name("a.example");
    }
}

static void without_a_name_it_is_one_too(void **state)
{
    struct text extensions = {.size = 0};
    (void)state;
    put_extension(&extensions, 43, SLICE("\2\3\4"));
    struct text message = message_of(slice_of_text(&extensions));
    assert_int_equal(read_message(&message), CLIENT_HELLO_DONE);
    assert_int_equal(hello.name_size, 0);
    message = message_of(SLICE(""));
    assert_int_equal(read_message(&message), CLIENT_HELLO_DONE);
    message = message_of((struct slice){NULL, 0}); /* as before TLS 1.2 */
    assert_int_equal(read_message(&message), CLIENT_HELLO_DONE);
    assert_int_equal(hello.name_size, 0);
}

static void what_follows_is_not_looked_at(void **state)
{
    struct text message = asking_for(SLICE("a.example"));
    (void)state;
    struct text text = records_of(slice_of_text(&message), 16384);
    put(&text, "\x17\3\3\0\1x", 6); /* early data */
    assert_int_equal(read_all(slice_of_text(&text)), CLIENT_HELLO_DONE);
    assert_int_equal(client_hello_read(&hello, SLICE("GET /")), CLIENT_HELLO_DONE);
}

/* As `openssl s_client -servername NAME` and other clients of the library send it. */
static void what_openssl_says_is_understood(void **state)
{
    static const int versions[] = {TLS1_2_VERSION, TLS1_3_VERSION};
    (void)state;
    for (size_t i = 0; i < 2 * sizeof versions / sizeof versions[0]; i++) {
        SSL_CTX *context = SSL_CTX_new(TLS_client_method());
        SSL *ssl = SSL_new(context);
        BIO *in = BIO_new(BIO_s_mem()), *out = BIO_new(BIO_s_mem());
        char *data;
        SSL_set_bio(ssl, in, out);
        SSL_set_connect_state(ssl);
        assert_int_equal(SSL_set_max_proto_version(ssl, versions[i / 2]), 1);
        assert_int_equal(SSL_set_alpn_protos(ssl, (const uint8_t *)"\2h2\10http/1.1", 12),
                         0);
        if (i % 2 == 0)
            SSL_set_tlsext_host_name(ssl, "Real.example.com");
        assert_int_equal(SSL_do_handshake(ssl), -1);
        long size = BIO_get_mem_data(out, &data);
        assert_true(size > 100);
        assert_int_equal(read_all(slice_of(data, (size_t)size)), CLIENT_HELLO_DONE);
        assert_name(i % 2 == 0 ? "real.example.com" : "");
        SSL_free(ssl);
        SSL_CTX_free(context);
    }
}

/* ---- what is none ---- */

static void what_begins_no_handshake_is_not_tls(void **state)
{
    static const char *const texts[] = {"GET / HTTP/1.1\r\n\r\n", "\x15\3\1\0\2\2\x28",
                                        "\x80\x2e\1\3\1", "\x16\2\0\0\5", "SSH-2.0-x\r\n"};
    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        assert_int_equal(read_all(slice_of(texts[i], 5)), CLIENT_HELLO_NOT_TLS);
        assert_int_equal(hello.alert, 0);
    }
    assert_int_equal(read_all(SLICE("\x16")), CLIENT_HELLO_MORE);
    assert_int_equal(read_all(SLICE("")), CLIENT_HELLO_MORE);
}

static void records_have_their_rules(void **state)
{
    struct text message = asking_for(SLICE("a.example"));
    (void)state;
    assert_int_equal(read_all(SLICE("\x16\3\1\0\0")), CLIENT_HELLO_BAD);
    assert_int_equal(hello.alert, ALERT_DECODE_ERROR);
    assert_int_equal(read_all(SLICE("\x16\3\1\x40\1\1")), CLIENT_HELLO_BAD);
    assert_int_equal(hello.alert, ALERT_RECORD_OVERFLOW);
    assert_int_equal(read_all(SLICE("\x16\3\1\0\4\2\0\0\0")), CLIENT_HELLO_BAD);
    assert_int_equal(hello.alert, ALERT_UNEXPECTED_MESSAGE);
    /* Another kind of record in the middle. */
    struct text text = records_of(slice_sub(slice_of_text(&message), 0, 40), 40);
    put(&text, "\x14\3\3\0\1\1", 6);
    assert_int_equal(read_all(slice_of_text(&text)), CLIENT_HELLO_BAD);
    assert_int_equal(hello.alert, ALERT_UNEXPECTED_MESSAGE);
    text = records_of(slice_sub(slice_of_text(&message), 0, 40), 40);
    put(&text, "\x16\2\3\0\1\1", 6);
    assert_int_equal(read_all(slice_of_text(&text)), CLIENT_HELLO_BAD);
    assert_int_equal(hello.alert, ALERT_PROTOCOL_VERSION);
}

static void names_that_are_none_are_refused(void **state)
{
    static const struct slice names[] = {{".a.example", 10},
                                         {"a..example", 10},
                                         {"a.example.", 10},
                                         {"a example", 9},
                                         {"a\0b.example", 11},
                                         {"[::1]", 5},
                                         {"\xc3\xa4.example", 10},
                                         {".", 1},
                                         {"a/b", 3},
                                         {"*.example", 9}};
    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct text message = asking_for(names[i]);
        assert_refused(&message, ALERT_ILLEGAL_PARAMETER);
    }
    char longest[256];
    memset(longest, 'a', sizeof longest);
    struct text message = asking_for(slice_of(longest, 255));
    assert_int_equal(read_message(&message), CLIENT_HELLO_DONE);
    assert_int_equal(hello.name_size, 255);
    message = asking_for(slice_of(longest, 256));
    assert_refused(&message, ALERT_DECODE_ERROR);
}

static void one_name_is_asked_for_at_most(void **state)
{
    struct text extensions = {.size = 0}, one = server_name(SLICE("a.example"));
    (void)state;
    put_extension(&extensions, 0, slice_of_text(&one));
    put_extension(&extensions, 0, slice_of_text(&one));
    struct text message = message_of(slice_of_text(&extensions));
    assert_refused(&message, ALERT_ILLEGAL_PARAMETER);
    /* Two in one list; a list of none; a name of no length; another type. */
    static const struct slice bodies[] = {
        SLICE("\0\10\0\0\1a\0\0\1b"), SLICE("\0\0"),
        SLICE("\0\3\0\0\0"),          SLICE(""),
        SLICE("\0\4\1\0\1a"),         SLICE("\0\5\0\0\1a"),
        SLICE("\0\4\0\0\2a"),         SLICE("\0\4\0\0\1ab")};
    for (size_t i = 0; i < sizeof bodies / sizeof bodies[0]; i++) {
        extensions.size = 0;
        put_extension(&extensions, 0, bodies[i]);
        put_extension(&extensions, 23, SLICE("what comes next"));
        message = message_of(slice_of_text(&extensions));
        assert_refused(&message, ALERT_DECODE_ERROR);
    }
}

/* Whatever length lies, by one up or down, the message is refused; no other byte of these
 * is looked at but the name's. */
static void a_length_that_lies_is_refused(void **state)
{
    /* Of the message, the session, the ciphers, the methods, the extensions; an empty
     * extension; the server name's four; the last extension. */
    static const size_t places[] = {3, 38, 44, 49, 52, 56, 60, 62, 65, 78};
    struct text message = asking_for(SLICE("a.example"));
    (void)state;
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++)
        for (int by = -1; by <= 1; by += 2) {
            struct text lie = message;
            lie.data[places[i]] = (char)(lie.data[places[i]] + by);
            /* A message said to be longer ends within what is there all the same. */
            if (read_message(&lie) != CLIENT_HELLO_BAD)
                fail_msg("the byte at %zu, %+d: %d", places[i], by, (int)hello.result);
        }
    session_size = 32;
    message = asking_for(SLICE("a.example"));
    assert_int_equal(read_message(&message), CLIENT_HELLO_DONE);
    session_size = 33;
    message = asking_for(SLICE("a.example"));
    assert_refused(&message, ALERT_DECODE_ERROR);
    session_size = 4;
    struct text version = message;
    version.data[4] = 2;
    assert_refused(&version, ALERT_PROTOCOL_VERSION);
}

static void too_much_is_refused_as_early_as_it_is_known(void **state)
{
    struct text message = asking_for(SLICE("a.example"));
    (void)state;
    struct text text = records_of(slice_of_text(&message), 1);
    client_hello_init(&hello, text.size);
    assert_int_equal(client_hello_read(&hello, slice_of_text(&text)), CLIENT_HELLO_DONE);
    client_hello_init(&hello, text.size - 1); /* heads of records count */
    assert_int_equal(client_hello_read(&hello, slice_of_text(&text)),
                     CLIENT_HELLO_TOO_LARGE);
    assert_int_equal(hello.alert, ALERT_ILLEGAL_PARAMETER);
    client_hello_init(&hello, 1000);
    assert_int_equal(client_hello_read(&hello, SLICE("\x16\3\1\0\x80\1\0\4\0")),
                     CLIENT_HELLO_TOO_LARGE);
}

static void an_alert_is_a_record(void **state)
{
    char out[TLS_ALERT_BYTES];
    (void)state;
    tls_alert_write(ALERT_UNRECOGNIZED_NAME, out);
    assert_memory_equal(out, "\x15\3\3\0\2\2\x70", sizeof out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_name_is_found_and_in_lower_case),
        cmocka_unit_test(a_message_may_come_in_any_records),
        cmocka_unit_test(without_a_name_it_is_one_too),
        cmocka_unit_test(what_follows_is_not_looked_at),
        cmocka_unit_test(what_openssl_says_is_understood),
        cmocka_unit_test(what_begins_no_handshake_is_not_tls),
        cmocka_unit_test(records_have_their_rules),
        cmocka_unit_test(names_that_are_none_are_refused),
        cmocka_unit_test(one_name_is_asked_for_at_most),
        cmocka_unit_test(a_length_that_lies_is_refused),
        cmocka_unit_test(too_much_is_refused_as_early_as_it_is_known),
        cmocka_unit_test(an_alert_is_a_record),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
