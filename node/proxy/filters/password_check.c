/* The cache holds a keyed hash of the stored hash, the user and the password. A changed
 * credential therefore never matches an old entry, and nothing has to be invalidated.
 *
 * The queue is not first come, first served, or wrong guesses would starve real logins.
 * Checks that have not succeeded are counted per client address and per user name. The job
 * with the lowest counts runs next, and a full queue rejects the one with the highest. The
 * order never depends on whether a user exists. */
#include "node/proxy/filters/password_check.h"

#include "base/hash.h"
#include "node/proxy/balancer/breaker_track.h"
#include "node/proxy/exchange/grant.h"
#include "node/proxy/filters/auth.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "pki/password.h"
#include "pki/random.h"

#include <stdlib.h>

#define CACHE_SETS   1024u
#define CACHE_WAYS   4u
#define COUNTERS     4096u
#define HALF_LIFE_MS 30000u /* of the counters */

struct job {
    uv_work_t work;
    struct password_checker *checker;
    struct list_link link;    /* in the queue */
    struct list_link waiters; /* struct password_waiter */
    uint8_t key[AUTH_HASH];
    uint16_t *by_address, *by_user; /* the checker's counters */
    bool is_decoy;
    bool matches; /* written on the pool */
    size_t hash_size, password_size;
    char text[]; /* the hash, then the password */
};

/* In the exchange's arena. */
struct password_waiter {
    struct list_link link; /* of the job's waiters, or of those that are ready */
    struct exchange *exchange;
    struct job *job; /* NULL once the state is final */
    enum password_state state;
};

struct password_checker {
    struct worker *worker;
    char secret[33];
    uint64_t seed;
    struct job *running; /* owned; never NULL while the queue holds a job */
    struct list_link queue;
    unsigned queue_count;
    struct list_link ready; /* waiters to resume when the running job ends */
    uint64_t halved_ms;
    uint16_t by_address[COUNTERS], by_user[COUNTERS];
    uint8_t cache[CACHE_SETS][CACHE_WAYS][AUTH_HASH]; /* most recently used first */
};

static struct password_checker *checker_of(struct worker *worker)
{
    struct auth_worker *auth = auth_worker_of(worker);

    if (auth->passwords != NULL)
        return auth->passwords;
    struct password_checker *checker = calloc(1, sizeof *checker);
    if (checker == NULL)
        return NULL;
    worker->allocated++;
    checker->worker = worker;
    random_hex(checker->secret, sizeof checker->secret / 2);
    random_bytes(&checker->seed, sizeof checker->seed);
    list_init(&checker->queue);
    list_init(&checker->ready);
    return auth->passwords = checker;
}

void password_checker_free(struct password_checker *checker)
{
    if (checker != NULL)
        random_wipe(checker, sizeof *checker);
    free(checker);
}

/* ---- the cache ---- */

static bool make_key(const struct password_checker *checker, struct arena *arena,
                     const struct password_query *query, uint8_t ret_key[AUTH_HASH])
{
    struct slice text = arena_printf(arena, "%s %d %.*s %.*s:%.*s", checker->secret,
                                     query->is_decoy, SLICE_ARG(query->hash),
                                     SLICE_ARG(query->user), SLICE_ARG(query->password));
    const bool is_made = text.data != NULL && auth_hash(checker->worker, text, ret_key);

    random_wipe((void *)(uintptr_t)text.data, text.size);
    return is_made;
}

/* Moves the key to the front of its set, if it is there or `inserts` is set. */
static bool cache_touch(struct password_checker *checker, const uint8_t key[AUTH_HASH],
                        bool inserts)
{
    uint8_t(*set)[AUTH_HASH] =
        checker->cache[(unsigned)(key[0] << 8 | key[1]) % CACHE_SETS];
    size_t way = 0;

    while (way < CACHE_WAYS && memcmp(set[way], key, AUTH_HASH) != 0)
        way++;
    if (way == CACHE_WAYS && !inserts)
        return false;
    memmove(set + 1, set, (way < CACHE_WAYS ? way : CACHE_WAYS - 1) * AUTH_HASH);
    memcpy(set[0], key, AUTH_HASH);
    return true;
}

/* ---- the order of the queue ---- */

static void decay_counters(struct password_checker *checker)
{
    const uint64_t now_ms = worker_now_ms(checker->worker);
    const uint64_t halvings = (now_ms - checker->halved_ms) / HALF_LIFE_MS;
    const unsigned shift = halvings < 16 ? (unsigned)halvings : 16;

    if (shift == 0)
        return;
    checker->halved_ms = now_ms;
    for (size_t i = 0; i < COUNTERS; i++) {
        checker->by_address[i] = (uint16_t)(checker->by_address[i] >> shift);
        checker->by_user[i] = (uint16_t)(checker->by_user[i] >> shift);
    }
}

static uint16_t *count_check(const struct password_checker *checker, uint16_t *counters,
                             struct slice name)
{
    uint16_t *counter = &counters[hash_stable_seeded(name, checker->seed) % COUNTERS];

    if (*counter < UINT16_MAX)
        ++*counter;
    return counter;
}

static void uncount_check(uint16_t *counter)
{
    if (*counter > 0)
        --*counter;
}

static uint32_t rank_of(const struct job *job)
{
    return (uint32_t)*job->by_address << 16 | *job->by_user;
}

/* Returns the oldest job of the lowest rank, or the newest of the highest. */
static struct job *find_extreme(struct password_checker *checker, bool wants_lowest)
{
    struct job *found = NULL;

    list_each (&checker->queue, link) {
        struct job *job = container_of(link, struct job, link);
        if (found == NULL || (rank_of(job) < rank_of(found)) == wants_lowest)
            found = job;
    }
    return found;
}

