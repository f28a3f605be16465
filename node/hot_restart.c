/* Messages are fixed-size records over SOCK_SEQPACKET, so they arrive whole or not at all.
 * The new process blocks on them, as it has nothing else to do. The old process keeps
 * running its event loop.
 *
 * The old process waits for the new one to exit before it reports FAILED, because only then
 * is the data directory certain to be free. */
#include "node/hot_restart.h"

#include "base/log.h"
#include "node/control/core/hot_restart_state.h"
#include "node/control/core/ports.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define VARIABLE "GWD_HANDOVER"
#define CHILD_FD 3

extern char **environ;

struct message {
    char type;
    char name[64];
    char bind[80];
};

/* ---- the old process ---- */

static void set_state(struct hot_restart *hot_restart, enum hot_restart_phase state)
{
    hot_restart->state = state;
    uv_timer_stop(&hot_restart->timer);
    hot_restart->changed(hot_restart);
}

static void close_fd(struct hot_restart *hot_restart)
{
    if (hot_restart->fd < 0)
        return;
    uv_poll_stop(&hot_restart->poll);
    close(hot_restart->fd);
    hot_restart->fd = -1;
}

void hot_restart_cancel(struct hot_restart *hot_restart, const char *why)
{
    if (hot_restart->why[0] == '\0')
        snprintf(hot_restart->why, sizeof hot_restart->why, "%s", why);
    if (hot_restart->is_running)
        uv_process_kill(&hot_restart->process, SIGKILL);
}

static void on_ended(uv_process_t *process, int64_t status, int term_signal)
{
    struct hot_restart *hot_restart = process->data;

    hot_restart->is_running = false;
    if (hot_restart->state == HOT_RESTART_READY || hot_restart->state == HOT_RESTART_FAILED)
        return;
    if (hot_restart->why[0] == '\0' && term_signal != 0)
        snprintf(hot_restart->why, sizeof hot_restart->why,
                 "the new process was killed by signal %d", term_signal);
    else if (hot_restart->why[0] == '\0')
        snprintf(hot_restart->why, sizeof hot_restart->why,
                 "the new process exited with %d; see its error above", (int)status);
    set_state(hot_restart, HOT_RESTART_FAILED);
}

static void on_timeout(uv_timer_t *timer)
{
    struct hot_restart *hot_restart = timer->data;

    hot_restart_cancel(hot_restart, hot_restart->state == HOT_RESTART_STARTED
                                        ? "the new process did not respond in time"
                                        : "the new process did not become ready in time");
}

