/* One timer starts all lookups, and is set to the next that is due. Finding that scans all
 * names, so a finished lookup only ever moves the timer earlier.
 *
 * Following a new catalog visits only the Services that changed, and handing results to a
 * compile only the names that changed. */
#include "node/control/discovery/discover.h"

#include "base/list.h"
#include "base/log.h"
#include "base/table.h"
#include "base/time.h"

#include <stdlib.h>
#include <string.h>

/* Limits logging of a name's changes: some servers return a different set each time. */
#define LOG_EVERY_MS       60000
#define FAILURES_UNHEALTHY 2      /* failures after which another node should resolve */
#define UNHEALTHY_MS       600000 /* how long this node then avoids the lease */

const char *const discover_result_names[DISCOVER_RESULTS] = {"ok", "not_found", "timeout",
                                                             "failed", "malformed"};

/* The TTL limits of one entry of a Service's `dns`. */
struct name_use {
    uint64_t min_ttl_ms, max_ttl_ms;
};

struct name {
    struct discover *discover;
    struct list_link link, in_changed, in_new, in_touched;
    struct name_use *uses; /* owned */
    size_t use_count, use_capacity;
    char text[DNS_NAME_SIZE];
    bool is_srv;
    bool is_answered;  /* a lookup has finished, even if it failed */
    bool is_truncated; /* its last answer had too many addresses */
    uint64_t min_ttl_ms, max_ttl_ms;
    struct dns_select accord;
    uint64_t due_ms, logged_ms;
    unsigned failures;
    struct dns_lookup_round *round; /* NULL: no lookup is in flight */
};

struct discover {
    uv_timer_t timer;
    struct list_link names;   /* the least recently looked up first */
    struct table by_text[2];  /* indexed by is_srv */
    struct catalog followed;  /* a clone */
    struct discovered *known; /* the results, except for `changed_names` */
    struct list_link changed_names;
    struct list_link new_names; /* whose replicated set has not been read yet */
    uint64_t next_burst_ms;
    discover_fn changed;
    void *owner;
    uint64_t version, names_removed;
    enum discover_role role;
    uint64_t ails_until_ms;
    uint64_t hold_until_ms; /* 0: nothing is waited for */
    bool has_news;          /* reported from the timer, never from a lookup callback */
    bool has_refused, allows_empty;
    struct discover_counts counts;
};

static void schedule(struct discover *discover);
static void schedule_by(struct discover *discover, uint64_t due_ms);

/* ---- lookup results ---- */

static void name_free(struct name *name)
{
    dns_lookup_round_cancel(name->round);
    list_remove(&name->link);
    list_remove(&name->in_changed);
    list_remove(&name->in_new);
    list_remove(&name->in_touched);
    free(name->uses);
    free(name);
}

static void forget(struct name *name)
{
    table_remove(&name->discover->by_text[name->is_srv], slice_from_string(name->text));
    name->discover->counts.names--;
    name->discover->names_removed++;
    /* If this fails for lack of memory, add() has the entry replaced before it is used. */
    discovered_put(name->discover->known, slice_from_string(name->text), name->is_srv, NULL,
                   0);
    name_free(name);
}

/* The next discover_known() converts the name's set again. An equal set needs that too if
 * its SRV targets differ, because the addresses of a target share its weight. */
static void mark_changed(struct name *name)
{
    if (!list_is_linked(&name->in_changed))
        list_append(&name->discover->changed_names, &name->in_changed);
}

/* Records that the name's addresses changed. */
static void note_change(struct name *name, unsigned before, uint64_t now_ms)
{
    struct discover *discover = name->discover;
    bool is_quiet = name->logged_ms != 0 && now_ms - name->logged_ms < LOG_EVERY_MS;

    mark_changed(name);
    discover->version++;
    discover->counts.changes++;
    discover->has_news = true;
    log_event(is_quiet ? LOG_DEBUG : LOG_INFO, "control", "endpoints by dns",
              LOG_STR("name", name->text), LOG_U64("addresses", name->accord.set.count),
              LOG_U64("before", before), LOG_U64("index", name->accord.index),
              LOG_MESSAGE("the addresses of a DNS name changed"));
    if (!is_quiet)
        name->logged_ms = now_ms;
}

/* Ignores names that have never resolved. One failing name among many counts. */
static bool has_failing(const struct discover *discover)
{
    list_each (&discover->names, link) {
        if (container_of(link, struct name, link)->failures >= FAILURES_UNHEALTHY)
            return true;
    }
    return false;
}

