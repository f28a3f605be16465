/* Listeners and their sockets: a snapshot's way to the workers.
 *
 * A listener whose bind is as it was keeps what each worker has (-1); a new one is opened
 * once for each worker, probed with a plain bind first. One that cannot be opened leaves
 * the others alone: it is `failed`, told in status and log, and tried again every
 * CONTROL_REDIAL_MS. */
#include "base/log.h"
#include "net/address.h"
#include "node/control/room.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static struct listener_entry *find_entry(struct publish *publish, struct slice name)
{
    for (size_t i = 0; i < publish->listener_count; i++) {
        if (slice_equal(slice_from_string(publish->listeners[i].name), name))
            return &publish->listeners[i];
    }
    return NULL;
}

/* The address is ours already, under another name that goes away with this very publish:
 * more sockets come beside those, or a rename would find its own port busy. */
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

/* From one address of a port to all of them, or back: a plain bind would find the
 * Listener's own sockets in its way for ever. */
static bool is_in_own_way(const struct listener_entry *entry)
{
    struct error err = ERROR_NONE;
    struct address held, wanted;

    return entry->sockets != NULL &&
           address_parse(slice_from_string(entry->held), &held, &err) == GW_OK &&
           address_parse(slice_from_string(entry->bind), &wanted, &err) == GW_OK &&
           address_port(&held) != 0 && address_port(&held) == address_port(&wanted) &&
           (is_any(&held) || is_any(&wanted) || address_equal(&held, &wanted));
}

/* What cannot be served though the others can: told once. */
static void fail_listener(struct listener_entry *entry, const char *why)
{
    if (entry->state != LISTENER_FAILED || strcmp(entry->why, why) != 0)
        log_event(LOG_ERROR, "control", "listener failed", LOG_STR("listener", entry->name),
                  LOG_STR("bind", entry->bind), LOG_STR("why", why));
    snprintf(entry->why, sizeof entry->why, "%.255s", why);
    entry->state = LISTENER_FAILED;
}

/* Has the Listener sockets on its bind, as many as there are workers? If not, what it had
 * stays, and it is said why. */
static void see_to_sockets(struct control *control, struct listener_entry *entry)
{
    struct error err = ERROR_NONE;
    struct sockets *fresh = NULL;
    if (entry->sockets != NULL && strcmp(entry->held, entry->bind) == 0) {
        if (sockets_grow(&entry->sockets, control->side.workers, &err) != GW_OK)
            log_event(LOG_ERROR, "control", "a worker has no socket of its own",
                      LOG_STR("listener", entry->name), LOG_STR("why", err.text));
    } else if (sockets_open(entry->bind, control->side.workers,
                            is_ours(&control->publish, entry->bind) || is_in_own_way(entry),
                            &fresh, &err) != GW_OK) {
        fail_listener(entry, err.text);
        return;
    } else {
        sockets_free(entry->sockets);
        entry->sockets = fresh;
        memcpy(entry->held, entry->bind, sizeof entry->held);
    }
    if (entry->state == LISTENER_FAILED && entry->why[0] != '\0')
        log_event(LOG_INFO, "control", "listener recovered",
                  LOG_STR("listener", entry->name), LOG_STR("bind", entry->bind));
    entry->state = LISTENER_OPEN;
    entry->is_optional = false;
    entry->why[0] = '\0';
}

/* The rows of one Listener for one worker: its sockets, or, where nothing has changed or no
 * descriptor is to be had, one that says to keep what there is. */
