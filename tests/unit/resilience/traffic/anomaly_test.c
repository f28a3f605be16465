/* A simulated day of traffic with a daily cycle, noise and injected anomalies. */
#include "resilience/traffic/anomaly.h"

#include "base/rng.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define STEP_S  (ANOMALY_STEP_MS / 1000)
#define DAY     (86400u / STEP_S)
#define HOUR    (3600u / STEP_S)
#define WARM_UP 120u
#define SEEDS   12u

struct traffic {
    struct rng rng;
    double mood; /* how busy, besides the hour: slow, and its own */
    double pace; /* the same of the upstream */
};

static double uniform(struct rng *rng)
{
    return ((double)(rng_next(rng) >> 11) + 0.5) / 9007199254740992.0;
}

static double normal(struct rng *rng)
{
    return sqrt(-2 * log(uniform(rng))) * cos(2 * M_PI * uniform(rng));
}

static uint64_t about(struct rng *rng, double mean)
{
    double value = mean + sqrt(mean) * normal(rng);

    if (mean < 30) { /* as it is counted: Knuth */
        double product = uniform(rng);
        uint64_t count = 0;
        for (double least = exp(-mean); product > least; count++)
            product *= uniform(rng);
        return count;
    }
    return value < 0 ? 0 : (uint64_t)(value + 0.5);
}

/* Three times as much by day as by night; half a percent fail, two are refused; the busiest
 * client has a twentieth. */
static struct anomaly_sample sample_at(struct traffic *traffic, double per_s, uint32_t step)
{
    struct rng *rng = &traffic->rng;
    const uint32_t day = DAY, step_s = STEP_S;
    double hour = 1 - 0.5 * cos(2 * M_PI * step / day);

    traffic->mood = 0.98 * traffic->mood + 0.02 * normal(rng);
    traffic->pace = 0.95 * traffic->pace + 0.03 * normal(rng);
    uint64_t requests = about(rng, per_s * step_s * hour * exp(traffic->mood));
    double mean_us =
        20000 * exp(traffic->pace + 0.8 * normal(rng) / sqrt((double)requests + 1));
    return (struct anomaly_sample){.requests = requests,
                                   .errors = about(rng, 0.005 * (double)requests),
                                   .denials = about(rng, 0.02 * (double)requests),
                                   .latency_us = (uint64_t)(mean_us * (double)requests),
                                   .client = about(rng, 0.05 * (double)requests)};
}

static void a_calm_day_has_less_than_one_an_hour(void **state)
{
    static const double rates[] = {1, 20, 200, 5000};

    (void)state;
    for (unsigned r = 0; r < 4; r++) {
        unsigned worst = 0, all = 0;
        for (uint64_t seed = 1; seed <= SEEDS; seed++) {
            struct anomaly_finding findings[ANOMALY_SIGNAL_COUNT];
            struct anomaly_watch watch = {0};
            struct traffic traffic = {.mood = 0};
            unsigned in_hour = 0;
            rng_init(&traffic.rng, seed);
            for (uint32_t step = 0; step < DAY; step++) {
                struct anomaly_sample sample = sample_at(&traffic, rates[r], step);
                if (step % HOUR == 0)
                    in_hour = 0;
                unsigned found = anomaly_step(&watch, &sample, WARM_UP, findings);
                in_hour += found;
                all += found;
                worst = in_hour > worst ? in_hour : worst;
            }
        }
        print_message("# %.0f requests/s: %u false in %u calm days, at most %u an hour\n",
                      rates[r], all, SEEDS, worst);
        assert_true(worst <= 1);
    }
}

enum plant { BURST, FLOOD, FAILURES, SLOWNESS, SILENCE, STUFFING, PLANTS };