/* ---- jobs ---- */

/* Frees a job. Its waiters are resumed later, never from within another request. */
static void job_end(struct job *job, enum password_state state)
{
    struct password_checker *checker = job->checker;
    struct list_link *link;

    while ((link = list_take_first(&job->waiters)) != NULL) {
        struct password_waiter *waiter = container_of(link, struct password_waiter, link);
        waiter->job = NULL;
        waiter->state = state;
        list_append(&checker->ready, link);
    }
    if (list_is_linked(&job->link)) {
        list_remove(&job->link);
        checker->queue_count--;
    }
    random_wipe(job->text + job->hash_size, job->password_size);
    free(job);
}

static void run(uv_work_t *work)
{
    struct job *job = container_of(work, struct job, work);

    job->matches =
        password_verify(slice_of(job->text, job->hash_size),
                        slice_of(job->text + job->hash_size, job->password_size));
}

static void start_next(struct password_checker *checker);

static void on_done(uv_work_t *work, int status)
{
    struct job *job = container_of(work, struct job, work);
    struct password_checker *checker = job->checker;
    const bool is_good = status == 0 && job->matches && !job->is_decoy;
    struct list_link *link;

    if (is_good) {
        cache_touch(checker, job->key, true);
        uncount_check(job->by_address);
        uncount_check(job->by_user);
    }
    checker->running = NULL;
    job_end(job, is_good ? PASSWORD_GOOD : PASSWORD_BAD);
    start_next(checker);
    while ((link = list_take_first(&checker->ready)) != NULL) {
        struct exchange *exchange =
            container_of(link, struct password_waiter, link)->exchange;
        const bool is_admitted = exchange->grant != NULL && exchange->grant->has_target;
        if (exchange->phase == PHASE_PAUSED && !is_admitted)
            exchange_resume(exchange);
        else /* an open request whose user has a new hash (grant_check.c) */
            revocation_request_scan(checker->worker);
    }
}

static void start_next(struct password_checker *checker)
{
    struct job *job = checker->running != NULL ? NULL : find_extreme(checker, true);

    if (job == NULL)
        return;
    list_remove(&job->link);
    checker->queue_count--;
    checker->running = job;
    if (uv_queue_work(&checker->worker->uv, &job->work, run, on_done) != 0)
        abort(); /* only for a missing callback */
}

static struct job *find_job(struct password_checker *checker, const uint8_t key[AUTH_HASH])
{
    if (checker->running != NULL && memcmp(checker->running->key, key, AUTH_HASH) == 0)
        return checker->running;
    list_each (&checker->queue, link) {
        struct job *job = container_of(link, struct job, link);
        if (memcmp(job->key, key, AUTH_HASH) == 0)
            return job;
    }
    return NULL;
}

/* Returns NULL if the full queue rejects this job, or when out of memory. */
static struct job *add_job(struct password_checker *checker,
                           const struct exchange *exchange,
                           const struct password_query *query, const uint8_t key[AUTH_HASH])
{
    struct job *job = malloc(sizeof *job + query->hash.size + query->password.size);
    uint8_t ip[16];
    bool is_ip6;

    if (job == NULL)
        return NULL;
    decay_counters(checker);
    breaker_track_address(exchange, query->client_ip, ip, &is_ip6);
    *job = (struct job){.checker = checker,
                        .by_address = count_check(checker, checker->by_address,
                                                  slice_of(ip, is_ip6 ? 8 : 4)),
                        .by_user = count_check(checker, checker->by_user, query->user),
                        .is_decoy = query->is_decoy,
                        .hash_size = query->hash.size,
                        .password_size = query->password.size};
    list_init(&job->waiters);
    memcpy(job->key, key, AUTH_HASH);
    memcpy(job->text, query->hash.data, query->hash.size);
    memcpy(job->text + job->hash_size, query->password.data, query->password.size);
    list_append(&checker->queue, &job->link);
    if (++checker->queue_count <= PASSWORD_QUEUE_MAX)
        return job;
    struct job *last = find_extreme(checker, false);
    const bool is_rejected = last == job;
    job_end(last, PASSWORD_OVERLOADED);
    return is_rejected ? NULL : job;
}

enum password_state password_check(struct exchange *exchange,
                                   const struct password_query *query)
{
    struct password_checker *checker = checker_of(exchange->worker);
    struct auth_request *request = auth_request_of(exchange);
    uint8_t key[AUTH_HASH];

    if (request->password != NULL)
        return request->password->state;
    if (checker == NULL || !make_key(checker, &exchange->arena, query, key))
        return PASSWORD_OVERLOADED;
    if (cache_touch(checker, key, false))
        return PASSWORD_GOOD;
    struct password_waiter *waiter = arena_alloc(&exchange->arena, sizeof *waiter);
    struct job *job = find_job(checker, key);
    if (waiter == NULL ||
        (job == NULL && (job = add_job(checker, exchange, query, key)) == NULL))
        return PASSWORD_OVERLOADED;
    *waiter = (struct password_waiter){
        .exchange = exchange, .job = job, .state = PASSWORD_PENDING};
    list_append(&job->waiters, &waiter->link);
    request->password = waiter;
    start_next(checker);
    return PASSWORD_PENDING;
}

void password_check_drop(struct exchange *exchange)
{
    struct auth_request *request = auth_request_of(exchange);
    struct password_waiter *waiter = request->password;

    if (waiter == NULL)
        return;
    request->password = NULL;
    list_remove(&waiter->link);
    struct job *job = waiter->job;
    if (job != NULL && job != job->checker->running && list_is_empty(&job->waiters))
        job_end(job, PASSWORD_BAD);
}
