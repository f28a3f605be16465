/* Writes a runtime config as text, so that two can be compared. The text follows pointers,
 * and leaves out what may differ between equivalent configs: addresses, serial numbers and
 * the numbers of Services. */
#ifndef GW_TESTS_UNIT_NODE_RUNTIME_CONFIG_CONFIG_DUMP_H
#define GW_TESTS_UNIT_NODE_RUNTIME_CONFIG_CONFIG_DUMP_H

#include "base/buffer.h"
#include "base/hash.h"
#include "node/runtime_config/lookup.h"
#include "node/runtime_config/missing_keys.h"
#include "node/runtime_config/route_terms.h"
#include "node/runtime_config/runtime_config_internal.h"

#define NUMBER(value) buffer_printf(out, " %s=%llu", #value, (unsigned long long)(value))
#define TEXT(value)   buffer_printf(out, " %s='%.*s'", #value, SLICE_ARG(value))
/* Health state slots are interned by key, so their addresses must be equal. */
#define SLOT(value) buffer_printf(out, " %s=%p", #value, (const void *)(value))
#define EACH(count) for (uint32_t i = 0; i < (count); i++)

static void dump_texts(struct buffer *out, const struct slice *texts, uint32_t count)
{
    EACH(count)
    TEXT(texts[i]);
    NUMBER(count);
}

static void dump_cidrs(struct buffer *out, const struct cidr_set *set)
{
    EACH(set->count)
    NUMBER(hash_stable(slice_of(&set->ranges[i], sizeof *set->ranges)));
    NUMBER(set->count);
}

static void dump_template(struct buffer *out, const struct template *template)
{
    EACH(template == NULL ? 0 : template->count)
    {
        NUMBER(template->parts[i].variable);
        TEXT(template->parts[i].text);
    }
}

static void dump_headers(struct buffer *out, const struct header_change *changes,
                         uint32_t count)
{
    EACH(count)
    {
        TEXT(changes[i].name);
        NUMBER(changes[i].add);
        dump_template(out, changes[i].value);
    }
    NUMBER(count);
}

static void dump_limit(struct buffer *out, const struct rate_limit_plan *limit)
{
    TEXT(limit->name);
    NUMBER(limit->id);
    NUMBER(limit->count);
    NUMBER(limit->key);
    NUMBER(limit->revision);
    NUMBER(limit->is_shared);
}

static void dump_auth(struct buffer *out, const struct auth_plan *auth)
{
    TEXT(auth->name);
    TEXT(auth->challenge);
    NUMBER(auth->count);
    if (auth->api_key != NULL) {
        TEXT(auth->api_key->header);
        TEXT(auth->api_key->query);
    }
    if (auth->jwt != NULL)
        TEXT(auth->jwt->jwks);
    if (auth->forward != NULL) {
        TEXT(auth->forward->service);
        dump_texts(out, auth->forward->take.items, auth->forward->take.count);
    }
}

static void dump_authorize(struct buffer *out, const struct authorize_plan *plan)
{
    TEXT(plan->name);
    NUMBER(plan->allows);
    EACH(plan->rule_count)
    {
        NUMBER(plan->rules[i].allows);
        dump_texts(out, plan->rules[i].paths.items, plan->rules[i].paths.count);
    }
}

static void dump_access(struct buffer *out, const struct plan_policy *policy)
{
    EACH(policy->addresses_count)
    {
        TEXT(policy->addresses[i]->name);
        NUMBER(policy->addresses[i]->denies_all);
        dump_cidrs(out, policy->addresses[i]->allow);
        dump_cidrs(out, policy->addresses[i]->deny);
    }
    EACH(policy->ban_exemption_count)
    TEXT(policy->ban_exemptions[i]->name);
    EACH(policy->ban_count)
    {
        TEXT(policy->bans[i].name);
        NUMBER(policy->bans[i].rules.after);
    }
    if (policy->auth == NULL)
        return;
    if (policy->auth->auth != NULL)
        dump_auth(out, policy->auth->auth);
    EACH(policy->auth->authorize_count)
    dump_authorize(out, &policy->auth->authorize[i]);
}

