/* A parse result in a common form for our parser and llhttp. */
#ifndef GW_TESTS_UNIT_HTTP_LLHTTP_ACCOUNT_H
#define GW_TESTS_UNIT_HTTP_LLHTTP_ACCOUNT_H

#include "http/chunked.h"
#include "http/h1_parse.h"
#include "tests/unit/node/proxy/raw_case.h"

#include <llhttp.h>

#define HEADERS   100
#define TEXT_SIZE ((size_t)300 << 10)

static const struct h1_limits limits = {.head_bytes = 32768, .target_bytes = 8192};

/* ---- what a parser said ---- */

enum ending {
    WAITS,   /* for more of the message under way, or for another */
    REFUSES, /* that message */
    IS_OVER  /* no message may follow; what does is not read */
};

/* Messages one after the other, each a text of lines, in one form for both. */
struct account {
    char *text;
    size_t size;
    size_t ends[64]; /* of each message's text */
    unsigned count;
    enum ending ending;
};

static void say(struct account *account, const char *data, size_t size)
{
    assert_true(account->size + size < TEXT_SIZE);
    if (size > 0)
        memcpy(account->text + account->size, data, size);
    account->size += size;
    account->text[account->size] = '\0';
}

static void say_text(struct account *account, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
static void say_text(struct account *account, const char *format, ...)
{
    char text[128];
    va_list args;
    va_start(args, format);
    int size = vsnprintf(text, sizeof text, format, args);
    va_end(args);
    say(account, text, (size_t)size);
}

static void say_header(struct account *account, struct slice name, struct slice value)
{
    say(account, "\n", 1);
    say(account, name.data, name.size);
    say(account, ": ", 2);
    value = slice_trim(value);
    say(account, value.data, value.size);
}

static void say_end(struct account *account, bool keep_alive, bool upgrade, size_t at)
{
    say_text(account, "\nkeep %d upgrade %d end %zu\n", keep_alive, upgrade, at);
    if (account->count < 64)
        account->ends[account->count++] = account->size;
}

static struct slice said(const struct account *account, unsigned number)
{
    size_t from = number == 0 ? 0 : account->ends[number - 1];
    return slice_of(account->text + from, account->ends[number] - from);
}

/* What is parsed, and how: bytes, and what they are an answer to. */
struct input {
    struct slice data;
    bool is_response;
    enum http_method asked; /* by the request that it answers */
};

/* ---- ours ---- */

enum place { IN_HEAD, IN_BODY, IN_CHUNKS, UNTIL_CLOSE };

struct ours {
    struct account account;
    const struct input *input;
    struct h1_parse parse;
    struct http_message message;
    struct http_header headers[HEADERS];
    struct chunked chunked;
    enum place place;
    size_t begin;     /* of the message */
    size_t stops[64]; /* of messages, in the bytes */
    size_t at;        /* of what was not looked at, in a body */
    uint64_t left;
    enum h1_result result; /* of the last head */
};

static void ours_next(struct ours *ours)
{
    ours->begin = ours->at;
    ours->place = IN_HEAD;
    h1_parse_init(&ours->parse, &ours->message, ours->headers, HEADERS);
}

static void ours_end(struct ours *ours)
{
    if (ours->place == IN_CHUNKS && ours->chunked.is_irregular) { /* as the proxy does */
        ours->message.is_irregular = true;
        ours->message.keep_alive = false;
    }
    if (ours->account.count < 64)
        ours->stops[ours->account.count] = ours->at;
    /* An answer upgrades by 101 alone, which is whose business it is that asked. */
    bool upgrades =
        ours->message.upgrade && (!ours->input->is_response || ours->message.status == 101);
    say_end(&ours->account, ours->message.keep_alive, upgrades, ours->at);
    if (ours->message.keep_alive && !upgrades)
        ours_next(ours);
    else
        ours->account.ending = IS_OVER;
}

static void ours_tell(struct ours *ours)
{
    const struct http_message *message = &ours->message;
    struct account *account = &ours->account;
    if (ours->input->is_response) {
        say_text(account, "%u 1.%u ", message->status, message->minor);
        say(account, message->reason.data, message->reason.size);
    } else {
        say(account, message->method_name.data, message->method_name.size);
        say_text(account, " 1.%u ", message->minor);
        say(account, message->target.data, message->target.size);
    }
    for (size_t i = 0; i < message->header_count; i++)
        say_header(account, message->headers[i].name, message->headers[i].value);
    say_text(account, "\n=");
}

/* With all bytes up to `size`; false: no more can be done with them. */
static bool ours_step(struct ours *ours, size_t size)
{
    struct slice all = slice_sub(ours->input->data, 0, size);
    struct slice rest = slice_from(all, ours->at), data;
    switch (ours->place) {
    case IN_HEAD:
        ours->result = ours->input->is_response
                           ? h1_parse_response(&ours->parse, &ours->message,
                                               slice_from(all, ours->begin), &limits,
                                               ours->input->asked)
                           : h1_parse_request(&ours->parse, &ours->message,
                                              slice_from(all, ours->begin), &limits);
        if (ours->result == H1_MORE)
            return false;
        if (ours->result != H1_DONE) {
            ours->account.ending = REFUSES;
            return false;
        }
        ours_tell(ours);
        ours->at = ours->begin + ours->message.head_size;
        ours->left = ours->message.content_length;
        if (ours->input->is_response)
            chunked_init_response(&ours->chunked);
        else
            chunked_init(&ours->chunked);
        switch (ours->message.framing) {
        case HTTP_FRAMING_LENGTH:
            ours->place = IN_BODY;
            return true;
        case HTTP_FRAMING_CHUNKED:
            ours->place = IN_CHUNKS;
            return true;
        case HTTP_FRAMING_UNTIL_CLOSE:
            ours->place = UNTIL_CLOSE;
            return true;
        default:
            ours_end(ours);
            return ours->account.ending == WAITS;
        }
    case IN_BODY:
        data = slice_sub(rest, 0, ours->left < rest.size ? (size_t)ours->left : rest.size);
        say(&ours->account, data.data, data.size);
        ours->at += data.size;
        ours->left -= data.size;
        if (ours->left > 0)
            return false;
        ours_end(ours);
        return ours->account.ending == WAITS;
    case UNTIL_CLOSE:
        say(&ours->account, rest.data, rest.size);
        ours->at += rest.size;
        return false;
    case IN_CHUNKS:
        break;
    }
    enum chunked_result result = chunked_next(&ours->chunked, &rest, &data);
    ours->at = size - rest.size;
    switch (result) {
    case CHUNKED_DATA:
        say(&ours->account, data.data, data.size);
        return true;
    case CHUNKED_DONE:
        ours_end(ours);
        return ours->account.ending == WAITS;
    case CHUNKED_MORE:
        return false;
    default:
        ours->account.ending = REFUSES;
        return false;
    }
}

static void ours_read(struct ours *ours, size_t size)
{
    while (ours->account.ending == WAITS && ours_step(ours, size) &&
           (ours->at < size || ours->place != IN_HEAD))
        ;
}

/* ---- theirs ---- */

struct piece {
    char *data;
    size_t size, room;
};

static void piece_add(struct piece *piece, const char *data, size_t size)
{
    if (piece->size + size + 1 > piece->room) {
        piece->room = 2 * (piece->size + size + 1);
        piece->data = realloc(piece->data, piece->room);
    }
    if (size > 0)
        memcpy(piece->data + piece->size, data, size);
    piece->size += size;
}

static struct slice piece_slice(const struct piece *piece)
{
    return slice_of(piece->data == NULL ? "" : piece->data, piece->size);
}

struct theirs {
    struct account account;
    llhttp_t parser; /* finds this again by its `data` */
    const struct input *input;
    struct piece start; /* the target, or the reason */
    struct piece names[HEADERS + 1], values[HEADERS + 1];
    unsigned count;
    bool in_value, is_past_head, keeps_alive, upgrades;
    llhttp_errno_t error;
};

static struct theirs *theirs_of(llhttp_t *parser)
{
    return parser->data;
}

static int on_begin(llhttp_t *parser)
{
    struct theirs *theirs = theirs_of(parser);
    theirs->start.size = 0;
    theirs->count = 0;
    theirs->in_value = true;
    theirs->is_past_head = false;
    return 0;
}

static int on_start(llhttp_t *parser, const char *at, size_t size)
{
    piece_add(&theirs_of(parser)->start, at, size);
    return 0;
}

static int on_name(llhttp_t *parser, const char *at, size_t size)
{
    struct theirs *theirs = theirs_of(parser);
    if (theirs->is_past_head) /* trailers */
        return 0;
    if (theirs->in_value) {
        theirs->in_value = false;
        if (theirs->count < HEADERS + 1)
            theirs->count++;
        theirs->names[theirs->count - 1].size = theirs->values[theirs->count - 1].size = 0;
    }
    piece_add(&theirs->names[theirs->count - 1], at, size);
    return 0;
}

static int on_value(llhttp_t *parser, const char *at, size_t size)
{
    struct theirs *theirs = theirs_of(parser);
    if (theirs->is_past_head || theirs->count == 0)
        return 0;
    theirs->in_value = true;
    piece_add(&theirs->values[theirs->count - 1], at, size);
    return 0;
}

static int on_name_complete(llhttp_t *parser)
{
    theirs_of(parser)->in_value = true; /* a value may be empty */
    return 0;
}

static int on_head(llhttp_t *parser)
{
    struct theirs *theirs = theirs_of(parser);
    struct account *account = &theirs->account;
    theirs->is_past_head = true;
    if (theirs->input->is_response) {
        say_text(account, "%d %d.%d ", parser->status_code, parser->http_major,
                 parser->http_minor);
    } else {
        const char *name = llhttp_method_name((llhttp_method_t)parser->method);
        say_text(account, "%s %d.%d ", name, parser->http_major, parser->http_minor);
    }
    say(account, theirs->start.data, theirs->start.size);
    for (unsigned i = 0; i < theirs->count; i++)
        say_header(account, piece_slice(&theirs->names[i]),
                   piece_slice(&theirs->values[i]));
    say_text(account, "\n=");
    return theirs->input->is_response && theirs->input->asked == HTTP_METHOD_HEAD;
}

static int on_body(llhttp_t *parser, const char *at, size_t size)
{
    say(&theirs_of(parser)->account, at, size);
    return 0;
}

static int on_complete(llhttp_t *parser)
{
    struct theirs *theirs = theirs_of(parser);
    theirs->keeps_alive = llhttp_should_keep_alive(parser) != 0;
    theirs->upgrades = parser->upgrade != 0;
    return HPE_PAUSED;
}

static const llhttp_settings_t settings = {
    .on_message_begin = on_begin,
    .on_url = on_start,
    .on_status = on_start,
    .on_header_field = on_name,
    .on_header_field_complete = on_name_complete,
    .on_header_value = on_value,
    .on_headers_complete = on_head,
    .on_body = on_body,
    .on_message_complete = on_complete,
};

static void theirs_end(struct theirs *theirs, size_t at)
{
    say_end(&theirs->account, theirs->keeps_alive, theirs->upgrades, at);
    if (!theirs->keeps_alive || theirs->upgrades)
        theirs->account.ending = IS_OVER;
}

/* The bytes from `from` to `to`. */
static void theirs_read(struct theirs *theirs, size_t from, size_t to)
{
    const char *base = theirs->input->data.data;
    while (from < to && theirs->account.ending == WAITS) {
        theirs->error = llhttp_execute(&theirs->parser, base + from, to - from);
        if (theirs->error == HPE_OK)
            return;
        from = (size_t)(llhttp_get_error_pos(&theirs->parser) - base);
        if (theirs->error == HPE_PAUSED) {
            theirs_end(theirs, from);
            llhttp_resume(&theirs->parser);
        } else if (theirs->error == HPE_PAUSED_UPGRADE) {
            llhttp_resume_after_upgrade(&theirs->parser);
        } else {
            theirs->account.ending = REFUSES;
        }
    }
}

#endif
