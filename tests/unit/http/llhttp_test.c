/* Differential test of our parser against Node's llhttp in strict mode. Both get the
 * same bytes, whole and split. The test compares validity, contents, body bytes, the end
 * of the message, and whether another message may follow.
 *
 * The inputs are the corpus of raw requests, some responses, and seeded mutations of
 * both. If we reject what llhttp accepts, a row of `stricter` must give the reason. The
 * reverse is our bug, unless a row of `laxer` names the part of HTTP that llhttp lacks.
 * Every row must be used.
 *
 * llhttp is not part of this repository: the build looks for its package. */
#ifdef HAVE_LLHTTP
#include "base/hash.h"
#include "base/rng.h"
#include "tests/unit/http/llhttp_rows.h"

#define CUT_MAX 700u /* longer inputs are not cut at every byte */
#ifndef ROUNDS
#define ROUNDS 200000u /* a third of a minute under a sanitizer */
#define SEED   2
#endif
#define SHOWN_MAX 20u

/* ---- the comparison ---- */

static struct ours ours;
static struct theirs theirs;
static unsigned long compared, accepted, refused, unexplained, undecided;

static void start(const struct input *input)
{
    static char bytes[RAW_TEXT_MAX];
    static struct input copy; /* our parser repairs a response in place */
    char *text = ours.account.text;
    assert_true(input->data.size <= sizeof bytes);
    memcpy(bytes, input->data.data, input->data.size);
    copy = *input;
    copy.data.data = bytes;
    ours = (struct ours){.account = {.text = text}, .input = &copy};
    ours_next(&ours);
    theirs.account = (struct account){.text = theirs.account.text};
    theirs.input = input;
    llhttp_init(&theirs.parser, input->is_response ? HTTP_RESPONSE : HTTP_REQUEST,
                &settings);
    theirs.parser.data = &theirs;
    on_begin(&theirs.parser);
}

/* The other side has ended its own. */
static void finish(void)
{
    if (ours.account.ending == WAITS && ours.place == UNTIL_CLOSE)
        ours_end(&ours);
    if (theirs.account.ending == WAITS && theirs.is_past_head &&
        llhttp_message_needs_eof(&theirs.parser) != 0 &&
        llhttp_finish(&theirs.parser) != HPE_OK)
        theirs_end(&theirs, theirs.input->data.size);
}

static void show(const struct input *input, const char *what)
{
    static unsigned long shown;
    static uint64_t last;
    uint64_t hash = hash_stable(input->data);
    unexplained++;
    if (hash == last || ++shown > SHOWN_MAX)
        return;
    last = hash;
    print_error("%s: ours %u messages, then %d (%d, place %d, at %zu); theirs %u, then %d "
                "(%s: %s)\n  [",
                what, ours.account.count, ours.account.ending, ours.result, ours.place,
                ours.begin + ours.parse.at, theirs.account.count, theirs.account.ending,
                llhttp_errno_name(theirs.error), llhttp_get_error_reason(&theirs.parser));
    for (size_t i = 0; i < input->data.size && i < 700; i++) {
        char c = input->data.data[i];
        if (c == '\r')
            print_error("\\r");
        else if (c == '\n')
            print_error("\\n\n   ");
        else if (c >= ' ' && c < 0x7f)
            print_error("%c", c);
        else
            print_error("\\x%02x", (unsigned char)c);
    }
    print_error("]\n  ours:\n%.*s\n  theirs:\n%.*s\n", (int)ours.account.size,
                ours.account.text, (int)theirs.account.size, theirs.account.text);
}

static size_t begin_of(const struct ours *us, unsigned message)
{
    if (message >= us->account.count)
        return us->begin;
    return message == 0 ? 0 : us->stops[message - 1];
}

static bool explain(struct row *rows, size_t count, const struct input *input,
                    unsigned message)
{
    struct slice bytes = slice_from(input->data, begin_of(&ours, message));
    bool in_head = ours.place == IN_HEAD;
    size_t line_at = in_head ? ours.parse.at : ours.at - ours.begin;
    if (!in_head) /* back to its beginning */
        while (line_at > 0 && bytes.data[line_at - 1] != '\n')
            line_at--;
    struct slice line = slice_from(bytes, line_at);
    size_t end = slice_find_byte(line, '\n');
    if (end != SIZE_MAX)
        line = slice_sub(line, 0, end + 1);
    const struct matter matter = {
        .ours = &ours,
        .theirs = &theirs,
        .bytes = bytes,
        .line = line,
        .said = message < ours.account.count ? said(&ours.account, message)
                                             : (struct slice){"", 0},
        .answer = message < theirs.account.count ? said(&theirs.account, message)
                                                 : (struct slice){"", 0},
        .is_response = input->is_response,
        .result = ours.result,
        .place = ours.place,
        .in_start = in_head && !ours.parse.past_start,
        .is_whole = in_head && ours.message.head_size > 0,
    };
    for (size_t i = 0; i < count; i++)
        if (rows[i].is_it != NULL && rows[i].is_it(&matter)) {
            rows[i].count++;
            return true;
        }
    return false;
}

