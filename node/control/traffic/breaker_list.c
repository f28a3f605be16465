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

void breaker_list_emit_moment(struct listing *listing, const char *key, uint64_t log_ms)
{
    char text[TIME_TEXT_SIZE];

    json_write_key(&listing->writer, key);
    if (log_ms == 0) {
        json_write_null(&listing->writer);
        return;
    }
    log_clock_format(&listing->moment, listing->now_ms, listing->wall_ms, log_ms, text);
    json_write_cstring(&listing->writer, text);
}

void breaker_list_emit_node(struct listing *listing, const char *key, uint64_t id)
{
    const struct node_entry *node = nodes_by_id(&listing->nodes, id);

    json_write_key(&listing->writer, key);
    if (node != NULL)
        json_write_cstring(&listing->writer, node->name);
    else
        json_write_u64_string(&listing->writer, id);
}

static void emit_votes(struct listing *listing, const struct breaker *breaker)
{
    struct json_writer *writer = &listing->writer;

    json_write_key(writer, "evidence");
    json_write_array(writer);
    for (size_t i = 0; i < breaker->vote_count; i++) {
        const struct node_vote *vote = &breaker->votes[i];
        json_write_object(writer);
        breaker_list_emit_node(listing, "node", vote->node);
        json_write_key(writer, "vote");
        json_write_cstring(writer, vote->vote == VOTE_BAD    ? "bad"
                                   : vote->vote == VOTE_WELL ? "well"
                                                             : "idle");
        json_write_key(writer, "requests");
        json_write_u64(writer, vote->requests);
        json_write_key(writer, "failures");
        json_write_u64(writer, vote->failures);
        json_write_key(writer, "clients");
        json_write_u64(writer, vote->clients);
        breaker_list_emit_moment(listing, "at", vote->at_ms);
        json_write_object_end(writer);
    }
    json_write_array_end(writer);
}

void breaker_list_emit_verdict(struct listing *listing, const struct breaker *breaker,
                               bool is_path)
{
    struct json_writer *writer = &listing->writer;
    bool is_found =
        breaker->reason == BREAKER_BY_REQUESTS || breaker->reason == BREAKER_BY_CHECKS;

    json_write_key(writer, "state");
    json_write_cstring(writer, breaker_state_name(breaker->state));
    breaker_list_emit_moment(listing, "since", breaker->since_ms);
    json_write_key(writer, "reason");
    json_write_cstring(writer, breaker->note[0] != '\0' ? breaker->note
                               : is_path && is_found
                                   ? "region-path"
                                   : breaker_reason_name(breaker->reason));
    json_write_key(writer, "index");
    if (breaker->index != 0)
        json_write_u64_string(writer, breaker->index);
    else
        json_write_null(writer);
    emit_votes(listing, breaker);
    breaker_list_emit_moment(listing, "nextAt", breaker->next_ms);
}

void breaker_list_read_breaker(struct listing *listing, struct slice service,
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
    json_write_object(&listing->writer);
    json_write_key(&listing->writer, "service");
    json_write_string(&listing->writer, service);
    json_write_key(&listing->writer, "region");
    json_write_string(&listing->writer, region);
    breaker_list_emit_verdict(listing, breaker, egress_breaker_is_key(service));
    json_write_object_end(&listing->writer);
}

/* A region's egress path is listed only while it is unhealthy. It comes first, because it
 * explains many of the other entries. */
static void list_services(struct listing *listing)
{
    const struct resource *resource;
    struct breaker breaker;

    for (uint32_t i = 0; i < listing->region_count; i++) {
        breaker_list_read_breaker(listing, EGRESS_BREAKER_NAME, SLICE(""),
                                  listing->regions[i], &breaker);
        if (breaker.state != BREAKER_CLOSED)
            emit_breaker(listing, EGRESS_BREAKER_NAME, listing->regions[i], &breaker);
    }
    catalog_each(&listing->catalog_version->catalog, KIND_SERVICE, resource)
    {
        for (uint32_t i = 0; i < listing->region_count; i++) {
            breaker_list_read_breaker(listing, resource->name, SLICE(""),
                                      listing->regions[i], &breaker);
            emit_breaker(listing, resource->name, listing->regions[i], &breaker);
        }
    }
}