static void succeeded(struct name *name, const struct discover_set *found, uint64_t now_ms)
{
    struct discover *discover = name->discover;
    unsigned before = name->accord.set.count;

    if (name->failures > 0)
        log_event(LOG_INFO, "control", "dns name answers again",
                  LOG_STR("name", name->text), LOG_MESSAGE("a DNS name resolves again"));
    name->failures = 0;
    if (discover->ails_until_ms != 0 && !has_failing(discover))
        discover->ails_until_ms = 0;
    discover->counts.lookups[DISCOVER_OK]++;
    if (name->is_srv)
        mark_changed(name);
    if (dns_select_find(&name->accord, discover->role, found))
        note_change(name, before, now_ms);
}

static void failed(struct name *name, enum discover_result result, uint64_t now_ms)
{
    if (result == DISCOVER_OK) /* an SRV record that marks the service as unavailable */
        result = DISCOVER_NOT_FOUND;
    name->discover->counts.lookups[result]++;
    if (name->failures++ == 0)
        log_event(LOG_WARN, "control", "dns name without an answer",
                  LOG_STR("name", name->text), LOG_STR("type", name->is_srv ? "srv" : "a"),
                  LOG_STR("why", discover_result_names[result]),
                  LOG_U64("kept", name->accord.set.count),
                  LOG_MESSAGE("a DNS lookup failed or returned no addresses"));
    if (name->failures >= FAILURES_UNHEALTHY && result > DISCOVER_NOT_FOUND)
        name->discover->ails_until_ms = now_ms + UNHEALTHY_MS;
}

static void ended(void *owner, const struct discover_finding *finding)
{
    struct name *name = owner;
    struct discover *discover = name->discover;
    uint64_t now_ms = time_monotonic_ms();

    discover->counts.addresses_dropped += finding->dropped;
    if (finding->has_answer)
        name->is_truncated = finding->dropped > 0;
    if (finding->has_answer || (finding->is_withdrawn && discover->allows_empty))
        succeeded(name, &finding->set, now_ms);
    else
        failed(name, finding->result, now_ms);
    name->due_ms = now_ms + discover_wait_ms(name->min_ttl_ms, name->max_ttl_ms,
                                             finding->ttl_s, name->failures);
    /* A result that must be replicated does not count until it has been. */
    bool is_told = dns_select_has_unrecorded(&name->accord, discover->role);
    discover->has_news |= is_told || !name->is_answered;
    name->is_answered |= !is_told;
    const uint64_t due_ms = discover->has_news ? now_ms : name->due_ms;
    schedule_by(discover,
                due_ms > discover->next_burst_ms ? due_ms : discover->next_burst_ms);
}

static void begin(struct name *name)
{
    struct discover *discover = name->discover;

    if (!dns_lookup_round(discover->timer.loop, name->text, name->is_srv, &name->accord.set,
                          ended, name, &name->round))
        name->due_ms = time_monotonic_ms() + name->max_ttl_ms;
}

/* ---- scheduling ---- */

static void on_timer(uv_timer_t *timer)
{
    struct discover *discover = timer->data;
    uint64_t now_ms = time_monotonic_ms();

    /* Starts are paced. A limit on concurrent lookups would let slow names block others. */
    unsigned starts_left = now_ms < discover->next_burst_ms ? 0 : DISCOVER_BURST_MAX;
    struct list_link begun, *first;
    list_init(&begun);
    list_each (&discover->names, link) {
        struct name *name = container_of(link, struct name, link);
        if (starts_left == 0 || discover->role == DISCOVER_FOLLOWS)
            break;
        if (name->round == NULL && name->due_ms <= now_ms) {
            list_remove(link);
            list_append(&begun, link);
            begin(name);
            if (--starts_left == 0)
                discover->next_burst_ms = now_ms + DISCOVER_BURST_MS;
        }
    }
    /* They go to the end, so that names with a short TTL cannot starve the others. */
    while ((first = list_take_first(&begun)) != NULL)
        list_append(&discover->names, first);
    bool is_over = discover->hold_until_ms != 0 && discover->hold_until_ms <= now_ms;
    bool has_news = discover->has_news;
    discover->has_news = false;
    schedule(discover);
    if (is_over || has_news)
        discover->changed(discover->owner);
}

