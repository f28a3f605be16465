/* The corpus of raw requests, converted to HTTP/2 where possible and sent to a real
 * gateway with an HTTP/1.1 upstream. bad_input_h2.txt has a line for each case of
 * bad_input.txt: the expected response, or why the case cannot be expressed.
 *
 * The conversion is deliberately naive. The first line is split at its first and last
 * space, and each further line at its first colon. Names are lowercased and values
 * trimmed. A folded line, or a line ending other than CR LF, stays in the value. The
 * first Host becomes :authority. The bytes after the empty line are sent as DATA:
 * Content-Length bytes if that is a number, all of them if the case is chunked, and
 * otherwise none.
 *
 * Chunked cases are sent a second time without Transfer-Encoding. Their chunks are then
 * an ordinary body, and must arrive unchanged. */
#include "tests/unit/node/proxy/fixture.h"

#include "tests/unit/node/proxy/h2_guest.h"
#include "tests/unit/node/proxy/raw_case.h"
#include "tests/unit/node/proxy/spy.h"

#define FIELDS_MAX 230
#define CASES_MAX  400

/* ---- a request in fields ---- */

struct talk {
    nghttp2_nv fields[FIELDS_MAX], late[FIELDS_MAX];
    size_t count, late_count;
    bool has_authority, has_coding, has_body;
    char *body;
    size_t body_size, sent;
    char *memory; /* of the fields */
    size_t used, room;
};

static void talk_begin(struct talk *talk, size_t room)
{
    *talk = (struct talk){.memory = malloc(room + 4096), .room = room + 4096};
}

static void talk_end(struct talk *talk)
{
    free(talk->memory);
    free(talk->body);
}

static uint8_t *talk_copy(struct talk *talk, const char *data, size_t size)
{
    assert_true(talk->used + size <= talk->room);
    char *copy = talk->memory + talk->used;
    if (size > 0)
        memcpy(copy, data, size);
    talk->used += size;
    return (uint8_t *)copy;
}

static void talk_add(struct talk *talk, bool is_late, struct slice name, struct slice value)
{
    nghttp2_nv *fields = is_late ? talk->late : talk->fields;
    size_t *count = is_late ? &talk->late_count : &talk->count;
    assert_true(*count < FIELDS_MAX);
    fields[(*count)++] = (nghttp2_nv){.name = talk_copy(talk, name.data, name.size),
                                      .value = talk_copy(talk, value.data, value.size),
                                      .namelen = name.size,
                                      .valuelen = value.size,
                                      .flags = NGHTTP2_NV_FLAG_NO_COPY_NAME};
}

static void talk_body(struct talk *talk, const char *data, size_t size)
{
    talk->has_body = true;
    talk->body = realloc(talk->body, talk->body_size + size + 1);
    if (size > 0)
        memcpy(talk->body + talk->body_size, data, size);
    talk->body_size += size;
}

/* The line at the front, without its CR LF and what makes it go on. */
static struct slice take_line(struct slice *rest)
{
    size_t size = 0;
    for (; size < rest->size; size++) {
        if (rest->size - size < 2 || memcmp(rest->data + size, "\r\n", 2) != 0)
            continue;
        char next = rest->size - size > 2 ? rest->data[size + 2] : 'x';
        if (size == 0 || (next != ' ' && next != '\t'))
            break;
    }
    struct slice line = slice_sub(*rest, 0, size);
    *rest = slice_from(*rest, size + 2 < rest->size ? size + 2 : rest->size);
    return line;
}

static void talk_line(struct talk *talk, bool is_late, struct slice line)
{
    char lower[256];
    size_t colon = slice_find_byte(line, ':');
    struct slice name = slice_sub(line, 0, colon);
    struct slice value =
        colon == SIZE_MAX ? SLICE("") : slice_trim(slice_from(line, colon + 1));
    assert_true(name.size < sizeof lower);
    for (size_t i = 0; i < name.size; i++)
        lower[i] = (char)tolower((unsigned char)name.data[i]);
    name = slice_of(lower, name.size);
    talk->has_coding |= slice_equal(name, SLICE("transfer-encoding"));
    if (!is_late && slice_equal(name, SLICE("host")) && !talk->has_authority) {
        talk->has_authority = true;
        name = SLICE(":authority");
    }
    talk_add(talk, is_late, name, value);
}

