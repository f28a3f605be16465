/* The two routes of the first Service. Regular requests use the first. Some poison
 * faults make the second fail for all clients, which must not affect the first.
 *
 * The arbiter does not know these keys, so each node opens them for itself. */
#include "tests/sim/health.h"

static const struct slice names[HEALTH_ROUTES] = {SLICE("s0:shop"), SLICE("s0:reports")};

struct health_tag *routes_tag(struct health_node *health, struct slice name)
{
    for (int i = 0; i < HEALTH_ROUTES; i++)
        if (slice_equal(name, names[i]))
            return &health->route_tags[i];
    return NULL;
}

static int route_of(uint64_t client)
{
    return client > HEALTH_POISON;
}

bool routes_admit(struct health_node *health, int service, uint64_t client)
{
    struct health_tag *tag = &health->route_tags[route_of(client)];
    const uint64_t now_ms = health_time(health->node).now_ms;

    if (service != 0 || tag->word.share > 0 ||
        (tag->probe.number != 0 && now_ms < tag->probe.call_ms &&
         client != tag->probe.barred))
        return true;
    tag->asked_ms = now_ms;
    if (route_of(client) == 0)
        served_refused(health, service);
    return false;
}

void routes_hear(struct health_node *health, int service, struct observer_outcomes *news)
{
    const int route = route_of(news->client);
    struct health_tag *tag = &health->route_tags[route];
    const struct observer_time time = health_time(health->node);
    struct observer_outcomes of_route = *news;
    const uint64_t trial = tag->probe.number;

    if (service != 0)
        return;
    of_route.name = news->route = names[route];
    if (news->good > 0 || news->kind != FAILURE_CONNECT)
        observer_hear(health->observer, &of_route, &time);
    tag->probe.number = 0;
    if (trial != 0)
        observer_probed(health->observer, names[route], trial,
                        news->good > 0 ? OBSERVER_GOOD : OBSERVER_BAD, news->client, &time);
}

void routes_turn(struct health_node *health)
{
    const struct observer_time time = health_time(health->node);

    for (int i = 0; i < HEALTH_ROUTES; i++) {
        struct observer_probe *probe = &health->route_tags[i].probe;
        const uint64_t trial = probe->number;
        if (trial == 0 || time.now_ms < probe->call_ms)
            continue;
        probe->number = 0;
        observer_probed(health->observer, names[i], trial, OBSERVER_VOID, 0, &time);
    }
}