#define EXPLAIN(rows) explain(rows, sizeof(rows) / sizeof(rows)[0], input, common)

/* We wait where llhttp refuses: it judges a line byte by byte, we when it has come. So
 * it is let end; true: we take it then. */
static bool takes_with_an_end(const struct input *input)
{
    static const char end[] = "\r\n\r\n";
    static char text[RAW_TEXT_MAX];
    struct input longer = *input;
    unsigned before = ours.account.count;
    assert_true(input->data.size + sizeof end < sizeof text);
    memcpy(text, input->data.data, input->data.size);
    memcpy(text + input->data.size, end, sizeof end);
    longer.data = slice_of(text, input->data.size + sizeof end - 1);
    ours.input = &longer;
    ours_read(&ours, longer.data.size);
    ours.input = input;
    undecided += ours.account.ending == WAITS;
    return ours.account.count > before;
}

static void judge(const struct input *input)
{
    unsigned common = 0;
    compared++;
    while (common < ours.account.count && common < theirs.account.count &&
           slice_equal(said(&ours.account, common), said(&theirs.account, common)))
        common++;
    accepted += common > 0;
    refused +=
        common == 0 && ours.account.ending == REFUSES && theirs.account.ending == REFUSES;
    if (common < ours.account.count && common < theirs.account.count) {
        if (!EXPLAIN(laxer))
            show(input, "read differently");
    } else if (common < ours.account.count) {
        if (!EXPLAIN(laxer))
            show(input, "laxer");
    } else if (ours.account.ending == REFUSES && theirs.account.ending != REFUSES) {
        if (!EXPLAIN(stricter))
            show(input, "stricter");
    } else if (common < theirs.account.count) {
        if (ours.account.ending != REFUSES || !EXPLAIN(stricter))
            show(input, "stricter");
    } else if (ours.account.ending != theirs.account.ending && takes_with_an_end(input)) {
        if (!EXPLAIN(laxer))
            show(input, "laxer, were the line to end");
    }
}

/* In pieces that end at each of `ends`, the last of them the whole. */
static void feed(const struct input *input, const size_t *ends, size_t count)
{
    size_t before = 0;
    start(input);
    for (size_t i = 0; i < count; i++) {
        ours_read(&ours, ends[i]);
        theirs_read(&theirs, before, ends[i]);
        before = ends[i];
    }
    finish();
}

/* Whole; then cut in two at every byte, and byte by byte, which must change nothing. */
static void compare(const struct input *input, bool every_cut, struct rng *rng)
{
    static size_t ends[CUT_MAX + 1];
    size_t size = input->data.size;
    feed(input, &size, 1);
    judge(input);
    if (size == 0 || size > CUT_MAX)
        return;
    for (size_t cut = 1; cut < size && every_cut; cut++) {
        ends[0] = cut;
        ends[1] = size;
        feed(input, ends, 2);
        judge(input);
    }
    for (size_t i = 0; i < size; i++)
        ends[i] = i + 1;
    feed(input, ends, size);
    judge(input);
    if (!every_cut && size > 1) {
        ends[0] = rng_between(rng, 1, size - 1);
        ends[1] = size;
        feed(input, ends, 2);
        judge(input);
    }
}

/* ---- what is compared ---- */

#define SEEDS_MAX 400
static struct input seeds[SEEDS_MAX];
static unsigned seed_count;

static void add_seed(const char *data, size_t size, bool is_response,
                     enum http_method asked)
{
    char *copy = malloc(size + 1);
    assert_true(seed_count < SEEDS_MAX);
    memcpy(copy, data, size);
    seeds[seed_count++] = (struct input){
        .data = slice_of(copy, size), .is_response = is_response, .asked = asked};
}

