/* Traffic splits, hash keys and sticky cookies.
 *
 * A client's position on a split is a 64-bit number from its Consumer, address or cookie,
 * hashed with the route's name. A change of weights therefore moves only the clients near
 * the boundary that moved, and two routes split their clients independently.
 *
 * Cookies are set once and not with every response, because caches do not store a response
 * with Set-Cookie. So a sticky cookie expires at its Max-Age, and the client is then
 * balanced again. The cookie identifies the endpoint by a hash, to keep its address
 * private. */
#include "node/proxy/exchange/affinity.h"

#include "base/hash.h"
#include "http/cookie.h"
#include "node/proxy/exchange/auth_pin.h"
#include "node/proxy/exchange/exchange.h"

#include <stdio.h>

#define POINT_COOKIE SLICE("gw-split")

static bool parse_id(struct slice text, uint64_t *ret_id)
{
    uint64_t id = 0;

    if (text.size != 16)
        return false;
    for (size_t i = 0; i < text.size; i++) {
        char c = text.data[i];
        if (c >= '0' && c <= '9')
            id = id << 4 | (uint64_t)(c - '0');
        else if (c >= 'a' && c <= 'f')
            id = id << 4 | (uint64_t)(c - 'a' + 10);
        else
            return false;
    }
    *ret_id = id;
    return true;
}

static bool condition_matches(const struct plan_split *split,
                              const struct route_query *query)
{
    struct slice value;

    if (query == NULL || split->when == NULL)
        return false;
    if (split->when->header.size > 0) {
        const struct http_header *header = route_query_header(query, split->when->header);
        if (header == NULL)
            return false;
        value = header->value;
    } else if (split->when->cookie.size == 0 ||
               !cookie_find(query->message, split->when->cookie, &value)) {
        return false;
    }
    return split->when->is_present_enough || slice_equal(value, split->when->exact);
}

/* Returns a position below the plan's total weight. A client that is not a Consumer is
 * identified by its address. */
static uint64_t split_position(struct exchange *exchange, const struct route_query *query,
                               struct slice client_ip)
{
    const struct plan *plan = exchange->plan;
    struct affinity *affinity = &exchange->affinity;
    struct slice text;
    uint64_t point;

    if (query == NULL && plan->split_by == SPLIT_COOKIE)
        return rng_below(&exchange->worker->rng, plan->options->weight_total);
    switch (plan->split_by) {
    case SPLIT_CONSUMER:
        point = hash_stable(exchange->consumer.size > 0 ? exchange->consumer : client_ip);
        break;
    case SPLIT_CLIENT_IP:
        point = hash_stable(client_ip);
        break;
    case SPLIT_COOKIE:
        if (!cookie_find(query->message, POINT_COOKIE, &text) || !parse_id(text, &point)) {
            point = rng_next(&exchange->worker->rng);
            affinity->split_point = point;
            affinity->sets_split_point = true;
        }
        break;
    default:
        return rng_below(&exchange->worker->rng, plan->options->weight_total);
    }
    point = hash_stable_seeded(plan->route, point);
    return (uint64_t)((unsigned __int128)point * plan->options->weight_total >> 64);
}

const struct service_handle *affinity_service_by_condition(const struct plan *plan,
                                                           const struct route_query *query)
{
    for (uint32_t i = 0; i < plan->options->split_count; i++)
        if (condition_matches(&plan->options->splits[i], query))
            return plan->options->splits[i].service;
    return NULL;
}

static bool has_login(const struct exchange *exchange, const struct service_handle *handle)
{
    struct worker_config_service *service =
        service_cache_pin(exchange->worker_config, handle);
    const bool is_found =
        service != NULL && auth_pin_endpoint(exchange, service) != BALANCE_NONE;

    service_cache_unpin(exchange->worker, service);
    return is_found;
}

const struct service_handle *affinity_service(struct exchange *exchange,
                                              const struct route_query *query,
                                              struct slice client_ip)
{
    const struct plan *plan = exchange->plan;
    const struct plan_split *splits = plan->options->splits;

