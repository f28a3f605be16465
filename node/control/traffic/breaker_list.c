/* /v1/breakers and /v1/health: the verdicts on services and endpoints, with their evidence.
 * They are read locally on the thread pool and need no quorum. A breaker without a record
 * is closed. It is still listed for each region, so that a script finds every service. */
#include "node/control/traffic/breaker_list.h"

#include "base/time.h"
#include "model/catalog/selector.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/publish/publish.h"
#include "node/control/traffic/region.h"
#include "node/control/traffic/traffic_api_types.h"
#include "raft/fsm/verdicts.h"
#include "resilience/breaker/egress_breaker.h"

#include <stdio.h>
#include <stdlib.h>

#define BREAKER_KEY_MAX (VERDICT_KEY_MAX + 16) /* with its prefix */

void listing_emit_moment(struct listing *listing, const char *key, uint64_t log_ms)
{
    char text[TIME_TEXT_SIZE];

    emit_key(&listing->emit, key);
    if (log_ms == 0) {
        emit_null(&listing->emit);
        return;
    }
    log_clock_format(&listing->moment, listing->now_ms, listing->wall_ms, log_ms, text);
    emit_cstring(&listing->emit, text);
}

void listing_emit_node(struct listing *listing, const char *key, uint64_t id)
{
    const struct node_entry *node = nodes_by_id(&listing->nodes, id);

    emit_key(&listing->emit, key);
    if (node != NULL)
        emit_cstring(&listing->emit, node->name);
    else
        emit_u64_string(&listing->emit, id);
}

static void emit_votes(struct listing *listing, const struct breaker *breaker)
{
    struct emit *emit = &listing->emit;

    emit_key(emit, "evidence");
    emit_array(emit);
    for (size_t i = 0; i < breaker->vote_count; i++) {
        const struct node_vote *vote = &breaker->votes[i];
        emit_object(emit);
        listing_emit_node(listing, "node", vote->node);
        emit_key(emit, "vote");
        emit_cstring(emit, vote->vote == VOTE_BAD    ? "bad"
                           : vote->vote == VOTE_WELL ? "well"
                                                     : "idle");
        emit_key(emit, "requests");
        emit_u64(emit, vote->requests);
        emit_key(emit, "failures");
        emit_u64(emit, vote->failures);
        emit_key(emit, "clients");
        emit_u64(emit, vote->clients);
        listing_emit_moment(listing, "at", vote->at_ms);
        emit_object_end(emit);
    }
    emit_array_end(emit);
}

void listing_emit_verdict(struct listing *listing, const struct breaker *breaker,
                          bool is_path)
{
    struct emit *emit = &listing->emit;
    bool is_found =
        breaker->reason == BREAKER_BY_REQUESTS || breaker->reason == BREAKER_BY_CHECKS;

    emit_key(emit, "state");
    emit_cstring(emit, breaker_state_name(breaker->state));
    listing_emit_moment(listing, "since", breaker->since_ms);
    emit_key(emit, "reason");
    emit_cstring(emit, breaker->note[0] != '\0' ? breaker->note
                       : is_path && is_found    ? "region-path"
                                                : breaker_reason_name(breaker->reason));
    emit_key(emit, "index");
    if (breaker->index != 0)
        emit_u64_string(emit, breaker->index);
    else
        emit_null(emit);
    emit_votes(listing, breaker);
    listing_emit_moment(listing, "nextAt", breaker->next_ms);
}

void listing_read_breaker(struct listing *listing, struct slice service,
                          struct slice endpoint, struct slice region,
                          struct breaker *ret_breaker)
{
    char text[BREAKER_KEY_MAX], name[VERDICT_KEY_MAX];
    struct slice key = verdict_key_make(service, endpoint, region, name);
    struct record record;

    memset(ret_breaker, 0, sizeof *ret_breaker);
    int size =
        snprintf(text, sizeof text, "%.*s%.*s", SLICE_ARG(BREAKER_PREFIX), SLICE_ARG(key));
    if (key.size > 0 &&
        record_get(listing->txn, slice_of(text, (size_t)size), &record) == GW_OK)
        breaker_unpack(record.value, ret_breaker);
}

static void emit_breaker(struct listing *listing, struct slice service, struct slice region,
                         const struct breaker *breaker)
{
    emit_object(&listing->emit);
    emit_key(&listing->emit, "service");
    emit_string(&listing->emit, service);
    emit_key(&listing->emit, "region");
    emit_string(&listing->emit, region);
    listing_emit_verdict(listing, breaker, egress_breaker_is_key(service));
    emit_object_end(&listing->emit);
}

