/* Packets are lost, delayed and reordered. A paused node receives its packets afterwards.
 */
#include "tests/sim/quota/network.h"

#include "node/policy/limits/usage_table.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TIMEOUT_MS    1000u
#define WALL_BEGIN_MS UINT64_C(1800000000000)

static void boot(struct network *network, struct host *host)
{
    host->is_up = true;
    host->life = rng_next(&network->rng) | 1;
    host->paused_until_ms = 0;
    host->offset_ns = USAGE_CLOCK_BASE_NS + rng_below(&network->rng, 1000 * NS_IN_SECOND);
}

void network_init(struct network *network, struct quota_run *run, uint64_t salt)
{
    static const uint64_t delays_ms[] = {1, 1, 10, 60};
    struct rng *rng = &network->rng;

    network->run = run;
    rng_init(rng, run->seed * 8 + salt);
    network->faults_end_ms = rng_chance(rng, 250) ? 0 : run->seconds * 1000 * 2 / 3;
    network->count = (unsigned)rng_between(rng, 2, NETWORK_NODES);
    network->delay_ms = delays_ms[rng_below(rng, 4)];
    for (unsigned i = 0; i < network->count; i++) {
        boot(network, &network->hosts[i]);
        network->hosts[i].drift = (int)rng_between(rng, 0, 40) - 20;
    }
}

void network_deinit(struct network *network)
{
    for (unsigned i = 0; i < network->packet_count; i++)
        buffer_deinit(&network->packets[i].payload);
}

struct usage_time network_time(const struct network *network, unsigned node)
{
    const struct host *host = &network->hosts[node];

    return (struct usage_time){
        host->offset_ns + network->now_ms * (uint64_t)(1000000 + 10 * host->drift),
        (uint64_t)((int64_t)(WALL_BEGIN_MS + network->now_ms) + host->skew_ms)};
}

bool network_is_awake(const struct network *network, unsigned node)
{
    return network->hosts[node].is_up &&
           network->now_ms >= network->hosts[node].paused_until_ms;
}

bool network_has_quorum(const struct network *network, unsigned node)
{
    unsigned reached = 0;

    for (unsigned i = 0; i < network->count; i++)
        reached += network_is_awake(network, i) &&
                   (i == node || (!network->is_cut[node][i] && !network->is_cut[i][node]));
    return network_is_awake(network, node) && reached * 2 > network->count;
}

static enum host_event inject_fault(struct network *network, unsigned node)
{
    struct rng *rng = &network->rng;
    const uint64_t until_ms = network->now_ms + rng_between(rng, 100, 10000);
    const uint64_t end_ms =
        until_ms < network->faults_end_ms ? until_ms : network->faults_end_ms;

    switch (rng_below(rng, 6)) {
    case 0:
        for (unsigned i = 0; i < network->count; i++)
            network->is_cut[node][i] = network->is_cut[i][node] = true;
        network->heals_ms = end_ms;
        return HOST_NONE;
    case 1:
        for (unsigned i = 0; i < network->count; i++)
            network->is_cut[node][i] = rng_chance(rng, 600);
        network->heals_ms = end_ms;
        return HOST_NONE;
    case 2:
        network->hosts[node].paused_until_ms = end_ms;
        return HOST_NONE;
    case 3:
        network->slow_ms = end_ms;
        return HOST_NONE;
    default:
        if (!network->hosts[node].is_up)
            return HOST_NONE;
        network->hosts[node].is_up = false;
        return rng_chance(rng, 500) ? HOST_KILLED : HOST_STOPPED;
    }
}

enum host_event network_step(struct network *network, unsigned *ret_node)
{
    const unsigned node = (unsigned)rng_below(&network->rng, network->count);
    const bool has_faults = network->now_ms < network->faults_end_ms;

    *ret_node = node;
    network->now_ms += NETWORK_STEP_MS;
    if (network->now_ms >= network->heals_ms)
        memset(network->is_cut, 0, sizeof network->is_cut);
    if (!network->hosts[node].is_up && (!has_faults || rng_chance(&network->rng, 10))) {
        boot(network, &network->hosts[node]);
        return HOST_STARTED;
    }
    return has_faults && rng_chance(&network->rng, 2) ? inject_fault(network, node)
                                                      : HOST_NONE;
}

