/* The corpus of raw requests, bad_input.txt, against a real gateway.
 *
 * Every case is sent whole and byte by byte, since invalid framing must be rejected
 * either way. The upstream's single thread reads all available data on every connection
 * before it responds, and loopback delivers immediately. So when the request after a
 * case gets its response, everything that the case let through has been read, and can be
 * compared exactly. */
#include "tests/unit/node/proxy/fixture.h"

#include "tests/unit/node/proxy/raw_case.h"
#include "tests/unit/node/proxy/spy.h"

#define DRIP_MAX 2000u /* larger ones go in pieces of this many bytes */

/* ---- the run ---- */

static struct gateway gateway;
static unsigned failures;

static void fail_case(const struct raw_case *one, bool dripped, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
static void fail_case(const struct raw_case *one, bool dripped, const char *format, ...)
{
    char text[2048];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    print_error("%s%s: %s\n", one->name, dripped ? "(dripped)" : "", text);
    failures++;
}

static void send_case(const struct raw_case *one, int fd, bool dripped)
{
    if (!dripped) {
        write_all(fd, one->send, one->send_size);
    } else {
        size_t piece = one->send_size > DRIP_MAX ? DRIP_MAX : 1;
        for (size_t at = 0; at < one->send_size; at += piece)
            write_all(fd, one->send + at,
                      piece < one->send_size - at ? piece : one->send_size - at);
    }
    if (one->is_half)
        shutdown(fd, SHUT_WR);
}

/* A request that must be answered; behind it all is known. */
static bool ask_last(struct visitor *visitor)
{
    struct answer answer;
    write_text(visitor->fd, "GET /last HTTP/1.1\r\nHost: a.example\r\n\r\n");
    visitor_read(visitor, false, &answer);
    bool is_right = answer.status == 200 && answer.body_size == 2;
    answer_free(&answer);
    return is_right;
}

static void check_seen(const struct raw_case *one, bool dripped)
{
    bool is_unfinished;
    char *seen = spy_take(&is_unfinished);
    if (seen == NULL)
        fail_case(one, dripped, "the last request is not the last");
    else if (spy.taken_size != one->want_size ||
             memcmp(seen, one->want, one->want_size) != 0)
        fail_case(one, dripped, "the upstream saw '%s' instead of '%s'", seen, one->want);
    if (is_unfinished && !one->may_be_unfinished)
        fail_case(one, dripped, "the upstream saw part of a request");
    free(seen);
}

static void run_case(const struct raw_case *one, bool dripped)
{
    struct visitor visitor, other;
    visitor_open(&visitor, gateway.port);
    int yes = 1;
    setsockopt(visitor.fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    send_case(one, visitor.fd, dripped);
    for (unsigned i = 0; i < one->status_count; i++) {
        struct answer answer;
        visitor_read(&visitor, false, &answer);
        if (answer.status != one->statuses[i])
            fail_case(one, dripped, "%d instead of %d", answer.status, one->statuses[i]);
        if (answer.status >= 400 && header_of(&answer, "gw-reason") == NULL &&
            answer.status != 403)
            fail_case(one, dripped, "no reason");
        answer_free(&answer);
    }
    if (!one->is_closed) {
        if (!ask_last(&visitor))
            fail_case(one, dripped, "the connection is of no more use");
    } else {
        if (!visitor_is_closed(&visitor))
            fail_case(one, dripped, "more than was to be answered: '%.*s'",
                      (int)visitor.size, visitor.buffer);
        visitor_open(&other, gateway.port);
        if (!ask_last(&other))
            fail_case(one, dripped, "the gateway answers no more");
        visitor_close(&other);
    }
    check_seen(one, dripped);
    visitor_close(&visitor);
}

static void every_raw_request_gets_its_answer_and_no_more_reaches_the_upstream(void **state)
{
    unsigned count = 0;
    struct raw_case one;
    (void)state;
    FILE *file = raw_open("bad_input.txt");
    for (; raw_case_read(file, &one); count++) {
        for (int dripped = 0; dripped < 2; dripped++)
            run_case(&one, dripped != 0);
        raw_case_free(&one);
    }
    raw_case_free(&one);
    fclose(file);
    print_message("%u raw requests, each whole and dripped in; %u wrong\n", count,
                  failures);
    assert_true(count >= 150);
    assert_int_equal(failures, 0);
}

static int set_up(void **state)
{
    static char yaml[4096];
    (void)state;
    assert_int_equal(spy_start(), 0);
    snprintf(yaml, sizeof yaml,
             "%s---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: admin}\n"
             "spec: {match: {path: {prefix: /admin}}, respond: {status: 403}}\n",
             plain_yaml(spy.port));
    gateway_start(&gateway, yaml);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gateway_stop(&gateway);
    spy_stop();
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(
        every_raw_request_gets_its_answer_and_no_more_reaches_the_upstream)};
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
