/* Counts outcomes and clients in a ring of parts, and weighs them.
 *
 * Parts are numbered from the clock's origin. A part is cleared when its slot is reused,
 * and sums skip expired parts, so an idle window needs no timer. */
#include "resilience/breaker/window.h"

#include <stdlib.h>

static uint64_t part_now(const struct window *window, uint64_t now_ms)
{
    uint64_t part = window->part_ms == 0 ? 0 : now_ms / window->part_ms;

    return part > window->newest ? part : window->newest;
}

static void part_clear(struct window *window, size_t at)
{
    struct window_failures *failures = window->failures;

    window->good[at] = 0;
    if (failures == NULL)
        return;
    failures->bad[at] = failures->unreachable[at] = failures->lost[at] = 0;
    for (size_t i = 0; i < WINDOW_CLIENTS; i++)
        failures->clients[i].failures[at] = 0;
}

/* Returns the index of the current part. */
static size_t advance(struct window *window, const struct breaker_rules *rules,
                      uint64_t now_ms)
{
    uint32_t part_ms =
        rules->window_ms < WINDOW_PARTS ? 1 : rules->window_ms / WINDOW_PARTS;

    if (window->part_ms != part_ms) { /* edited: the old parts are of another length */
        for (size_t i = 0; i < WINDOW_PARTS; i++)
            part_clear(window, i);
        window->part_ms = part_ms;
        window->newest = now_ms / part_ms;
    }
    if (window->first_ms == 0)
        window->first_ms = now_ms;
    uint64_t part = part_now(window, now_ms);
    uint64_t steps = part - window->newest;
    for (uint64_t i = 1; i <= steps && i <= WINDOW_PARTS; i++)
        part_clear(window, (window->newest + i) % WINDOW_PARTS);
    window->newest = part;
    return part % WINDOW_PARTS;
}

/* Of the parts that are still within the window. */
static uint32_t total(const struct window *window, const uint32_t parts[WINDOW_PARTS],
                      uint64_t now_ms)
{
    uint64_t part = part_now(window, now_ms);
    uint32_t sum = 0;

    for (uint64_t age = part - window->newest; age < WINDOW_PARTS; age++)
        sum += parts[(part % WINDOW_PARTS + WINDOW_PARTS - age) % WINDOW_PARTS];
    return sum;
}

static uint32_t total_bad(const struct window *window, uint64_t now_ms)
{
    return window->failures == NULL ? 0 : total(window, window->failures->bad, now_ms);
}

void window_deinit(struct window *window)
{
    free(window->failures);
    window->failures = NULL;
}

void window_clear(struct window *window)
{
    window_deinit(window);
    *window = (struct window){.newest = window->newest,
                              .part_ms = window->part_ms,
                              .well = {window->well[0], window->well[1]}};
}

void window_good(struct window *window, const struct breaker_rules *rules, uint32_t count,
                 uint64_t well, uint64_t now_ms)
{
    if (count == 0)
        return;
    window->good[advance(window, rules, now_ms)] += count;
    window->good_ms = now_ms;
    window->streak =
        window->streak > UINT32_MAX - count ? UINT32_MAX : window->streak + count;
    window->run = window->run_unreachable = 0;
    window->is_run_mixed = false;
    if (well == 0)
        return;
    struct window_well *slot = &window->well[0];
    if (window->well[1].client == well ||
        (slot->client != well && window->well[1].at_ms < slot->at_ms))
        slot = &window->well[1];
    *slot = (struct window_well){well, now_ms};
}

/* Takes `count` from a client's failures, the oldest first. */
static void give_back(const struct window *window, struct window_client *client,
                      uint32_t count)
{
    for (uint64_t i = 1; i <= WINDOW_PARTS && count > 0; i++) {
        uint32_t *part = &client->failures[(window->newest + i) % WINDOW_PARTS];
        uint32_t taken = *part < count ? *part : count;
        *part -= taken;
        count -= taken;
    }
}

/* Misra-Gries: a client without a slot subtracts from every slot the smaller of the lowest
 * count and its own count. */
