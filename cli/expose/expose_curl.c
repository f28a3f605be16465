/* Builds the curl command that gwctl expose prints. */
#include "cli/expose/expose_curl.h"

#include "model/formats/units.h"

#include <ctype.h>
#include <stdlib.h>

/* Appends a space and a word, quoted for a POSIX shell if necessary. */
static void append_word(struct buffer *out, struct slice word)
{
    bool is_plain = true;

    for (size_t i = 0; i < word.size; i++)
        is_plain &= isalnum((unsigned char)word.data[i]) ||
                    strchr("%+,-./:=@_", word.data[i]) != NULL;
    buffer_printf(out, " %s", is_plain ? "" : "'");
    for (size_t i = 0; i < word.size; i++)
        if (word.data[i] == '\'')
            buffer_append_slice(out, SLICE("'\\''"));
        else
            buffer_append(out, &word.data[i], 1);
    buffer_printf(out, "%s", is_plain ? "" : "'");
}

static bool has_proxy_variable(void)
{
    static const char *const names[] = {"http_proxy", "https_proxy", "HTTPS_PROXY",
                                        "all_proxy", "ALL_PROXY"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (getenv(names[i]) != NULL)
            return true;
    return false;
}

struct expose_curl expose_curl_make(const struct expose_plan *plan, struct slice address,
                                    struct slice root_path)
{
    struct arena *arena = &plan->draft->arena;
    const struct slice prefix = plan->args->prefix;
    struct slice host = plan->args->host, gateway = SLICE("");
    struct buffer command;
    uint16_t port = 0;

    host_port_parse(address, true, &gateway, &port);
    if (plan->args->is_any_host)
        host = SLICE("any-host.localhost");
    if (slice_starts_with(host, SLICE("*.")))
        host = arena_printf(arena, "www%.*s", SLICE_ARG(slice_from(host, 1)));
    const struct slice authority = expose_join_address(arena, host, port);
    const size_t port_size = arena_printf(arena, ":%u", port).size;
    const bool is_default_port = port == (plan->is_tls ? 443 : 80);
    const struct slice url =
        arena_printf(arena, "%s://%.*s%.*s", plan->is_tls ? "https" : "http",
                     SLICE_ARG(slice_sub(
                         authority, 0, authority.size - (is_default_port ? port_size : 0))),
                     SLICE_ARG(prefix));

    buffer_init(&command, 0);
    buffer_printf(&command, "curl");
    if (has_proxy_variable())
        buffer_printf(&command, " --noproxy '*'");
    if (slice_find_byte(prefix, '[') != SIZE_MAX ||
        slice_find_byte(prefix, '{') != SIZE_MAX)
        buffer_printf(&command, " --globoff");
    if (root_path.size > 0) {
        buffer_printf(&command, " --cacert");
        append_word(&command, root_path);
    }
    if (!slice_equal(host, gateway)) {
        /* --resolve maps a name to an IP address, and nothing else. */
        const bool can_resolve = !plan->args->is_ip && expose_is_ip(gateway);
        const struct slice to =
            can_resolve ? slice_sub(address, 0, address.size - port_size) : address;
        buffer_printf(&command, can_resolve ? " --resolve" : " --connect-to");
        append_word(&command,
                    arena_printf(arena, "%.*s:%.*s", SLICE_ARG(authority), SLICE_ARG(to)));
    }
    append_word(&command, url);
    const struct expose_curl curl = {url, arena_copy(arena, buffer_slice(&command))};
    buffer_deinit(&command);
    return curl;
}