/* Pseudo-headers come first (RFC 9113 §8.3), whatever came first in the raw request. */
static void talk_sort(struct talk *talk)
{
    for (size_t i = 1; i < talk->count; i++) {
        nghttp2_nv field = talk->fields[i];
        if (field.namelen != 10 || memcmp(field.name, ":authority", 10) != 0)
            continue;
        memmove(&talk->fields[1], &talk->fields[0], i * sizeof field);
        talk->fields[0] = field;
        return;
    }
}

static const nghttp2_nv *talk_field(const struct talk *talk, const char *name)
{
    for (size_t i = 0; i < talk->count; i++)
        if (talk->fields[i].namelen == strlen(name) &&
            memcmp(talk->fields[i].name, name, strlen(name)) == 0)
            return &talk->fields[i];
    return NULL;
}

/* The chunks' bytes, and the lines behind them. */
static void take_chunks(struct talk *talk, struct slice rest)
{
    for (;;) {
        struct slice line = take_line(&rest);
        size_t size = strtoul(line.data, NULL, 16);
        if (size == 0)
            break;
        talk_body(talk, rest.data, size);
        rest = slice_from(rest, size + 2);
    }
    talk_body(talk, "", 0);
    for (struct slice line; (line = take_line(&rest)).size > 0;)
        talk_line(talk, true, line);
}

static void talk_of_raw(struct talk *talk, const struct raw_case *raw, bool has_trailers)
{
    struct slice rest = slice_of(raw->send, raw->send_size);
    struct slice line = take_line(&rest);
    size_t first = slice_find_byte(line, ' '), last = line.size;
    uint64_t length;
    while (last > 0 && line.data[last - 1] != ' ')
        last--;
    struct slice method = slice_sub(line, 0, first);
    struct slice target = slice_sub(line, first + 1, last - 1 - (first + 1));
    talk_add(talk, false, SLICE(":method"), method);
    if (!slice_equal(method, SLICE("CONNECT")) || slice_equal(target, SLICE("/"))) {
        talk_add(talk, false, SLICE(":scheme"), SLICE("http"));
        talk_add(talk, false, SLICE(":path"), target);
    }
    while ((line = take_line(&rest)).size > 0)
        talk_line(talk, false, line);
    talk_sort(talk);
    const nghttp2_nv *told = talk_field(talk, "content-length");
    if (has_trailers) {
        take_chunks(talk, rest);
    } else if (talk->has_coding) {
        talk_body(talk, rest.data, rest.size);
    } else if (told != NULL) {
        if (slice_parse_u64(slice_of(told->value, told->valuelen), &length))
            rest = slice_sub(rest, 0, length < rest.size ? (size_t)length : rest.size);
        talk_body(talk, rest.data, rest.size);
    }
}

static void drop_coding(struct talk *talk)
{
    size_t kept = 0;
    for (size_t i = 0; i < talk->count; i++)
        if (talk->fields[i].namelen != 17 ||
            memcmp(talk->fields[i].name, "transfer-encoding", 17) != 0)
            talk->fields[kept++] = talk->fields[i];
    talk->count = kept;
}

/* ---- the table ---- */

struct h2_case {
    char section[32], title[128];
    unsigned status; /* 0: the stream is reset with PROTOCOL_ERROR */
    bool does_not_apply, has_trailers, is_used;
    bool may_be_reset, may_see_nothing;
    struct talk own; /* of a case that stands here alone */
    char *want;      /* of the upstream */
    size_t want_size;
};

static struct h2_case cases[CASES_MAX];
static unsigned case_count;

