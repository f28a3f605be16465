/* gwctl explain METHOD URL: how a request would be handled, and why. */
#include "cli/core/client.h"
#include "cli/core/output.h"
#include "cli/core/terminal.h"
#include "cli/inspect/explain_send.h"

#include <stdio.h>

#define SKIPPED_SHOWN    10 /* skipped routes to print, closest match first */
#define SKIPPED_REPORTED 64 /* the most that a node reports */

static int write_body(struct buffer *body, const struct invocation *invocation)
{
    const char *from = option_value(invocation, "--from"),
               *region = option_value(invocation, "--region"),
               *listener = option_value(invocation, "--listener");
    const char *header;
    struct json_writer writer;
    int position = 0;

    json_writer_init(&writer, body, false);
    json_write_object(&writer);
    json_write_key(&writer, "method");
    json_write_cstring(&writer, invocation->arguments[0]);
    json_write_key(&writer, "url");
    json_write_cstring(&writer, invocation->arguments[1]);
    json_write_key(&writer, "headers");
    json_write_array(&writer);
    while ((header = option_next(invocation, "--header", &position)) != NULL) {
        struct slice text = slice_from_string(header);
        size_t colon = slice_find_byte(text, ':');
        if (colon == SIZE_MAX || colon == 0)
            return fail(GW_USAGE, "gwctl explain GET URL -H 'name: value'",
                        "invalid header '%s': expected 'name: value'", header);
        json_write_object(&writer);
        json_write_key(&writer, "name");
        json_write_string(&writer, slice_trim(slice_sub(text, 0, colon)));
        json_write_key(&writer, "value");
        json_write_string(&writer, slice_trim(slice_from(text, colon + 1)));
        json_write_object_end(&writer);
    }
    json_write_array_end(&writer);
    if (from != NULL) {
        json_write_key(&writer, "from");
        json_write_cstring(&writer, from);
    }
    if (listener != NULL) {
        json_write_key(&writer, "listener");
        json_write_cstring(&writer, listener);
    }
    if (region != NULL) {
        json_write_key(&writer, "region");
        json_write_cstring(&writer, region);
    }
    json_write_object_end(&writer);
    return EXIT_OK;
}

/* Prints a value of any type on one line. */
static void print_inline(const struct value *value)
{
    struct buffer text;
    struct json_writer writer;

    if (value == NULL || value->type == VALUE_NULL) {
        printf("-");
        return;
    }
    if (value->type == VALUE_SCALAR) {
        printf("%.*s", SLICE_ARG(terminal_line(value->text)));
        return;
    }
    if (value->type == VALUE_MAP && value_get(value, "name") != NULL) {
        printf("%.*s", SLICE_ARG(value_text(value, "name")));
        for (const struct value *item = value->first; item != NULL; item = item->next) {
            if (item->type == VALUE_SCALAR && !slice_equal(item->key, SLICE("name")))
                printf("  %.*s %.*s", SLICE_ARG(item->key),
                       SLICE_ARG(terminal_line(item->text)));
        }
        return;
    }
    if (value->type == VALUE_LIST) {
        for (const struct value *item = value->first; item != NULL; item = item->next) {
            printf("%s", item == value->first ? "" : ", ");
            print_inline(item);
        }
        if (value->count == 0)
            printf("none");
        return;
    }
    buffer_init(&text, 0);
    json_writer_init(&writer, &text, false);
    value_emit(&writer, value);
    printf("%.*s", SLICE_ARG(buffer_slice(&text)));
    buffer_deinit(&text);
}

/* A node of an older release sends none. */
static void print_timeouts(const struct value *timeouts)
{
    if (timeouts == NULL)
        return;
    printf("%-9s ", "timeouts");
    for (const struct value *item = timeouts->first; item != NULL; item = item->next) {
        const struct slice text =
            slice_equal(item->text, SLICE("0s")) ? SLICE("none") : item->text;
        printf("%s%.*s %.*s", item == timeouts->first ? "" : ", ", SLICE_ARG(item->key),
               SLICE_ARG(text));
    }
    printf("\n");
}

