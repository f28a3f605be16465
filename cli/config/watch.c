/* gwctl watch: streams configuration changes. If a node fails, the stream resumes at the
 * next endpoint, after the last revision that was printed. The events of a revision are
 * buffered until the last one, which carries the id. So no revision is printed twice or in
 * part, however often the connection breaks. */
#include "base/time.h"
#include "cli/core/output.h"
#include "cli/core/submit.h"
#include "cli/core/terminal.h"

#include <stdio.h>
#include <unistd.h>

#define SILENCE_MS 45000 /* the node sends a keep-alive every 15 s */
#define PAUSE_MS   200   /* before the first reconnect; doubles */
#define PAUSE_MAX  2000

struct watching {
    const struct invocation *invocation;
    struct buffer line;   /* the incomplete line */
    struct buffer events; /* JSON lines of the incomplete revision */
    char id[24];          /* the last revision printed; a reconnect resumes there */
    char event_id[24];    /* the id of the current event; "" if it has none */
    bool has_begun, is_lost;
};

/* A new stream repeats what the old one left incomplete. */
static void on_begin(void *owner)
{
    struct watching *watching = owner;

    buffer_reset(&watching->line);
    buffer_reset(&watching->events);
    watching->event_id[0] = '\0';
    if (watching->has_begun && !watching->invocation->quiet)
        fprintf(stderr, "watching again from revision %s\n", watching->id);
    watching->has_begun = true;
    watching->is_lost = false;
}

static void print_event(const struct watching *watching, struct slice line)
{
    const struct invocation *invocation = watching->invocation;
    struct error ignored = ERROR_NONE;
    struct arena arena;

    if (invocation->output == OUTPUT_JSON) {
        printf("%.*s\n", SLICE_ARG(line));
        return;
    }
    arena_init(&arena, 0, 0);
    const struct value *event = json_read(&arena, line, &ignored);
    enum kind kind = kind_by_name(value_text(event, "kind"));
    struct slice name = value_text(event, "name"),
                 message = terminal_text(event, "message");
    if (invocation->output == OUTPUT_YAML) {
        printf("---\n");
        output_yaml(event);
    } else if (event != NULL && kind != KIND_NONE) {
        if (invocation->output != OUTPUT_NAME)
            printf("%.*s ", SLICE_ARG(value_text(event, "revision")));
        printf("%s/%.*s", kind_key(kind), SLICE_ARG(name));
        if (invocation->output != OUTPUT_NAME)
            printf(" %.*s", SLICE_ARG(value_text(event, "action")));
        if (invocation->output == OUTPUT_WIDE)
            printf(" %.*s by %.*s%s%.*s", SLICE_ARG(value_text(event, "at")),
                   SLICE_ARG(terminal_text(event, "by")), message.size > 0 ? ": " : "",
                   SLICE_ARG(message));
        printf("\n");
    }
    arena_deinit(&arena);
}

/* Prints a revision once it is complete. */
static bool print_revision(struct watching *watching, struct error *err)
{
    struct slice rest = buffer_slice(&watching->events), line;

    while (slice_next(&rest, '\n', &line)) {
        if (line.size > 0)
            print_event(watching, line);
    }
    buffer_reset(&watching->events);
    snprintf(watching->id, sizeof watching->id, "%s", watching->event_id);
    if (fflush(stdout) == 0)
        return true;
    error_set(err, GW_CLOSED, "cannot write to standard output");
    return false;
}

static bool take_line(struct watching *watching, struct slice line, struct error *err)
{
    if (slice_starts_with(line, SLICE("data: "))) {
        buffer_append_slice(&watching->events, slice_from(line, 6));
        buffer_append_byte(&watching->events, '\n');
    } else if (slice_starts_with(line, SLICE("id: "))) {
        snprintf(watching->event_id, sizeof watching->event_id, "%.*s",
                 SLICE_ARG(slice_from(line, 4)));
    } else if (line.size == 0 && watching->event_id[0] != '\0') {
        bool is_printed = print_revision(watching, err);
        watching->event_id[0] = '\0';
        return is_printed;
    }
    if (!watching->events.failed)
        return true;
    error_set(err, GW_TOO_LARGE, "a revision is too large for this command");
    return false;
}

