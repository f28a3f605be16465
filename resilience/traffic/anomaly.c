/* All signals use one rule. They differ in their scale and in the random variation expected
 * of few requests, below which nothing is an anomaly. */
#include "resilience/traffic/anomaly.h"

#include <math.h>

#define RATE_OF    (1.0 / 120) /* weight of a step in the moving average */
#define SCORE      4.5         /* multiples of the usual deviation */
#define IN_A_ROW   3u
#define CALM_AGAIN 12u /* normal steps before it may be reported again */
#define FEW        20u /* requests per step; shares of fewer are not significant */
/* The deviation of one client: 3.6 times its rate or 3 times its latency is an anomaly. */
#define WHIM 0.2
/* Steps at an ordinary rate; the first may be a flood that just began. */
#define REGULAR_STEPS       2u
#define NEWCOMERS           4u     /* the fewest new clients that make a shared rise */
#define SPREAD_TO_DEVIATION 1.2533 /* of a mean absolute deviation, where it is normal */

struct look {
    double value; /* on the signal's transformed scale */
    double least; /* the deviation expected from chance */
    bool says_nothing, is_both_ways;
    bool is_harmless; /* however large the deviation */
};

static double angle_of(double share)
{
    return asin(sqrt(share > 1 ? 1 : share));
}

static struct look look_at(enum anomaly_signal signal, const struct anomaly_sample *sample)
{
    const double requests = (double)sample->requests;
    struct look look = {.says_nothing = sample->requests < FEW};

    if (signal == ANOMALY_RATE)
        return (struct look){.value = sqrt(requests), .least = 0.6, .is_both_ways = true};
    if (look.says_nothing)
        return look;
    look.least = 0.02 + 0.5 / sqrt(requests);
    switch (signal) {
    case ANOMALY_ERRORS:
        look.value = angle_of((double)sample->errors / requests);
        break;
    case ANOMALY_DENIALS:
        look.value = angle_of((double)sample->denials / requests);
        break;
    case ANOMALY_CLIENT:
        look.value = angle_of((double)sample->client / requests);
        break;
    default:
        look.value = log(1 + (double)sample->latency_us / requests);
        look.least = 0.05 + 0.5 / sqrt(requests);
    }
    return look;
}

/* Converts a value back from its transformed scale, for display. */
static double plain(enum anomaly_signal signal, double value)
{
    if (signal == ANOMALY_RATE)
        return value * value * 1000 / ANOMALY_STEP_MS;
    if (signal == ANOMALY_LATENCY)
        return (exp(value) - 1) / 1000;
    return sin(value) * sin(value);
}

static double clip(double value, double most)
{
    return value > most ? most : value < -most ? -most : value;
}

/* During the warm-up the baseline is the plain mean of all steps, and then a moving
 * average. */
static void learn(struct anomaly_usual *usual, double away, double deviation,
                  uint32_t warm_up)
{
    double rate = 1.0 / (usual->steps + 1);

    if (usual->steps == 0) { /* there is no baseline yet */
        usual->mean = away;
        usual->steps = 1;
        return;
    }
    if (rate < RATE_OF || usual->steps >= warm_up)
        rate = RATE_OF;
    if (usual->steps >= warm_up)
        away = clip(away, 3 * deviation);
    usual->mean += rate * away;
    usual->spread += rate * (fabs(away) - usual->spread);
    if (usual->steps < UINT32_MAX)
        usual->steps++;
}

static double deviation_of(const struct anomaly_usual *usual, const struct look *look)
{
    return fmax(usual->spread * SPREAD_TO_DEVIATION, look->least);
}

/* Returns true if the anomaly must be reported now. */
static bool count_step(struct anomaly_usual *usual, bool is_astray)
{
    usual->astray = is_astray ? (uint8_t)(usual->astray + (usual->astray < IN_A_ROW)) : 0;
    usual->calm = is_astray ? 0 : (uint8_t)(usual->calm + (usual->calm < CALM_AGAIN));
    if (usual->calm == CALM_AGAIN)
        usual->is_told = false;
    if (usual->astray < IN_A_ROW || usual->is_told)
        return false;
    usual->is_told = true;
    return true;
}

/* An outlier against a borrowed `norm` is not learnt, because it would be the only
 * history. */