/* A region's egress path is listed only while it is unhealthy. It comes first, because it
 * explains many of the other entries. */
static void list_services(struct listing *listing)
{
    const struct resource *resource;
    struct breaker breaker;

    for (uint32_t i = 0; i < listing->region_count; i++) {
        listing_read_breaker(listing, EGRESS_BREAKER_NAME, SLICE(""), listing->regions[i],
                             &breaker);
        if (breaker.state != BREAKER_CLOSED)
            emit_breaker(listing, EGRESS_BREAKER_NAME, listing->regions[i], &breaker);
    }
    catalog_each(&listing->catalog_version->catalog, KIND_SERVICE, resource)
    {
        for (uint32_t i = 0; i < listing->region_count; i++) {
            listing_read_breaker(listing, resource->name, SLICE(""), listing->regions[i],
                                 &breaker);
            emit_breaker(listing, resource->name, listing->regions[i], &breaker);
        }
    }
}

static bool emit_route(void *owner, struct slice key, const struct record *record)
{
    struct listing *listing = owner;
    struct emit *emit = &listing->emit;
    struct verdict_key parts;
    struct breaker breaker;

    if (!verdict_key_parse(slice_from(key, BREAKER_PREFIX.size), &parts) ||
        parts.route.size == 0 || !breaker_unpack(record->value, &breaker) ||
        breaker.state == BREAKER_CLOSED)
        return true;
    emit_object(emit);
    emit_key(emit, "service");
    emit_string(emit, parts.service);
    emit_key(emit, "route");
    emit_string(emit, parts.route);
    emit_key(emit, "region");
    emit_string(emit, parts.region);
    listing_emit_verdict(listing, &breaker, false);
    emit_object_end(emit);
    return true;
}

/* Lists the breakers of routes that are not closed. There may be 100,000 that are. */
static void list_routes(struct listing *listing)
{
    emit_key(&listing->emit, "routeBreakers");
    emit_array(&listing->emit);
    enum result result = record_walk(listing->txn, BREAKER_PREFIX, emit_route, listing);
    if (result != GW_OK && result != GW_NOT_FOUND)
        error_set(&listing->err, result, "read the breakers: %s", result_text(result));
    emit_array_end(&listing->emit);
}

const char *listing_endpoint_state(const struct breaker *breaker)
{
    switch (breaker->state) {
    case BREAKER_CLOSED:
    case BREAKER_FORCED_CLOSED:
        return "up";
    case BREAKER_RECOVERING:
        return "recovering";
    default:
        return breaker_is_drained(breaker) ? "draining" : "down";
    }
}

/* Emits the endpoint once for each region that has a verdict on it, or once without a
 * verdict. */
static void emit_endpoint(struct listing *listing, struct slice service,
                          const struct target_endpoint *endpoint)
{
    struct slice address = slice_from(endpoint->key, service.size + 1);
    struct emit *emit = &listing->emit;
    struct breaker breaker;
    bool was_told = false;

    for (uint32_t i = 0; i <= listing->region_count; i++) {
        bool is_last = i == listing->region_count;
        if (is_last && was_told)
            break;
        if (!is_last) {
            listing_read_breaker(listing, service, address, listing->regions[i], &breaker);
            if (breaker.index == 0)
                continue;
        } else {
            memset(&breaker, 0, sizeof breaker);
        }
        was_told = true;
        emit_object(emit);
        emit_key(emit, "service");
        emit_string(emit, service);
        emit_key(emit, "endpoint");
        emit_string(emit, endpoint->name);
        emit_key(emit, "address");
        emit_string(emit, address);
        emit_key(emit, "region");
        emit_string(emit, endpoint->region);
        emit_key(emit, "labels");
        emit_object(emit);
        for (size_t k = 0; k < endpoint->label_count; k++) {
            emit_key_slice(emit, endpoint->labels[k].name);
            emit_string(emit, endpoint->labels[k].value);
        }
        emit_object_end(emit);
        emit_key(emit, "health");
        emit_cstring(emit, listing_endpoint_state(&breaker));
        emit_key(emit, "seenFrom");
        if (is_last)
            emit_null(emit);
        else
            emit_string(emit, listing->regions[i]);
        listing_emit_verdict(listing, &breaker, false);
        emit_object_end(emit);
    }
}

