/* Compiles `headers` sections in stack order. Within a section the order is remove, set,
 * add, so that it can replace every value of a name.
 *
 * Changes to framing and hop-by-hop headers are rejected, because they would allow request
 * smuggling. So is Host in requests, which rewrite.host sets. */
#include "node/policy/policy.h"

#include "http/fields.h"

bool headers_is_reserved(struct slice name, bool is_request)
{
    if (!fields_is_token(name))
        return true;
    switch (http_header_id_of(name)) {
    case HTTP_HEADER_CONNECTION:
    case HTTP_HEADER_CONTENT_LENGTH:
    case HTTP_HEADER_KEEP_ALIVE:
    case HTTP_HEADER_PROXY_CONNECTION:
    case HTTP_HEADER_TE:
    case HTTP_HEADER_TRAILER:
    case HTTP_HEADER_TRANSFER_ENCODING:
    case HTTP_HEADER_UPGRADE:
        return true;
    case HTTP_HEADER_HOST:
        return is_request;
    default:
        return false;
    }
}

static enum result check_name(struct slice name, bool is_request, struct error *err)
{
    if (!headers_is_reserved(name, is_request))
        return GW_OK;
    return error_set(err, GW_INVALID,
                     "header '%.*s' is reserved or invalid and cannot be changed",
                     SLICE_ARG(name));
}

enum result headers_compile_pair(struct policy_compile *compile, const struct pair *pair,
                                 bool is_request, struct header_change *ret_change,
                                 struct error *err)
{
    enum result result = check_name(pair->name, is_request, err);
    if (result != GW_OK)
        return result;
    *ret_change = (struct header_change){.name = arena_copy(compile->arena, pair->name)};
    if (ret_change->name.data == NULL)
        return error_set(err, GW_NO_MEMORY, "compile header changes");
    result = template_compile(compile->arena, pair->value, &ret_change->value, err);
    if (result != GW_OK)
        return error_wrap(err, "header '%.*s'", SLICE_ARG(pair->name));
    for (uint32_t i = 0; i < ret_change->value->count; i++)
        if (ret_change->value->parts[i].variable == TEMPLATE_LITERAL &&
            !fields_is_value(ret_change->value->parts[i].text))
            return error_set(err, GW_INVALID, "header '%.*s': control character in value",
                             SLICE_ARG(pair->name));
    return GW_OK;
}

/* `holder` is the Policy or Route that has the entry. */
static enum result compile_entry(struct policy_compile *compile,
                                 const struct resource *holder, const struct pair *pair,
                                 bool is_request, bool is_added,
                                 struct header_change *ret_change, struct error *err)
{
    const enum result result =
        headers_compile_pair(compile, pair, is_request, ret_change, err);

    if (result != GW_OK)
        return result;
    ret_change->add = is_added;
    if (pair->secret == NULL)
        return GW_OK;
    ret_change->is_secret = true;
    ret_change->value = NULL;
    /* A gateway that a request is relayed to receives the header, and may log headers. */
    if (!policy_note(compile, NOTE_SECRET_HEADER, ret_change->name) ||
        (compile->secret_header != NULL &&
         !compile->secret_header(compile->context, holder, is_added, pair,
                                 &ret_change->value)))
        return error_set(err, GW_NO_MEMORY, "compile header changes");
    return GW_OK;
}

static enum result add_section(struct policy_compile *compile,
                               const struct resource *holder,
                               const struct header_changes *section, bool is_request,
                               struct header_change *changes, uint32_t *count,
                               struct error *err)
{
    enum result result;

    for (size_t i = 0; i < section->remove.count; i++) {
        if ((result = check_name(section->remove.items[i], is_request, err)) != GW_OK)
            return result;
        changes[(*count)++] = (struct header_change){
            .name = arena_copy(compile->arena, section->remove.items[i])};
    }
    for (size_t i = 0; i < section->replace.count; i++) {
        result = compile_entry(compile, holder, &section->replace.items[i], is_request,
                               false, &changes[(*count)++], err);
        if (result != GW_OK)
            return result;
    }
    for (size_t i = 0; i < section->add.count; i++) {
        result = compile_entry(compile, holder, &section->add.items[i], is_request, true,
                               &changes[(*count)++], err);
        if (result != GW_OK)
            return result;
    }
    return GW_OK;
}

/* Drops each change that a later set or remove of the same header overrides. Changes from
 * index `mandatory` on also override aliases, such as x_a for x-a, in the earlier ones. */