static bool judge(enum anomaly_signal signal, const struct look *look,
                  struct anomaly_usual *usual, const struct anomaly_usual *norm,
                  uint32_t warm_up, struct anomaly_finding *ret_finding)
{
    const double deviation = deviation_of(norm, look);
    const double score = (look->value - norm->mean) / deviation;
    const bool is_astray = norm->steps >= warm_up && !look->is_harmless &&
                           (look->is_both_ways ? fabs(score) : score) >= SCORE;
    const bool is_new = count_step(usual, is_astray);

    if (is_new)
        *ret_finding = (struct anomaly_finding){.signal = signal,
                                                .value = plain(signal, look->value),
                                                .usual = plain(signal, norm->mean),
                                                .score = score};
    if (norm == usual || !is_astray)
        learn(usual, look->value - usual->mean, deviation, warm_up);
    return is_new;
}

unsigned anomaly_step(struct anomaly_watch *watch, const struct anomaly_sample *sample,
                      uint32_t warm_up,
                      struct anomaly_finding findings[ANOMALY_SIGNAL_COUNT])
{
    unsigned count = 0;

    for (enum anomaly_signal i = 0; i < ANOMALY_SIGNAL_COUNT; i++) {
        const struct look look = look_at(i, sample);
        if (!look.says_nothing)
            count += judge(i, &look, &watch->usual[i], &watch->usual[i], warm_up,
                           &findings[count]);
    }
    return count;
}

static struct look look_at_client(enum anomaly_signal signal,
                                  const struct anomaly_sample *sample,
                                  const struct anomaly_usual *norm)
{
    struct look look = look_at(signal, sample);

    look.is_both_ways = false;
    if (signal == ANOMALY_RATE)
        look.least = fmax(look.least, WHIM * norm->mean);
    if (signal == ANOMALY_LATENCY)
        look.least += WHIM;
    return look;
}

/* ---- rises that clients share ---- */

static const struct anomaly_usual *rate_norm(const struct anomaly_watch *client,
                                             const struct anomaly_watch *route,
                                             uint32_t warm_up)
{
    return client->usual[ANOMALY_RATE].steps < warm_up ? &route->busiest
                                                       : &client->usual[ANOMALY_RATE];
}

/* Whether the rate is an anomaly even after it is divided by `factor`. */
static bool has_risen(const struct anomaly_usual *norm, const struct anomaly_sample *sample,
                      double factor, uint32_t warm_up, uint64_t least)
{
    const struct look look = look_at_client(ANOMALY_RATE, sample, norm);

    return sample->requests >= FEW && sample->requests >= least && norm->steps >= warm_up &&
           look.value / sqrt(factor) - norm->mean >= SCORE * deviation_of(norm, &look);
}

static bool is_regular(const struct anomaly_watch *client)
{
    return client->level_steps >= REGULAR_STEPS;
}

static double log_rise(const struct anomaly_watch *client, const struct anomaly_usual *norm,
                       const struct anomaly_sample *sample)
{
    return log((double)sample->requests /
               fmax(1, is_regular(client) ? client->level : norm->mean * norm->mean));
}

void anomaly_crowd_add(struct anomaly_crowd *crowd, const struct anomaly_watch *client,
                       const struct anomaly_watch *route,
                       const struct anomaly_sample *sample, uint32_t warm_up,
                       uint64_t least)
{
    const struct anomaly_usual *norm = rate_norm(client, route, warm_up);

    if (sample->requests == 0)
        return;
    crowd->regulars += is_regular(client);
    crowd->newcomers += !is_regular(client);
    if (!has_risen(norm, sample, 1, warm_up, least))
        return;
    crowd->risen_requests += sample->requests;
    if (is_regular(client)) {
        crowd->risen_regulars++;
        crowd->risen_level += client->level;
        crowd->regular_log += log_rise(client, norm, sample);
    } else {
        crowd->risen_newcomers++;
        crowd->newcomer_log += log_rise(client, norm, sample);
    }
}

/* By what factor the other clients have risen, seen from a risen client; at least 1. Risen
 * clients excuse each other only if they are most of the route, or a few floods would. */
static double shared_rise(const struct anomaly_crowd *crowd,
                          const struct anomaly_watch *route, bool is_own_regular,
                          double own_log)
{
    const double usual = pow(route->usual[ANOMALY_RATE].mean, 2);
    const double rest = fmax(0, (double)crowd->requests - (double)crowd->risen_requests);
    double factor = (rest + FEW) / (fmax(0, usual - crowd->risen_level) + FEW);

    if (crowd->risen_regulars > 1 &&
        (2 * crowd->risen_regulars > crowd->regulars || 3 * crowd->risen_level > 2 * usual))
        factor = fmax(factor, exp((crowd->regular_log - (is_own_regular ? own_log : 0)) /
                                  (crowd->risen_regulars - is_own_regular)));
    if (crowd->risen_newcomers >= NEWCOMERS &&
        2 * (crowd->risen_newcomers + crowd->risen_regulars) >
            crowd->regulars + crowd->newcomers)
        factor = fmax(factor, exp((crowd->newcomer_log - (is_own_regular ? 0 : own_log)) /
                                  (crowd->risen_newcomers - !is_own_regular)));
    return fmax(factor, 1);
}