static void on_message(uv_poll_t *poll, int status, int events)
{
    struct hot_restart *hot_restart = poll->data;
    struct message message = {.type = '\0'};

    (void)events;
    ssize_t got = status < 0 ? 0 : recv(hot_restart->fd, &message, sizeof message, 0);
    if (got < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (got == sizeof message && message.type == 'H' &&
        hot_restart->state == HOT_RESTART_STARTED) {
        set_state(hot_restart, HOT_RESTART_WAITING);
    } else if (got == sizeof message && message.type == 'R' &&
               hot_restart->state == HOT_RESTART_GIVEN) {
        close_fd(hot_restart);
        set_state(hot_restart, HOT_RESTART_READY);
    } else {
        /* The new process has exited or is about to, or it is not a gwd. */
        uv_poll_stop(&hot_restart->poll);
        if (got > 0)
            hot_restart_cancel(hot_restart,
                               "the new process sent an invalid hot restart message");
        else
            uv_timer_start(&hot_restart->timer, on_timeout, 2000, 0);
    }
}

static void on_closed(uv_handle_t *handle)
{
    struct hot_restart *hot_restart = handle->data;

    if (--hot_restart->closing == 0 && hot_restart->state != HOT_RESTART_READY)
        hot_restart->state = HOT_RESTART_NONE;
}

static void close_handles(struct hot_restart *hot_restart)
{
    if (!hot_restart->has_handles)
        return;
    hot_restart->has_handles = false;
    hot_restart->closing = 3;
    uv_close((uv_handle_t *)&hot_restart->timer, on_closed);
    uv_close((uv_handle_t *)&hot_restart->poll, on_closed);
    uv_close((uv_handle_t *)&hot_restart->process, on_closed);
}

void hot_restart_close(struct hot_restart *hot_restart)
{
    close_fd(hot_restart);
    close_handles(hot_restart);
}

static enum result spawn(struct hot_restart *hot_restart, const char *program, char **argv,
                         char **environment, struct error *err)
{
    int pair[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0)
        return error_set(err, GW_IO, "create a socket pair: %s", strerror(errno));
    fcntl(pair[0], F_SETFL, O_NONBLOCK);
    uv_stdio_container_t stdio[4];
    for (int i = 0; i < 3; i++)
        stdio[i] = (uv_stdio_container_t){.flags = UV_INHERIT_FD, .data.fd = i};
    stdio[CHILD_FD] = (uv_stdio_container_t){.flags = UV_INHERIT_FD, .data.fd = pair[1]};
    const uv_process_options_t options = {.exit_cb = on_ended,
                                          .file = program,
                                          .args = argv,
                                          .env = environment,
                                          .stdio_count = 4,
                                          .stdio = stdio};
    hot_restart->why[0] = '\0';
    hot_restart->fd = pair[0];
    int rc = uv_poll_init(hot_restart->loop, &hot_restart->poll, pair[0]);
    if (rc != 0) {
        close(pair[0]);
        close(pair[1]);
        hot_restart->fd = -1;
        return error_set(err, GW_IO, "poll a socket pair: %s", uv_strerror(rc));
    }
    uv_timer_init(hot_restart->loop, &hot_restart->timer);
    hot_restart->timer.data = hot_restart->poll.data = hot_restart->process.data =
        hot_restart;
    rc = uv_spawn(hot_restart->loop, &hot_restart->process, &options);
    close(pair[1]);
    hot_restart->has_handles = true;
    if (rc != 0) {
        hot_restart->state = HOT_RESTART_FAILED;
        hot_restart_close(hot_restart);
        return error_set(err, GW_IO, "start '%s': %s", program, uv_strerror(rc));
    }
    hot_restart->is_running = true;
    hot_restart->state = HOT_RESTART_STARTED;
    uv_unref((uv_handle_t *)&hot_restart->poll);
    uv_unref((uv_handle_t *)&hot_restart->timer);
    uv_unref((uv_handle_t *)&hot_restart->process);
    uv_poll_start(&hot_restart->poll, UV_READABLE, on_message);
    uv_timer_start(&hot_restart->timer, on_timeout, HOT_RESTART_HELLO_MS, 0);
    return GW_OK;
}

enum result hot_restart_start(struct hot_restart *hot_restart, const char *program,
                              char **argv, struct error *err)
{
    static char variable[] = VARIABLE "=3";
    size_t count = 0;

    while (environ[count] != NULL)
        count++;
    char **environment = calloc(count + 2, sizeof(char *));
    if (environment == NULL)
        return error_set(err, GW_NO_MEMORY, "copy the environment");
    memcpy((void *)environment, (const void *)environ, count * sizeof(char *));
    environment[count] = variable;
    const enum result result = spawn(hot_restart, program, argv, environment, err);
    free((void *)environment);
    return result;
}

static bool send_one(int fd, const struct message *message, int passed)
{
    union {
        struct cmsghdr header;
        char space[CMSG_SPACE(sizeof(int))];
    } control;
    struct iovec part = {.iov_base = (void *)(uintptr_t)message,
                         .iov_len = sizeof *message};
    struct msghdr header = {.msg_iov = &part, .msg_iovlen = 1};

    memset(&control, 0, sizeof control);
    if (passed >= 0) {
        header.msg_control = control.space;
        header.msg_controllen = sizeof control.space;
        struct cmsghdr *first = CMSG_FIRSTHDR(&header);
        first->cmsg_level = SOL_SOCKET;
        first->cmsg_type = SCM_RIGHTS;
        first->cmsg_len = CMSG_LEN(sizeof passed);
        memcpy(CMSG_DATA(first), &passed, sizeof passed);
    }
    for (;;) {
        if (sendmsg(fd, &header, MSG_NOSIGNAL) == (ssize_t)sizeof *message)
            return true;
        if (errno != EINTR)
            return false;
    }
}

void hot_restart_hold(struct hot_restart *hot_restart)
{
    if (hot_restart->has_handles)
        uv_ref((uv_handle_t *)&hot_restart->process);
}

/* The sockets are closed before G: the other program may bind those addresses itself. */
static bool send_control_side(int fd)
{
    struct control_listener ports[PORT_KINDS];
    const size_t count = ports_list(ports);
    struct message message = {.type = 'P'};
    bool is_sent = true;

    for (size_t i = 0; is_sent && i < count; i++) {
        snprintf(message.name, sizeof message.name, "%.63s", ports[i].name);
        snprintf(message.bind, sizeof message.bind, "%.79s", ports[i].bind);
        is_sent = send_one(fd, &message, ports[i].fd);
    }
    ports_close_all();
    int state = hot_restart_state_export();
    if (state >= 0) {
        is_sent = is_sent && send_one(fd, &(struct message){.type = 'T'}, state);
        close(state);
    }
    return is_sent;
}

void hot_restart_give(struct hot_restart *hot_restart,
                      const struct control_listener *listeners, size_t count)
{
    struct message message = {.type = 'S'};

    hot_restart->state = HOT_RESTART_GIVEN;
    uv_timer_start(&hot_restart->timer, on_timeout, HOT_RESTART_READY_MS, 0);
    if (hot_restart->fd < 0)
        return;
    /* Blocking is safe: the new process is either reading or has exited. */
    fcntl(hot_restart->fd, F_SETFL, 0);
    bool is_sent = send_control_side(hot_restart->fd);
    for (size_t i = 0; is_sent && i < count; i++) {
        snprintf(message.name, sizeof message.name, "%s", listeners[i].name);
        snprintf(message.bind, sizeof message.bind, "%s", listeners[i].bind);
        is_sent = send_one(hot_restart->fd, &message, listeners[i].fd);
    }
    const struct message go = {.type = 'G'};
    is_sent = is_sent && send_one(hot_restart->fd, &go, -1);
    fcntl(hot_restart->fd, F_SETFL, O_NONBLOCK);
    if (!is_sent)
        hot_restart_cancel(hot_restart, "the sockets could not be sent to the new process");
}

long hot_restart_pid(const struct hot_restart *hot_restart)
{
    return hot_restart->process.pid;
}

/* ---- the new process ---- */

int hot_restart_inherited(void)
{
    const char *value = getenv(VARIABLE);
    int type;
    socklen_t size = sizeof type;

    if (value == NULL)
        return -1;
    int fd = atoi(value);
    unsetenv(VARIABLE);
    if (getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &size) != 0 || type != SOCK_SEQPACKET)
        return -1;
    fcntl(fd, F_SETFD, FD_CLOEXEC);
    return fd;
}