static void count_client(struct window *window, uint64_t client, uint32_t count, size_t at,
                         uint64_t now_ms)
{
    struct window_client *clients = window->failures->clients, *slot = NULL;
    uint32_t least = count;

    for (size_t i = 0; i < WINDOW_CLIENTS; i++) {
        struct window_client *other = &clients[i];
        if (other->client == client) {
            slot = other;
            break;
        }
        uint32_t has = total(window, other->failures, now_ms);
        if (has == 0)
            slot = other;
        if (has < least)
            least = has;
    }
    if (slot == NULL) {
        for (size_t i = 0; i < WINDOW_CLIENTS; i++) {
            give_back(window, &clients[i], least);
            if (total(window, clients[i].failures, now_ms) == 0)
                slot = &clients[i];
        }
        window->failures->lost[at] += least;
        count -= least;
    }
    if (slot == NULL || count == 0)
        return;
    slot->client = client;
    slot->failures[at] += count;
}

void window_bad(struct window *window, const struct breaker_rules *rules, uint32_t count,
                uint64_t client, uint64_t now_ms)
{
    if (count == 0)
        return;
    size_t at = advance(window, rules, now_ms);
    if (window->run == 0) {
        window->is_flaky = window->bad_ms != 0 && window->streak < WINDOW_STEADY;
        window->run_ms = now_ms;
        window->run_client = client;
    }
    window->run += count;
    window->streak = 0;
    window->bad_ms = now_ms;
    window->last_client = client;
    if (client == 0)
        window->is_run_mixed = window->run > 1;
    else if (client != window->run_client)
        window->is_run_mixed = true;
    if (window->failures == NULL)
        window->failures = calloc(1, sizeof *window->failures);
    if (window->failures == NULL)
        return;
    window->failures->bad[at] += count;
    if (client != 0)
        count_client(window, client, count, at, now_ms);
}

void window_unreachable(struct window *window, const struct breaker_rules *rules,
                        uint32_t count, uint64_t client, uint64_t now_ms)
{
    window_bad(window, rules, count, client, now_ms);
    if (window->failures != NULL)
        window->failures->unreachable[window->newest % WINDOW_PARTS] += count;
    window->run_unreachable += count;
}

uint32_t window_successes(const struct window *window, uint64_t now_ms)
{
    return total(window, window->good, now_ms);
}

/* ---- summing several windows ---- */

struct crowd { /* of clients with failures */
    struct window_client_total {
        uint64_t client;
        uint32_t failures;
    } items[WINDOW_CLIENTS];
    uint32_t lost;
};

/* Misra-Gries again, over the client counts that the windows have kept. */
static void crowd_add(struct crowd *crowd, uint64_t client, uint32_t count)
{
    struct window_client_total *slot = NULL;
    uint32_t least = count;

    for (size_t i = 0; i < WINDOW_CLIENTS; i++) {
        struct window_client_total *other = &crowd->items[i];
        if (other->failures != 0 && other->client == client) {
            other->failures += count;
            return;
        }
        if (other->failures == 0)
            slot = other;
        if (other->failures < least)
            least = other->failures;
    }
    if (slot == NULL) {
        for (size_t i = 0; i < WINDOW_CLIENTS; i++) {
            crowd->items[i].failures -= least;
            if (crowd->items[i].failures == 0)
                slot = &crowd->items[i];
        }
        crowd->lost += least;
        count -= least;
    }
    if (slot != NULL && count > 0)
        *slot = (struct window_client_total){client, count};
}

/* Whether all outcomes, including successes, are from one client. */
static bool is_one_client(const struct window *const *windows, size_t count,
                          const struct crowd *crowd, uint32_t failures, uint64_t now_ms)
{
    uint64_t only = 0;
    uint32_t known = 0;

    for (size_t i = 0; i < WINDOW_CLIENTS; i++) {
        if (crowd->items[i].failures == 0)
            continue;
        if (known != 0)
            return false;
        only = crowd->items[i].client;
        known = crowd->items[i].failures;
    }
    if (known != failures)
        return false;
    for (size_t i = 0; i < count; i++) {
        uint64_t span_ms = (uint64_t)windows[i]->part_ms * WINDOW_PARTS;
        for (size_t w = 0; w < 2; w++) {
            const struct window_well *well = &windows[i]->well[w];
            if (well->client != 0 && well->client != only && well->at_ms + span_ms > now_ms)
                return false;
        }
    }
    return true;
}

/* Adds up the runs of failures of several endpoints. Only runs that began after the last
 * success of any of them count, because it is unknown how much of an earlier run came after
 * that success. */
static void add_runs(const struct window *const *windows, size_t count,
                     struct window_sum *sum)
{
    uint64_t good_ms = 0, client = 0;

