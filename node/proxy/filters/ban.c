/* A trusted proxy that forwards no client address stands for many clients, so its failures
 * are not counted. Requests rejected by a ban are not counted either, or no ban would
 * end. */
#include "node/proxy/filters/ban.h"

#include "node/proxy/balancer/breaker_track.h"
#include "node/proxy/exchange/filter.h"
#include "node/proxy/exchange/header_rewrite.h"

static bool is_among(const struct ban_set *banned, const struct runtime_config *runtime,
                     const uint8_t *ip, bool is_ip6)
{
    return banned != NULL && cidr_set_has(banned->set, ip, is_ip6) &&
           !cidr_set_has(runtime_config_settings(runtime)->never_ban, ip, is_ip6);
}

/* Also notes the client's address, if its responses are counted. */
static bool is_banned(struct exchange *exchange, struct slice client_ip)
{
    const struct worker *worker = exchange->worker;
    const struct plan *plan = exchange->plan;
    const bool counts =
        plan != NULL && (plan->policy->ban_count > 0 || plan->route_stat != 0);

    if (worker->banned == NULL && !counts)
        return false;
    const bool is_peer = client_ip.data == exchange->downstream->peer->ip_text;
    breaker_track_address(exchange, client_ip, exchange->client_ip,
                          &exchange->is_client_ip6);
    const bool is_out = is_among(worker->banned, exchange->worker_config->runtime,
                                 exchange->client_ip, exchange->is_client_ip6);
    if (!is_out && !counts)
        return false;
    if (plan != NULL && addresses_allow(plan->policy->ban_exemptions,
                                        plan->policy->ban_exemption_count, client_ip))
        return false;
    exchange->is_watched =
        counts && !(is_peer && header_rewrite_is_trusted(exchange->downstream));
    return is_out;
}

static enum filter_result throttle(struct filter_ctx *ctx)
{
    struct exchange *exchange = ctx->exchange;
    const struct anomaly_plan *anomaly = exchange->plan->policy->anomaly;
    const struct ban_set *banned = exchange->worker->banned;

    if (!exchange->is_watched || banned == NULL ||
        !is_among(banned->throttled, exchange->worker_config->runtime, exchange->client_ip,
                  exchange->is_client_ip6))
        return FILTER_CONTINUE;
    exchange->is_watched = false;
    exchange->retry_after_s = (anomaly->for_ms + 999) / 1000;
    return filter_reject(ctx, REASON_RATE_LIMITED);
}

static bool is_banned_on_all_routes(const struct worker_listener *listener,
                                    const uint8_t *ip, bool is_ip6)
{
    const struct runtime_config *runtime = listener->worker->worker_config->runtime;

    if (!is_among(listener->worker->banned, runtime, ip, is_ip6) ||
        cidr_set_has(listener->config->trusted_proxies, ip, is_ip6))
        return false;
    return !runtime_config_has_allowed(runtime, ip, is_ip6);
}

bool ban_rejects_accept(const struct worker_listener *listener, int fd)
{
    struct address address;

    if (listener->worker->banned == NULL || !address_of_peer(fd, &address))
        return false;
    if (address.any.sa_family == AF_INET6)
        return is_banned_on_all_routes(listener, address.ip6.sin6_addr.s6_addr, true);
    return address.any.sa_family == AF_INET &&
           is_banned_on_all_routes(listener, (const uint8_t *)&address.ip4.sin_addr, false);
}

bool ban_covers_connection(const struct client_info *peer)
{
    return is_banned_on_all_routes(peer->listener, peer->ip, peer->is_ip6);
}

bool ban_covers_request(const struct exchange *exchange, const struct plan *plan,
                        struct slice client_ip)
{
    const struct worker *worker = exchange->worker;
    const bool is_peer = client_ip.data == exchange->downstream->peer->ip_text;
    uint8_t ip[16];
    bool is_ip6;

    if (worker->banned == NULL ||
        (is_peer && header_rewrite_is_trusted(exchange->downstream)))
        return false;
    breaker_track_address(exchange, client_ip, ip, &is_ip6);
    return is_among(worker->banned, worker->worker_config->runtime, ip, is_ip6) &&
           !addresses_allow(plan->policy->ban_exemptions, plan->policy->ban_exemption_count,
                            client_ip);
}

/* Whether the request failed because of the gateway or of something that it depends on.
 * That counts against no client. */
static bool is_blameless(const struct exchange *exchange)
{
    return exchange->is_auth_unavailable || exchange->is_rate_undecided ||
           exchange->reason == REASON_REVOKED ||
           (exchange->reason != REASON_NONE && exchange->status >= 500);
}

static void count_status(struct filter_ctx *ctx)
{
    const struct exchange *exchange = ctx->exchange;
    struct worker *worker = exchange->worker;
    const struct plan *plan = exchange->plan;

    if (!exchange->is_watched || exchange->reason == REASON_BANNED ||
        is_blameless(exchange))
        return;
    for (uint32_t i = 0; i < plan->policy->ban_count; i++)
        if (ban_plan_has(&plan->policy->bans[i], exchange->status) &&
            !cidr_set_has(
                runtime_config_settings(exchange->worker_config->runtime)->never_ban,
                exchange->client_ip, exchange->is_client_ip6))
            failure_table_add(&worker->shared_counters->failures, &plan->policy->bans[i],
                              exchange->client_ip, exchange->is_client_ip6,
                              worker_now_ms(worker));
}

/* A relayed request was checked by the gateway that its client is connected to. */
static enum filter_result on_request(struct filter_ctx *ctx)
{
    return !ctx->exchange->is_relayed_in && is_banned(ctx->exchange, ctx->vars->client_ip)
               ? filter_reject(ctx, REASON_BANNED)
               : FILTER_CONTINUE;
}

static enum filter_result explain(struct filter_ctx *ctx)
{
    const struct dry_run_result *dry_run = ctx->dry_run;
    const struct plan *plan = ctx->plan;
    const struct slice ip = dry_run->client_ip;

    if (dry_run->banned == NULL || !cidr_set_has_text(dry_run->banned->set, ip) ||
        cidr_set_has_text(runtime_config_settings(dry_run->runtime)->never_ban, ip) ||
        (plan != NULL && addresses_allow(plan->policy->ban_exemptions,
                                         plan->policy->ban_exemption_count, ip)))
        return FILTER_CONTINUE;
    return filter_reject(ctx, REASON_BANNED);
}

static bool throttles(const struct plan *plan)
{
    return plan->policy->anomaly != NULL &&
           plan->policy->anomaly->action == ANOMALY_THROTTLES;
}

static bool has_bans(const struct plan *plan)
{
    return plan->policy->ban_count > 0;
}

/* A ban applies on every route, also on those without a `ban` section. */
const struct filter_type ban_filter = {
    .name = "ban",
    .stage = FILTER_STAGE_CLIENT,
    .tcp = FILTER_TCP_RUN,
    .on_request = on_request,
    .explain = explain,
};

const struct filter_type throttle_filter = {
    .name = "throttle",
    .stage = FILTER_STAGE_AUTH,
    .tcp = FILTER_TCP_SKIP,
    .is_used = throttles,
    .on_request = throttle,
};

const struct filter_type ban_count_filter = {
    .name = "ban count",
    .stage = FILTER_STAGE_UPSTREAM,
    .tcp = FILTER_TCP_SKIP,
    .is_used = has_bans,
    .on_done = count_status,
};