static void dump_policy(struct buffer *out, const struct plan_policy *policy)
{
    NUMBER(policy->timeout_ms);
    NUMBER(policy->idle_ms);
    NUMBER(policy->progress.header_timeout_ms);
    NUMBER(policy->progress.is_idle_default);
    NUMBER(policy->progress.is_header_timeout_default);
    NUMBER(policy->body_bytes);
    NUMBER(policy->tier);
    NUMBER(policy->secret_headers);
    NUMBER(policy->log_sample);
    NUMBER(policy->retry.max);
    NUMBER(policy->anomaly != NULL);
    dump_headers(out, policy->request_headers, policy->request_header_count);
    dump_headers(out, policy->response_headers, policy->response_header_count);
    if (policy->cors != NULL)
        dump_texts(out, policy->cors->origins, policy->cors->origin_count);
    if (policy->compress != NULL)
        NUMBER(policy->compress->level);
    EACH(policy->rate_limit_count)
    dump_limit(out, &policy->rate_limits[i]);
    EACH(policy->in_flight_count)
    {
        dump_limit(out, &policy->in_flight[i].who);
        NUMBER(policy->in_flight[i].most);
    }
    dump_access(out, policy);
}

static void dump_use(struct buffer *out, const struct runtime_config *runtime,
                     const struct plan *plan, const struct service_handle *handle)
{
    if (handle == NULL)
        return;
    const struct target_service *service = runtime_config_service_of(runtime, handle);
    TEXT(handle->name);
    NUMBER(service != NULL && service->handle == handle);
    if (service != NULL)
        SLOT(plan_route_health_state(plan, service));
}

static void dump_plan(struct buffer *out, const struct runtime_config *runtime,
                      const struct plan *plan)
{
    const struct plan_response *response = plan->options->response;
    char pattern[256];

    TEXT(plan->route);
    TEXT(plan_path_pattern(plan, pattern, sizeof pattern));
    if (plan->options->rewrite != NULL)
        dump_template(out, plan->options->rewrite->host);
    NUMBER(plan->action);
    if (response != NULL) {
        TEXT(response->body);
        NUMBER(response->status);
        NUMBER(response->https_port);
        dump_template(out, response->redirect_location);
    }
    NUMBER(plan->route_stat);
    NUMBER(plan->options->bulkhead.in_flight);
    NUMBER(plan->options->maintenance != NULL);
    dump_texts(out, plan->upgrades, plan->upgrade_count);
    EACH(plan->options->split_count)
    {
        NUMBER(plan->options->splits[i].weight);
        dump_use(out, runtime, plan, plan->options->splits[i].service);
    }
    dump_use(out, runtime, plan, plan->only);
    dump_use(out, runtime, plan, plan->options->mirror);
    if (plan->options->fallback != NULL)
        dump_use(out, runtime, plan, plan->options->fallback->service);
    if (plan->options->fallback != NULL && plan->options->fallback->respond != NULL)
        TEXT(plan->options->fallback->respond->body);
    dump_policy(out, plan->policy);
    buffer_append_byte(out, '\n');
}

static void dump_route(struct buffer *out, const struct runtime_config *runtime,
                       const struct compiled_route *route)
{
    const struct router_route *match = &route->match;

    dump_texts(out, match->hosts, match->host_count);
    TEXT(match->path);
    TEXT(route->decoded->path);
    NUMBER(match->methods);
    NUMBER(route_terms_count(route->terms));
    if (match->details->conditions.listeners != NULL)
        NUMBER(match->details->conditions.listeners[0]);
    EACH(runtime->class_count)
    dump_plan(out, runtime, &route->plans[i]);
}