static const struct {
    const char *text;
    enum http_method asked;
} answers[] = {
#define OK "HTTP/1.1 200 OK\r\n"
#define ANSWER(text)          \
    {                         \
        text, HTTP_METHOD_GET \
    }
    ANSWER(OK "Content-Length: 5\r\n\r\nhello"),
    ANSWER(OK "Content-Length: 0\r\n\r\n" OK "Content-Length: 2\r\n\r\nab"),
    ANSWER(OK "Transfer-Encoding: chunked\r\n\r\n5;a=b\r\nhello\r\n0\r\nX: y\r\n\r\n"),
    ANSWER(OK "\r\nuntil the end"),
    ANSWER(OK "Connection: close\r\nContent-Length: 2\r\n\r\nab"),
    ANSWER("HTTP/1.0 200 OK\r\n\r\nold"),
    ANSWER("HTTP/1.0 200 OK\r\nConnection: keep-alive\r\nContent-Length: 1\r\n\r\na"),
    ANSWER("HTTP/1.1 100 Continue\r\n\r\n" OK "Content-Length: 1\r\n\r\na"),
    ANSWER("HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n" OK "\r\n"),
    ANSWER("HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\n"
           "Upgrade: websocket\r\n\r\nbytes"),
    ANSWER("HTTP/1.1 204 No Content\r\n\r\n" OK "Content-Length: 0\r\n\r\n"),
    ANSWER("HTTP/1.1 304 Not Modified\r\nContent-Length: 5\r\n\r\n" OK "\r\nx"),
    ANSWER("HTTP/1.1 404 \r\nContent-Length: 0\r\n\r\n"),
    ANSWER("HTTP/1.1 404\r\nContent-Length: 0\r\n\r\n"),
    ANSWER("HTTP/1.1 299 Any \x80 Thing\r\nContent-Length: 0\r\n\r\n"),
    ANSWER(OK "Transfer-Encoding: gzip\r\n\r\nxx"),
    ANSWER(OK "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n"),
    ANSWER(OK "Transfer-Encoding: chunked\r\nContent-Length: 5\r\n\r\n0\r\n\r\n"),
    {OK "Content-Length: 5\r\n\r\n" OK "Content-Length: 0\r\n\r\n", HTTP_METHOD_HEAD},
    {OK "Transfer-Encoding: chunked\r\n\r\n", HTTP_METHOD_HEAD},
};

static void read_seeds(void)
{
    static const char extensions[] = "PUT / HTTP/1.1\r\nHost: a\r\n"
                                     "Transfer-Encoding: chunked\r\n\r\n"
                                     "1;a=b;c=d\r\nx\r\n0;e;f\r\n\r\n";
    struct raw_case one;
    FILE *file = raw_open("bad_input.txt");
    while (raw_case_read(file, &one)) {
        add_seed(one.send, one.send_size, false, HTTP_METHOD_GET);
        raw_case_free(&one);
    }
    raw_case_free(&one);
    fclose(file);
    add_seed(extensions, sizeof extensions - 1, false, HTTP_METHOD_GET);
    for (size_t i = 0; i < sizeof answers / sizeof answers[0]; i++)
        add_seed(answers[i].text, strlen(answers[i].text), true, answers[i].asked);
}

/* ---- mutations ---- */

static const char *const words[] = {
    "\r\n",
    "\n",
    "\r",
    " ",
    "\t",
    ":",
    ",",
    ";",
    "\r\n ",
    "\r\n\r\n",
    "0\r\n\r\n",
    "Content-Length: 5\r\n",
    "Content-Length: 0\r\n",
    "content-length: 3, 3\r\n",
    "Transfer-Encoding: chunked\r\n",
    "Transfer-Encoding: gzip\r\n",
    "Transfer-Encoding: chunked, chunked\r\n",
    "Connection: close\r\n",
    "Connection: keep-alive\r\n",
    "Connection: upgrade\r\nUpgrade: h2c\r\n",
    "Host: a.example\r\n",
    "HTTP/1.0",
    "HTTP/1.1",
    "HTTP/0.9",
    "HTTP/2.0",
    "GET ",
    "POST ",
    "CONNECT ",
    "OPTIONS * ",
    "chunked",
    "http://a.example/",
    "+",
    "-",
    "0x",
    "00",
    "5;a=\"b\"\r\n",
    "ffffffffffffffff",
    "\x0b",
    "\x7f",
    "\x80",
    "\xff",
};
#define WORDS (sizeof words / sizeof words[0])

static size_t place_in(size_t size, struct rng *rng)
{
    return (size_t)rng_below(rng, size + 1);
}

