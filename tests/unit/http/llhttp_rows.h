/* The permitted differences between our parser and llhttp, each with its justification. */
#ifndef GW_TESTS_UNIT_HTTP_LLHTTP_ROWS_H
#define GW_TESTS_UNIT_HTTP_LLHTTP_ROWS_H

#include "http/fields.h"
#include "http/uri.h"
#include "tests/unit/http/llhttp_account.h"

/* A message of which the two say different things. */
struct matter {
    const struct ours *ours;
    const struct theirs *theirs;
    struct slice bytes;  /* all of the input since the message began */
    struct slice line;   /* the one that we refused, as far as it goes with its end */
    struct slice said;   /* ours, where we took it */
    struct slice answer; /* theirs, likewise */
    bool is_response;
    enum h1_result result; /* ours, of the head */
    enum place place;      /* where we refused */
    bool in_start;         /* in the first line */
    bool is_whole;         /* the lines are right, what they say together is not */
};

/* Ours, of a head whose lines are right. */
static unsigned count_of(const struct matter *matter, enum http_header_id id)
{
    unsigned count = 0;
    for (size_t i = 0; i < matter->ours->message.header_count; i++)
        count += matter->ours->message.headers[i].id == id;
    return count;
}

static struct slice value_of(const struct matter *matter, enum http_header_id id)
{
    return message_value(&matter->ours->message, id);
}

static bool over_a_limit(const struct matter *matter)
{
    return matter->result == H1_TARGET_TOO_LONG || matter->result == H1_HEADER_TOO_LARGE;
}

static bool other_version(const struct matter *matter)
{
    return matter->result == H1_VERSION;
}

static bool no_version(const struct matter *matter)
{
    const struct slice rest =
        slice_trim(slice_from(matter->line, slice_find_byte(matter->line, ' ')));
    return matter->in_start && !matter->is_response &&
           slice_find_byte(rest, ' ') == SIZE_MAX;
}

static bool connect(const struct matter *matter)
{
    return matter->result == H1_CONNECT;
}

static bool bare_line_end(const struct matter *matter)
{
    if (matter->is_whole || (matter->place != IN_HEAD && matter->place != IN_CHUNKS))
        return false;
    for (size_t i = 0; i < matter->line.size; i++) {
        char c = matter->line.data[i];
        if (c == '\n' && (i == 0 || matter->line.data[i - 1] != '\r'))
            return true;
        if (c == '\r' && i + 1 < matter->line.size && matter->line.data[i + 1] != '\n')
            return true;
    }
    return false;
}

static bool folded_line(const struct matter *matter)
{
    return !matter->in_start && !matter->is_whole && matter->place == IN_HEAD &&
           matter->line.size > 0 &&
           (matter->line.data[0] == ' ' || matter->line.data[0] == '\t');
}

static bool empty_name(const struct matter *matter)
{
    if (matter->is_response) /* its head is judged as a whole */
        return slice_find(matter->bytes, SLICE("\n:")) != SIZE_MAX;
    return !matter->in_start && !matter->is_whole && matter->place == IN_HEAD &&
           matter->line.size > 0 && matter->line.data[0] == ':';
}

static bool length_and_coding(const struct matter *matter)
{
    return matter->is_whole && count_of(matter, HTTP_HEADER_TRANSFER_ENCODING) > 0 &&
           count_of(matter, HTTP_HEADER_CONTENT_LENGTH) > 0;
}

static bool coding_twice(const struct matter *matter)
{
    return matter->is_whole && count_of(matter, HTTP_HEADER_TRANSFER_ENCODING) > 1;
}

static bool coding_in_http10(const struct matter *matter)
{
    return matter->is_whole && count_of(matter, HTTP_HEADER_TRANSFER_ENCODING) > 0 &&
           matter->ours->message.minor == 0;
}

static bool coding_other_than_chunked(const struct matter *matter)
{
    return matter->is_whole && count_of(matter, HTTP_HEADER_TRANSFER_ENCODING) > 0 &&
           !slice_equal_nocase(value_of(matter, HTTP_HEADER_TRANSFER_ENCODING),
                               SLICE("chunked"));
}

static bool length_no_number(const struct matter *matter)
{
    uint64_t length;
    return matter->is_whole && count_of(matter, HTTP_HEADER_CONTENT_LENGTH) > 0 &&
           (!slice_parse_u64(value_of(matter, HTTP_HEADER_CONTENT_LENGTH), &length) ||
            length > INT64_MAX);
}

static bool not_one_host(const struct matter *matter)
{
    unsigned count = count_of(matter, HTTP_HEADER_HOST);
    return matter->is_whole && !matter->is_response &&
           (count > 1 || (count == 0 && matter->ours->message.minor == 1));
}

