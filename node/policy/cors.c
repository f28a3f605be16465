/* CORS (the Fetch standard, §3.2): which other origins may read a route's responses.
 *
 * The lists are joined into header values at compile time, so a request only has its Origin
 * compared. */
#include "node/policy/policy.h"

static struct slice join(struct arena *arena, const struct slice *items, size_t count)
{
    size_t size = 0, at = 0;

    for (size_t i = 0; i < count; i++)
        size += items[i].size + 2;
    if (size == 0)
        return SLICE("");
    char *text = arena_alloc(arena, size);
    if (text == NULL)
        return (struct slice){NULL, 1};
    for (size_t i = 0; i < count; i++) {
        if (i > 0) {
            memcpy(text + at, ", ", 2);
            at += 2;
        }
        memcpy(text + at, items[i].data, items[i].size);
        at += items[i].size;
    }
    return slice_of(text, at);
}

static bool has_star(const struct slice *items, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (slice_equal(items[i], SLICE("*")))
            return true;
    return false;
}

/* Browsers leave the scheme's default port out of an origin (RFC 6454 §6.2). */
static struct slice without_default_port(struct slice origin)
{
    const struct slice port =
        slice_equal_nocase(slice_sub(origin, 0, 6), SLICE("https:"))  ? SLICE(":443")
        : slice_equal_nocase(slice_sub(origin, 0, 5), SLICE("http:")) ? SLICE(":80")
                                                                      : SLICE("");

    return slice_ends_with(origin, port) ? slice_sub(origin, 0, origin.size - port.size)
                                         : origin;
}

static enum result compile_section(struct policy_compile *compile,
                                   const struct effective_section *section,
                                   const void **ret_value, struct error *err)
{
    const struct cors_policy *policy = section->section;
    struct arena *arena = compile->arena;
    struct cors_plan *cors = arena_zalloc(arena, sizeof *cors);
    struct slice *origins =
        arena_alloc(arena, (policy->origins.count + 1) * sizeof *origins);
    if (cors == NULL || origins == NULL)
        return error_set(err, GW_NO_MEMORY, "compile cors");
    for (size_t i = 0; i < policy->origins.count; i++) {
        if (slice_equal(policy->origins.items[i], SLICE("*"))) {
            cors->any_origin = true;
            continue;
        }
        origins[cors->origin_count] =
            arena_copy(arena, without_default_port(policy->origins.items[i]));
        if (origins[cors->origin_count++].data == NULL)
            return error_set(err, GW_NO_MEMORY, "compile cors");
    }
    cors->origins = origins;
    cors->credentials = policy->credentials;
    cors->any_method = has_star(policy->methods.items, policy->methods.count);
    cors->any_header = has_star(policy->headers.items, policy->headers.count);
    cors->exposes_all = has_star(policy->expose.items, policy->expose.count);
    cors->methods = join(arena, policy->methods.items, policy->methods.count);
    cors->headers = join(arena, policy->headers.items, policy->headers.count);
    cors->expose = join(arena, policy->expose.items, policy->expose.count);
    cors->max_age =
        arena_printf(arena, "%llu", (unsigned long long)(policy->max_age_ms / 1000));
    if (cors->methods.data == NULL || cors->headers.data == NULL ||
        cors->expose.data == NULL || cors->max_age.data == NULL)
        return error_set(err, GW_NO_MEMORY, "compile cors");
    *ret_value = cors;
    return GW_OK;
}

static enum result compile_cors(struct policy_compile *compile,
                                const struct effective *effective,
                                struct policy_set *ret_set, struct error *err)
{
    const struct effective_section section = {effective->cors, effective->cors_origin};
    const void *plan = NULL;

    if (effective->cors != NULL &&
        policy_share(compile, &section, compile_section, &plan, err) != GW_OK)
        return err->code;
    ret_set->cors = plan;
    return GW_OK;
}

static bool is_subdomain(struct slice labels)
{
    for (size_t i = 0; i < labels.size; i++) {
        const char c = labels.data[i];
        if (!(c >= 'a' && c <= 'z') && !(c >= 'A' && c <= 'Z') && !(c >= '0' && c <= '9') &&
            c != '-' && c != '_' && !(c == '.' && i > 0))
            return false;
    }
    return true;
}

/* The "*" of a pattern stands for one or more labels of a host name. */
static bool matches(struct slice pattern, struct slice origin)
{
    const size_t star = slice_find_byte(pattern, '*');

    if (star == SIZE_MAX)
        return slice_equal_nocase(pattern, origin);
    const struct slice suffix = slice_from(pattern, star + 1);
    if (origin.size < pattern.size)
        return false;
    const size_t suffix_at = origin.size - suffix.size;
    return slice_equal_nocase(slice_sub(pattern, 0, star), slice_sub(origin, 0, star)) &&
           slice_equal_nocase(suffix, slice_from(origin, suffix_at)) &&
           is_subdomain(slice_sub(origin, star, suffix_at - star));
}

struct slice cors_allowed(const struct cors_plan *cors, struct slice origin)
{
    if (cors->any_origin)
        return SLICE("*");
    const struct slice compared = without_default_port(origin);
    /* A browser compares bytes, so it gets its own spelling back. */
    for (uint32_t i = 0; i < cors->origin_count; i++)
        if (matches(cors->origins[i], compared))
            return origin;
    return (struct slice){NULL, 0};
}

const struct policy_type policy_cors = {.name = "cors", .compile = compile_cors};