/* One change; the new size. */
static size_t mutate(char *data, size_t size, size_t room, struct rng *rng)
{
    size_t at = place_in(size, rng), length = 0;
    char word[64];
    switch (rng_below(rng, 7)) {
    case 0: /* another byte */
        if (at < size)
            data[at] = (char)rng_below(rng, 256);
        return size;
    case 1: /* a bit */
        if (at < size)
            data[at] = (char)(data[at] ^ (1 << rng_below(rng, 8)));
        return size;
    case 2: /* less */
        length = (size_t)rng_between(rng, 1, 4);
        length = length < size - at ? length : size - at;
        memmove(data + at, data + at + length, size - at - length);
        return size - length;
    case 3: /* a piece twice */
        length = (size_t)rng_between(rng, 1, 40);
        length = length < size - at ? length : size - at;
        memcpy(word, data + at, length);
        break;
    case 4: /* a line twice, or moved up */
        while (at > 0 && data[at - 1] != '\n')
            at--;
        while (at + length < size && length < sizeof word && data[at + length] != '\n')
            length++;
        if (length < sizeof word && at + length < size)
            length++;
        length = length < sizeof word ? length : sizeof word;
        memcpy(word, data + at, length);
        while (at > 0 && data[--at] != '\n')
            ;
        at += at > 0;
        break;
    default:
        snprintf(word, sizeof word, "%s", words[rng_below(rng, WORDS)]);
        length = strlen(word);
        break;
    }
    if (size + length > room)
        return size;
    memmove(data + at + length, data + at, size - at);
    memcpy(data + at, word, length);
    return size + length;
}

/* ---- the tests ---- */

static void report(void)
{
    print_message(
        "%lu comparisons: %lu began alike, %lu were refused by both, %lu end before "
        "we would refuse them\n",
        compared, accepted, refused, undecided);
    for (size_t i = 0; i < sizeof stricter / sizeof stricter[0]; i++)
        print_message("  stricter %8lu  %s (RFC %s)\n", stricter[i].count, stricter[i].what,
                      stricter[i].section);
    for (size_t i = 0; i < sizeof laxer / sizeof laxer[0]; i++)
        print_message("  laxer    %8lu  %s (RFC %s)\n", laxer[i].count, laxer[i].what,
                      laxer[i].section);
}

static void the_corpus_is_read_alike(void **state)
{
    struct rng rng;
    (void)state;
    rng_init(&rng, 1);
    for (unsigned i = 0; i < seed_count; i++)
        compare(&seeds[i], true, &rng);
    report();
    assert_int_equal(unexplained, 0);
}

static void mutations_are_read_alike(void **state)
{
    static char data[4096];
    struct rng rng;
    (void)state;
    rng_init(&rng, SEED);
    for (unsigned round = 0; round < ROUNDS; round++) {
        const struct input *seed = &seeds[rng_below(&rng, seed_count)];
        struct input input = *seed;
        size_t size = seed->data.size;
        if (size > CUT_MAX)
            continue;
        memcpy(data, seed->data.data, size);
        for (uint64_t n = rng_between(&rng, 1, 3); n > 0; n--)
            size = mutate(data, size, sizeof data, &rng);
        input.data = slice_of(data, size);
        compare(&input, false, &rng);
    }
    report();
    assert_int_equal(unexplained, 0);
}

static void every_row_was_needed(void **state)
{
    (void)state;
    assert_true(accepted > 10000 && refused > 10000);
    for (size_t i = 0; i < sizeof stricter / sizeof stricter[0]; i++)
        assert_true(stricter[i].count > 0 || stricter[i].is_of_some);
    for (size_t i = 0; i < sizeof laxer / sizeof laxer[0]; i++)
        assert_true(laxer[i].count > 0 || laxer[i].is_of_some);
}

static int set_up(void **state)
{
    (void)state;
    ours.account.text = malloc(TEXT_SIZE);
    theirs.account.text = malloc(TEXT_SIZE);
    read_seeds();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    free(ours.account.text);
    free(theirs.account.text);
    free(theirs.start.data);
    for (unsigned i = 0; i <= HEADERS; i++) {
        free(theirs.names[i].data);
        free(theirs.values[i].data);
    }
    for (unsigned i = 0; i < seed_count; i++)
        free((void *)(uintptr_t)seeds[i].data.data);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_corpus_is_read_alike),
        cmocka_unit_test(mutations_are_read_alike),
        cmocka_unit_test(every_row_was_needed),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
#else
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void skipped(void **state)
{
    (void)state;
    skip();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        {"llhttp is not here: install node-llhttp (Debian 12) or libllhttp-dev (13)",
         skipped, NULL, NULL, NULL},
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
#endif