/* Makes the timer fire no later than `due_ms`. */
static void schedule_by(struct discover *discover, uint64_t due_ms)
{
    const uint64_t now_ms = time_monotonic_ms();
    const uint64_t wait_ms = due_ms > now_ms ? due_ms - now_ms : 0;

    if (!uv_is_active((uv_handle_t *)&discover->timer) ||
        wait_ms < uv_timer_get_due_in(&discover->timer))
        uv_timer_start(&discover->timer, on_timer, wait_ms, 0);
}

/* Sets the timer to the next due time. */
static void schedule(struct discover *discover)
{
    uint64_t now_ms = time_monotonic_ms(), next_ms = UINT64_MAX;

    if (discover->hold_until_ms > now_ms)
        next_ms = discover->hold_until_ms;
    if (discover->has_news)
        next_ms = now_ms;
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): lost in lists */
    list_each (&discover->names, link) {
        const struct name *name = container_of(link, struct name, link);
        const uint64_t due_ms =
            name->due_ms > discover->next_burst_ms ? name->due_ms : discover->next_burst_ms;
        if (name->round == NULL && discover->role != DISCOVER_FOLLOWS && due_ms < next_ms)
            next_ms = due_ms;
    }
    if (next_ms == UINT64_MAX) {
        uv_timer_stop(&discover->timer);
        return;
    }
    uv_timer_start(&discover->timer, on_timer, next_ms > now_ms ? next_ms - now_ms : 0, 0);
}

/* ---- configured names ---- */

static struct name *add(struct discover *discover, const struct service_dns *dns)
{
    struct name *name = dns->name.size < DNS_NAME_SIZE ? calloc(1, sizeof *name) : NULL;

    if (name != NULL)
        memcpy(name->text, dns->name.data, dns->name.size);
    if (name == NULL || !table_put(&discover->by_text[dns->type == DNS_SRV],
                                   slice_from_string(name->text), name)) {
        free(name);
        discover->counts.names_refused++;
        return NULL;
    }
    name->discover = discover;
    name->is_srv = dns->type == DNS_SRV;
    list_append(&discover->names, &name->link);
    list_append(&discover->changed_names, &name->in_changed);
    list_append(&discover->new_names, &name->in_new);
    discover->counts.names++;
    if (discover->hold_until_ms == 0)
        discover->hold_until_ms = time_monotonic_ms() + DISCOVER_HOLD_MS;
    return name;
}

/* If several Services use the name, the smallest value of each TTL limit applies. */
static void update_limits(struct name *name)
{
    name->min_ttl_ms = name->max_ttl_ms = UINT64_MAX;
    for (size_t i = 0; i < name->use_count; i++) {
        if (name->uses[i].min_ttl_ms < name->min_ttl_ms)
            name->min_ttl_ms = name->uses[i].min_ttl_ms;
        if (name->uses[i].max_ttl_ms < name->max_ttl_ms)
            name->max_ttl_ms = name->uses[i].max_ttl_ms;
    }
    if (name->max_ttl_ms < name->min_ttl_ms)
        name->max_ttl_ms = name->min_ttl_ms;
    const uint64_t latest_ms = time_monotonic_ms() + name->max_ttl_ms;
    if (name->due_ms > latest_ms)
        name->due_ms = latest_ms;
}

/* The names whose uses a new catalog changes. */
struct following {
    struct discover *discover;
    struct list_link touched;
};

static void touch(struct following *following, struct name *name)
{
    if (!list_is_linked(&name->in_touched))
        list_append(&following->touched, &name->in_touched);
}

static void add_use(struct following *following, const struct service_dns *dns)
{
    struct discover *discover = following->discover;
    struct name *name = table_get(&discover->by_text[dns->type == DNS_SRV], dns->name);

    if (name == NULL && (name = add(discover, dns)) == NULL)
        return;
    touch(following, name);
    if (name->use_count == name->use_capacity) {
        const size_t capacity = 2 * name->use_capacity + 1;
        struct name_use *grown = realloc(name->uses, capacity * sizeof *grown);
        if (grown == NULL) {
            discover->counts.names_refused++;
            return;
        }
        name->uses = grown;
        name->use_capacity = capacity;
    }
    name->uses[name->use_count++] = (struct name_use){dns->min_ttl_ms, dns->max_ttl_ms};
}

