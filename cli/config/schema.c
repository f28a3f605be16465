/* gwctl schema: the fields of a kind as text, or a JSON Schema for editors. It needs no
 * node. */
#include "cli/core/command.h"
#include "cli/core/failure.h"
#include "cli/core/output.h"
#include "model/catalog/schema_json.h"
#include "model/kinds/kind_type.h"

#include <stdio.h>

static enum result print_text(enum kind kind, struct slice path, struct error *err)
{
    struct buffer text;

    buffer_init(&text, 0);
    const enum result result = schema_describe(kind_schema(kind), path, &text, err);
    if (result == GW_OK)
        fwrite(text.data, 1, text.size, stdout);
    buffer_deinit(&text);
    return result;
}

static enum result print_json_schema(const struct invocation *invocation, enum kind kind,
                                     struct slice path, struct error *err)
{
    struct buffer text;
    struct arena arena;
    struct json_writer writer;

    buffer_init(&text, 0);
    arena_init(&arena, 0, 0);
    json_writer_init(&writer, &text, false);
    if (schema_json_write(&writer, kind, path, err) == GW_OK)
        output_tree(invocation, json_read(&arena, buffer_slice(&text), err));
    arena_deinit(&arena);
    buffer_deinit(&text);
    return err->code;
}

static int run_schema(struct invocation *invocation)
{
    const bool is_document =
        invocation->output == OUTPUT_JSON || invocation->output == OUTPUT_YAML;
    struct error err = ERROR_NONE;
    enum kind kind = KIND_NONE;
    struct slice path = {0}, kind_text = {0};

    if (invocation->argument_count == 0 && !is_document)
        return fail(GW_USAGE, "gwctl schema route; gwctl schema -o json",
                    "expected a KIND, or -o json for the JSON Schema of all kinds");
    if (invocation->argument_count > 0) {
        path = slice_from_string(invocation->arguments[0]);
        slice_next(&path, '.', &kind_text);
        kind = kind_by_name(kind_text);
        if (kind == KIND_NONE)
            return fail_kind(invocation->arguments[0]);
    }
    if (slice_starts_with(path, SLICE("spec.")) || slice_equal(path, SLICE("spec")))
        path = slice_from(path, strlen("spec."));
    const enum result result = is_document ? print_json_schema(invocation, kind, path, &err)
                                           : print_text(kind, path, &err);
    return result == GW_OK ? EXIT_OK : fail_error(&err, "gwctl schema KIND");
}

static const struct command commands[] = {
    {.words = "schema",
     .arguments = "[KIND[.PATH]]",
     .max_arguments = 1,
     .summary = "Explain the fields of a kind, or print a JSON Schema.",
     .run = run_schema},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CONFIG, 100);
