/* gwctl get, describe and delete: read and delete objects. */
#include "cli/config/describe.h"
#include "cli/core/options.h"
#include "cli/core/output.h"
#include "cli/core/pages.h"
#include "cli/core/submit.h"
#include "model/catalog/resource.h"

#include <stdio.h>

#define SUMMARY_MAX 256

/* `revision` NULL: the current one. */
static int fetch(const struct invocation *invocation, enum kind kind, const char *name,
                 const char *revision, struct admin_reply *ret_response)
{
    struct buffer target;
    char separator = '?';

    buffer_init(&target, 0);
    target_object(&target, kind, name);
    if (invocation->stale) {
        buffer_printf(&target, "%cconsistency=stale", separator);
        separator = '&';
    }
    if (revision != NULL) {
        buffer_printf(&target, "%crevision=", separator);
        target_encode(&target, slice_from_string(revision));
        separator = '&';
    }
    if (option_value(invocation, "--effective") != NULL)
        buffer_printf(&target, "%ceffective=true", separator);
    const int exit_code = client_get(invocation, buffer_slice(&target), ret_response);
    buffer_deinit(&target);
    return exit_code;
}

/* The arguments are KIND NAME…, or KIND/NAME… as -o name prints them. Returns the index of
 * the first name. */
static int first_name(const struct invocation *invocation)
{
    return strchr(invocation->arguments[0], '/') != NULL ? 0 : 1;
}

/* Reads the argument at `index`. */
static int read_name(const struct invocation *invocation, int index, enum kind *ret_kind,
                     const char **ret_name)
{
    const char *argument = invocation->arguments[index], *slash = strchr(argument, '/');
    const char *first = invocation->arguments[0];
    char word[RESOURCE_KEY_MAX];

    snprintf(word, sizeof word, "%.*s", (int)strcspn(slash != NULL ? argument : first, "/"),
             slash != NULL ? argument : first);
    *ret_kind = kind_by_name(slice_from_string(word));
    *ret_name = slash != NULL ? slash + 1 : argument;
    if (*ret_kind == KIND_NONE)
        return fail_kind(word);
    if (**ret_name == '\0' ||
        (first_name(invocation) == 0 ? slash == NULL
                                     : *ret_kind != kind_by_name(slice_from_string(first))))
        return fail_help(invocation->command,
                         "invalid name '%s': expected KIND NAME… or KIND/NAME…", argument);
    return EXIT_OK;
}

/* Prints the revision and age of a stale response. */
static void print_stale(const struct invocation *invocation,
                        const struct admin_reply *response)
{
    char age[24];

    output_lag(response->lag, age);
    if (invocation->stale && !invocation->quiet && response->revision[0] != '\0')
        fprintf(stderr, "stale: revision %s, age %s\n", response->revision, age);
}

static void add_row(struct output_table *table, const struct invocation *invocation,
                    const struct value *item)
{
    const enum kind kind = kind_by_name(value_text(item, "kind"));
    const struct value *metadata = value_get(item, "metadata");
    struct buffer summary;

    buffer_init(&summary, 0);
    kind_summarize(kind, value_get(item, "spec"), &summary);
    if (summary.size > SUMMARY_MAX) {
        summary.size = SUMMARY_MAX;
        while (summary.size > 0 &&
               ((unsigned char)summary.data[summary.size] & 0xc0) == 0x80)
            summary.size--; /* to the start of a UTF-8 character */
        buffer_append_slice(&summary, SLICE("..."));
    }
    output_cell(table, value_text(item, "kind"));
    output_cell(table, value_text(metadata, "name"));
    output_cell(table, value_text(metadata, "revision"));
    if (invocation->output == OUTPUT_WIDE) {
        output_cell(table, value_text(metadata, "updatedAt"));
        output_cell(table, value_text(metadata, "updatedBy"));
    }
    output_cell(table, buffer_slice(&summary));
    buffer_deinit(&summary);
}

static void open_table(struct output_table *table, const struct invocation *invocation)
{
    static const char *const narrow[] = {"KIND", "NAME", "REVISION", "SUMMARY"};
    static const char *const wide[] = {"KIND",    "NAME", "REVISION",
                                       "UPDATED", "BY",   "SUMMARY"};

    if (invocation->output == OUTPUT_WIDE)
        output_table_init(table, wide, 6);
    else
        output_table_init(table, narrow, 4);
}