static size_t fill_rows(const struct listener_entry *entry, bool is_new, unsigned worker,
                        unsigned workers, struct control_socket *rows)
{
    const struct sockets *sockets = entry->sockets;
    size_t count = 0;

    for (size_t s = 0; is_new && s < sockets->count; s++) {
        if (!sockets_are_of(s, sockets->count, worker, workers))
            continue;
        int fd = fcntl(sockets->items[s].fd, F_DUPFD_CLOEXEC, 3);
        if (fd < 0) {
            log_event(LOG_ERROR, "control", "a worker did not get a listening socket",
                      LOG_STR("listener", entry->name), LOG_STR("why", strerror(errno)));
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
unsigned listeners_blocking_readiness(const struct control *control)
{
    const struct publish *publish = &control->publish;
    const bool is_serving = is_any_serving(publish);
    unsigned count = 0;

    for (size_t i = 0; i < publish->listener_count; i++) {
        const struct listener_entry *entry = &publish->listeners[i];
        count += entry->state == LISTENER_FAILED && entry->sockets == NULL &&
                 !(entry->is_optional && is_serving);
    }
    return count;
}

/* The Listeners of this snapshot, with what there is of the ones before. True in `is_new`
 * where the sockets are others than they were. */
static size_t make_entries(struct control *control, struct snapshot *snapshot,
                           struct listener_entry *entries, bool *is_new)
{
    struct publish *publish = &control->publish;
    const bool was_serving = is_any_serving(publish);
    size_t entry_count = 0;

    for (uint32_t i = 0; i < snapshot_listener_count(snapshot); i++) {
        const struct snapshot_listener *listener = snapshot_listener_at(snapshot, i);
        if (entry_count == CONTROL_LISTENERS_MAX) {
            log_event(LOG_ERROR, "control", "listener failed",
                      LOG_SLICE("listener", listener->name),
                      LOG_STR("why", "a node runs at most 64 listeners"));
            continue;
        }
        struct listener_entry *old = find_entry(publish, listener->name);
        struct listener_entry *entry = &entries[entry_count];
        memset(entry, 0, sizeof *entry);
        entry->state = LISTENER_FAILED;
        entry->is_optional = was_serving;
        if (old != NULL)
            *entry = *old;
        snprintf(entry->name, sizeof entry->name, "%.*s", SLICE_ARG(listener->name));
        snprintf(entry->bind, sizeof entry->bind, "%s", listener->bind);
        const struct sockets *before = entry->sockets;
        size_t count_before = before == NULL ? 0 : before->count;
        if (old != NULL)
            old->sockets = NULL;           /* moved */
        if (listener->failure.size != 0) { /* what it had is closed: it cannot be served */
            char why[256];
            snprintf(why, sizeof why, "%.*s", SLICE_ARG(listener->failure));
            fail_listener(entry, why);
            sockets_free(entry->sockets);
            entry->sockets = NULL;
        } else if (!control->is_draining) {
            see_to_sockets(control, entry);
        }
        is_new[entry_count++] =
            publish->are_workers_new || entry->sockets != before ||
            (entry->sockets != NULL && entry->sockets->count != count_before);
    }
    return entry_count;
}

/* What each worker gets. The descriptors that control has of Listeners that are gone are
 * closed before the workers hear of it. */
void listeners_hand_over(struct control *control, struct snapshot *snapshot)
{
    struct publish *publish = &control->publish;
    unsigned workers = control->side.workers;
    struct listener_entry *entries = calloc(CONTROL_LISTENERS_MAX, sizeof *entries);
    bool is_new[CONTROL_LISTENERS_MAX];
    size_t most = 0;

    if (entries == NULL) {
        log_event(LOG_ERROR, "control", "publish failed", LOG_STR("why", "out of memory"));
        return;
    }
    size_t count = make_entries(control, snapshot, entries, is_new);
    control_forget_listeners(control);
    memcpy(publish->listeners, entries, count * sizeof *entries);
    publish->listener_count = count;
    free(entries);
    for (size_t i = 0; i < count; i++)
        most += publish->listeners[i].sockets == NULL
                    ? 0
                    : publish->listeners[i].sockets->count;
    struct control_socket *rows = calloc(most + 1, sizeof *rows);
    if (rows == NULL) {
        log_event(LOG_ERROR, "control", "publish failed", LOG_STR("why", "out of memory"));
        return;
    }
    for (unsigned w = 0; w < workers; w++) {
        size_t row_count = 0;
        for (size_t i = 0; i < count; i++) {
            if (publish->listeners[i].sockets != NULL)
                row_count += fill_rows(&publish->listeners[i], is_new[i], w, workers,
                                       rows + row_count);
        }
        control->side.publish(control->side.owner, w, snapshot_ref(snapshot), rows,
                              row_count);
    }
    publish->are_workers_new = false;
    free(rows);
}

void control_forget_listeners(struct control *control)
{
    for (size_t i = 0; i < control->publish.listener_count; i++) {
        sockets_free(control->publish.listeners[i].sockets);
        control->publish.listeners[i].sockets = NULL;
    }
}

void control_inherit(struct control *control, const struct control_listener *listeners,
                     size_t count)
{
    struct publish *publish = &control->publish;

    for (size_t i = 0; i < count; i++) {
        struct slice name = slice_from_string(listeners[i].name);
        struct listener_entry *entry = find_entry(publish, name);
        if (entry == NULL && publish->listener_count < CONTROL_LISTENERS_MAX) {
            entry = &publish->listeners[publish->listener_count++];
            memset(entry, 0, sizeof *entry);
            snprintf(entry->name, sizeof entry->name, "%s", listeners[i].name);
            snprintf(entry->bind, sizeof entry->bind, "%s", listeners[i].bind);
            snprintf(entry->held, sizeof entry->held, "%s", listeners[i].bind);
            entry->state = LISTENER_OPEN;
        }
        if (entry == NULL)
            close(listeners[i].fd);
        else
            sockets_adopt(&entry->sockets, listeners[i].bind, listeners[i].fd);
    }
    publish->are_workers_new = true;
}

size_t control_listeners(const struct control *control, struct control_listener *listeners,
                         size_t max)
{
    size_t count = 0;

    for (size_t i = 0; i < control->publish.listener_count; i++) {
        const struct listener_entry *entry = &control->publish.listeners[i];
        for (size_t s = 0; entry->sockets != NULL && s < entry->sockets->count; s++) {
            if (count == max)
                return count;
            memcpy(listeners[count].name, entry->name, sizeof entry->name);
            memcpy(listeners[count].bind, entry->sockets->bind, sizeof entry->bind);
            listeners[count++].fd = entry->sockets->items[s].fd;
        }
    }
    return count;
}

void control_workers_set(struct control *control, unsigned workers)
{
    struct publish *publish = &control->publish;

    for (unsigned i = control->side.workers; i < workers && i < CONTROL_WORKERS_MAX; i++)
        publish->worker_has[i] = false;
    control->side.workers = workers;
    publish->are_workers_new = true;
    bans_tell_workers(control);
    if (publish->current != NULL && !control->is_draining)
        listeners_hand_over(control, publish->current);
}

void listeners_retry(struct control *control)
{
    struct publish *publish = &control->publish;
    bool failed = false;

    for (size_t i = 0; i < publish->listener_count; i++)
        failed |= publish->listeners[i].state == LISTENER_FAILED;
    if (failed && publish->current != NULL && !control->is_draining)
        listeners_hand_over(control, publish->current);
}