/* Whether the client's rate is explained by the others' rise, or by retries of server
 * errors. A shared rise that lasts becomes the client's usual rate at once: otherwise the
 * route would get used to it first, and the client would then seem to stand out. */
static bool is_rate_excused(struct anomaly_watch *client, const struct anomaly_watch *route,
                            const struct anomaly_crowd *crowd,
                            const struct anomaly_sample *sample, uint32_t warm_up,
                            uint64_t least)
{
    const struct anomaly_usual *norm = rate_norm(client, route, warm_up);
    struct anomaly_usual *usual = &client->usual[ANOMALY_RATE];
    const double requests = (double)sample->requests;

    if (!has_risen(norm, sample, 1, warm_up, least)) {
        client->shared_steps = 0;
        if (sample->requests > 0) {
            client->level_steps += client->level_steps < UINT32_MAX;
            client->level +=
                (requests - client->level) * fmax(1.0 / client->level_steps, RATE_OF);
        }
        return true;
    }
    const double factor =
        shared_rise(crowd, route, is_regular(client), log_rise(client, norm, sample));
    if (has_risen(norm, sample, factor, warm_up, least)) {
        const struct anomaly_sample served = {
            .requests =
                sample->errors < sample->requests ? sample->requests - sample->errors : 0};
        client->shared_steps = 0;
        return !has_risen(norm, &served, factor, warm_up, least);
    }
    if (++client->shared_steps >= IN_A_ROW) {
        client->shared_steps = 0;
        usual->mean = sqrt(requests);
        usual->steps = usual->steps > warm_up ? usual->steps : warm_up;
    }
    return true;
}

unsigned anomaly_client_step(struct anomaly_watch *client,
                             const struct anomaly_watch *route,
                             const struct anomaly_crowd *crowd,
                             const struct anomaly_sample *sample, uint32_t warm_up,
                             uint64_t least,
                             struct anomaly_finding findings[ANOMALY_SIGNAL_COUNT])
{
    const bool is_excused = is_rate_excused(client, route, crowd, sample, warm_up, least);
    unsigned count = 0;

    for (enum anomaly_signal i = 0; i < ANOMALY_CLIENT; i++) {
        struct anomaly_usual *usual = &client->usual[i];
        /* The route's baseline would adapt before that of an infrequent client, which would
         * then be blamed. */
        if (i != ANOMALY_RATE && route->usual[i].astray == IN_A_ROW)
            *usual = (struct anomaly_usual){0};
        if (sample->requests < FEW) {
            count_step(usual, false);
            continue;
        }
        const struct anomaly_usual *norm =
            i == ANOMALY_RATE ? rate_norm(client, route, warm_up) : usual;
        struct look look = look_at_client(i, sample, norm);
        look.is_harmless = i == ANOMALY_RATE ? is_excused : route->usual[i].astray > 0;
        count += judge(i, &look, usual, norm, warm_up, &findings[count]);
    }
    return count;
}

void anomaly_note_busiest(struct anomaly_watch *route, uint64_t requests, uint32_t warm_up)
{
    struct anomaly_usual *usual = &route->busiest;
    const struct look look =
        look_at_client(ANOMALY_RATE, &(struct anomaly_sample){.requests = requests}, usual);

    learn(usual, look.value - usual->mean, deviation_of(usual, &look), warm_up);
}

void anomaly_route_moved(struct anomaly_watch *route)
{
    route->busiest = (struct anomaly_usual){0};
}

void anomaly_client_moved(struct anomaly_watch *client)
{
    client->usual[ANOMALY_RATE] = (struct anomaly_usual){0};
    client->level_steps = 0;
}

bool anomaly_is_flooding(const struct anomaly_watch *client)
{
    return client->usual[ANOMALY_RATE].astray == IN_A_ROW;
}

const char *anomaly_signal_name(enum anomaly_signal signal)
{
    static const char *const names[] = {
#define X(name, word) [ANOMALY_##name] = word,
        ANOMALY_SIGNALS(X)
#undef X
    };

    return names[signal];
}