static void read_own(struct talk *talk, char *line)
{
    char *text = NULL;
    if (talk->memory == NULL)
        talk_begin(talk, 8192);
    if (line[1] == 'G' || line[1] == 'P') {
        talk_add(talk, false, SLICE(":method"), slice_from_string(line + 1));
        talk_add(talk, false, SLICE(":scheme"), SLICE("http"));
        talk_add(talk, false, SLICE(":authority"), SLICE("a.example"));
        talk_add(talk, false, SLICE(":path"), SLICE("/"));
        return;
    }
    size_t size = 0, skip = line[1] == '=' || line[1] == '+' ? 3 : 2;
    raw_append(&text, &size, line + skip, false, "");
    if (line[1] == '=') {
        talk_body(talk, text, size);
    } else {
        const char *colon = memchr(text + 1, ':', size - 1);
        assert_non_null(colon);
        size_t at = (size_t)(colon - text) + 1;
        at += at < size && text[at] == ' ';
        talk_add(talk, line[1] == '+', slice_of(text, (size_t)(colon - text)),
                 slice_of(text + at, size - at));
        if (line[1] == '+')
            talk_body(talk, "", 0);
    }
    free(text);
}

static void read_line(char *line)
{
    struct h2_case *one = &cases[case_count == 0 ? 0 : case_count - 1];
    if (line[0] == '#' || line[0] == '\0')
        return;
    if (strcmp(line, "< or nothing") == 0) {
        one->may_see_nothing = true;
        return;
    }
    if (line[0] == '<') {
        raw_append(&one->want, &one->want_size, line + 2, true, "\n");
        return;
    }
    if (line[0] == '>') {
        read_own(&one->own, line);
        return;
    }
    assert_true(case_count < CASES_MAX);
    one = &cases[case_count++];
    raw_append(&one->want, &one->want_size, "", false, "");
    char *section = strtok(line, "|"), *title = strtok(NULL, "|"),
         *answer = strtok(NULL, "|");
    assert_non_null(answer);
    raw_trim(one->section, sizeof one->section, section);
    raw_trim(one->title, sizeof one->title, title);
    one->does_not_apply = strcmp(one->section, "-") == 0;
    if (one->does_not_apply)
        return;
    one->status = (unsigned)strtoul(answer, NULL, 10);
    one->has_trailers = strstr(answer, "trailers") != NULL;
    one->may_be_reset = strstr(answer, "reset") != NULL;
    assert_true(one->status != 0 || one->may_be_reset);
}

static void read_table(void)
{
    char *line = NULL;
    size_t room = 0;
    ssize_t size;
    FILE *file = raw_open("bad_input_h2.txt");
    while ((size = getline(&line, &room, file)) > 0) {
        if (line[size - 1] == '\n')
            line[size - 1] = '\0';
        read_line(line);
    }
    free(line);
    fclose(file);
}

static struct h2_case *case_of(const char *title)
{
    for (unsigned i = 0; i < case_count; i++)
        if (strcmp(cases[i].title, title) == 0 && !cases[i].is_used)
            return &cases[i];
    return NULL;
}

/* ---- the run ---- */

static struct gateway gateway;
static unsigned failures, asked, as_data, not_said;