static bool no_host(const struct matter *matter)
{
    struct uri_host host;
    return matter->is_whole && count_of(matter, HTTP_HEADER_HOST) == 1 &&
           !uri_host_split(value_of(matter, HTTP_HEADER_HOST), &host);
}

static bool asterisk(const struct matter *matter)
{
    return matter->is_whole && !matter->is_response &&
           slice_equal(matter->ours->message.target, SLICE("*")) &&
           matter->ours->message.method != HTTP_METHOD_OPTIONS;
}

static bool no_target(const struct matter *matter)
{
    struct uri uri;
    return matter->is_whole && !matter->is_response &&
           !slice_equal(matter->ours->message.target, SLICE("*")) &&
           !uri_split_target(matter->ours->message.target, &uri);
}

static bool other_host(const struct matter *matter)
{
    struct uri uri;
    struct uri_host told, host;
    if (!matter->is_whole || matter->is_response ||
        !uri_split_target(matter->ours->message.target, &uri) || uri.scheme.size == 0)
        return false;
    return !uri_host_split(uri.authority, &told) ||
           (uri_host_split(value_of(matter, HTTP_HEADER_HOST), &host) &&
            !uri_host_equal(&told, &host, uri_default_port(uri.scheme)));
}

static bool no_options(const struct matter *matter)
{
    const struct http_message *message = &matter->ours->message;
    unsigned count = 0;
    for (size_t i = 0; matter->is_whole && i < message->header_count; i++) {
        struct slice list = message->headers[i].value, option;
        while (message->headers[i].id == HTTP_HEADER_CONNECTION &&
               fields_list_next(&list, &option))
            if (++count > 64)
                return true;
    }
    return false;
}

static bool in_chunk_line(const struct matter *matter, bool is_trailer)
{
    /* Where the last chunk has been, `left` stays 0 and trailers are counted. */
    bool is_past = matter->ours->chunked.trailers > 0;
    return matter->place == IN_CHUNKS && is_past == is_trailer;
}

static bool extension(const struct matter *matter)
{
    return in_chunk_line(matter, false) &&
           memchr(matter->line.data, ';', matter->line.size) != NULL;
}

static bool long_size(const struct matter *matter)
{
    return in_chunk_line(matter, false) && matter->ours->chunked.digits > 15;
}

static bool status_line(const struct matter *matter)
{
    return matter->is_response && matter->in_start;
}

static bool trailer_line(const struct matter *matter)
{
    return in_chunk_line(matter, true);
}

struct row {
    const char *what, *section;
    bool (*is_it)(const struct matter *matter);
    bool is_of_some; /* versions of llhttp: others agree with us */
    unsigned long count;
};

static struct row stricter[] = {
    {"more than the limits", "9110 5.4, 9112 3", over_a_limit, false, 0},
    {"a major version other than 1", "9112 2.3", other_version, false, 0},
    {"no target, or no version", "9112 3", no_version, false, 0},
    {"CONNECT, as there are no tunnels", "9110 9.3.6", connect, false, 0},
    {"a line that does not end in CR LF", "9112 2.2", bare_line_end, false, 0},
    {"a folded line", "9112 5.2", folded_line, true, 0},
    {"an empty name", "9110 5.1", empty_name, true, 0},
    {"a status line that is none: a status outside of 100 to 999, CR or NUL in the "
     "reason",
     "9112 4", status_line, false, 0},
    {"a coding beside a length", "9112 6.3", length_and_coding, true, 0},
    {"two lines of Transfer-Encoding", "9112 6.1", coding_twice, false, 0},
    {"Transfer-Encoding in HTTP/1.0", "9112 6.1", coding_in_http10, false, 0},
    {"a coding other than chunked alone", "9112 6.1", coding_other_than_chunked, false, 0},
    {"a length that is no number below 2^63", "9110 8.6", length_no_number, false, 0},
    {"no Host, or more than one", "9112 3.2", not_one_host, false, 0},
    {"a Host that is none", "9110 7.2", no_host, false, 0},
    {"an asterisk of another method than OPTIONS", "9112 3.2.4", asterisk, false, 0},
    {"a target of no form", "9112 3.2", no_target, false, 0},
    {"an absolute target of another host", "9112 3.2.2", other_host, false, 0},
    {"a long list in Connection", "9110 7.6.1", no_options, false, 0},
    {"an extension that is no text, or a long one", "9112 7.1.1", extension, false, 0},
    {"a chunk's size of more than 15 digits", "9112 7.1", long_size, false, 0},
    {"a trailer line that is none, or many", "9112 7.1.2", trailer_line, false, 0},
};

/* ---- where llhttp refuses, or reads differently ---- */

static bool unknown_method(const struct matter *matter)
{
#define KNOWN(number, name, string) SLICE(#string),
    static const struct slice known[] = {HTTP_METHOD_MAP(KNOWN)};
#undef KNOWN
    struct slice method = matter->said;
    method = slice_sub(method, 0, slice_find_byte(method, ' '));
    if (matter->is_response || matter->theirs->error != HPE_INVALID_METHOD)
        return false;
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if (slice_equal(method, known[i]))
            return false;
    return true;
}