static bool emit_route(void *owner, struct slice key, const struct record *record)
{
    struct listing *listing = owner;
    struct json_writer *writer = &listing->writer;
    struct verdict_key parts;
    struct breaker breaker;

    if (!verdict_key_parse(slice_from(key, BREAKER_PREFIX.size), &parts) ||
        parts.route.size == 0 || !breaker_unpack(record->value, &breaker) ||
        breaker.state == BREAKER_CLOSED)
        return true;
    json_write_object(writer);
    json_write_key(writer, "service");
    json_write_string(writer, parts.service);
    json_write_key(writer, "route");
    json_write_string(writer, parts.route);
    json_write_key(writer, "region");
    json_write_string(writer, parts.region);
    breaker_list_emit_verdict(listing, &breaker, false);
    json_write_object_end(writer);
    return true;
}

/* Lists the breakers of routes that are not closed. There may be 100,000 closed ones. */
static void list_routes(struct listing *listing)
{
    json_write_key(&listing->writer, "routeBreakers");
    json_write_array(&listing->writer);
    enum result result = record_walk(listing->txn, BREAKER_PREFIX, emit_route, listing);
    if (result != GW_OK && result != GW_NOT_FOUND)
        error_set(&listing->err, result, "read the breakers: %s", result_text(result));
    json_write_array_end(&listing->writer);
}

const char *breaker_list_endpoint_state(const struct breaker *breaker)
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
    struct json_writer *writer = &listing->writer;
    struct breaker breaker;
    bool was_told = false;

    for (uint32_t i = 0; i <= listing->region_count; i++) {
        bool is_last = i == listing->region_count;
        if (is_last && was_told)
            break;
        if (!is_last) {
            breaker_list_read_breaker(listing, service, address, listing->regions[i],
                                      &breaker);
            if (breaker.index == 0)
                continue;
        } else {
            memset(&breaker, 0, sizeof breaker);
        }
        was_told = true;
        json_write_object(writer);
        json_write_key(writer, "service");
        json_write_string(writer, service);
        json_write_key(writer, "endpoint");
        json_write_string(writer, endpoint->name);
        json_write_key(writer, "address");
        json_write_string(writer, address);
        json_write_key(writer, "region");
        json_write_string(writer, endpoint->region);
        json_write_key(writer, "labels");
        json_write_object(writer);
        for (size_t k = 0; k < endpoint->label_count; k++) {
            json_write_key_slice(writer, endpoint->labels[k].name);
            json_write_string(writer, endpoint->labels[k].value);
        }
        json_write_object_end(writer);
        json_write_key(writer, "health");
        json_write_cstring(writer, breaker_list_endpoint_state(&breaker));
        json_write_key(writer, "seenFrom");
        if (is_last)
            json_write_null(writer);
        else
            json_write_string(writer, listing->regions[i]);
        breaker_list_emit_verdict(listing, &breaker, false);
        json_write_object_end(writer);
    }
}

static void list_endpoints(struct listing *listing)
{
    const struct target_service *service;

    if (listing->runtime == NULL)
        return;
    struct service_cursor services = runtime_config_services(listing->runtime);
    while ((service = service_cursor_next(&services)) != NULL) {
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
    struct json_writer *writer = &listing->writer;

    enum result result = env_begin_read(listing->request->control->env, &listing->txn);
    if (result != GW_OK) {
        error_set(&listing->err, result, "read the breakers: %s", result_text(result));
        return;
    }
    request_begin(listing->request, writer, listing->catalog_version->catalog.revision);
    if (listing->key.size > 0) {
        breaker_explain(listing);
    } else {
        json_write_key(writer, is_health ? "items" : "breakers");
        json_write_array(writer);
        if (is_health)
            list_endpoints(listing);
        else
            list_services(listing);
        json_write_array_end(writer);
        if (!is_health)
            list_routes(listing);
    }
    json_write_object_end(writer);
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

void breaker_list_start(struct request *request, struct slice key)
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
    breaker_list_start(request, SLICE(""));
}

static void health_list(struct request *request)
{
    if (request_selector(request))
        breaker_list_start(request, SLICE(""));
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