static void print_explained(const struct value *root)
{
    static const char *const parts[] = {"listener", "route",    "policies",
                                        "service",  "endpoint", "result"};

    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        printf("%-9s ", parts[i]);
        print_inline(value_get(root, parts[i]));
        printf("\n");
        if (strcmp(parts[i], "policies") == 0 &&
            value_get(root, "mandatoryPolicies") != NULL) {
            printf("%-9s ", "mandatory");
            print_inline(value_get(root, "mandatoryPolicies"));
            printf("\n");
        }
        if (strcmp(parts[i], "endpoint") == 0 && value_get(root, "dns") != NULL) {
            printf("%-9s ", "dns");
            print_inline(value_get(root, "dns"));
            printf("\n");
        }
        if (strcmp(parts[i], "endpoint") == 0)
            print_timeouts(value_get(root, "timeouts"));
        if (strcmp(parts[i], "route") != 0)
            continue;
        const struct value *skipped = value_get(root, "skipped");
        size_t shown = 0;
        for (const struct value *item = skipped != NULL ? skipped->first : NULL;
             item != NULL && shown < SKIPPED_SHOWN; item = item->next, shown++)
            printf("            skipped %.*s: %.*s\n", SLICE_ARG(value_text(item, "route")),
                   SLICE_ARG(terminal_text(item, "why")));
        if (skipped != NULL && skipped->count > shown)
            printf("            … and %s%zu more\n",
                   skipped->count >= SKIPPED_REPORTED ? "at least " : "",
                   skipped->count - shown);
    }
    const struct value *sent = value_get(root, "sent");
    if (sent != NULL) {
        const struct slice reason = value_text(sent, "reason");
        printf("%-9s %.*s%s%.*s in %.*s ms, request ", "sent",
               SLICE_ARG(value_text(sent, "status")), reason.size > 0 ? " " : "",
               SLICE_ARG(reason), SLICE_ARG(value_text(sent, "durationMs")));
        print_inline(value_get(sent, "requestId"));
        printf("\n");
    }
    printf("at revision %.*s\n", SLICE_ARG(value_text(root, "revision")));
}

static int run_explain(struct invocation *invocation)
{
    struct client *client;
    struct buffer body;
    struct admin_reply response;
    struct error err = ERROR_NONE;
    const bool sends = option_value(invocation, "--send") != NULL;

    if (sends && option_value(invocation, "--from") != NULL)
        return fail_help(
            invocation->command,
            "--send cannot be combined with --from: the request is sent from this machine");
    buffer_init(&body, 1u << 20);
    int exit_code = write_body(&body, invocation);
    if (exit_code == EXIT_OK)
        exit_code = client_open(invocation, &client);
    if (exit_code != EXIT_OK) {
        buffer_deinit(&body);
        return exit_code;
    }
    struct admin_request request = {
        .method = "POST", .target = SLICE("/v1/explain"), .body = buffer_slice(&body)};
    if (client_request(client, &request, &response, &err) != GW_OK) {
        exit_code = fail_error(
            &err, "check the endpoint, and that gwd is running: gwctl -e unix:PATH …");
    } else {
        if (response.status >= 300)
            exit_code = response_fail(invocation, &response);
        else if (sends && explain_send(invocation, &response, &err) != GW_OK)
            exit_code = fail_error(
                &err,
                "gwctl explain METHOD http://GATEWAY:PORT/PATH -H 'host: NAME' --send");
        else if (!output_tree(invocation, response.root))
            print_explained(response.root);
        admin_reply_free(&response);
    }
    buffer_deinit(&body);
    client_close(client);
    return exit_code;
}

static const struct option explain_options[] = {
    {"--header", 'H', "NAME: VALUE", "Add this request header. May be repeated."},
    {"--send", 0, NULL,
     "Send the request to the URL too, without a body, and print the status."},
    {"--from", 0, "IP", "Assume this client address."},
    {"--region", 0, "REGION",
     "Explain the request as a node in this region would handle it."},
    {"--listener", 0, "NAME",
     "Assume this Listener (default: the HTTP Listener that fits the URL). With mode "
     "tls-passthrough, the URL's host is the SNI name."},
    {0},
};

static const struct command commands[] = {
    {.words = "explain",
     .arguments = "METHOD URL",
     .min_arguments = 2,
     .max_arguments = 2,
     .summary = "Show how a request would be handled, and why.",
     .options = explain_options,
     .run = run_explain},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_INSPECT, 10);
