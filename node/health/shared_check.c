#include "node/health/shared_check.h"

#include "base/pack.h"
#include "base/time.h"

#include <stdlib.h>

/* From the end of a check to the start of the next. The short pause hardly delays the
 * probes of one Service and its endpoint. The long one follows a check that more than
 * FEW_WAITERS shared, and matches the rate at which each of them asks. */
#define SHORT_PAUSE_MS 100
#define LONG_PAUSE_MS  250
#define FEW_WAITERS    4

/* It is freed when a pause ends without a waiter. */
struct shared_check {
    struct shared_checks *checks;
    struct list_link waiters;
    struct check *check;      /* in flight; or NULL */
    struct wheel_timer timer; /* armed unless a check is in flight */
    uint64_t next_ms;         /* when the timer is due */
    enum symptom symptom;
    size_t key_size;
    char key[];
};

struct shared_check_waiter {
    struct list_link link;
    struct shared_check *shared;
    struct shared_check_request request;
    bool has_started; /* the check in flight started after this waiter came */
};

static struct shared_check_waiter *waiter_at(struct list_link *link)
{
    return container_of(link, struct shared_check_waiter, link);
}

static struct slice key_of(const struct shared_check *shared)
{
    return slice_of(shared->key, shared->key_size);
}

static void start_at(struct shared_check *shared, uint64_t next_ms)
{
    const uint64_t now_ms = time_monotonic_ms();

    shared->next_ms = next_ms;
    loop_start_timer(shared->checks->loop, &shared->timer,
                     next_ms > now_ms ? next_ms - now_ms : 0);
}

static void waiter_free(struct shared_check_waiter *waiter)
{
    list_remove(&waiter->link);
    runtime_config_unref(waiter->request.runtime);
    free(waiter);
}

static void deliver(struct shared_check_waiter *waiter, enum check_result result,
                    const char *why)
{
    const check_done_fn done = waiter->request.done;
    void *owner = waiter->request.owner;
    struct health_slot *slot = waiter->request.endpoint->health_state;

    if (slot != NULL && result != CHECK_RESULT_VOID)
        symptom_record_check(slot, waiter->shared->symptom, time_monotonic_ms());
    waiter_free(waiter);
    done(owner, result, why);
}

static void on_checked(void *owner, enum check_result result, const char *why)
{
    struct shared_check *shared = owner;
    const uint64_t now_ms = time_monotonic_ms();
    uint64_t start_by_ms = UINT64_MAX;
    size_t count = 0;
    struct list_link ended;

    shared->check = NULL;
    list_init(&ended);
    list_each (&shared->waiters, link) {
        const struct shared_check_waiter *waiter = waiter_at(link);
        count++;
        if (waiter->has_started || waiter->request.start_by_ms < now_ms) {
            list_remove(link);
            list_append(&ended, link);
        } else if (waiter->request.start_by_ms < start_by_ms) {
            start_by_ms = waiter->request.start_by_ms;
        }
    }
    const uint64_t next_ms =
        now_ms + (count > FEW_WAITERS ? LONG_PAUSE_MS : SHORT_PAUSE_MS);
    start_at(shared, next_ms < start_by_ms ? next_ms : start_by_ms);
    /* A callback may cancel any waiter, including those in `ended`. */
    struct list_link *first;
    while ((first = list_take_first(&ended)) != NULL)
        deliver(waiter_at(first), result, why);
}

static void on_pause_end(struct wheel_timer *timer, uint64_t now_ms)
{
    struct shared_check *shared = container_of(timer, struct shared_check, timer);

    (void)now_ms;
    if (list_is_empty(&shared->waiters)) {
        table_remove(&shared->checks->by_key, key_of(shared));
        free(shared);
        return;
    }
    list_each (&shared->waiters, link)
        waiter_at(link)->has_started = true;
    const struct shared_check_request *newest = &waiter_at(shared->waiters.prev)->request;
    shared->check = check_start(shared->checks->loop, newest->runtime, newest->service,
                                newest->endpoint, on_checked, shared);
    if (shared->check == NULL) {
        on_checked(shared, CHECK_RESULT_VOID, "out of memory or file descriptors");
        return;
    }
    check_limit_connect(shared->check, newest->connect_ms);
    check_redirect_symptom(shared->check, &shared->symptom);
}

static void write_key(const struct shared_check_request *request, struct buffer *out)
{
    const struct target_endpoint *endpoint = request->endpoint;
    const bool is_hole = endpoint->health_state != NULL &&
                         health_slot_is_hole(endpoint->health_state, time_monotonic_ms());

    /* A probe with a short connect timeout must not wait for one with a long timeout. */
    pack_u64(out, request->connect_ms);
    /* A fault point applies to one Service's endpoint, not to the address. */
    pack_text(out, is_hole ? endpoint->key : SLICE(""));
    check_identity(request->service, endpoint, out);
}

/* Finds or creates the shared check. NULL: out of memory. */
static struct shared_check *shared_check_get(struct shared_checks *checks, struct slice key)
{
    struct shared_check *shared = table_get(&checks->by_key, key);

    if (shared != NULL || (shared = calloc(1, sizeof *shared + key.size)) == NULL)
        return shared;
    shared->checks = checks;
    shared->timer.fire = on_pause_end;
    shared->key_size = key.size;
    memcpy(shared->key, key.data, key.size);
    list_init(&shared->waiters);
    if (!table_put(&checks->by_key, key_of(shared), shared)) {
        free(shared);
        return NULL;
    }
    start_at(shared, 0); /* by the timer, so that all probes of this turn share the check */
    return shared;
}

struct shared_check_waiter *shared_check_wait(struct shared_checks *checks,
                                              const struct shared_check_request *request)
{
    struct buffer key;

    buffer_init(&key, 0);
    write_key(request, &key);
    struct shared_check *shared =
        key.failed ? NULL : shared_check_get(checks, buffer_slice(&key));
    buffer_deinit(&key);
    struct shared_check_waiter *waiter = shared == NULL ? NULL : calloc(1, sizeof *waiter);
    if (waiter == NULL)
        return NULL;
    waiter->shared = shared;
    waiter->request = *request;
    waiter->request.runtime = runtime_config_ref(request->runtime);
    list_append(&shared->waiters, &waiter->link);
    if (shared->check == NULL && request->start_by_ms < shared->next_ms)
        start_at(shared, request->start_by_ms);
    return waiter;
}

void shared_check_cancel(struct shared_check_waiter *waiter)
{
    if (waiter == NULL)
        return;
    struct shared_check *shared = waiter->shared;

    waiter_free(waiter);
    if (shared->check == NULL || !list_is_empty(&shared->waiters))
        return;
    check_cancel(shared->check);
    shared->check = NULL;
    start_at(shared, time_monotonic_ms() + SHORT_PAUSE_MS);
}

void shared_checks_init(struct shared_checks *checks, struct loop *loop)
{
    checks->loop = loop;
    table_init(&checks->by_key);
}

void shared_checks_deinit(struct shared_checks *checks)
{
    struct table_slot *slot;
    size_t position = 0;

    while ((slot = table_next(&checks->by_key, &position)) != NULL) {
        struct shared_check *shared = slot->value;
        loop_stop_timer(checks->loop, &shared->timer);
        free(shared);
    }
    table_deinit(&checks->by_key);
}
