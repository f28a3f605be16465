/* gwctl breakers and health: the agreed state of circuit breakers and endpoints, and manual
 * overrides of it. */
#include "cli/core/client.h"
#include "cli/core/options.h"
#include "cli/core/output.h"

#include <stdio.h>

#define NAME_SIZE 128 /* two names and a colon */

static const struct value *first_of(const struct admin_reply *response, const char *list)
{
    const struct value *items = value_get(response->root, list);

    return items == NULL ? NULL : items->first;
}

static struct slice or_dash(const struct value *item, const char *key)
{
    struct slice text = value_text(item, key);

    return text.size == 0 ? SLICE("-") : text;
}

/* Formats the votes behind the state, as "bad 2, well 1". */
static struct slice format_evidence(const struct value *item, char out[64])
{
    const struct value *evidence = value_get(item, "evidence");
    unsigned bad = 0, well = 0;

    for (const struct value *vote = evidence == NULL ? NULL : evidence->first; vote != NULL;
         vote = vote->next) {
        bad += slice_equal(value_text(vote, "vote"), SLICE("bad"));
        well += slice_equal(value_text(vote, "vote"), SLICE("well"));
    }
    if (bad + well == 0)
        return SLICE("-");
    int size = snprintf(out, 64, "bad %u, well %u", bad, well);
    return slice_of(out, (size_t)size);
}

/* "SERVICE", or "SERVICE:ROUTE" for the breaker of a route. */
static struct slice breaker_name(const struct value *item, char out[NAME_SIZE])
{
    const struct slice route = value_text(item, "route");

    snprintf(out, NAME_SIZE, "%.*s%s%.*s", SLICE_ARG(value_text(item, "service")),
             route.size > 0 ? ":" : "", SLICE_ARG(route));
    return slice_from_string(out);
}

static void print_name(const struct value *item, bool is_health)
{
    char name[NAME_SIZE];

    if (is_health)
        printf("%.*s/%.*s\n", SLICE_ARG(value_text(item, "service")),
               SLICE_ARG(value_text(item, "endpoint")));
    else
        printf("%s@%.*s\n", breaker_name(item, name).data,
               SLICE_ARG(value_text(item, "region")));
}

static void add_breaker(struct output_table *table, const struct value *item)
{
    char text[64], name[NAME_SIZE];

    output_cell(table, breaker_name(item, name));
    output_cell(table, value_text(item, "region"));
    output_cell(table, value_text(item, "state"));
    output_cell(table, format_evidence(item, text));
    output_cell(table, value_text(item, "reason"));
    output_cell(table, or_dash(item, "since"));
    output_cell(table, or_dash(item, "nextAt"));
}

static void add_health(struct output_table *table, const struct value *item)
{
    output_cell(table, value_text(item, "service"));
    output_cell(table, value_text(item, "endpoint"));
    output_cell(table, value_text(item, "address"));
    output_cell(table, or_dash(item, "region"));
    output_cell(table, value_text(item, "health"));
    output_cell(table, or_dash(item, "seenFrom"));
    output_cell(table, value_text(item, "reason"));
    output_cell(table, or_dash(item, "since"));
}

static void print_list(const struct admin_reply *response, bool is_health)
{
    static const char *const of_breakers[] = {"SERVICE", "REGION", "STATE", "EVIDENCE",
                                              "REASON",  "SINCE",  "NEXT"};
    static const char *const of_health[] = {"SERVICE", "ENDPOINT",  "ADDRESS", "REGION",
                                            "HEALTH",  "SEEN-FROM", "REASON",  "SINCE"};
    struct output_table table;

    response_print_age(response, stdout);
    output_table_init(&table, is_health ? of_health : of_breakers, is_health ? 8 : 7);
    for (const struct value *item = first_of(response, is_health ? "items" : "breakers");
         item != NULL; item = item->next)
        (is_health ? add_health : add_breaker)(&table, item);
    for (const struct value *item = first_of(response, "routeBreakers"); item != NULL;
         item = item->next)
        add_breaker(&table, item);
    output_table_print(&table);
}

static int list(struct invocation *invocation, bool is_health)
{
    const char *selector = is_health ? option_value(invocation, "--selector") : NULL;
    struct admin_reply response;
    struct buffer target;

    buffer_init(&target, 0);
    buffer_append_slice(&target, is_health ? SLICE("/v1/health") : SLICE("/v1/breakers"));
    if (selector != NULL) {
        buffer_append_slice(&target, SLICE("?selector="));
        target_encode(&target, slice_from_string(selector));
    }
    int exit_code = client_get(invocation, buffer_slice(&target), &response);
    buffer_deinit(&target);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (invocation->output == OUTPUT_NAME) {
        for (const struct value *item =
                 first_of(&response, is_health ? "items" : "breakers");
             item != NULL; item = item->next)
            print_name(item, is_health);
        for (const struct value *item = first_of(&response, "routeBreakers"); item != NULL;
             item = item->next)
            print_name(item, false);
    } else if (!output_tree(invocation, response.root)) {
        print_list(&response, is_health);
    }
    admin_reply_free(&response);
    return EXIT_OK;
}

static int run_breakers_list(struct invocation *invocation)
{
    return list(invocation, false);
}

static int run_health_list(struct invocation *invocation)
{
    return list(invocation, true);
}

/* ---- overrides ---- */