static void fail_case(const char *title, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static void fail_case(const char *title, const char *format, ...)
{
    char text[2048];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    print_error("%s: %s\n", title, text);
    failures++;
}

static ssize_t read_body(nghttp2_session *session, int32_t id, uint8_t *buf, size_t length,
                         uint32_t *flags, nghttp2_data_source *source, void *user_data)
{
    struct talk *talk = source->ptr;
    (void)user_data;
    if (length > talk->body_size - talk->sent)
        length = talk->body_size - talk->sent;
    if (length > 0)
        memcpy(buf, talk->body + talk->sent, length);
    talk->sent += length;
    if (talk->sent < talk->body_size)
        return (ssize_t)length;
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (talk->late_count > 0) {
        *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
        nghttp2_submit_trailer(session, id, talk->late, talk->late_count);
    }
    return (ssize_t)length;
}

static void guest_turn_dripping(struct guest *guest, bool dripped)
{
    const uint8_t *data;
    ssize_t size;
    while (dripped && !guest->is_closed &&
           (size = nghttp2_session_mem_send(guest->session, &data)) > 0)
        for (ssize_t at = 0; at<size; at += size> 2000 ? 2000 : 1)
            write_all(guest->fd, data + at,
                      size > 2000 && size - at > 2000 ? 2000
                      : size > 2000                   ? (size_t)(size - at)
                                                      : 1);
    guest_turn(guest, 5);
}

static void run(const struct h2_case *one, const char *title, struct talk *talk,
                bool dripped)
{
    struct guest guest;
    bool is_unfinished;
    guest_open(&guest, gateway.port);
    int yes = 1;
    setsockopt(guest.fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    struct guest_call *call = &guest.calls[guest.count++];
    nghttp2_data_provider provider = {.source = {.ptr = talk}, .read_callback = read_body};
    call->id = nghttp2_submit_request(guest.session, NULL, talk->fields, talk->count,
                                      talk->has_body ? &provider : NULL, NULL);
    assert_true(call->id > 0);
    talk->sent = 0;
    asked++;
    uint64_t until_ms = time_monotonic_ms() + 1000u * WAIT_S;
    while (!call->is_closed && !guest.is_closed && time_monotonic_ms() < until_ms)
        guest_turn_dripping(&guest, dripped);
    if (!call->is_closed)
        fail_case(title, "the stream did not end");
    else if (call->status != one->status && (call->status != 0 || !one->may_be_reset))
        fail_case(title, "%u instead of %u", call->status, one->status);
    else if (call->status == 0 && call->error_code != NGHTTP2_PROTOCOL_ERROR)
        fail_case(title, "error %u", (unsigned)call->error_code);
    if (call->status >= 400 && call->status != 403 &&
        strstr(call->head, "gw-reason: ") == NULL)
        fail_case(title, "no reason");
    /* Others of the connection go on; behind it all is known. */
    const nghttp2_nv last[] = {GUEST_NV(":method", "GET"), GUEST_NV(":scheme", "http"),
                               GUEST_NV(":path", "/last"),
                               GUEST_NV(":authority", "a.example")};
    call = &guest.calls[guest.count++];
    call->id = nghttp2_submit_request(guest.session, NULL, last, 4, NULL, NULL);
    while (!call->is_closed && !guest.is_closed && time_monotonic_ms() < until_ms)
        guest_turn(&guest, 5);
    if (call->status != 200)
        fail_case(title, "the connection is of no more use");
    char *seen = spy_take(&is_unfinished);
    if (seen == NULL)
        fail_case(title, "the last request is not the last");
    else if ((spy.taken_size != one->want_size ||
              memcmp(seen, one->want, one->want_size) != 0) &&
             (spy.taken_size != 0 || !one->may_see_nothing))
        fail_case(title, "the upstream saw '%.500s' instead of '%.500s'", seen, one->want);
    if (is_unfinished && one->status == 200 && !one->may_see_nothing)
        fail_case(title, "the upstream saw part of a request");
    free(seen);
    guest_close(&guest);
}

static void run_as_data(const struct raw_case *raw, struct talk *talk, bool dripped)
{
    struct h2_case one = {.status = 200};
    char title[200];
    raw_append(&one.want, &one.want_size,
               "POST / HTTP/1.1\\ntransfer-encoding: chunked\\n=", false, "");
    one.want = realloc(one.want, one.want_size + talk->body_size + 2);
    memcpy(one.want + one.want_size, talk->body, talk->body_size);
    one.want_size += talk->body_size;
    memcpy(one.want + one.want_size++, "\n", 2);
    snprintf(title, sizeof title, "%s (as data)", raw->title);
    run(&one, title, talk, dripped);
    as_data++;
    free(one.want);
}

static void every_raw_request_gets_its_answer_over_http2(void **state)
{
    unsigned count = 0;
    struct raw_case raw;
    (void)state;
    read_table();
    FILE *file = raw_open("bad_input.txt");
    for (; raw_case_read(file, &raw); count++) {
        struct h2_case *one = case_of(raw.title);
        if (one == NULL) {
            fail_case(raw.title, "it is not in bad_input_h2.txt");
            raw_case_free(&raw);
            continue;
        }
        one->is_used = true;
        not_said += one->does_not_apply;
        for (int dripped = 0; dripped < 2 && !one->does_not_apply; dripped++) {
            struct talk talk;
            talk_begin(&talk, raw.send_size);
            talk_of_raw(&talk, &raw, one->has_trailers);
            if (one->has_trailers)
                drop_coding(&talk);
            run(one, one->title, &talk, dripped != 0);
            if (talk.has_coding && !one->has_trailers && talk.body_size > 0 &&
                talk_field(&talk, "content-length") == NULL &&
                talk_field(&talk, "connection") == NULL) {
                drop_coding(&talk);
                run_as_data(&raw, &talk, dripped != 0);
            }
            talk_end(&talk);
        }
        raw_case_free(&raw);
    }
    raw_case_free(&raw);
    fclose(file);
    print_message("%u raw requests, %u of them not to be said in HTTP/2; %u streams, %u of "
                  "them with chunks as data; %u wrong\n",
                  count, not_said, asked, as_data, failures);
    assert_true(asked > 400 && as_data > 50);
    assert_int_equal(failures, 0);
}

static void what_only_http2_can_say_gets_its_answer(void **state)
{
    unsigned count = 0;
    (void)state;
    failures = 0;
    for (unsigned i = 0; i < case_count; i++) {
        struct h2_case *one = &cases[i];
        if (one->is_used)
            continue;
        count++;
        if (one->own.count == 0)
            fail_case(one->title, "it is not in bad_input.txt");
        else
            for (int dripped = 0; dripped < 2; dripped++)
                run(one, one->title, &one->own, dripped != 0);
    }
    print_message("%u requests of HTTP/2 alone; %u wrong\n", count, failures);
    assert_true(count > 40);
    assert_int_equal(failures, 0);
}

/* A call that began later has been through the upstream: so would this have, if it were
 * taken for whole by its length. */
static void a_length_is_believed_when_its_stream_ends(void **state)
{
    static const char body[] = "\0\0\4\0\0\0\0\0\1hell"; /* DATA of stream 1 */
    static const char more[] = "\0\0\1\0\1\0\0\0\1o", end[] = "\0\0\0\0\1\0\0\0\1";
    const nghttp2_nv head[] = {GUEST_NV(":method", "POST"), GUEST_NV(":scheme", "http"),
                               GUEST_NV(":path", "/"), GUEST_NV(":authority", "a.example"),
                               GUEST_NV("content-length", "4")};
    (void)state;
    for (int lies = 0; lies < 2; lies++) {
        struct guest guest;
        guest_open(&guest, gateway.port);
        struct guest_call *call = &guest.calls[guest.count++];
        call->id = nghttp2_submit_headers(guest.session, 0, -1, NULL, head, 5, NULL);
        guest_turn(&guest, 0);
        write_all(guest.fd, body, sizeof body - 1);
        for (int i = 0; i < 3; i++)
            assert_int_equal(guest_get(&guest, "/later")->status, 200);
        assert_int_equal(call->status, 0);
        write_all(guest.fd, lies ? more : end, (lies ? sizeof more : sizeof end) - 1);
        GUEST_WAIT(&guest, call->is_closed || call->status != 0);
        assert_int_equal(call->status, lies ? 0 : 200);
        guest_close(&guest);
    }
}

static int set_up(void **state)
{
    static char yaml[4096];
    char *at;
    (void)state;
    assert_int_equal(spy_start(), 0);
    snprintf(yaml, sizeof yaml,
             "%s---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: admin}\n"
             "spec: {match: {path: {prefix: /admin}}, respond: {status: 403}}\n",
             plain_yaml(spy.port));
    at = strstr(yaml, "protocols: [http/1.1]");
    memcpy(at, "protocols: [h2]      ", 21);
    gateway_start(&gateway, yaml);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gateway_stop(&gateway);
    spy_stop();
    for (unsigned i = 0; i < case_count; i++) {
        talk_end(&cases[i].own);
        free(cases[i].want);
    }
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_raw_request_gets_its_answer_over_http2),
        cmocka_unit_test(what_only_http2_can_say_gets_its_answer),
        cmocka_unit_test(a_length_is_believed_when_its_stream_ends),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