static void plant(struct anomaly_sample *sample, enum plant what)
{
    const uint64_t requests = sample->requests;

    switch (what) {
    case BURST: /* from all clients */
        sample->requests *= 3;
        sample->errors *= 3;
        sample->denials *= 3;
        sample->latency_us *= 3;
        sample->client *= 3;
        break;
    case FLOOD: /* by one, half as much as all others */
        sample->requests += requests / 2;
        sample->latency_us += sample->latency_us / 2;
        sample->client += requests / 2;
        break;
    case FAILURES:
        sample->errors += requests / 5;
        break;
    case SLOWNESS:
        sample->latency_us *= 3;
        break;
    case SILENCE:
        *sample = (struct anomaly_sample){0};
        break;
    default: /* stuffing: from many addresses */
        sample->denials += requests / 4;
        sample->requests += requests / 4;
    }
}

static void what_is_planted_is_found_within_half_a_minute(void **state)
{
    static const struct {
        const char *name;
        enum anomaly_signal signal;
    } expected[PLANTS] = {[BURST] = {"burst of rate", ANOMALY_RATE},
                          [FLOOD] = {"one client's flood", ANOMALY_CLIENT},
                          [FAILURES] = {"errors rise", ANOMALY_ERRORS},
                          [SLOWNESS] = {"latency rises", ANOMALY_LATENCY},
                          [SILENCE] = {"traffic vanishes", ANOMALY_RATE},
                          [STUFFING] = {"guessed credentials", ANOMALY_DENIALS}};

    (void)state;
    for (unsigned what = 0; what < PLANTS; what++) {
        unsigned slowest_s = 0;
        for (uint64_t seed = 1; seed <= SEEDS; seed++) {
            struct anomaly_finding findings[ANOMALY_SIGNAL_COUNT];
            struct anomaly_watch watch = {0};
            struct traffic traffic = {.mood = 0};
            uint32_t begins = HOUR * (uint32_t)(2 * seed - 1), step = 0, found_s = 0;
            rng_init(&traffic.rng, seed);
            for (; found_s == 0 && step < begins + HOUR; step++) {
                struct anomaly_sample sample = sample_at(&traffic, 50, step);
                if (step >= begins)
                    plant(&sample, (enum plant)what);
                unsigned count = anomaly_step(&watch, &sample, WARM_UP, findings);
                for (unsigned i = 0; i < count; i++)
                    if (step >= begins && findings[i].signal == expected[what].signal)
                        found_s = (step + 1 - begins) * STEP_S;
            }
            if (found_s == 0)
                found_s = 3600;
            slowest_s = found_s > slowest_s ? found_s : slowest_s;
        }
        print_message("# %s: found within %u s, in all of %u days\n", expected[what].name,
                      slowest_s, SEEDS);
        assert_true(slowest_s + STEP_S <= 30); /* it may begin within a step */
    }
}

/* ---- clients ---- */

#define CLIENTS  60u
#define REGULARS 40u /* the others are visitors, for a minute or so */
#define LEAST    50u

static struct town {
    struct traffic traffic[CLIENTS];
    struct anomaly_sample samples[CLIENTS];
    struct anomaly_watch route, clients[CLIENTS];
    bool is_away[CLIENTS];
    unsigned found[CLIENTS]; /* signals, as bits */
} town;

static void town_begin(uint64_t seed)
{
    town = (struct town){0};
    for (unsigned i = 0; i < CLIENTS; i++)
        rng_init(&town.traffic[i].rng, seed * CLIENTS + i);
}

/* Rates by Zipf; some are far away, some fail often, and the lesser ones take breaks. */
static void town_call(uint32_t step)
{
    for (unsigned i = 0; i < CLIENTS; i++) {
        struct anomaly_sample *sample = &town.samples[i];
        struct rng *rng = &town.traffic[i].rng;
        *sample = sample_at(&town.traffic[i], i < REGULARS ? 200.0 / (i + 1) : 12, step);
        sample->latency_us *= 1 + i % 5;
        if (i % 7 == 6)
            sample->errors = about(rng, 0.1 * (double)sample->requests);
        town.is_away[i] ^= i >= 15 && rng_chance(rng, 80);
        if (town.is_away[i])
            *sample = (struct anomaly_sample){0};
        if (town.is_away[i] && i >= REGULARS)
            town.clients[i] = (struct anomaly_watch){0};
    }
}