static void dump_service(struct buffer *out, const struct target_service *service)
{
    TEXT(service->name);
    TEXT(service->sticky_cookie);
    SLOT(service->health_state);
    NUMBER(service->route_count);
    NUMBER(service->is_auth_service);
    NUMBER(service->is_strictly_local);
    NUMBER(service->in_region != NULL);
    NUMBER(service->connect_timeout_ms);
    NUMBER(service->home_count);
    NUMBER(service->revision);
    NUMBER(service->balance_set.member_count);
    NUMBER(service->watch->interval_ms);
    EACH(service->endpoint_count)
    {
        TEXT(service->endpoints[i].key);
        SLOT(service->endpoints[i].health_state);
        NUMBER(service->endpoints[i].weight);
        NUMBER(service->endpoints[i].is_home);
    }
    buffer_append_byte(out, '\n');
}

/* The sum does not depend on the order. */
static uint64_t sum_of_names(const struct access_names *names)
{
    uint64_t sum = 0;

    EACH(names->count)
    sum += hash_stable(names->items[i]);
    return sum;
}

static void add_missing_keys(void *sum, struct slice jwks)
{
    *(uint64_t *)sum += hash_stable(jwks);
}

static bool count_watched(void *count, const struct plan *plan)
{
    *(uint64_t *)count += plan->route_stat;
    return true;
}

static void dump_totals(struct buffer *out, const struct runtime_config *runtime)
{
    const struct runtime_config_settings *settings = runtime_config_settings(runtime);
    uint64_t missing_keys = 0, watched = 0, warnings = 0;

    missing_keys_each(runtime, add_missing_keys, &missing_keys);
    runtime_config_each_watched_plan(runtime, count_watched, &watched);
    EACH(runtime_config_warning_count(runtime))
    warnings += hash_stable(runtime_config_warning_at(runtime, i));
    NUMBER(missing_keys);
    NUMBER(watched);
    NUMBER(warnings);
    NUMBER(sum_of_names(&settings->identity_headers));
    NUMBER(sum_of_names(&settings->log_hidden_headers));
    NUMBER(sum_of_names(&settings->log_hidden_query));
    NUMBER(settings->identity_sizes);
    NUMBER(settings->watches_routes);
    NUMBER(settings->access_log_by_route);
    NUMBER(settings->has_calendar_quotas);
    NUMBER(runtime_config_shares_rates(runtime));
    NUMBER(runtime_config_route_count(runtime));
    NUMBER(runtime_config_service_count(runtime));
    NUMBER(consumers_have_tiers(lookup_consumers(runtime)));
    NUMBER(runtime->routes.decoded_router != NULL);
    NUMBER(runtime->routes.sni_router != NULL);
    for (uint32_t i = 0; unreadable_at(runtime, i) != NULL; i++) {
        TEXT(unreadable_at(runtime, i)->object);
        TEXT(unreadable_at(runtime, i)->cause);
    }
    buffer_append_byte(out, '\n');
}

static bool count_policy_users(void *count, struct cow_item *item)
{
    const struct route_index_entry *entry = route_index_entry_of(item);

    if (entry->object->type == COMPILED_POLICY)
        *(size_t *)count += entry->users.count + entry->unlisted_count;
    return true;
}

static void config_dump(struct buffer *out, const struct runtime_config *runtime)
{
    const struct resource *resource;

    dump_totals(out, runtime);
    catalog_each(&runtime->catalog, KIND_ROUTE, resource)
    {
        dump_route(out, runtime, routes_find(runtime, resource->name));
    }
    catalog_each(&runtime->catalog, KIND_SERVICE, resource)
    {
        dump_service(out, runtime_config_service(runtime, resource->name));
    }
    EACH(runtime->routes.listener_plan_count)
    dump_plan(out, runtime, &runtime->routes.listener_plans[i]);
    /* A leak in the index would show here before it affects a request. */
    EACH(INDEX_KIND_COUNT)
    if (i != INDEX_SHARED)
        NUMBER(runtime->routes.index.entries[i].count);
    size_t policy_users = 0;
    cow_map_each(&runtime->routes.index.entries[INDEX_SHARED], count_policy_users,
                 &policy_users);
    NUMBER(policy_users);
}

#endif