static bool receive(int fd, struct message *ret_message, int *ret_passed)
{
    union {
        struct cmsghdr header;
        char space[CMSG_SPACE(sizeof(int))];
    } control;
    struct iovec part = {.iov_base = ret_message, .iov_len = sizeof *ret_message};
    struct msghdr header = {.msg_iov = &part,
                            .msg_iovlen = 1,
                            .msg_control = control.space,
                            .msg_controllen = sizeof control.space};
    ssize_t got;

    *ret_passed = -1;
    do
        got = recvmsg(fd, &header, MSG_CMSG_CLOEXEC);
    while (got < 0 && errno == EINTR);
    struct cmsghdr *first = got > 0 ? CMSG_FIRSTHDR(&header) : NULL;
    if (first != NULL && first->cmsg_level == SOL_SOCKET && first->cmsg_type == SCM_RIGHTS)
        memcpy(ret_passed, CMSG_DATA(first), sizeof *ret_passed);
    ret_message->name[sizeof ret_message->name - 1] = '\0';
    ret_message->bind[sizeof ret_message->bind - 1] = '\0';
    return got == sizeof *ret_message;
}

static bool listens(int fd)
{
    int value = 0;
    socklen_t size = sizeof value;

    return getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &value, &size) == 0 && value != 0;
}

enum result hot_restart_take(int fd, struct control_listener **ret_listeners,
                             size_t *ret_count, struct error *err)
{
    const struct message hello = {.type = 'H'};
    struct control_listener *listeners = NULL;
    const char *why = "the old process exited or cancelled the hot restart";
    struct message message;
    size_t count = 0;
    int passed;

    if (!send_one(fd, &hello, -1))
        return error_set(err, GW_CLOSED,
                         "take over the sockets: the old process has exited");
    hot_restart_state_import(-1);
    while (receive(fd, &message, &passed)) {
        if (message.type == 'T') {
            hot_restart_state_import(passed);
            continue;
        }
        if (message.type == 'P' && passed >= 0) {
            struct control_listener port = {.fd = passed};
            snprintf(port.name, sizeof port.name, "%s", message.name);
            snprintf(port.bind, sizeof port.bind, "%s", message.bind);
            ports_inherit(&port);
            continue;
        }
        if (message.type == 'G') {
            *ret_listeners = listeners;
            *ret_count = count;
            return GW_OK;
        }
        if (message.type != 'S' || passed < 0 || !listens(passed)) {
            if (passed >= 0)
                close(passed);
            continue;
        }
        struct control_listener *more = realloc(listeners, (count + 1) * sizeof *more);
        if (more == NULL) {
            close(passed);
            why = "out of memory";
            break;
        }
        listeners = more;
        struct control_listener *listener = &listeners[count++];
        snprintf(listener->name, sizeof listener->name, "%s", message.name);
        snprintf(listener->bind, sizeof listener->bind, "%s", message.bind);
        listener->fd = passed;
    }
    while (count > 0)
        close(listeners[--count].fd);
    free(listeners);
    return error_set(err, GW_CLOSED, "take over the sockets: %s", why);
}

void hot_restart_ready(int fd)
{
    const struct message ready = {.type = 'R'};

    if (fd < 0)
        return;
    if (!send_one(fd, &ready, -1))
        log_event(LOG_WARN, "main", "the process before was gone when this one was ready",
                  LOG_MESSAGE("the old process exited before this process was ready"));
    close(fd);
}
