/* A term is one field that a Route sets, itself or through a Policy that it names. Terms
 * come from the schema tables, so a field that this file does not know must be equal in
 * both Routes. What Routes inherit is the same on one Listener and needs no terms. */
#include "node/runtime_config/route_terms.h"

#include "base/buffer.h"

enum term_flag {
    TERM_IGNORED = 1 << 0,   /* protects nothing, so it is no term */
    TERM_RESTRICTS = 1 << 1, /* the chosen Route may have it in addition */
    TERM_PER_ROUTE = 1 << 2, /* equal values in two Routes do not have the same effect */
    TERM_SKIPPABLE = 1 << 3, /* the other Route may have it in addition */
};

struct term {
    const struct field *field;
    struct slice policy; /* its name; empty: the Route's own field */
    struct slice value;  /* of the Route's own field, packed */
    unsigned flags;
};

struct route_terms {
    size_t count;
    struct term items[]; /* in the order in which they apply */
};

static const struct route_terms no_terms;

static const struct {
    const char *name;
    unsigned flags;
} known_fields[] = {
    {"match", TERM_IGNORED},
    {"priority", TERM_IGNORED},
    {"service",
     TERM_IGNORED}, /* route_terms_cover() compares it, so most Routes have no term */
    {"policies", TERM_IGNORED}, /* their fields are terms */
    {"overridesAuth", TERM_IGNORED},
    {"retry", TERM_IGNORED},
    {"hedge", TERM_IGNORED},
    {"trace", TERM_IGNORED},
    {"tcpKeepAlive", TERM_IGNORED},
    {"timeout", TERM_IGNORED},
    {"idle", TERM_IGNORED},
    {"responseHeaderTimeout", TERM_IGNORED},
    {"compress", TERM_SKIPPABLE},
    {"auth", TERM_RESTRICTS}, /* unless it replaces one: see route_terms_cover() */
    {"authorize", TERM_RESTRICTS},
    {"addresses", TERM_RESTRICTS},
    {"maintenance", TERM_RESTRICTS},
    {"anomaly", TERM_RESTRICTS},
    {"rateLimit", TERM_RESTRICTS | TERM_PER_ROUTE},
    {"inFlight", TERM_RESTRICTS | TERM_PER_ROUTE},
    {"ban", TERM_RESTRICTS | TERM_PER_ROUTE},
    {"bulkhead", TERM_RESTRICTS | TERM_PER_ROUTE},
    {"respond", TERM_PER_ROUTE},
    {"redirect", TERM_PER_ROUTE},
};

/* ---- compiling ---- */

struct collector {
    struct compile *compile;
    struct term *items; /* in the scratch arena */
    size_t count, capacity;
    struct buffer packed;
};

static unsigned flags_of(const struct field *field)
{
    for (size_t i = 0; i < sizeof known_fields / sizeof *known_fields; i++)
        if (strcmp(field->name, known_fields[i].name) == 0)
            return known_fields[i].flags;
    return 0;
}

/* Whether a Cache-Control value has only directives that allow caching (RFC 9111 §5.2.2).
 */
static bool allows_caching(struct slice value)
{
    struct slice directive, name;

    while (slice_next(&value, ',', &directive)) {
        directive = slice_trim(directive);
        if (!slice_next(&directive, '=', &name) || slice_equal(directive, SLICE("0")) ||
            !(slice_equal(name, SLICE("public")) || slice_equal(name, SLICE("immutable")) ||
              slice_equal(name, SLICE("max-age")) || slice_equal(name, SLICE("s-maxage"))))
            return false;
    }
    return true;
}

/* The usual setting of a Route for static files. */
static bool only_allows_caching(const struct headers_policy *headers)
{
    const struct header_changes *response = &headers->response;

    if (headers->request.set != 0 || response->remove.count > 0 ||
        response->replace.count + response->add.count != 1)
        return false;
    const struct pair *header =
        response->add.count > 0 ? response->add.items : response->replace.items;
    return slice_equal(header->name, SLICE("cache-control")) && header->value.size > 0 &&
           allows_caching(header->value);
}

/* As flags_of(), for the fields where it depends on the value. */
static unsigned flags_of_value(const struct field *field, const void *object)
{
    const struct route_spec *route = object;
    const struct policy_spec *policy = object;

    if (strcmp(field->name, "maintenance") == 0 && !route->maintenance->enabled)
        return TERM_IGNORED;
    /* The result depends on what the Route matches. */
    if (strcmp(field->name, "rewrite") == 0 &&
        (route->rewrite->prefix.size > 0 || route->rewrite->path.size > 0))
        return TERM_PER_ROUTE;
    /* `allow` also exempts clients from bans. */
    if (strcmp(field->name, "addresses") == 0 && policy->addresses->allow.count > 0)
        return 0;
    if (strcmp(field->name, "headers") == 0 && only_allows_caching(policy->headers))
        return TERM_SKIPPABLE;
    return flags_of(field);
}

static struct slice pack_field(struct collector *collector, const struct field *field,
                               const void *object)
{
    const struct field only[] = {*field, {.name = NULL}};

    buffer_reset(&collector->packed);
    schema_pack(&collector->packed, &(struct schema){.fields = only}, object);
    return collector->packed.failed ? (struct slice){NULL, 0}
                                    : arena_copy(compile_arena(collector->compile),
                                                 buffer_slice(&collector->packed));
}