/* Prints `first` and the objects that follow it, as names or as a table. */
static int print_objects(const struct invocation *invocation, const struct value *first)
{
    struct output_table table;

    for (const struct value *item = first; item != NULL; item = item->next)
        if (kind_by_name(value_text(item, "kind")) == KIND_NONE)
            return fail(GW_FAILED, "use a gwctl that is as new as the nodes, or -o json",
                        "the response has an object of the unknown kind '%.*s'",
                        SLICE_ARG(value_text(item, "kind")));
    if (invocation->output == OUTPUT_NAME) {
        for (const struct value *item = first; item != NULL; item = item->next)
            printf("%s/%.*s\n", kind_key(kind_by_name(value_text(item, "kind"))),
                   SLICE_ARG(value_text(value_get(item, "metadata"), "name")));
        return EXIT_OK;
    }
    open_table(&table, invocation);
    for (const struct value *item = first; item != NULL; item = item->next)
        add_row(&table, invocation, item);
    output_table_print(&table);
    return EXIT_OK;
}

static int fetch_list(const struct invocation *invocation, struct admin_reply *ret_response)
{
    const char *word = invocation->arguments[0];
    const struct pages_query query = {
        .kind = kind_by_name(slice_from_string(word)),
        .selector = option_value(invocation, "--selector"),
        .revision = option_value(invocation, "--revision"),
        .view = option_value(invocation, "--effective") != NULL ? "effective" : NULL};

    if (query.kind == KIND_NONE && strcmp(word, "all") != 0)
        return fail_kind(word);
    return pages_collect(invocation, &query, ret_response);
}

/* The objects of the arguments, all as of one revision, in the shape of a list. */
static int fetch_named(const struct invocation *invocation,
                       struct admin_reply *ret_response)
{
    const char *revision = option_value(invocation, "--revision"), *name;
    struct arena *arena = &ret_response->arena;
    int exit_code = EXIT_OK;
    struct admin_reply one;
    enum kind kind;

    admin_reply_init(ret_response);
    struct value *items = value_new(arena, VALUE_LIST);
    for (int i = first_name(invocation); i < invocation->argument_count; i++) {
        exit_code = read_name(invocation, i, &kind, &name);
        if (exit_code == EXIT_OK)
            exit_code = fetch(invocation, kind, name, revision, &one);
        if (exit_code != EXIT_OK) {
            admin_reply_free(ret_response);
            return exit_code;
        }
        value_append(items, pages_copy(arena, one.root));
        memcpy(ret_response->revision, one.revision, sizeof one.revision);
        memcpy(ret_response->lag, one.lag, sizeof one.lag);
        if (revision == NULL && one.revision[0] != '\0')
            revision = ret_response->revision;
        admin_reply_free(&one);
    }
    struct value *stale =
        value_scalar(arena, invocation->stale ? SLICE("true") : SLICE("false"), false);
    stale->is_number = true; /* printed bare */
    ret_response->root = value_new(arena, VALUE_MAP);
    value_set(ret_response->root, SLICE("revision"),
              value_scalar(arena, slice_from_string(ret_response->revision), true));
    value_set(ret_response->root, SLICE("stale"), stale);
    value_set(ret_response->root, SLICE("items"), items);
    return EXIT_OK;
}

static int run_get(struct invocation *invocation)
{
    const int name_count = invocation->argument_count - first_name(invocation);
    struct admin_reply response;

    if (name_count > 0 && option_value(invocation, "--selector") != NULL)
        failure_warn("--selector has no effect when a name is given");
    int exit_code = name_count == 0 ? fetch_list(invocation, &response)
                                    : fetch_named(invocation, &response);
    if (exit_code != EXIT_OK)
        return exit_code;
    print_stale(invocation, &response);
    const struct value *first = value_get(response.root, "items")->first;
    if (!output_tree(invocation, name_count == 1 ? first : response.root)) {
        if (name_count == 1 && option_value(invocation, "--effective") != NULL)
            output_yaml(first);
        else
            exit_code = print_objects(invocation, first);
    }
    admin_reply_free(&response);
    return exit_code;
}