static void emit_option(struct json_writer *writer, const struct invocation *invocation,
                        const char *option, const char *key)
{
    const char *value = option_value(invocation, option);

    if (value == NULL)
        return;
    json_write_key(writer, key);
    json_write_cstring(writer, value);
}

static int send_override(struct invocation *invocation, struct buffer *target,
                         struct buffer *body, const char *done)
{
    struct admin_reply response;
    int exit_code =
        client_post(invocation, buffer_slice(target), buffer_slice(body), &response);

    buffer_deinit(target);
    buffer_deinit(body);
    if (exit_code != EXIT_OK)
        return exit_code;
    if (!output_tree(invocation, response.root) && !invocation->quiet)
        printf("%s %s\n", invocation->arguments[0], done);
    admin_reply_free(&response);
    return EXIT_OK;
}

static int override_breaker(struct invocation *invocation, const char *verb,
                            const char *done)
{
    bool needs_reason = option_value(invocation, "--reason") == NULL ||
                        option_value(invocation, "--for") == NULL;
    struct buffer target, body;
    struct json_writer writer;

    if (needs_reason && invocation->command->options != NULL)
        return fail_help(invocation->command, "--reason and --for are required");
    buffer_init(&target, 2048);
    buffer_append_slice(&target, SLICE("/v1/breakers/"));
    target_encode(&target, slice_from_string(invocation->arguments[0]));
    buffer_printf(&target, "/%s", verb);
    buffer_init(&body, 4096);
    json_writer_init(&writer, &body, false);
    json_write_object(&writer);
    emit_option(&writer, invocation, "--reason", "reason");
    emit_option(&writer, invocation, "--for", "for");
    json_write_object_end(&writer);
    return send_override(invocation, &target, &body, done);
}

static int run_breakers_trip(struct invocation *invocation)
{
    return override_breaker(invocation, "trip", "is held open");
}

static int run_breakers_close(struct invocation *invocation)
{
    return override_breaker(invocation, "close", "is held closed");
}

static int run_breakers_reset(struct invocation *invocation)
{
    return override_breaker(
        invocation, "reset",
        "is back under automatic control; the next probe may be sent at once");
}

static int run_health_set(struct invocation *invocation)
{
    struct slice service, name = slice_from_string(invocation->arguments[0]);
    bool is_auto = slice_equal(slice_from_string(invocation->arguments[1]), SLICE("auto"));
    struct buffer target, body;
    struct json_writer writer;
    char done[64];

    slice_next(&name, '/', &service);
    if (name.size == 0)
        return fail_help(invocation->command,
                         "invalid endpoint '%s': expected SERVICE/NAME",
                         invocation->arguments[0]);
    if (!is_auto && option_value(invocation, "--reason") == NULL)
        return fail_help(invocation->command, "--reason is required");
    buffer_init(&target, 64);
    buffer_append_slice(&target, SLICE("/v1/health"));
    buffer_init(&body, 4096);
    json_writer_init(&writer, &body, false);
    json_write_object(&writer);
    json_write_key(&writer, "service");
    json_write_string(&writer, service);
    json_write_key(&writer, "endpoint");
    json_write_string(&writer, name);
    json_write_key(&writer, "state");
    json_write_cstring(&writer, invocation->arguments[1]);
    emit_option(&writer, invocation, "--reason", "reason");
    emit_option(&writer, invocation, "--for", "for");
    json_write_object_end(&writer);
    snprintf(done, sizeof done,
             is_auto ? "follows its health checks again" : "is held %.20s",
             invocation->arguments[1]);
    return send_override(invocation, &target, &body, done);
}

#define OPTIONS_HOLD                                                                 \
    {"--reason", 0, "TEXT",                                                          \
     "Record this reason, which every Admin can read (required to override)."},      \
    {                                                                                \
        "--for", 0, "DURATION",                                                      \
            "End the override after this long, 24h at most (required for breakers; " \
            "default for health: 24h)."                                              \
    }

static const struct option hold_options[] = {
    OPTIONS_HOLD,
    {0},
};

static const struct option health_options[] = {
    OPTION_SELECTOR,
    {0},
};

static const struct command commands[] = {
    {.words = "breakers list",
     .alias = "breakers",
     .summary = "List the circuit breakers of each service, by region.",
     .run = run_breakers_list},
    {.words = "breakers trip",
     .arguments = "SERVICE[@REGION]",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Force a circuit breaker open.",
     .options = hold_options,
     .run = run_breakers_trip},
    {.words = "breakers close",
     .arguments = "SERVICE[@REGION]",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "Force a circuit breaker closed.",
     .options = hold_options,
     .run = run_breakers_close},
    {.words = "breakers reset",
     .arguments = "SERVICE[@REGION]",
     .min_arguments = 1,
     .max_arguments = 1,
     .summary = "End a breaker's override, and clear its failure history.",
     .run = run_breakers_reset},
    {.words = "health list",
     .alias = "health",
     .summary = "List the endpoints and their health.",
     .options = health_options,
     .run = run_health_list},
    {.words = "health set",
     .arguments = "SERVICE/NAME up|down|drain|auto",
     .min_arguments = 2,
     .max_arguments = 2,
     .summary = "Override the health of an endpoint for a limited time.",
     .options = hold_options,
     .run = run_health_set},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_TRAFFIC, 10);