static void put(struct network *network, struct packet packet, struct slice payload)
{
    if (network->packet_count == NETWORK_PACKETS)
        abort(); /* the nodes bound what they have under way */
    buffer_init(&packet.payload, 0);
    buffer_append_slice(&packet.payload, payload);
    network->packets[network->packet_count++] = packet;
}

static void time_out(struct network *network, const struct packet *packet)
{
    struct packet answer = *packet;

    if (!packet->is_answer) {
        answer.from = packet->to;
        answer.to = packet->from;
    }
    answer.is_answer = true;
    answer.at_ms = network->now_ms + TIMEOUT_MS;
    put(network, answer, SLICE(""));
}

static void transmit(struct network *network, struct packet packet, struct slice payload)
{
    const bool is_slow = network->now_ms < network->slow_ms;

    packet.at_ms = network->now_ms;
    if (packet.from != packet.to) {
        if (network->is_cut[packet.from][packet.to] ||
            (is_slow && rng_chance(&network->rng, 100))) {
            time_out(network, &packet);
            return;
        }
        packet.at_ms += is_slow ? rng_below(&network->rng, 3000) : network->delay_ms;
    }
    put(network, packet, payload);
}

void network_ask(struct network *network, unsigned from, unsigned to, struct slice payload,
                 uint64_t tag)
{
    transmit(network,
             (struct packet){.from = from,
                             .to = to,
                             .life = network->hosts[from].life,
                             .sent_ns = network_time(network, from).now_ns,
                             .tag = tag},
             payload);
}

void network_answer(struct network *network, const struct packet *request,
                    struct slice payload)
{
    struct packet answer = *request;

    answer.from = request->to;
    answer.to = request->from;
    answer.is_answer = true;
    transmit(network, answer, payload);
}

bool network_receive(struct network *network, struct packet *ret_packet)
{
    for (unsigned i = 0; i < network->packet_count;) {
        struct packet packet = network->packets[i];
        const struct host *host = &network->hosts[packet.to];
        if (network->now_ms < packet.at_ms ||
            (host->is_up && !network_is_awake(network, packet.to))) {
            i++;
            continue;
        }
        memmove(&network->packets[i], &network->packets[i + 1],
                (--network->packet_count - i) * sizeof packet);
        if (host->is_up && (!packet.is_answer || packet.life == host->life)) {
            *ret_packet = packet;
            return true;
        }
        if (!packet.is_answer)
            time_out(network, &packet);
        buffer_deinit(&packet.payload);
    }
    return false;
}

bool network_commit(struct network *network, unsigned node, uint64_t sequence,
                    const struct usage_item *items, uint32_t count)
{
    const uint64_t wall_ms = WALL_BEGIN_MS + network->now_ms;
    const uint64_t now_ns = network_time(network, node).now_ns;

    if (!network_has_quorum(network, node))
        return false;
    usage_page_expire(&network->log, wall_ms);
    for (uint32_t i = 0; sequence > network->sequences[node] && i < count; i++) {
        struct usage_item item = items[i];
        item.at_ns = wall_ms * NS_IN_MS - (now_ns - item.at_ns);
        usage_page_add(&network->log, &item, network->count, wall_ms);
    }
    if (sequence > network->sequences[node])
        network->sequences[node] = sequence;
    return network->now_ms >= network->faults_end_ms || rng_chance(&network->rng, 800);
}

bool network_fail(struct network *network, const char *format, ...)
{
    char *why = network->run->why;
    const size_t room = sizeof network->run->why;
    va_list arguments;

    if (why[0] != '\0')
        return false;
    const int size =
        snprintf(why, room, "at %llu ms: ", (unsigned long long)network->now_ms);
    va_start(arguments, format);
    vsnprintf(why + size, room - (size_t)size, format, arguments);
    va_end(arguments);
    return false;
}