/* `policy` is the name of the Policy that `object` is the spec of, or empty. */
static bool collect_fields(struct collector *collector, const struct schema *schema,
                           const void *object, struct slice policy)
{
    for (const struct field *field = schema->fields; field->name != NULL; field++) {
        if (field->schema == &policy_schema || !field_is_set(object, field->number))
            continue;
        struct term term = {field, policy, SLICE(""), flags_of_value(field, object)};
        if ((term.flags & TERM_IGNORED) != 0)
            continue;
        if (policy.size > 0) /* Routes share the counters of a Policy */
            term.flags &= ~(unsigned)TERM_PER_ROUTE;
        else if ((term.flags & TERM_PER_ROUTE) == 0)
            term.value = pack_field(collector, field, object);
        struct term *place =
            arena_grow(&collector->compile->scratch, (void **)&collector->items,
                       &collector->count, &collector->capacity, sizeof *place);
        if (place == NULL || term.value.data == NULL)
            return false;
        *place = term;
    }
    return true;
}

static bool collect_route(struct collector *collector, const struct route_spec *route,
                          const struct route_terms **ret_terms)
{
    struct arena *arena = compile_arena(collector->compile);

    for (size_t i = 0; i < route->policies.count; i++) {
        const struct slice name = route->policies.items[i];
        const struct resource *policy =
            catalog_get(collector->compile->catalog, KIND_POLICY, name);
        if (policy != NULL &&
            !collect_fields(collector, &policy_schema, policy->policy, name))
            return false;
    }
    if (!collect_fields(collector, &policy_schema, route->own_policy, SLICE("")) ||
        !collect_fields(collector, &route_schema, route, SLICE("")))
        return false;
    *ret_terms = &no_terms;
    if (collector->count == 0)
        return true;
    struct route_terms *terms =
        arena_alloc(arena, sizeof *terms + collector->count * sizeof(struct term));
    if (terms == NULL)
        return false;
    terms->count = collector->count;
    for (size_t i = 0; i < collector->count; i++)
        terms->items[i] = collector->items[i];
    *ret_terms = terms;
    return true;
}

bool route_terms_compile(struct compile *compile, struct compiled_route *route)
{
    struct collector collector = {.compile = compile};

    buffer_init(&collector.packed, 0);
    const bool is_complete =
        collect_route(&collector, route->base.resource->route, &route->terms);
    buffer_deinit(&collector.packed);
    return is_complete;
}

size_t route_terms_expected_bytes(const struct route_spec *spec)
{
    const size_t count = spec->policies.count;

    return count == 0
               ? 0
               : arena_rounded(sizeof(struct route_terms) + count * sizeof(struct term));
}

size_t route_terms_count(const struct route_terms *terms)
{
    return terms->count;
}

/* ---- comparing ---- */

static bool names_route(const struct template *template)
{
    for (uint32_t i = 0; template != NULL && i < template->count; i++)
        if (template->parts[i].variable == TEMPLATE_ROUTE ||
            template->parts[i].variable == TEMPLATE_CAPTURE)
            return true;
    return false;
}

static bool headers_name_route(const struct header_change *changes, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (names_route(changes[i].value))
            return true;
    return false;
}

/* Whether a setting, inherited or not, counts or expands differently on each Route. */
static bool depends_on_route(const struct plan *plan)
{
    for (uint32_t i = 0; i < plan->policy->rate_limit_count; i++)
        if (plan->policy->rate_limits[i].key == KEY_ROUTE)
            return true;
    for (uint32_t i = 0; i < plan->policy->in_flight_count; i++)
        if (plan->policy->in_flight[i].who.key == KEY_ROUTE)
            return true;
    return plan->policy->anomaly != NULL ||
           (plan->options->rewrite != NULL && names_route(plan->options->rewrite->host)) ||
           headers_name_route(plan->policy->request_headers,
                              plan->policy->request_header_count) ||
           headers_name_route(plan->policy->response_headers,
                              plan->policy->response_header_count);
}

static bool is_same_term(const struct term *a, const struct term *b)
{
    return a->field == b->field && ((a->flags | b->flags) & TERM_PER_ROUTE) == 0 &&
           slice_equal(a->policy, b->policy) && slice_equal(a->value, b->value);
}

/* The first term from `at` on that is `term` or cannot be skipped. `term` may be NULL. */
static size_t skip_terms(const struct route_terms *terms, size_t at,
                         const struct term *term)
{
    while (at < terms->count && (terms->items[at].flags & TERM_SKIPPABLE) != 0 &&
           (term == NULL || !is_same_term(term, &terms->items[at])))
        at++;
    return at;
}

static struct slice service_of(const struct plan *plan)
{
    return compiled_route_of_match(plan->match)->base.resource->route->service;
}

bool route_terms_cover(const struct plan *chosen, const struct plan *other)
{
    const struct route_terms *has = compiled_route_of_match(chosen->match)->terms;
    const struct route_terms *needs = compiled_route_of_match(other->match)->terms;
    size_t found = 0;

    if (!slice_equal(service_of(chosen), service_of(other)))
        return false;
    for (size_t i = 0; i < has->count; i++) {
        const struct term *term = &has->items[i];
        const size_t next = skip_terms(needs, found, term);
        if (next < needs->count && is_same_term(term, &needs->items[next]))
            found = next + 1;
        else if ((term->flags & TERM_RESTRICTS) == 0 ||
                 (other->policy->auth != NULL && strcmp(term->field->name, "auth") == 0))
            return false;
    }
    return skip_terms(needs, found, NULL) == needs->count && !depends_on_route(other);
}