/* How much is found, of the route and of all clients. */
static unsigned town_step(void)
{
    struct anomaly_finding findings[ANOMALY_SIGNAL_COUNT];
    struct anomaly_sample sum = {0};

    for (unsigned i = 0; i < CLIENTS; i++) {
        const struct anomaly_sample *sample = &town.samples[i];
        sum.requests += sample->requests;
        sum.errors += sample->errors;
        sum.denials += sample->denials;
        sum.latency_us += sample->latency_us;
        sum.client = sample->requests > sum.client ? sample->requests : sum.client;
    }
    unsigned all = anomaly_step(&town.route, &sum, WARM_UP, findings);
    struct anomaly_crowd crowd = {.requests = sum.requests};
    for (unsigned i = 0; i < CLIENTS; i++)
        anomaly_crowd_add(&crowd, &town.clients[i], &town.route, &town.samples[i], WARM_UP,
                          LEAST);
    for (unsigned i = 0; i < CLIENTS; i++) {
        unsigned count = anomaly_client_step(&town.clients[i], &town.route, &crowd,
                                             &town.samples[i], WARM_UP, LEAST, findings);
        for (all += count; count > 0; count--)
            town.found[i] |= 1u << findings[count - 1].signal;
    }
    anomaly_note_busiest(&town.route, sum.client, WARM_UP);
    return all;
}

static uint32_t town_settle(uint64_t seed)
{
    town_begin(seed);
    for (uint32_t step = 0; step < HOUR; step++) {
        town_call(step);
        town_step();
    }
    return HOUR;
}

static void a_calm_day_of_many_clients_has_less_than_one_an_hour(void **state)
{
    unsigned worst = 0, all = 0, in_hour = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= 3; seed++) {
        town_begin(seed);
        for (uint32_t step = 0; step < DAY; step++) {
            town_call(step);
            unsigned found = town_step();
            in_hour = (step % HOUR == 0 ? 0 : in_hour) + found;
            all += found;
            worst = in_hour > worst ? in_hour : worst;
        }
        for (unsigned i = 0; i < CLIENTS; i++)
            assert_int_equal(town.found[i] & 1u << ANOMALY_RATE,
                             0); /* no client is rejected */
    }
    print_message("# %u clients: %u false in 3 calm days, at most %u an hour\n", CLIENTS,
                  all, worst);
    assert_true(worst <= 1);
}

static void what_one_client_does_is_found_within_half_a_minute(void **state)
{
    static const unsigned expected[CLIENTS] = {[7] = 1u << ANOMALY_RATE,
                                               [8] = 1u << ANOMALY_ERRORS,
                                               [9] = 1u << ANOMALY_DENIALS,
                                               [10] = 1u << ANOMALY_LATENCY,
                                               [REGULARS] = 1u << ANOMALY_RATE};

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct anomaly_watch stranger = {0};
        const uint32_t begins = town_settle(seed);
        for (uint32_t step = begins; step < begins + 30 / STEP_S - 1; step++) {
            town_call(step);
            town.samples[7].requests *= 6; /* still less than the busiest */
            town.samples[8].errors = town.samples[8].requests / 2;
            town.samples[9].denials = town.samples[9].requests / 2;
            town.samples[10].latency_us *= 8;
            town.samples[REGULARS].requests = 3000; /* a client without history */
            town.clients[REGULARS] = stranger;
            town_step();
            stranger = town.clients[REGULARS];
        }
        assert_memory_equal(town.found, expected, sizeof expected);
        assert_true(anomaly_is_flooding(&stranger));
        assert_false(anomaly_is_flooding(&town.clients[8]));
    }
}

static void what_an_upstream_does_to_all_is_no_clients(void **state)
{
    const uint32_t begins = town_settle(1);
    unsigned found = 0;

    (void)state;
    for (uint32_t step = begins; step < begins + HOUR; step++) {
        town_call(step);
        for (unsigned i = 0; i < CLIENTS; i++) {
            town.samples[i].errors = town.samples[i].requests / 2;
            town.samples[i].latency_us *= 8;
        }
        found += town_step();
    }
    assert_int_equal(found, 2); /* the route's */
}

