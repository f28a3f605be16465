/* gwctl export: the cluster's objects as YAML that apply accepts. Nothing is written until
 * the last page has arrived, so a failed read leaves no partial export to apply with
 * --prune. */
#include "cli/core/options.h"
#include "cli/core/output.h"
#include "cli/core/pages.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

/* `owner` is a buffer that gets each object's file name and YAML, both ended by a NUL. */
static int add_record(void *owner, const struct value *item, struct resource *resource)
{
    struct buffer *records = owner;

    buffer_printf(records, "%s-%.*s.yaml", kind_key(resource->kind),
                  SLICE_ARG(resource->name));
    buffer_append_byte(records, '\0');
    output_yaml_text(records, item);
    buffer_append_byte(records, '\0');
    return EXIT_OK;
}

static int take_page(void *records, const struct admin_reply *page, bool is_first)
{
    if (is_first)
        buffer_reset(records);
    return pages_decode(page, add_record, records);
}

static bool next_record(struct slice *rest, struct slice *ret_name, struct slice *ret_text)
{
    return rest->size > 0 && slice_next(rest, '\0', ret_name) &&
           slice_next(rest, '\0', ret_text);
}

static void print_records(struct slice rest)
{
    struct slice name, text;

    for (bool is_first = true; !ferror(stdout) && next_record(&rest, &name, &text);
         is_first = false) {
        if (!is_first)
            fputs("---\n", stdout);
        fwrite(text.data, 1, text.size, stdout);
    }
}

static int write_file(const char *path, struct slice text)
{
    FILE *file = fopen(path, "we");
    int cause =
        file == NULL || fwrite(text.data, 1, text.size, file) != text.size ? errno : 0;
    struct stat info;

    if (file != NULL && fclose(file) != 0 && cause == 0)
        cause = errno;
    if (cause == 0)
        return EXIT_OK;
    /* A truncated Route may still be valid, without its policies. */
    if (file != NULL && lstat(path, &info) == 0 && S_ISREG(info.st_mode))
        unlink(path);
    return fail(GW_FAILED, "free some space or choose another --dir, and export again",
                "cannot write '%s': %s; the export is incomplete", path, strerror(cause));
}

static int write_records(const char *dir, struct slice rest)
{
    struct slice name, text;
    struct buffer path;
    int exit_code = EXIT_OK;

    if (mkdir(dir, 0755) != 0 && errno != EEXIST)
        return fail(GW_FAILED, "choose another --dir", "cannot create '%s': %s", dir,
                    strerror(errno));
    buffer_init(&path, 0);
    while (exit_code == EXIT_OK && next_record(&rest, &name, &text)) {
        buffer_reset(&path);
        buffer_printf(&path, "%s/%.*s", dir, SLICE_ARG(name));
        buffer_append_byte(&path, '\0');
        exit_code = write_file(path.data, text);
        if (exit_code == EXIT_OK)
            fprintf(stderr, "%s\n", path.data);
    }
    buffer_deinit(&path);
    return exit_code;
}

static int run_export(struct invocation *invocation)
{
    const char *dir = option_value(invocation, "--dir");
    const struct pages_query query = {.kind = KIND_NONE,
                                      .selector = option_value(invocation, "--selector"),
                                      .revision = option_value(invocation, "--revision"),
                                      .view = "export"};
    struct buffer records;

    if (invocation->has_output && invocation->output != OUTPUT_TABLE &&
        invocation->output != OUTPUT_YAML)
        return fail(GW_USAGE, "gwctl get all -o json", "export writes only YAML");
    buffer_init(&records, 0);
    int exit_code = pages_read(invocation, &query, take_page, &records);
    if (exit_code == EXIT_OK && records.size == 0 && query.selector != NULL)
        fprintf(stderr, "warning: no object matches the selector '%s'\n", query.selector);
    if (exit_code == EXIT_OK && dir != NULL)
        exit_code = write_records(dir, buffer_slice(&records));
    else if (exit_code == EXIT_OK)
        print_records(buffer_slice(&records));
    buffer_deinit(&records);
    return exit_code;
}

static const struct option export_options[] = {
    OPTION_SELECTOR,
    {"--dir", 0, "DIR", "Write one file per object into DIR (default: standard output)."},
    {"--revision", 0, "R",
     "Export the objects of this revision (default: the current one)."},
    {0},
};

static const struct command commands[] = {
    {.words = "export",
     .summary = "Export objects as YAML that apply accepts.",
     .options = export_options,
     .run = run_export},
};
COMMANDS_REGISTER(commands, COMMAND_SECTION_CONFIG, 90);