static uint32_t drop_overruled(struct header_change *changes, uint32_t count,
                               uint32_t mandatory)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < count; i++) {
        bool is_overruled = false;
        for (uint32_t j = i + 1; j < count && !is_overruled; j++)
            is_overruled = !changes[j].add &&
                           (i < mandatory && j >= mandatory
                                ? fields_same_cgi_name(changes[i].name, changes[j].name)
                                : slice_equal_nocase(changes[i].name, changes[j].name));
        if (!is_overruled)
            changes[kept++] = changes[i];
    }
    return kept;
}

/* One compiled section, indexed by `is_request`. */
struct section_changes {
    struct header_change *changes[2];
    uint32_t counts[2];
};

static enum result compile_section(struct policy_compile *compile,
                                   const struct effective_section *section,
                                   const void **ret_value, struct error *err)
{
    const struct headers_policy *policy = section->section;
    struct section_changes *compiled = arena_zalloc(compile->arena, sizeof *compiled);

    if (compiled == NULL)
        return error_set(err, GW_NO_MEMORY, "compile header changes");
    for (unsigned is_request = 2; is_request-- > 0;) {
        const struct header_changes *from =
            is_request ? &policy->request : &policy->response;
        const size_t total = from->remove.count + from->replace.count + from->add.count;
        struct header_change *changes =
            arena_alloc(compile->arena, total * sizeof *changes);
        if (changes == NULL)
            return error_set(err, GW_NO_MEMORY, "compile header changes");
        compiled->changes[is_request] = changes;
        if (add_section(compile, section->origin.resource, from, is_request, changes,
                        &compiled->counts[is_request], err) != GW_OK)
            return error_wrap(err, "%s", is_request ? "request" : "response");
    }
    *ret_value = compiled;
    return GW_OK;
}

/* `sections` has a struct section_changes for each item of `stack`. False: out of memory.
 */
static bool join_direction(struct arena *arena, const struct effective_stack *stack,
                           const void *const *sections, bool is_request,
                           const struct header_change **ret_changes, uint32_t *ret_count)
{
    size_t total = 0;
    uint32_t count = 0, mandatory = UINT32_MAX;

    for (size_t i = 0; i < stack->count; i++)
        total += ((const struct section_changes *)sections[i])->counts[is_request];
    if (total == 0)
        return true;
    struct header_change *changes = arena_alloc(arena, total * sizeof *changes);
    if (changes == NULL)
        return false;
    for (size_t i = 0; i < stack->count; i++) {
        const struct section_changes *section = sections[i];
        if (is_request && stack->items[i].origin.is_mandatory && count < mandatory)
            mandatory = count;
        for (uint32_t k = 0; k < section->counts[is_request]; k++)
            changes[count++] = section->changes[is_request][k];
    }
    *ret_changes = changes;
    *ret_count = drop_overruled(changes, count, mandatory);
    return true;
}

static enum secret_headers secret_headers_of(const struct header_change *changes,
                                             uint32_t count)
{
    enum secret_headers state = SECRET_HEADERS_NONE;

    for (uint32_t i = 0; i < count; i++) {
        if (changes[i].is_secret && changes[i].value == NULL)
            return SECRET_HEADERS_UNAVAILABLE;
        if (changes[i].is_secret)
            state = SECRET_HEADERS_READY;
    }
    return state;
}

static enum result compile_headers(struct policy_compile *compile,
                                   const struct effective *effective,
                                   struct policy_set *ret_set, struct error *err)
{
    const struct effective_stack *stack = &effective->headers;

    if (stack->count == 0)
        return GW_OK;
    const void **sections = arena_alloc(compile->arena, stack->count * sizeof(void *));
    if (sections == NULL)
        return error_set(err, GW_NO_MEMORY, "compile header changes");
    for (size_t i = 0; i < stack->count; i++)
        if (policy_share(compile, &stack->items[i], compile_section, &sections[i], err) !=
            GW_OK)
            return err->code;
    if (!join_direction(compile->arena, stack, sections, true, &ret_set->request_headers,
                        &ret_set->request_header_count) ||
        !join_direction(compile->arena, stack, sections, false, &ret_set->response_headers,
                        &ret_set->response_header_count))
        return error_set(err, GW_NO_MEMORY, "compile header changes");
    ret_set->secret_headers =
        (uint8_t)secret_headers_of(ret_set->request_headers, ret_set->request_header_count);
    return GW_OK;
}

const struct policy_type policy_headers = {.name = "headers", .compile = compile_headers};