static void list_endpoints(struct listing *listing)
{
    for (uint32_t i = 0;
         listing->runtime != NULL && i < runtime_config_service_count(listing->runtime);
         i++) {
        const struct target_service *service =
            runtime_config_service_at(listing->runtime, i);
        for (uint32_t k = 0; k < service->endpoint_count; k++) {
            const struct target_endpoint *endpoint = &service->endpoints[k];
            if (selector_matches_labels(listing->request->selector, endpoint->labels,
                                        endpoint->label_count))
                emit_endpoint(listing, service->name, endpoint);
        }
    }
}

/* ---- thread pool job ---- */

static void run(struct job *job)
{
    struct listing *listing = job->owner;
    bool is_health = slice_equal(listing->request->parts[1], SLICE("health"));
    struct emit *emit = &listing->emit;

    enum result result = env_begin_read(listing->request->control->env, &listing->txn);
    if (result != GW_OK) {
        error_set(&listing->err, result, "read the breakers: %s", result_text(result));
        return;
    }
    request_begin(listing->request, emit, listing->catalog_version->catalog.revision);
    if (listing->key.size > 0) {
        breaker_explain(listing);
    } else {
        emit_key(emit, is_health ? "items" : "breakers");
        emit_array(emit);
        if (is_health)
            list_endpoints(listing);
        else
            list_services(listing);
        emit_array_end(emit);
        if (!is_health)
            list_routes(listing);
    }
    emit_object_end(emit);
    txn_abort(listing->txn);
}

static void done(struct job *job)
{
    struct listing *listing = job->owner;
    struct request *request = listing->request;
    struct error err = listing->err;

    catalog_version_unref(listing->catalog_version);
    runtime_config_unref(listing->runtime);
    free(listing);
    if (err.code != GW_OK)
        request_fail_error(request, &err);
    else if (request->out.failed)
        request_fail(request, GW_NO_MEMORY, "write the list");
    else
        request_reply(request, 200, buffer_slice(&request->out));
}

void listing_start(struct request *request, struct slice key)
{
    struct control *control = request->control;
    struct listing *listing = calloc(1, sizeof *listing);
    struct verdict_key parts;

    if (listing == NULL || control->visible == NULL) {
        free(listing);
        request_fail(request, GW_AGAIN, "this node has no configuration yet");
        return;
    }
    request->is_stale = control_leader(control) == 0;
    listing->request = request;
    listing->key = key;
    listing->is_here = key.size > 0 && verdict_key_parse(key, &parts) &&
                       slice_equal(parts.region, slice_from_string(control->region));
    listing->catalog_version = catalog_version_ref(control->visible);
    listing->runtime = runtime_config_ref(publish_state(control)->current);
    listing->nodes = control->nodes;
    listing->moment = control->moment;
    listing->now_ms = control_now_ms(control);
    listing->wall_ms = time_wall_ms();
    listing->region_count = region_names(control, listing->regions);
    for (uint32_t i = 0; i < listing->region_count; i++)
        listing->regions[i] = arena_copy(&request->arena, listing->regions[i]);
    job_start(&listing->job, control->loop, run, done, listing);
}

static void breakers_list(struct request *request)
{
    listing_start(request, SLICE(""));
}

static void health_list(struct request *request)
{
    if (request_selector(request))
        listing_start(request, SLICE(""));
}

/* ---- admin routes ---- */

/* clang-format off */
static TYPE(api_breaker_list, "BreakerList", "The breakers of each Service in each region.",
     INCLUDE(api_stamp),
     OBJECTS(api_breaker, "breakers"),
     OBJECTS(api_breaker, "routeBreakers", OPTIONAL));

static TYPE(api_endpoint_health, "EndpointHealth", NULL,
     STRING("service"),
     STRING("endpoint"),
     STRING("address"),
     STRING("region"),
     STRING("labels", MAP),
     STRING("health", HELP("up, recovering, down or draining.")),
     STRING("seenFrom", NULLABLE, HELP("The region that decided the state.")),
     INCLUDE(api_verdict));

static TYPE(api_health_list, "EndpointHealthList", "The health of each endpoint.",
     INCLUDE(api_stamp),
     OBJECTS(api_endpoint_health, "items"));

static const struct admin_route admin_routes[] = {
    {"GET", "v1/breakers", LEAST_VIEWER, breakers_list,
     "listBreakers", "List the circuit breakers.",
     .responses = {{200, &api_breaker_list}}},
    {"GET", "v1/health", LEAST_VIEWER, health_list,
     "listEndpointHealth", "List the health of the endpoints.",
     QUERY(&param_selector),
     .responses = {{200, &api_health_list}}},
    {0},
};
/* clang-format on */

static struct control_module breaker_list_module = {
    .name = "breaker_list",
    .routes = admin_routes,
};
CONTROL_MODULE(breaker_list_module);