static void remove_use(struct following *following, const struct service_dns *dns)
{
    struct name *name =
        table_get(&following->discover->by_text[dns->type == DNS_SRV], dns->name);

    for (size_t i = 0; name != NULL && i < name->use_count; i++) {
        if (name->uses[i].min_ttl_ms == dns->min_ttl_ms &&
            name->uses[i].max_ttl_ms == dns->max_ttl_ms) {
            name->uses[i] = name->uses[--name->use_count];
            touch(following, name);
            return;
        }
    }
}

static bool follow_service(void *context, const struct resource *before,
                           const struct resource *after)
{
    for (size_t i = 0; before != NULL && i < before->service->dns.count; i++)
        remove_use(context, &before->service->dns.items[i]);
    for (size_t i = 0; after != NULL && i < after->service->dns.count; i++)
        add_use(context, &after->service->dns.items[i]);
    return true;
}

/* After a lack of memory some uses are missing, so all are counted again. */
static void remove_all_uses(struct following *following)
{
    list_each (&following->discover->names, link) {
        struct name *name = container_of(link, struct name, link);
        name->use_count = 0;
        touch(following, name);
    }
}

void discover_allow_empty(struct discover *discover, bool is_allowed)
{
    discover->allows_empty = is_allowed;
}

void discover_follow(struct discover *discover, const struct catalog *catalog)
{
    struct following following = {discover};
    struct list_link *link;
    struct catalog next;

    list_init(&following.touched);
    if (catalog == NULL)
        catalog_init(&next);
    else
        catalog_clone(catalog, &next);
    if (discover->has_refused)
        remove_all_uses(&following);
    discover->counts.names_refused = 0;
    catalog_diff(discover->has_refused ? NULL : &discover->followed, &next, KIND_SERVICE,
                 follow_service, &following);
    catalog_deinit(&discover->followed);
    discover->followed = next;
    while ((link = list_take_first(&following.touched)) != NULL) {
        struct name *name = container_of(link, struct name, in_touched);
        if (name->use_count == 0) {
            forget(name);
            continue;
        }
        update_limits(name);
        if (name->round == NULL && discover->role != DISCOVER_FOLLOWS)
            schedule_by(discover, name->due_ms);
    }
    if (discover->counts.names_refused > 0 && !discover->has_refused)
        log_event(LOG_ERROR, "control", "no memory for dns names",
                  LOG_U64("not_resolved", discover->counts.names_refused),
                  LOG_MESSAGE("out of memory; some DNS names are not resolved"));
    discover->has_refused = discover->counts.names_refused > 0;
    if (discover->hold_until_ms != 0)
        schedule_by(discover, discover->hold_until_ms);
}

bool discover_is_settled(struct discover *discover)
{
    bool is_over = discover->hold_until_ms <= time_monotonic_ms();

    if (!is_over) {
        list_each (&discover->names, link) {
            if (!container_of(link, struct name, link)->is_answered)
                return false;
        }
    }
    discover->hold_until_ms = 0;
    return true;
}

struct discovered *discover_known(struct discover *discover)
{
    struct discovered_address addresses[DISCOVER_ADDRESSES_MAX];

    list_each (&discover->changed_names, link) {
        const struct name *name = container_of(link, struct name, in_changed);
        discover_set_write(&name->accord.set, addresses);
        if (!discovered_put(discover->known, slice_from_string(name->text), name->is_srv,
                            addresses, name->accord.set.count))
            return NULL;
        list_remove(link);
    }
    return discovered_clone(discover->known);
}

uint64_t discover_version(const struct discover *discover)
{
    return discover->version;
}

uint64_t discover_names_removed(const struct discover *discover)
{
    return discover->names_removed;
}

const struct discover_counts *discover_counts(struct discover *discover)
{
    struct discover_counts *counts = &discover->counts;

    counts->endpoints = counts->alone = counts->unrecorded = counts->truncated = 0;
    counts->index = 0;
    list_each (&discover->names, link) {
        const struct name *name = container_of(link, struct name, link);
        counts->endpoints += name->accord.set.count;
        counts->alone += name->accord.is_own;
        counts->unrecorded += name->accord.index == 0 &&
                              dns_select_has_unrecorded(&name->accord, discover->role);
        if (name->is_truncated && discover->role != DISCOVER_FOLLOWS &&
            (counts->truncated++ == 0 || strcmp(name->text, counts->truncated_name) < 0))
            counts->truncated_name = name->text;
        if (name->accord.index > counts->index)
            counts->index = name->accord.index;
    }
    return counts;
}

/* ---- replication ---- */

