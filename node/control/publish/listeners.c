/* A listener with an unchanged bind address keeps its sockets (descriptor -1). A new
 * one is probed with a plain bind, and then opened once for each worker. A listener
 * that cannot be opened does not affect the others: it is reported as `failed` in the
 * status and the log, and is retried every 2 s.
 *
 * Only open files limit the number of Listeners. They are opened oldest first, so a
 * new one never costs an older one its port. */
#include "node/control/publish/listeners.h"

#include "base/log.h"
#include "model/catalog/config_limits.h"
#include "net/socket/address.h"
#include "node/control/core/control_internal.h"
#include "node/control/core/hot_restart_state.h"
#include "node/control/core/node_status.h"
#include "node/control/publish/publish.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

/* Returns the index of the first entry whose name is not less than `name`. */
static size_t position_of(const struct publish *publish, struct slice name)
{
    size_t low = 0, high = publish->listener_count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (slice_compare(slice_from_string(publish->listeners[middle].name), name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct listener_entry *find_entry(struct publish *publish, struct slice name)
{
    const size_t at = position_of(publish, name);

    return at < publish->listener_count &&
                   slice_equal(slice_from_string(publish->listeners[at].name), name)
               ? &publish->listeners[at]
               : NULL;
}

/* Whether a Listener that this publish removes holds the address. The new sockets then
 * join its sockets; otherwise a renamed Listener would find its own port in use. */
static bool is_ours(const struct publish *publish, const char *bind)
{
    for (size_t i = 0; i < publish->listener_count; i++) {
        if (strcmp(publish->listeners[i].held, bind) == 0)
            return true;
    }
    return false;
}

static bool is_any(const struct address *address)
{
    return address->any.sa_family == AF_INET
               ? address->ip4.sin_addr.s_addr == htonl(INADDR_ANY)
               : IN6_IS_ADDR_UNSPECIFIED(&address->ip6.sin6_addr);
}

/* Whether the Listener moves between one address and the wildcard address on the same
 * port. A plain bind would always conflict with its own sockets. */
static bool conflicts_with_own_bind(const struct listener_entry *entry)
{
    struct error err = ERROR_NONE;
    struct address held, wanted;

    return entry->sockets != NULL &&
           address_parse(slice_from_string(entry->held), &held, &err) == GW_OK &&
           address_parse(slice_from_string(entry->bind), &wanted, &err) == GW_OK &&
           address_port(&held) != 0 && address_port(&held) == address_port(&wanted) &&
           (is_any(&held) || is_any(&wanted) || address_equal(&held, &wanted));
}

/* Marks one Listener as failed, and logs that once. */
static void fail_listener(struct listener_entry *entry, const char *why)
{
    if (entry->state != LISTENER_FAILED || strcmp(entry->why, why) != 0)
        log_event(LOG_ERROR, "control", "listener failed", LOG_STR("listener", entry->name),
                  LOG_STR("bind", entry->bind), LOG_STR("why", why),
                  LOG_MESSAGE("could not open a listener"));
    snprintf(entry->why, sizeof entry->why, "%.255s", why);
    entry->state = LISTENER_FAILED;
}

/* Ensures that the Listener has a socket on its bind address for each worker. On
 * failure it keeps its previous sockets and records the error. */
static void ensure_sockets(struct control *control, struct listener_entry *entry)
{
    struct error err = ERROR_NONE;
    struct listen_sockets *fresh = NULL;
    if (entry->sockets != NULL && strcmp(entry->held, entry->bind) == 0) {
        if (listen_sockets_grow(&entry->sockets, control->side.workers, &err) != GW_OK)
            log_event(LOG_ERROR, "control", "a worker has no socket of its own",
                      LOG_STR("listener", entry->name), LOG_STR("why", err.text),
                      LOG_MESSAGE("could not open a listening socket for every worker"));
    } else if (listen_sockets_open(entry->bind, control->side.workers,
                                   is_ours(publish_state(control), entry->bind) ||
                                       conflicts_with_own_bind(entry),
                                   &fresh, &err) != GW_OK) {
        fail_listener(entry, err.text);
        return;
    } else {
        listen_sockets_free(entry->sockets);
        entry->sockets = fresh;
        memcpy(entry->held, entry->bind, sizeof entry->held);
    }
    if (entry->state == LISTENER_FAILED && entry->why[0] != '\0')
        log_event(LOG_INFO, "control", "listener recovered",
                  LOG_STR("listener", entry->name), LOG_STR("bind", entry->bind),
                  LOG_MESSAGE("a listener that had failed is open again"));
    entry->state = LISTENER_OPEN;
    entry->is_optional = false;
    entry->why[0] = '\0';
}

/* Fills the rows of one Listener for one worker: its sockets, or one row that keeps
 * the current ones if nothing has changed or no descriptor is available. Without a
 * descriptor the Listener fails, so that it is retried. */
static size_t fill_rows(struct listener_entry *entry, unsigned worker, unsigned workers,
                        struct control_socket *rows)
{
    const struct listen_sockets *sockets = entry->sockets;
    size_t count = 0;

    for (size_t s = 0; entry->has_new_sockets && s < sockets->count; s++) {
        if (!listen_sockets_is_assigned(s, sockets->count, worker, workers))
            continue;
        int fd = fcntl(sockets->items[s].fd, F_DUPFD_CLOEXEC, 3);
        if (fd < 0) {
            char why[200];
            snprintf(why, sizeof why, "pass the socket to a worker: %s", strerror(errno));
            fail_listener(entry, why);
            while (count > 0)
                close(rows[--count].fd);
            break;
        }
        snprintf(rows[count].listener, sizeof rows->listener, "%s", entry->name);
        rows[count].id = sockets->items[s].id;
        rows[count++].fd = fd;
    }
    if (count == 0) {
        snprintf(rows[0].listener, sizeof rows->listener, "%s", entry->name);
        rows[0].id = 0;
        rows[0].fd = -1;
        count = 1;
    }
    return count;
}

static bool is_any_serving(const struct publish *publish)
{
    for (size_t i = 0; i < publish->listener_count; i++)
        if (publish->listeners[i].sockets != NULL)
            return true;
    return false;
}

/* A configuration change reaches every node. If a new or moved Listener made a serving node
 * unready, one busy port would take the whole cluster out of its load balancer. */
static unsigned listeners_blocking_readiness(const struct control *control)
{
    const struct publish *publish = publish_state(control);
    const bool is_serving = is_any_serving(publish);
    unsigned count = 0;

    for (size_t i = 0; i < publish->listener_count; i++) {
        const struct listener_entry *entry = &publish->listeners[i];
        count += entry->state == LISTENER_FAILED && entry->sockets == NULL &&
                 !(entry->is_optional && is_serving);
    }
    return count;
}

static size_t socket_count(const struct listener_entry *entry)
{
    return entry->sockets == NULL ? 0 : entry->sockets->count;
}

/* Fills in the entry of a Listener, and takes over the sockets that it had. */
static void carry_over(struct control *control,
                       const struct runtime_config_listener *listener, bool was_serving,
                       struct listener_entry *entry)
{
    struct listener_entry *old = find_entry(publish_state(control), listener->name);
    const struct resource *resource =
        control->visible == NULL
            ? NULL
            : catalog_get(&control->visible->catalog, KIND_LISTENER, listener->name);

    *entry = (struct listener_entry){.state = LISTENER_FAILED, .is_optional = was_serving};
    if (old != NULL) {
        *entry = *old;
        old->sockets = NULL;
    }
    snprintf(entry->name, sizeof entry->name, "%.*s", SLICE_ARG(listener->name));
    snprintf(entry->bind, sizeof entry->bind, "%s", listener->bind);
    entry->create_revision = resource == NULL ? UINT64_MAX : resource->create_revision;
}

/* Listening sockets may take half of the open files, so that clients, peers and the admin
 * API keep the rest. Control and a worker each hold a descriptor of every socket. The
 * oldest CONFIG_FORMAT_6_LISTENERS_MAX Listeners are exempt from this limit. */
static bool has_files_for(const struct control *control, struct listener_entry *entry,
                          size_t open_sockets)
{
    const size_t needed = 2 * (open_sockets + control->side.workers);
    struct rlimit limit;
    char why[200];

    if (entry->sockets != NULL || entry->age_rank < CONFIG_FORMAT_6_LISTENERS_MAX ||
        getrlimit(RLIMIT_NOFILE, &limit) != 0 || needed <= limit.rlim_cur / 2)
        return true;
    snprintf(why, sizeof why,
             "the Listeners would take more than half of the limit of %llu open files: "
             "raise it (ulimit -Hn, LimitNOFILE) or use fewer workers",
             (unsigned long long)limit.rlim_cur);
    fail_listener(entry, why);
    return false;
}

static int by_age(const void *a, const void *b)
{
    const struct listener_entry *left = *(struct listener_entry *const *)a,
                                *right = *(struct listener_entry *const *)b;

    if (left->create_revision != right->create_revision)
        return left->create_revision < right->create_revision ? -1 : 1;
    return strcmp(left->name, right->name);
}

/* Returns the entries for the runtime config's Listeners, in its order. NULL: out of
 * memory. */
static struct listener_entry *make_entries(struct control *control,
                                           struct runtime_config *runtime)
{
    const bool was_serving = is_any_serving(publish_state(control));
    const uint32_t count = runtime_config_listener_count(runtime);
    struct listener_entry *entries = calloc(count + 1, sizeof *entries);
    struct listener_entry **oldest_first =
        calloc(count + 1, sizeof(struct listener_entry *));
    size_t open_sockets = 0;

    if (entries == NULL || oldest_first == NULL) {
        free(entries);
        free((void *)oldest_first);
        return NULL;
    }
    for (uint32_t i = 0; i < count; i++) {
        carry_over(control, runtime_config_listener_at(runtime, i), was_serving,
                   &entries[i]);
        open_sockets += socket_count(&entries[i]);
        oldest_first[i] = &entries[i];
    }
    qsort((void *)oldest_first, count, sizeof(struct listener_entry *), by_age);
    for (uint32_t i = 0; i < count; i++) {
        struct listener_entry *entry = oldest_first[i];
        const struct slice failure =
            runtime_config_listener_at(runtime, (uint32_t)(entry - entries))->failure;
        const struct listen_sockets *before = entry->sockets;
        const size_t count_before = socket_count(entry);
        const bool had_failed = entry->state == LISTENER_FAILED;
        entry->age_rank = i;
        if (failure.size != 0) { /* it cannot be served, so its sockets are closed */
            char why[256];
            snprintf(why, sizeof why, "%.*s", SLICE_ARG(failure));
            fail_listener(entry, why);
            listen_sockets_free(entry->sockets);
            entry->sockets = NULL;
        } else if (!control->is_draining && has_files_for(control, entry, open_sockets)) {
            ensure_sockets(control, entry);
        }
        open_sockets = open_sockets - count_before + socket_count(entry);
        entry->has_new_sockets = publish_state(control)->are_workers_new || had_failed ||
                                 entry->sockets != before ||
                                 socket_count(entry) != count_before;
    }
    free((void *)oldest_first);
    return entries;
}

/* Control closes its descriptors of removed Listeners before it notifies the workers. */
void listeners_hand_over(struct control *control, struct runtime_config *runtime)
{
    struct publish *publish = publish_state(control);
    unsigned workers = control->side.workers;
    struct listener_entry *entries = make_entries(control, runtime);
    const size_t count = runtime_config_listener_count(runtime);
    size_t most = 0;

    if (entries == NULL) {
        log_event(LOG_ERROR, "control", "publish failed", LOG_STR("why", "out of memory"),
                  LOG_MESSAGE("could not publish the configuration to the workers"));
        return;
    }
    control_forget_listeners(control);
    free(publish->listeners);
    publish->listeners = entries;
    publish->listener_count = count;
    for (size_t i = 0; i < count; i++)
        most += socket_count(&entries[i]);
    struct control_socket *rows = calloc(most + 1, sizeof *rows);
    if (rows == NULL) {
        log_event(LOG_ERROR, "control", "publish failed", LOG_STR("why", "out of memory"),
                  LOG_MESSAGE("could not publish the configuration to the workers"));
        return;
    }
    for (unsigned w = 0; w < workers; w++) {
        size_t row_count = 0;
        for (size_t i = 0; i < count; i++) {
            if (publish->listeners[i].sockets != NULL)
                row_count +=
                    fill_rows(&publish->listeners[i], w, workers, rows + row_count);
        }
        control->side.publish(control->side.owner, w, runtime_config_ref(runtime), rows,
                              row_count);
    }
    publish->are_workers_new = false;
    free(rows);
}

void control_forget_listeners(struct control *control)
{
    for (size_t i = 0; i < publish_state(control)->listener_count; i++) {
        listen_sockets_free(publish_state(control)->listeners[i].sockets);
        publish_state(control)->listeners[i].sockets = NULL;
    }
}

/* Adds the entry of an inherited socket. NULL: out of memory. */
static struct listener_entry *insert_entry(struct publish *publish,
                                           const struct control_listener *listener)
{
    const size_t at = position_of(publish, slice_from_string(listener->name));
    struct listener_entry *entries =
        realloc(publish->listeners, (publish->listener_count + 1) * sizeof *entries);

    if (entries == NULL)
        return NULL;
    memmove(&entries[at + 1], &entries[at],
            (publish->listener_count - at) * sizeof *entries);
    publish->listeners = entries;
    publish->listener_count++;
    struct listener_entry *entry = &entries[at];
    *entry = (struct listener_entry){.state = LISTENER_OPEN};
    snprintf(entry->name, sizeof entry->name, "%s", listener->name);
    snprintf(entry->bind, sizeof entry->bind, "%s", listener->bind);
    snprintf(entry->held, sizeof entry->held, "%s", listener->bind);
    return entry;
}

void control_inherit(struct control *control, const struct control_listener *listeners,
                     size_t count)
{
    struct publish *publish = publish_state(control);

    for (size_t i = 0; i < count; i++) {
        struct slice name = slice_from_string(listeners[i].name);
        struct listener_entry *entry = find_entry(publish, name);
        if (entry == NULL)
            entry = insert_entry(publish, &listeners[i]);
        if (entry == NULL)
            close(listeners[i].fd);
        else
            listen_sockets_adopt(&entry->sockets, listeners[i].bind, listeners[i].fd);
    }
    publish->are_workers_new = true;
}

struct control_listener *control_listeners(const struct control *control, size_t *ret_count)
{
    const struct publish *publish = publish_state(control);
    size_t count = 0;

    for (size_t i = 0; i < publish->listener_count; i++)
        count += socket_count(&publish->listeners[i]);
    struct control_listener *listeners = calloc(count + 1, sizeof *listeners);
    count = 0;
    for (size_t i = 0; listeners != NULL && i < publish->listener_count; i++) {
        const struct listener_entry *entry = &publish->listeners[i];
        for (size_t s = 0; s < socket_count(entry); s++) {
            memcpy(listeners[count].name, entry->name, sizeof entry->name);
            memcpy(listeners[count].bind, entry->sockets->bind, sizeof entry->bind);
            listeners[count++].fd = entry->sockets->items[s].fd;
        }
    }
    *ret_count = count;
    return listeners;
}

void control_workers_set(struct control *control, unsigned workers)
{
    struct publish *publish = publish_state(control);

    for (unsigned i = control->side.workers; i < workers && i < CONTROL_WORKERS_MAX; i++)
        publish->worker_has[i] = false;
    control->side.workers = workers;
    publish->are_workers_new = true;
    CONTROL_NOTIFY(on_workers_changed, control);
    if (publish->current != NULL && !control->is_draining)
        listeners_hand_over(control, publish->current);
}

static void listeners_retry(struct control *control)
{
    struct publish *publish = publish_state(control);
    bool failed = false;

    for (size_t i = 0; i < publish->listener_count; i++)
        failed |= publish->listeners[i].state == LISTENER_FAILED;
    if (failed && publish->current != NULL && !control->is_draining)
        listeners_hand_over(control, publish->current);
}

static void on_tick_2s(struct control *control, uint64_t now_ms)
{
    (void)now_ms;
    listeners_retry(control);
}

static bool check_ready(const struct control *control, struct buffer *why)
{
    const bool is_old_process_serving =
        hot_restart_state_was_ready() && publish_state(control)->failure[0] == '\0';
    const bool has_config = control->nodes.state.applied != 0 &&
                            (control->is_serving || is_old_process_serving);
    const unsigned failed = listeners_blocking_readiness(control);
    char reason[40];

    if (!has_config)
        control_add_unready_reason(why, "no configuration loaded");
    if (failed != 0) {
        snprintf(reason, sizeof reason, "%u %s", failed,
                 failed == 1 ? "listener failed" : "listeners failed");
        control_add_unready_reason(why, reason);
    }
    return has_config && failed == 0;
}

static struct control_module listeners_module = {
    .name = "listeners",
    .order = ORDER_LISTENERS,
    .tick_2s = on_tick_2s,
    .is_ready = check_ready,
};
CONTROL_MODULE(listeners_module);