static void a_client_that_moves_from_a_lost_region_is_not_a_flood(void **state)
{
    const uint32_t begins = town_settle(1);

    (void)state;
    anomaly_route_moved(&town.route);
    for (unsigned i = 0; i < CLIENTS; i++)
        anomaly_client_moved(&town.clients[i]);
    for (uint32_t step = begins; step < begins + HOUR; step++) {
        town_call(step);
        town.samples[7].requests *= 100;
        town.samples[8].requests *= step < begins + HOUR - 5 ? 1 : 10;
        town_step();
        assert_false(anomaly_is_flooding(&town.clients[7]));
    }
    assert_true(anomaly_is_flooding(&town.clients[8]));
}

/* Groups of equal clients, with their requests per step before and after a change. */
struct group {
    unsigned count, before, after;
    bool floods;
    unsigned errors; /* per step, after the change */
};

static void check_groups(const struct group groups[3])
{
    town_begin(1);
    for (uint32_t step = 0; step < 2 * HOUR; step++) {
        const bool is_after = step >= HOUR / 2;
        unsigned i = 0;
        for (const struct group *group = groups; group < groups + 3; group++)
            for (unsigned k = 0; k < group->count; k++, i++)
                town.samples[i] = (struct anomaly_sample){
                    .requests = about(&town.traffic[i].rng,
                                      is_after ? group->after : group->before),
                    .errors = is_after ? group->errors : 0};
        town_step();
        i = 0;
        for (const struct group *group = groups; group < groups + 3; group++)
            for (unsigned k = 0; k < group->count; k++, i++)
                if (!group->floods || step == HOUR / 2 + 4)
                    assert_int_equal(anomaly_is_flooding(&town.clients[i]), group->floods);
    }
}

#define GROUP(clients, from, to)                            \
    {                                                       \
        .count = (clients), .before = (from), .after = (to) \
    }
#define FLOODS(clients, from, to)                                           \
    {                                                                       \
        .count = (clients), .before = (from), .after = (to), .floods = true \
    }

static void a_shared_rise_throttles_no_client(void **state)
{
    static const struct group cases[][3] = {
        {GROUP(4, 25, 125)},
        {GROUP(2, 25, 500)},
        {GROUP(3, 5, 200)}, /* too slow before to have a usual rate of their own */
        {GROUP(1, 200, 1600), GROUP(40, 2, 16)},
        {GROUP(4, 50, 500), GROUP(10, 0, 500)},
        {GROUP(4, 100, 1000), GROUP(6, 2, 2)}, /* monitors do not rise */
        {GROUP(2, 25, 25), GROUP(20, 0, 300)},
        {GROUP(4, 50, 50), {.count = 1, .before = 50, .after = 1000, .errors = 950}},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        check_groups(cases[i]);
}

static void a_client_that_stands_out_is_found(void **state)
{
    static const struct group cases[][3] = {
        {GROUP(1, 25, 25), FLOODS(1, 25, 250)},  {GROUP(4, 25, 125), FLOODS(1, 25, 2500)},
        {GROUP(4, 25, 125), FLOODS(1, 0, 2500)}, {GROUP(4, 25, 25), FLOODS(2, 25, 1000)},
        {GROUP(1, 5, 5), FLOODS(2, 0, 200)},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        check_groups(cases[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_calm_day_has_less_than_one_an_hour),
        cmocka_unit_test(what_is_planted_is_found_within_half_a_minute),
        cmocka_unit_test(a_calm_day_of_many_clients_has_less_than_one_an_hour),
        cmocka_unit_test(what_one_client_does_is_found_within_half_a_minute),
        cmocka_unit_test(what_an_upstream_does_to_all_is_no_clients),
        cmocka_unit_test(a_shared_rise_throttles_no_client),
        cmocka_unit_test(a_client_that_stands_out_is_found),
        cmocka_unit_test(a_client_that_moves_from_a_lost_region_is_not_a_flood),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
