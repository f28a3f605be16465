/* Marks the hosts, paths and regexes that stored format 6 did not normalise. */
#include "node/runtime_config/route_spelling.h"

#include "model/formats/match_form.h"

/* Stored format 6 only added the brackets of an IPv6 address. */
static bool is_host_respelled(struct slice written, struct slice normal)
{
    if (slice_starts_with(normal, SLICE("[")) && !slice_starts_with(written, SLICE("[")))
        normal = slice_sub(normal, 1, normal.size - 2);
    return !slice_equal(written, normal);
}

static bool mark_hosts(struct arena *arena, const struct route_match *match,
                       const struct router_route *route, struct route_spelling *spelling)
{
    bool *marks = NULL;

    for (uint32_t i = 0; i < route->host_count; i++) {
        if (!is_host_respelled(match->hosts.items[i], route->hosts[i]))
            continue;
        if (marks == NULL)
            marks = arena_zalloc(arena, route->host_count * sizeof *marks);
        if (marks == NULL)
            return false;
        marks[i] = true;
    }
    spelling->respelled_hosts = marks;
    return true;
}

/* Stored format 6 normalised escapes, slashes and dot segments, but left raw spaces and
 * non-ASCII bytes. They are replaced by '#' to see whether a ".." removes them. */
static bool mark_path(struct arena *scratch, struct slice written,
                      struct route_spelling *spelling)
{
    char *marked = arena_string(scratch, written);

    if (marked == NULL)
        return false;
    for (size_t i = 0; i < written.size; i++)
        if (match_form_is_escaped(marked[i]))
            marked[i] = '#';
    const struct slice normal = match_form_path(scratch, slice_of(marked, written.size));
    if (normal.data == NULL)
        return false;
    spelling->is_respelled = slice_find_byte(normal, '#') != SIZE_MAX;
    return true;
}

static enum result mark_regex(struct compile *compile, const struct router_route *route,
                              struct route_spelling *spelling, struct error *err)
{
    spelling->normal_regex = match_form_regex(compile_arena(compile), route->path);
    if (spelling->normal_regex.data == NULL)
        return error_set(err, GW_NO_MEMORY, "compile regex");
    if (slice_equal(spelling->normal_regex, route->path))
        return GW_OK;
    return compile_pattern(compile, route->path, &spelling->written_pattern, err);
}

enum result route_spelling_compile(struct compile *compile, const struct route_match *match,
                                   const struct router_route *route,
                                   struct route_spelling *ret_spelling, struct error *err)
{
    if (!mark_hosts(compile_arena(compile), match, route, ret_spelling))
        return error_set(err, GW_NO_MEMORY, "compile hosts");
    if (route->path_type == ROUTE_PATH_REGEX)
        return mark_regex(compile, route, ret_spelling, err);
    if (match->path == NULL)
        return GW_OK;
    const struct slice written =
        route->path_type == ROUTE_PATH_EXACT ? match->path->exact : match->path->prefix;
    if (written.size > 0 && !mark_path(&compile->scratch, written, ret_spelling))
        return error_set(err, GW_NO_MEMORY, "compile path");
    return GW_OK;
}