static bool on_piece(void *owner, struct slice piece, struct error *err)
{
    struct watching *watching = owner;

    for (;;) {
        size_t end = slice_find_byte(piece, '\n');
        if (end == SIZE_MAX)
            return buffer_append_slice(&watching->line, piece);
        buffer_append_slice(&watching->line, slice_sub(piece, 0, end));
        if (!take_line(watching, buffer_slice(&watching->line), err))
            return false;
        buffer_reset(&watching->line);
        piece = slice_from(piece, end + 1);
    }
}

/* Once a watch has started, only a definite rejection ends it. */
static bool should_reconnect(const struct watching *watching, enum result result,
                             const struct admin_reply *response)
{
    if (!watching->has_begun)
        return false;
    return result != GW_OK || response->status == 200 || response->status == 429 ||
           response->status >= 500;
}

static int follow(struct watching *watching, struct client *client,
                  const struct admin_request *request)
{
    const struct invocation *invocation = watching->invocation;
    unsigned pause_ms = PAUSE_MS;

    for (;;) {
        struct admin_reply response;
        struct error err = ERROR_NONE;
        uint64_t began_ms = time_monotonic_ms();
        enum result result = client_follow(client, request, &response, &err);
        if (ferror(stdout) || err.code == GW_TOO_LARGE)
            return fail_error(&err, NULL);
        if (!should_reconnect(watching, result, &response)) {
            int exit_code = result == GW_OK ? response_fail(invocation, &response)
                                            : fail_error(&err, "gwctl context list");
            if (result == GW_OK)
                admin_reply_free(&response);
            return exit_code;
        }
        if (result == GW_OK)
            admin_reply_free(&response);
        if (!watching->is_lost && !invocation->quiet)
            fprintf(stderr, "connection lost after revision %s: reconnecting\n",
                    watching->id);
        watching->is_lost = true;
        pause_ms = time_monotonic_ms() - began_ms > PAUSE_MAX ? PAUSE_MS : pause_ms;
        usleep(pause_ms * 1000);
        pause_ms = pause_ms * 2 < PAUSE_MAX ? pause_ms * 2 : PAUSE_MAX;
    }
}

static int run_watch(struct invocation *invocation)
{
    const char *since = option_value(invocation, "--since");
    struct watching watching = {.invocation = invocation};
    const struct body_taker taker = {on_begin, on_piece, &watching};
    enum kind kind = KIND_NONE;
    struct buffer target;
    struct client *client;
    uint64_t revision;

    if (strcmp(invocation->arguments[0], "all") != 0) {
        kind = kind_by_name(slice_from_string(invocation->arguments[0]));
        if (kind == KIND_NONE)
            return fail_kind(invocation->arguments[0]);
    }
    if (since != NULL && !slice_parse_u64(slice_from_string(since), &revision))
        return fail(GW_USAGE, "gwctl history",
                    "invalid --since '%s': expected a revision number", since);
    int exit_code = client_open(invocation, &client);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (since != NULL)
        snprintf(watching.id, sizeof watching.id, "%llu", (unsigned long long)revision);
    buffer_init(&watching.line, 0);
    buffer_init(&watching.events, 0);
    buffer_init(&target, 0);
    buffer_printf(&target, "/v1/watch?kind=%s%s",
                  kind == KIND_NONE ? "all" : kind_key(kind),
                  invocation->stale ? "&consistency=stale" : "");
    const struct admin_request request = {.method = "GET",
                                          .target = buffer_slice(&target),
                                          .taker = &taker,
                                          .idle_ms = SILENCE_MS,
                                          .after = watching.id};
    exit_code = follow(&watching, client, &request);
    client_close(client);
    buffer_deinit(&target);
    buffer_deinit(&watching.line);
    buffer_deinit(&watching.events);
    return exit_code;
}

static const struct option watch_options[] = {
    {"--since", 0, "R",
     "Start with the changes after this revision (default: the current one)."},
    {0},
};

static const struct command commands[] = {
    {.words = "watch",
     .arguments = "KIND|all",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Print changes as they are made, until interrupted.",
     .options = watch_options,
     .run = run_watch},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CONFIG, 80);