    if (plan->only != NULL)
        return plan->only;
    const struct service_handle *chosen = affinity_service_by_condition(plan, query);
    if (chosen != NULL)
        return chosen;
    if (plan->options->weight_total == 0)
        return NULL;
    /* A login by NTLM or Negotiate is valid only at the service that accepted it. */
    for (uint32_t i = 0; i < plan->options->split_count &&
                         !list_is_empty(&exchange->downstream->peer->kept);
         i++)
        if (splits[i].weight > 0 && splits[i].service != NULL &&
            has_login(exchange, splits[i].service))
            return splits[i].service;
    uint64_t at = split_position(exchange, query, client_ip);
    for (uint32_t i = 0; i < plan->options->split_count; i++) {
        if (at < splits[i].weight)
            return splits[i].service;
        at -= splits[i].weight;
    }
    return NULL;
}

static bool key_of(const struct target_service *target, const struct route_query *query,
                   struct slice client_ip, struct slice *ret_key)
{
    const struct http_header *header;

    if (query == NULL && target->hash_by != HASH_SOURCE)
        return false;
    switch (target->hash_by) {
    case HASH_HEADER:
        header = route_query_header(query, target->hash_name);
        if (header == NULL)
            return false;
        *ret_key = header->value;
        return true;
    case HASH_COOKIE:
        return cookie_find(query->message, target->hash_name, ret_key);
    case HASH_PATH:
        *ret_key = query->path;
        return true;
    default:
        *ret_key = client_ip;
        return true;
    }
}

void affinity_read_for(const struct target_service *target, const struct route_query *query,
                       struct slice client_ip, struct affinity *affinity)
{
    struct slice text;

    affinity->has_key =
        target->balance == BALANCE_HASH && key_of(target, query, client_ip, &text);
    if (affinity->has_key)
        affinity->key = hash_stable(text);
    if (query == NULL || target->sticky_cookie.size == 0)
        return;
    affinity->has_sticky_cookie = cookie_find(query->message, target->sticky_cookie, &text);
    if ((!affinity->has_sticky_cookie &&
         !cookie_find(query->message, target->sticky_other_cookie, &text)) ||
        !parse_id(text, &affinity->sticky_id))
        affinity->sticky_id = 0;
}

void affinity_read(struct exchange *exchange, const struct route_query *query,
                   struct slice client_ip)
{
    affinity_read_for(exchange->service->target, query, client_ip, &exchange->affinity);
}

static void write_id(struct h1_write *out, uint64_t id)
{
    char text[16];

    for (unsigned i = 0; i < sizeof text; i++)
        text[i] = "0123456789abcdef"[id >> (60 - 4 * i) & 15];
    h1_write_bytes(out, text, sizeof text);
}

void affinity_write(struct h1_write *out, const struct exchange *exchange)
{
    const struct affinity *affinity = &exchange->affinity;

    if (affinity->sets_split_point) {
        h1_write_literal(out, "set-cookie: gw-split=");
        write_id(out, affinity->split_point);
        h1_write_literal(out, "; Path=/; HttpOnly\r\n");
    }
    if (exchange->service == NULL || exchange->endpoint == NULL)
        return;
    const struct target_service *target = exchange->service->target;
    uint64_t id = target->endpoints[exchange->endpoint_index].id;
    if (target->sticky_cookie.size == 0 ||
        (affinity->has_sticky_cookie && affinity->sticky_id == id))
        return;
    h1_write_literal(out, "set-cookie: ");
    h1_write_bytes(out, target->sticky_cookie.data, target->sticky_cookie.size);
    h1_write_literal(out, "=");
    write_id(out, id);
    h1_write_literal(out, "; Path=/; HttpOnly");
    if (target->sticky_ttl_s > 0) {
        char digits[24];
        int size = snprintf(digits, sizeof digits, "%llu",
                            (unsigned long long)target->sticky_ttl_s);
        h1_write_literal(out, "; Max-Age=");
        h1_write_bytes(out, digits, (size_t)size);
    }
    if (target->sticky_secure)
        h1_write_literal(out, "; Secure");
    h1_write_literal(out, "\r\n");
}
