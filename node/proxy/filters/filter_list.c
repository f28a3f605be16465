/* The order of checks is written here and nowhere else. */
#include "node/proxy/filters/filter_list.h"

#include "node/proxy/exchange/filter.h"

#include <stdalign.h>
#include <stdlib.h>

/* X(name) stands for NAME_filter. */
#define BUILT_IN_FILTERS(X)                                            \
    /* FILTER_STAGE_CLIENT */                                          \
    X(ban)                                                             \
    /* FILTER_STAGE_ROUTE */                                           \
    X(addresses)                                                       \
    X(cors_preflight)                                                  \
    /* FILTER_STAGE_AUTH */                                            \
    X(body_size)                                                       \
    X(throttle)                                                        \
    X(shed)                                                            \
    X(auth)                                                            \
    X(shed_by_consumer)                                                \
    /* FILTER_STAGE_LIMITS */                                          \
    X(maintenance)                                                     \
    X(cors) /* its response headers come before those of rate_limit */ \
    X(in_flight)                                                       \
    X(rate_limit)                                                      \
    X(region_shed)                                                     \
    /* FILTER_STAGE_UPSTREAM */                                        \
    X(secret_headers)                                                  \
    X(mirror)                                                          \
    X(compress)                                                        \
    X(ban_count)

/* The filters of POLICY_FILTER_SECTIONS (model/kinds/kind_policy.h) run after the built-in
 * ones of their stage. A section without a filter is a link error. */
#define DECLARE(name)               extern const struct filter_type name##_filter;
#define DECLARE_SECTION(name, type) DECLARE(name)
BUILT_IN_FILTERS(DECLARE)
POLICY_FILTER_SECTIONS(DECLARE_SECTION)

#define ENTRY(name)               &name##_filter,
#define SECTION_ENTRY(name, type) ENTRY(name)
static const struct filter_type *const types[] = {
    BUILT_IN_FILTERS(ENTRY) POLICY_FILTER_SECTIONS(SECTION_ENTRY)};

#define TYPE_COUNT (sizeof types / sizeof(struct filter_type *))

/* ---- chains ---- */

static unsigned hooks_of(const struct filter_type *type)
{
    unsigned hooks = 0;

    if (type->count_headers != NULL)
        hooks |= FILTER_HOOKS_HEADERS;
    if (type->on_forward != NULL)
        hooks |= FILTER_HOOKS_FORWARD;
    if (type->on_request_body != NULL || type->on_request_end != NULL)
        hooks |= FILTER_HOOKS_REQUEST_BODY;
    if (type->on_response != NULL || type->write_headers != NULL)
        hooks |= FILTER_HOOKS_RESPONSE;
    if (type->on_done != NULL)
        hooks |= FILTER_HOOKS_DONE;
    if (type->on_release != NULL)
        hooks |= FILTER_HOOKS_RELEASE;
    return hooks;
}

/* Leaves ret_filter->type NULL if the route does not use the filter. */
static enum result compile_filter(const struct filter_compile *compile,
                                  const struct filter_type *type, struct filter *ret_filter,
                                  struct error *err)
{
    *ret_filter = (struct filter){.type = NULL};
    if (compile->plan == NULL && type->stage != FILTER_STAGE_CLIENT)
        return GW_OK;
    if (type->is_used != NULL && (compile->plan == NULL || !type->is_used(compile->plan)))
        return GW_OK;
    if (type->compile != NULL && compile->effective != NULL &&
        type->compile(compile, &ret_filter->config, err) != GW_OK)
        return error_wrap(err, "%s", type->name);
    if (type->compile == NULL || ret_filter->config != NULL)
        ret_filter->type = type;
    return GW_OK;
}

static const struct filter_chain *find_shared(const struct filter_chain *chain,
                                              const struct filter *filters, unsigned count)
{
    for (; chain != NULL; chain = chain->next_shared) {
        bool is_equal = chain->starts[FILTER_STAGE_COUNT] == count;
        for (unsigned i = 0; is_equal && i < count; i++)
            is_equal = chain->filters[i].type == filters[i].type;
        if (is_equal)
            return chain;
    }
    return NULL;
}

/* `filters` are sorted by stage. NULL: out of memory. */
static struct filter_chain *chain_new(struct arena *arena, const struct filter *filters,
                                      unsigned count)
{
    const size_t align = alignof(max_align_t);
    struct filter_chain *chain =
        arena_zalloc(arena, sizeof *chain + count * sizeof *filters);

    for (unsigned i = 0; chain != NULL && i < count; i++) {
        const struct filter_type *type = filters[i].type;
        chain->filters[i] = filters[i];
        chain->filters[i].state_offset = chain->state_size;
        chain->state_size += (uint32_t)((type->state_size + align - 1) / align * align);
        chain->hooks |= (uint8_t)hooks_of(type);
        for (unsigned later = type->stage + 1; later <= FILTER_STAGE_COUNT; later++)
            chain->starts[later]++;
    }
    return chain;
}

enum result filter_list_compile(struct filter_compile *compile,
                                const struct filter_chain **ret_chain, struct error *err)
{
    struct filter filters[TYPE_COUNT];
    unsigned count = 0;
    bool has_config = false;

    for (unsigned stage = 0; stage < FILTER_STAGE_COUNT; stage++) {
        for (size_t i = 0; i < TYPE_COUNT; i++) {
            if (types[i]->stage != stage)
                continue;
            if (compile_filter(compile, types[i], &filters[count], err) != GW_OK)
                return err->code;
            has_config |= filters[count].config != NULL;
            count += filters[count].type != NULL;
        }
    }
    /* Thousands of routes have a few different chains, which then stay in the CPU cache. */
    *ret_chain = has_config ? NULL : find_shared(compile->shared, filters, count);
    if (*ret_chain != NULL)
        return GW_OK;
    struct filter_chain *chain =
        chain_new(has_config ? compile->arena : compile->shared_arena, filters, count);
    if (chain == NULL)
        return error_set(err, GW_NO_MEMORY, "compile filters");
    if (!has_config) {
        chain->next_shared = compile->shared;
        compile->shared = chain;
    }
    *ret_chain = chain;
    return GW_OK;
}

/* ---- workers ---- */

bool filter_list_init_worker(struct worker *worker)
{
    worker->filters = calloc(TYPE_COUNT, sizeof *worker->filters);
    if (worker->filters == NULL)
        return false;
    for (size_t i = 0; i < TYPE_COUNT; i++) {
        if (types[i]->worker_state_size == 0)
            continue;
        void *state = calloc(1, types[i]->worker_state_size);
        if (state == NULL)
            return false;
        worker->filters[worker->filter_count++] = (struct filter_worker){types[i], state};
        if (types[i]->worker_init != NULL)
            types[i]->worker_init(worker, state);
    }
    return true;
}

void filter_list_stop_worker(struct worker *worker)
{
    for (unsigned i = 0; i < worker->filter_count; i++)
        if (worker->filters[i].type->worker_stop != NULL)
            worker->filters[i].type->worker_stop(worker, worker->filters[i].state);
}

void filter_list_deinit_worker(struct worker *worker)
{
    for (unsigned i = 0; i < worker->filter_count; i++) {
        if (worker->filters[i].type->worker_deinit != NULL)
            worker->filters[i].type->worker_deinit(worker, worker->filters[i].state);
        free(worker->filters[i].state);
    }
    free(worker->filters);
}