enum discover_role discover_role(const struct discover *discover)
{
    return discover->role;
}

void discover_turn(struct discover *discover, enum discover_role role)
{
    uint64_t now_ms = time_monotonic_ms();

    if (role == discover->role)
        return;
    list_each (&discover->names, link) {
        struct name *name = container_of(link, struct name, link);
        dns_select_turn(&name->accord, discover->role, role, now_ms);
        name->failures = 0;
        if (!name->accord.has_found)
            name->due_ms = now_ms;
    }
    discover->role = role;
    discover->has_news = true;
    schedule(discover);
}

static void agree(struct name *name, discover_agreed_fn agreed, void *owner,
                  uint64_t now_ms)
{
    struct discover *discover = name->discover;
    struct discover_set set = {.count = 0};
    const bool was_agreed = name->accord.index != 0;
    const unsigned before = name->accord.set.count;
    const uint64_t index = agreed(owner, slice_from_string(name->text), name->is_srv, &set);

    list_remove(&name->in_new);
    if (name->is_srv && index != name->accord.index)
        mark_changed(name);
    if (dns_select_agree(&name->accord, discover->role, &set, index))
        note_change(name, before, now_ms);
    if (index == 0)
        return;
    discover->has_news |= !name->is_answered;
    name->is_answered = true;
    /* A recorded set counts as a result until it is known whether this node is alone. */
    if (!was_agreed && discover->role == DISCOVER_ALONE && !name->accord.has_found)
        name->due_ms = now_ms + DISCOVER_ALONE_MS;
}

void discover_agree(struct discover *discover, discover_agreed_fn agreed, void *owner)
{
    const uint64_t now_ms = time_monotonic_ms();

    list_each (&discover->names, link)
        agree(container_of(link, struct name, link), agreed, owner, now_ms);
    schedule(discover);
}

void discover_agree_new(struct discover *discover, discover_agreed_fn agreed, void *owner)
{
    const uint64_t now_ms = time_monotonic_ms();

    list_each (&discover->new_names, link)
        agree(container_of(link, struct name, in_new), agreed, owner, now_ms);
    if (discover->has_news)
        schedule_by(discover, now_ms);
}

void discover_update(struct discover *discover)
{
    uint64_t now_ms = time_monotonic_ms();

    list_each (&discover->names, link) {
        struct name *name = container_of(link, struct name, link);
        unsigned before = name->accord.set.count;
        if (dns_select_update(&name->accord, discover->role, now_ms))
            note_change(name, before, now_ms);
    }
    if (discover->has_news)
        schedule(discover);
}

void discover_each_unrecorded(struct discover *discover, discover_unrecorded_fn news,
                              void *owner)
{
    list_each (&discover->names, link) {
        const struct name *name = container_of(link, struct name, link);
        if (dns_select_has_unrecorded(&name->accord, discover->role) &&
            !news(owner, slice_from_string(name->text), name->is_srv, &name->accord.found))
            return;
    }
}

bool discover_is_failing(const struct discover *discover)
{
    return time_monotonic_ms() < discover->ails_until_ms;
}

/* ---- lifecycle ---- */

enum result discover_open(uv_loop_t *loop, discover_fn changed, void *owner,
                          struct discover **ret_discover, struct error *err)
{
    struct discover *discover = calloc(1, sizeof *discover);

    if (discover == NULL || (discover->known = discovered_new()) == NULL) {
        free(discover);
        return error_set(err, GW_NO_MEMORY, "open discovery");
    }
    catalog_init(&discover->followed);
    list_init(&discover->changed_names);
    list_init(&discover->new_names);
    discover->changed = changed;
    discover->owner = owner;
    list_init(&discover->names);
    table_init(&discover->by_text[0]);
    table_init(&discover->by_text[1]);
    uv_timer_init(loop, &discover->timer);
    discover->timer.data = discover;
    *ret_discover = discover;
    return GW_OK;
}

static void closed(uv_handle_t *handle)
{
    free(handle->data);
}

void discover_close(struct discover *discover)
{
    struct list_link *link;

    if (discover == NULL)
        return;
    while ((link = list_take_first(&discover->names)) != NULL)
        name_free(container_of(link, struct name, link));
    catalog_deinit(&discover->followed);
    discovered_unref(discover->known);
    table_deinit(&discover->by_text[0]);
    table_deinit(&discover->by_text[1]);
    uv_close((uv_handle_t *)&discover->timer, closed);
}
