/* The state is a msgpack array: was ready, start of the slow start, then pairs of a peer's
 * id and its status. The names of unusable Certificates follow the array. Another version
 * of the program may read it; one that does not know the names stops at the first. */
#include "node/control/core/hot_restart_state.h"

#include "base/time.h"
#include "base/unpack.h"
#include "node/control/core/node_status.h"

#include <sys/mman.h>
#include <unistd.h>

#define STATE_MAX_BYTES (8u << 20) /* holds the largest status of every member */
#define RESUME_MS       5000       /* to reconnect and to learn the leader */
#define ABSENCE_MS      10000      /* after that, a restarting peer counts as down */

static struct {
    bool is_resumed, is_new_process, was_ready;
    uint64_t slow_start_ms, until_ms;
    struct buffer state;
    struct slice peers; /* within `state`; data is NULL if the state is unknown */
} saved;

static void reset_state(void)
{
    if (saved.is_resumed)
        buffer_deinit(&saved.state);
    memset(&saved, 0, sizeof saved);
    buffer_init(&saved.state, STATE_MAX_BYTES);
    saved.is_resumed = saved.was_ready = true;
}

static void parse_state(void)
{
    struct unpack_reader reader;
    size_t count;

    unpack_reader_init(&reader, buffer_slice(&saved.state));
    if (!saved.state.failed && saved.state.size > 0 && unpack_read_array(&reader, &count) &&
        unpack_read_bool(&reader, &saved.was_ready) &&
        unpack_read_u64(&reader, &saved.slow_start_ms))
        saved.peers = reader.rest;
}

void hot_restart_state_save(const struct control *control, uint64_t slow_start_ms,
                            hot_restart_state_status_fn *status_of)
{
    const bool is_ready = control_is_ready(control, NULL);
    const struct member_view *view = control->view;
    const unsigned count = view == NULL ? 0 : view->peer_count;
    struct buffer state;

    buffer_init(&state, STATE_MAX_BYTES);
    pack_array(&state, 2 + 2 * (size_t)count);
    pack_bool(&state, is_ready);
    pack_u64(&state, slow_start_ms);
    for (unsigned i = 0; i < count; i++) {
        pack_u64(&state, view->peers[i].id);
        pack_bytes(&state, status_of(control, &view->peers[i]));
    }
    reset_state();
    saved.state = state;
    parse_state();
}

void hot_restart_state_add_unusable_certificate(struct slice name)
{
    const size_t header_bytes = 5;

    if (saved.peers.data == NULL ||
        saved.state.size + name.size + header_bytes >= STATE_MAX_BYTES)
        return;
    pack_text(&saved.state, name);
    saved.peers = (struct slice){NULL, 0}; /* the buffer may have moved */
    parse_state();
}

int hot_restart_state_export(void)
{
    int fd = memfd_create("gwd-restart", MFD_CLOEXEC);

    if (fd < 0 ||
        pwrite(fd, saved.state.data, saved.state.size, 0) == (ssize_t)saved.state.size)
        return fd;
    close(fd);
    return -1;
}

void hot_restart_state_import(int fd)
{
    char chunk[4096];
    ssize_t size;

    reset_state();
    saved.is_new_process = true;
    if (fd < 0)
        return;
    while (!saved.state.failed && (size = read(fd, chunk, sizeof chunk)) > 0)
        buffer_append(&saved.state, chunk, (size_t)size);
    close(fd);
    parse_state();
}

void hot_restart_state_resume(void)
{
    saved.until_ms = saved.is_resumed ? time_monotonic_ms() + RESUME_MS : 0;
}

bool hot_restart_state_is_resumed(void)
{
    return saved.is_resumed;
}

bool hot_restart_state_is_new_process(void)
{
    return saved.is_new_process;
}

struct slice hot_restart_state_unusable_certificates(void)
{
    struct unpack_reader reader;

    if (saved.peers.data == NULL)
        return SLICE("");
    unpack_reader_init(&reader, buffer_slice(&saved.state));
    return unpack_skip(&reader, NULL) ? reader.rest : SLICE("");
}

bool hot_restart_state_was_ready(void)
{
    return saved.was_ready;
}

bool hot_restart_state_suspends_fence(const struct control *control)
{
    return saved.was_ready &&
           (control->is_handing_over || time_monotonic_ms() < saved.until_ms);
}

uint64_t hot_restart_state_slow_start_ms(void)
{
    return saved.slow_start_ms;
}

bool hot_restart_state_knows_peers(void)
{
    return saved.peers.data != NULL;
}

struct slice hot_restart_state_peer_status(uint64_t id)
{
    struct slice status;
    struct unpack_reader reader;
    uint64_t found;

    if (saved.peers.size == 0 || time_monotonic_ms() >= saved.until_ms)
        return SLICE("");
    unpack_reader_init(&reader, saved.peers);
    while (unpack_read_u64(&reader, &found) && unpack_read_string(&reader, &status))
        if (found == id)
            return status;
    return SLICE("");
}

bool hot_restart_state_is_under_way(const struct control *control)
{
    return control->is_handing_over ||
           (!control->is_draining && time_monotonic_ms() < saved.until_ms);
}

bool hot_restart_state_is_peer_restarting(const struct control *control, uint64_t id)
{
    const struct member_view *view = control->view;
    bool is_restarting = false;
    struct unpack_reader reader;

    for (unsigned i = 0; view != NULL && i < view->peer_count; i++)
        if (view->peers[i].id == id &&
            control_now_ms(control) < view->peers[i].seen_ms + ABSENCE_MS)
            return peer_status_find(control, id, SLICE("restarting"), &reader) &&
                   unpack_read_bool(&reader, &is_restarting) && is_restarting;
    return false;
}
