/* A build-time program that prints the reference of gwd.yaml from its schema:
 *
 *   settings_reference man        gwd.yaml(5)
 *   settings_reference markdown   docs/reference/gwd-yaml.md */
#include "model/formats/units.h"
#include "node/settings.h"

#include <stdio.h>

static const char *const introduction[] = {
    "gwd.yaml holds the settings of one node. It is not replicated: Listeners, Routes and "
    "Services are resources, which gwctl applies to the whole cluster.",
    "The file is created in the data directory (default: /var/lib/quorumgate) when the "
    "node is initialized. gwd --config FILE reads another file. An unknown key or an "
    "invalid value stops the start with exit code 8 and a message that gives the line.",
    "SIGHUP reloads listeners, workers, entry and log.level. The other settings take "
    "effect at the next start, or after SIGUSR2 (systemctl reload gwd), which starts a new "
    "process without failing a request. If the file is invalid, the running node keeps its "
    "settings.",
    "A dur is a duration such as 500ms, 5s or 6h. A size is a number of bytes such as "
    "512MiB. In address:port the address may be omitted to listen on all interfaces. "
    "Square brackets mean a list. A dotted name is a nested key.",
};

static const char example[] = "node: {name: eu-1, region: eu}\n"
                              "peer: {listen: \":7000\", advertise: \"10.0.0.1:7000\"}\n"
                              "workers: 4\n"
                              "backup: {every: 6h, dir: /var/backups/quorumgate}\n"
                              "log: {level: warn, format: text}\n";

#define INTRODUCTION_COUNT (sizeof introduction / sizeof introduction[0])

struct setting {
    char name[128];
    char type[128];
    char help[512];      /* includes the allowed range */
    const char *initial; /* NULL: no default */
    bool is_section;
};

static void print_bound(const struct field *field, int64_t bound, char text[UNIT_TEXT_SIZE])
{
    if (field->type == FIELD_DURATION)
        duration_print((uint64_t)bound, text);
    else if (field->type == FIELD_SIZE)
        size_print((uint64_t)bound, text);
    else
        snprintf(text, UNIT_TEXT_SIZE, "%lld", (long long)bound);
}

static struct setting describe(const char *section, const struct field *field)
{
    struct setting setting = {.initial = field->initial,
                              .is_section = field->schema != NULL};
    char low[UNIT_TEXT_SIZE], high[UNIT_TEXT_SIZE], range[2 * UNIT_TEXT_SIZE + 16] = "";
    struct buffer type;

    snprintf(setting.name, sizeof setting.name, "%s%s%s", section,
             section[0] != '\0' ? "." : "", field->name);
    buffer_init(&type, 0);
    field_type_print(field, &type);
    snprintf(setting.type, sizeof setting.type, "%.*s", SLICE_ARG(buffer_slice(&type)));
    buffer_deinit(&type);

    print_bound(field, field->min, low);
    print_bound(field, field->max, high);
    if (field->max == INT64_MAX)
        snprintf(range, sizeof range, " At least %s.", low);
    else if (field->max != 0)
        snprintf(range, sizeof range, " From %s to %s.", low, high);
    snprintf(setting.help, sizeof setting.help, "%s%s", field->help, range);
    return setting;
}

static void print_settings(const struct schema *schema, const char *section,
                           void (*print)(const struct setting *))
{
    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        const struct setting setting = describe(section, field);

        print(&setting);
        if (setting.is_section)
            print_settings(field->schema, setting.name, print);
    }
}

/* Puts a backslash before each character of `special`. */
static void print_escaped(const char *text, const char *special)
{
    for (; *text != '\0'; text++) {
        if (strchr(special, *text) != NULL)
            putchar('\\');
        putchar(*text);
    }
}

static void print_man_setting(const struct setting *setting)
{
    printf(".TP\n\\fB%s\\fR", setting->name);
    if (!setting->is_section)
        printf(": \\fI%s\\fR", setting->type);
    if (setting->initial != NULL)
        printf(" (default: %s)", setting->initial);
    putchar('\n');
    print_escaped(setting->help, "-");
    putchar('\n');
}

static void print_man(void)
{
    puts(".TH GWD.YAML 5 \"\" \"Quorumgate " GW_VERSION "\"\n.nh\n.ad l\n"
         ".SH NAME\ngwd.yaml \\- settings of a Quorumgate node\n.SH DESCRIPTION");
    for (size_t i = 0; i < INTRODUCTION_COUNT; i++) {
        print_escaped(introduction[i], "-");
        puts(i + 1 < INTRODUCTION_COUNT ? "\n.PP" : "\n.SH SETTINGS");
    }
    print_settings(&settings_schema, "", print_man_setting);
    puts(".SH EXAMPLE\n.nf");
    print_escaped(example, "-");
    puts(".fi\n.SH SEE ALSO\n.BR gwd (8),\n.BR gwctl (1)");
}

static void print_markdown_setting(const struct setting *setting)
{
    if (setting->is_section) {
        printf("| **`%s`** | | | %s |\n", setting->name, setting->help);
        return;
    }
    printf("| `%s` | `", setting->name);
    print_escaped(setting->type, "|");
    printf("` |");
    if (setting->initial != NULL)
        printf(" `%s`", setting->initial);
    printf(" | %s |\n", setting->help);
}

static void print_markdown(void)
{
    puts("<!-- Generated from node/settings.c. To update: "
         "ninja -C build/release update_gwd_yaml_page -->\n# gwd.yaml reference\n");
    for (size_t i = 0; i < INTRODUCTION_COUNT; i++)
        printf("%s\n\n", introduction[i]);
    printf("## Example\n\n```yaml\n%s```\n\n## Settings\n\n"
           "| Setting | Type | Default | Description |\n| --- | --- | --- | --- |\n",
           example);
    print_settings(&settings_schema, "", print_markdown_setting);
}

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "man") == 0) {
        print_man();
    } else if (argc == 2 && strcmp(argv[1], "markdown") == 0) {
        print_markdown();
    } else {
        fputs("usage: settings_reference man|markdown\n", stderr);
        return 2;
    }
    return fflush(stdout) != 0 || ferror(stdout);
}