    for (size_t i = 0; i < count; i++) {
        if (windows[i]->good_ms > good_ms)
            good_ms = windows[i]->good_ms;
    }
    for (size_t i = 0; i < count; i++) {
        const struct window *window = windows[i];
        if (window->run == 0 || (count > 1 && window->run_ms < good_ms))
            continue;
        sum->is_run_mixed = sum->is_run_mixed || window->is_run_mixed ||
                            (sum->run > 0 && window->run_client != client);
        client = window->run_client;
        sum->run += window->run;
    }
}

/* Caps the largest client's failures, so that they are at most its share of the remaining
 * total. */
static uint32_t fair_part(uint32_t most, uint32_t others, uint32_t share)
{
    if (share >= GW_SHARE_ALL)
        return most;
    uint64_t fair = (uint64_t)others * share / (GW_SHARE_ALL - share);
    return most < fair ? most : (uint32_t)fair;
}

struct window_sum window_sum(const struct window *const *windows, size_t count,
                             const struct breaker_rules *rules, uint64_t now_ms)
{
    struct window_sum sum = {0};
    struct crowd crowd = {0};
    uint32_t most = 0;

    for (size_t i = 0; i < count; i++) {
        const struct window *window = windows[i];
        const struct window_failures *failures = window->failures;
        const uint32_t bad = total_bad(window, now_ms);
        sum.failures += bad;
        sum.requests += bad + total(window, window->good, now_ms);
        if (failures == NULL)
            continue;
        sum.unreachable += total(window, failures->unreachable, now_ms);
        crowd.lost += total(window, failures->lost, now_ms);
        for (size_t c = 0; c < WINDOW_CLIENTS; c++) {
            uint32_t has = total(window, failures->clients[c].failures, now_ms);
            if (has > 0)
                crowd_add(&crowd, failures->clients[c].client, has);
        }
    }
    for (size_t i = 0; i < WINDOW_CLIENTS; i++) {
        sum.clients += crowd.items[i].failures > 0;
        if (crowd.items[i].failures > most)
            most = crowd.items[i].failures;
    }
    add_runs(windows, count, &sum);
    sum.is_one_client = is_one_client(windows, count, &crowd, sum.failures, now_ms);

    most = most + crowd.lost < sum.failures ? most + crowd.lost : sum.failures;
    uint32_t fair = fair_part(most, sum.failures - most, rules->client_share);
    uint32_t cut = sum.is_one_client ? 0 : most - fair;
    sum.weighed_failures = sum.failures - cut;
    sum.weighed_requests = sum.requests - cut;
    return sum;
}

bool window_sum_is_bad(const struct window_sum *sum, const struct breaker_rules *rules)
{
    if (sum->requests < rules->min_requests)
        return sum->run >= rules->consecutive && sum->run > 0 &&
               (sum->is_run_mixed || sum->is_one_client);
    return sum->weighed_failures > 0 && (uint64_t)sum->weighed_failures * GW_SHARE_ALL >=
                                            (uint64_t)sum->weighed_requests * rules->ratio;
}

/* ---- selecting the best windows ---- */

static bool is_better(const struct window *a, const struct window *b, uint64_t now_ms)
{
    uint64_t a_bad = total_bad(a, now_ms), b_bad = total_bad(b, now_ms);
    uint64_t a_all = a_bad + total(a, a->good, now_ms);
    uint64_t b_all = b_bad + total(b, b->good, now_ms);

    /* bad/all, compared without dividing; without requests it is 0. */
    return a_bad * (b_all == 0 ? 1 : b_all) < b_bad * (a_all == 0 ? 1 : a_all);
}

/* A heap with the worst on top: a Service may have thousands of endpoints. */
static void sift(const struct window **windows, size_t count, size_t at, uint64_t now_ms)
{
    for (;;) {
        size_t worst = at;
        for (size_t child = 2 * at + 1; child <= 2 * at + 2 && child < count; child++) {
            if (is_better(windows[worst], windows[child], now_ms))
                worst = child;
        }
        if (worst == at)
            return;
        const struct window *swap = windows[at];
        windows[at] = windows[worst];
        windows[worst] = swap;
        at = worst;
    }
}

size_t window_better(const struct window **windows, size_t count, size_t wanted,
                     uint64_t now_ms)
{
    if (wanted >= count)
        return count;
    if (wanted == 0)
        return 0;
    for (size_t i = wanted; i-- > 0;)
        sift(windows, wanted, i, now_ms);
    for (size_t i = wanted; i < count; i++) {
        if (!is_better(windows[i], windows[0], now_ms))
            continue;
        const struct window *swap = windows[0];
        windows[0] = windows[i];
        windows[i] = swap;
        sift(windows, wanted, 0, now_ms);
    }
    return wanted;
}
