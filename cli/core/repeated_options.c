/* Joins or warns about options that are given more than once. */
#include "cli/core/repeated_options.h"

static const char *const lists[] = {"--selector", "--env", NULL};
static const char *const targets[] = {
    "--context", "--endpoint", "--data-dir",    "--node",       "--region", "--name",
    "--role",    "--to",       "--if-revision", "--request-id", "--patch",  "--for",
    "--listen",  "--tls",      "--http-listen", "--chain",      "--key",    "--keys",
    "--out",     "--dir",      "--revision",    "--policy",     NULL};

static bool is_among(const char *const *names, const struct option *option)
{
    for (; *names != NULL; names++)
        if (strcmp(*names, option->name) == 0)
            return true;
    return false;
}

void repeated_options_resolve(struct given_option *options, int count, struct arena *arena)
{
    for (int i = 1; i < count; i++) {
        struct given_option *given = &options[i];
        int previous = i - 1;
        while (previous >= 0 && options[previous].option != given->option)
            previous--;
        if (previous < 0)
            continue;
        const char *earlier = options[previous].value;
        if (is_among(lists, given->option))
            given->value = arena_printf(arena, "%s,%s", earlier, given->value).data;
        else if (is_among(targets, given->option) && strcmp(earlier, given->value) != 0)
            failure_warn("option '%s' is given twice: '%s' replaces '%s'",
                         given->option->name, given->value, earlier);
    }
}
