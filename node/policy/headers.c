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

static enum result compile_direction(struct policy_compile *compile,
                                     const struct effective_stack *stack, bool is_request,
                                     const struct header_change **ret_changes,
                                     uint32_t *ret_count, struct error *err)
{
    size_t total = 0;
    uint32_t count = 0, mandatory = UINT32_MAX;

    for (size_t i = 0; i < stack->count; i++) {
        const struct headers_policy *policy = stack->items[i].section;
        const struct header_changes *section =
            is_request ? &policy->request : &policy->response;
        total += section->remove.count + section->replace.count + section->add.count;
    }
    if (total == 0)
        return GW_OK;
    struct header_change *changes = arena_alloc(compile->arena, total * sizeof *changes);
    if (changes == NULL)
        return error_set(err, GW_NO_MEMORY, "compile header changes");
    for (size_t i = 0; i < stack->count; i++) {
        const struct headers_policy *policy = stack->items[i].section;
        if (is_request && stack->items[i].origin.is_mandatory && count < mandatory)
            mandatory = count;
        enum result result = add_section(compile, stack->items[i].origin.resource,
                                         is_request ? &policy->request : &policy->response,
                                         is_request, changes, &count, err);
        if (result != GW_OK)
            return error_wrap(err, "%s", is_request ? "request" : "response");
    }
    *ret_changes = changes;
    *ret_count = drop_overruled(changes, count, mandatory);
    return GW_OK;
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
    enum result result =
        compile_direction(compile, &effective->headers, true, &ret_set->request_headers,
                          &ret_set->request_header_count, err);
    if (result != GW_OK)
        return result;
    ret_set->secret_headers =
        (uint8_t)secret_headers_of(ret_set->request_headers, ret_set->request_header_count);
    return compile_direction(compile, &effective->headers, false,
                             &ret_set->response_headers, &ret_set->response_header_count,
                             err);
}

const struct policy_type policy_headers = {.name = "headers", .compile = compile_headers};