/* It trims spaces of what it looks at, but no tabs. */
static bool tab_behind_value(const struct matter *matter)
{
    return memmem(matter->bytes.data, matter->bytes.size, "\t\r\n", 3) != NULL ||
           memmem(matter->bytes.data, matter->bytes.size, "\t \r\n", 4) != NULL ||
           memmem(matter->bytes.data, matter->bytes.size, "\t,", 2) != NULL;
}

/* Up to whether another message may follow. */
static struct slice without_end(struct slice text)
{
    const char *at = text.data + text.size;
    for (at--; at > text.data && at[-1] != '\n';)
        at--;
    return slice_sub(text, 0, (size_t)(at - text.data));
}

static bool framing_in_trailers(const struct matter *matter)
{
    if (matter->answer.size > 0)
        return strcasestr(matter->said.data, "\ntransfer-encoding: chunked\n") != NULL &&
               slice_equal(without_end(matter->said), without_end(matter->answer));
    return matter->theirs->is_past_head &&
           (matter->theirs->error == HPE_INVALID_TRANSFER_ENCODING ||
            matter->theirs->error == HPE_UNEXPECTED_CONTENT_LENGTH ||
            matter->theirs->error == HPE_INVALID_CONTENT_LENGTH);
}

/* By llhttp 8 and 9.2 another extension may follow one with a quoted value only. */
static bool second_extension(const struct matter *matter)
{
    return matter->theirs->is_past_head &&
           matter->theirs->error == HPE_INVALID_CHUNK_SIZE && matter->said.size > 0 &&
           strcasestr(matter->said.data, "\ntransfer-encoding: chunked\n") != NULL;
}

static bool not_modified(const struct matter *matter)
{
    return matter->is_response && slice_starts_with(matter->said, SLICE("304 "));
}

static bool upgrade_in_http10(const struct matter *matter)
{
    struct slice line = slice_sub(matter->said, 0, slice_find_byte(matter->said, '\n'));
    return memmem(line.data, line.size, " 1.0 ", 5) != NULL &&
           memmem(matter->said.data, matter->said.size, " upgrade 0 end ", 15) != NULL;
}

/* No message is read after it, so a different reading cannot affect another response. */
static bool irregular_response(const struct matter *matter)
{
    return matter->is_response && matter->ours->message.is_irregular &&
           matter->ours->account.ending == IS_OVER &&
           slice_equal(matter->said,
                       said(&matter->ours->account, matter->ours->account.count - 1));
}

static bool non_ascii_target(const struct matter *matter)
{
    const struct slice line =
        slice_sub(matter->said, 0, slice_find_byte(matter->said, '\n'));

    for (size_t i = 0; i < line.size && !matter->is_response; i++)
        if ((unsigned char)line.data[i] >= 0x80)
            return matter->theirs->error == HPE_INVALID_URL;
    return false;
}

static bool later_minor_version(const struct matter *matter)
{
    const char *at = matter->bytes.data, *end = at + matter->bytes.size;

    for (; (at = memmem(at, (size_t)(end - at), "HTTP/1.", 7)) != NULL; at += 7)
        if (at + 7 < end && at[7] >= '2' && at[7] <= '9')
            return true;
    return false;
}

static bool unusual_absolute_target(const struct matter *matter)
{
    const struct slice line =
        slice_sub(matter->said, 0, slice_find_byte(matter->said, '\n'));

    return matter->theirs->error == HPE_INVALID_URL &&
           slice_find(line, SLICE(" /")) == SIZE_MAX &&
           slice_find(line, SLICE("://")) != SIZE_MAX;
}

static struct row laxer[] = {
    {"bytes above 0x7f in a target", "9112 3.2", non_ascii_target, true, 0},
    {"a later minor version", "9110 2.5", later_minor_version, true, 0},
    {"a digit, '+', '-' or '.' in a scheme", "3986 3.1", unusual_absolute_target, true, 0},
    {"a malformed response, after which the connection is closed", "9112 2.2, 5.2, 6.3",
     irregular_response, false, 0},
    {"a method that llhttp does not know", "9110 9.1", unknown_method, false, 0},
    {"a tab behind a value", "9110 5.5", tab_behind_value, false, 0},
    {"framing among the trailers, which we drop", "9110 6.5.1", framing_in_trailers, false,
     0},
    {"another extension of a chunk behind a value", "9112 7.1.1", second_extension, true,
     0},
    {"304 with a length, which it takes for a body's", "9112 6.3", not_modified, true, 0},
    {"an upgrade of HTTP/1.0, which it believes", "9110 7.8", upgrade_in_http10, false, 0},
};

#endif