static int run_describe(struct invocation *invocation)
{
    enum kind kind = kind_by_name(slice_from_string(invocation->arguments[0]));
    struct admin_reply response;

    if (kind == KIND_NONE)
        return fail_kind(invocation->arguments[0]);
    int exit_code = describe_choose_consistency(invocation);
    if (exit_code == EXIT_OK)
        exit_code = fetch(invocation, kind, invocation->arguments[1], NULL, &response);
    if (exit_code != EXIT_OK)
        return exit_code;
    print_stale(invocation, &response);
    exit_code = describe_add_status(invocation, kind, &response);
    if (exit_code == EXIT_OK && !output_tree(invocation, response.root)) {
        const struct value *metadata = value_get(response.root, "metadata");
        printf("%s %.*s\n", kind_name(kind), SLICE_ARG(value_text(metadata, "name")));
        printf("revision %.*s, changed %.*s by %.*s\n\n",
               SLICE_ARG(value_text(metadata, "revision")),
               SLICE_ARG(value_text(metadata, "updatedAt")),
               SLICE_ARG(value_text(metadata, "updatedBy")));
        const struct value *spec = value_get(response.root, "spec");
        if (spec != NULL)
            output_yaml(spec);
        describe_print_status(value_get(response.root, "status"));
    }
    admin_reply_free(&response);
    return exit_code;
}

/* One transaction, so that deleting several is all or nothing. */
static int write_deletes(struct buffer *body, const struct invocation *invocation)
{
    const char *message = option_value(invocation, "--message");
    struct json_writer writer;

    json_writer_init(&writer, body, false);
    json_write_object(&writer);
    json_write_key(&writer, "delete");
    json_write_array(&writer);
    for (int i = first_name(invocation); i < invocation->argument_count; i++) {
        const char *name;
        enum kind kind;
        const int exit_code = read_name(invocation, i, &kind, &name);
        if (exit_code != EXIT_OK)
            return exit_code;
        json_write_object(&writer);
        json_write_key(&writer, "kind");
        json_write_cstring(&writer, kind_name(kind));
        json_write_key(&writer, "name");
        json_write_cstring(&writer, name);
        json_write_object_end(&writer);
    }
    json_write_array_end(&writer);
    if (message != NULL) {
        json_write_key(&writer, "message");
        json_write_cstring(&writer, message);
    }
    json_write_object_end(&writer);
    return EXIT_OK;
}

static int run_delete(struct invocation *invocation)
{
    struct submission submission;

    if (first_name(invocation) == invocation->argument_count)
        return fail_help(invocation->command, "usage: gwctl delete %s",
                         invocation->command->arguments);
    int exit_code = submit_check_options(invocation);
    if (exit_code != EXIT_OK)
        return exit_code;
    submit_init(&submission, invocation, "POST", SLICE("/v1/apply"));
    exit_code = write_deletes(&submission.body, invocation);
    if (exit_code == EXIT_OK)
        exit_code = submit_run(&submission);
    submit_deinit(&submission);
    return exit_code;
}

static const struct option get_options[] = {
    OPTION_SELECTOR,
    {"--effective", 0, NULL, "Include all defaults, and the effective policy of a Route."},
    {"--revision", 0, "R", "Read the objects of this revision (default: the current one)."},
    {0},
};

static const struct option change_options[] = {
    OPTIONS_CHANGE,
    {0},
};

static const struct command commands[] = {
    {.words = "get",
     .arguments = "KIND|all [NAME…]",
     .min_arguments = 1,
     .max_arguments = COMMAND_ARGUMENTS_ANY,
     .summary = "Print objects.",
     .options = get_options,
     .run = run_get},
    {.words = "describe",
     .arguments = "KIND NAME",
     .min_arguments = 2,
     .max_arguments = 2,
     .accepts_kind_slash_name = true,
     .summary = "Print one object with its live state.",
     .run = run_describe},
    {.words = "delete",
     .arguments = "KIND NAME…",
     .min_arguments = 1,
     .max_arguments = COMMAND_ARGUMENTS_ANY,
     .summary = "Delete objects.",
     .options = change_options,
     .run = run_delete},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CONFIG, 50);
