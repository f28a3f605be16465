/* Messages are fixed records over SOCK_SEQPACKET: whole or not at all. The new process
 * reads them blocking, as it has nothing else to do; the old one's loop goes on.
 *
 * The old process waits for the end of the new one before it says FAILED: only then is the
 * data directory surely free again. */
#include "node/handover.h"

#include "base/log.h"
#include "node/control/ports.h"
#include "node/control/restart.h"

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

static void become(struct handover *handover, enum handover_state state)
{
    handover->state = state;
    uv_timer_stop(&handover->timer);
    handover->changed(handover);
}

static void close_fd(struct handover *handover)
{
    if (handover->fd < 0)
        return;
    uv_poll_stop(&handover->poll);
    close(handover->fd);
    handover->fd = -1;
}

void handover_cancel(struct handover *handover, const char *why)
{
    if (handover->why[0] == '\0')
        snprintf(handover->why, sizeof handover->why, "%s", why);
    if (handover->is_running)
        uv_process_kill(&handover->process, SIGKILL);
}

static void on_ended(uv_process_t *process, int64_t status, int term_signal)
{
    struct handover *handover = process->data;

    handover->is_running = false;
    if (handover->state == HANDOVER_READY || handover->state == HANDOVER_FAILED)
        return;
    if (handover->why[0] == '\0' && term_signal != 0)
        snprintf(handover->why, sizeof handover->why, "it was ended by signal %d",
                 term_signal);
    else if (handover->why[0] == '\0')
        snprintf(handover->why, sizeof handover->why,
                 "it exited with %d: what is wrong stands above", (int)status);
    become(handover, HANDOVER_FAILED);
}

static void on_timeout(uv_timer_t *timer)
{
    struct handover *handover = timer->data;

    handover_cancel(handover, handover->state == HANDOVER_STARTED
                                  ? "it said nothing in time"
                                  : "it did not serve in time");
}

static void on_message(uv_poll_t *poll, int status, int events)
{
    struct handover *handover = poll->data;
    struct message message = {.type = '\0'};

    (void)events;
    ssize_t got = status < 0 ? 0 : recv(handover->fd, &message, sizeof message, 0);
    if (got < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (got == sizeof message && message.type == 'H' &&
        handover->state == HANDOVER_STARTED) {
        become(handover, HANDOVER_WAITING);
    } else if (got == sizeof message && message.type == 'R' &&
               handover->state == HANDOVER_GIVEN) {
        close_fd(handover);
        become(handover, HANDOVER_READY);
    } else {
        /* It is gone, or about to be; or it is no gwd. */
        uv_poll_stop(&handover->poll);
        if (got > 0)
            handover_cancel(handover, "it does not speak as a gwd does");
        else
            uv_timer_start(&handover->timer, on_timeout, 2000, 0);
    }
}

static void on_closed(uv_handle_t *handle)
{
    struct handover *handover = handle->data;

    if (--handover->closing == 0 && handover->state != HANDOVER_READY)
        handover->state = HANDOVER_NONE;
}

static void close_handles(struct handover *handover)
{
    if (!handover->has_handles)
        return;
    handover->has_handles = false;
    handover->closing = 3;
    uv_close((uv_handle_t *)&handover->timer, on_closed);
    uv_close((uv_handle_t *)&handover->poll, on_closed);
    uv_close((uv_handle_t *)&handover->process, on_closed);
}

void handover_close(struct handover *handover)
{
    close_fd(handover);
    close_handles(handover);
}

static enum result spawn(struct handover *handover, const char *program, char **argv,
                         char **environment, struct error *err)
{
    int pair[2];

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0)
        return error_set(err, GW_IO, "make a socket pair: %s", strerror(errno));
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
    handover->why[0] = '\0';
    handover->fd = pair[0];
    int rc = uv_poll_init(handover->loop, &handover->poll, pair[0]);
    if (rc != 0) {
        close(pair[0]);
        close(pair[1]);
        handover->fd = -1;
        return error_set(err, GW_IO, "poll a socket pair: %s", uv_strerror(rc));
    }
    uv_timer_init(handover->loop, &handover->timer);
    handover->timer.data = handover->poll.data = handover->process.data = handover;
    rc = uv_spawn(handover->loop, &handover->process, &options);
    close(pair[1]);
    handover->has_handles = true;
    if (rc != 0) {
        handover->state = HANDOVER_FAILED;
        handover_close(handover);
        return error_set(err, GW_IO, "start '%s': %s", program, uv_strerror(rc));
    }
    handover->is_running = true;
    handover->state = HANDOVER_STARTED;
    uv_unref((uv_handle_t *)&handover->poll);
    uv_unref((uv_handle_t *)&handover->timer);
    uv_unref((uv_handle_t *)&handover->process);
    uv_poll_start(&handover->poll, UV_READABLE, on_message);
    uv_timer_start(&handover->timer, on_timeout, HANDOVER_HELLO_MS, 0);
    return GW_OK;
}

enum result handover_start(struct handover *handover, const char *program, char **argv,
                           struct error *err)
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
    const enum result result = spawn(handover, program, argv, environment, err);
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

void handover_hold(struct handover *handover)
{
    if (handover->has_handles)
        uv_ref((uv_handle_t *)&handover->process);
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
    int state = restart_export();
    if (state >= 0) {
        is_sent = is_sent && send_one(fd, &(struct message){.type = 'T'}, state);
        close(state);
    }
    return is_sent;
}

void handover_give(struct handover *handover, const struct control_listener *listeners,
                   size_t count)
{
    struct message message = {.type = 'S'};

    handover->state = HANDOVER_GIVEN;
    uv_timer_start(&handover->timer, on_timeout, HANDOVER_READY_MS, 0);
    if (handover->fd < 0)
        return;
    /* Blocking: the other one reads, or is gone. */
    fcntl(handover->fd, F_SETFL, 0);
    bool is_sent = send_control_side(handover->fd);
    for (size_t i = 0; is_sent && i < count; i++) {
        snprintf(message.name, sizeof message.name, "%s", listeners[i].name);
        snprintf(message.bind, sizeof message.bind, "%s", listeners[i].bind);
        is_sent = send_one(handover->fd, &message, listeners[i].fd);
    }
    const struct message go = {.type = 'G'};
    is_sent = is_sent && send_one(handover->fd, &go, -1);
    fcntl(handover->fd, F_SETFL, O_NONBLOCK);
    if (!is_sent)
        handover_cancel(handover, "it did not take the sockets");
}

long handover_pid(const struct handover *handover)
{
    return handover->process.pid;
}

/* ---- the new process ---- */

int handover_inherited(void)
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

enum result handover_take(int fd, struct control_listener **ret_listeners,
                          size_t *ret_count, struct error *err)
{
    const struct message hello = {.type = 'H'};
    struct control_listener *listeners = NULL;
    const char *why = "the process before ended or thought better of it";
    struct message message;
    size_t count = 0;
    int passed;

    if (!send_one(fd, &hello, -1))
        return error_set(err, GW_CLOSED,
                         "take the sockets over: the process before is gone");
    restart_import(-1);
    while (receive(fd, &message, &passed)) {
        if (message.type == 'T') {
            restart_import(passed);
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
    return error_set(err, GW_CLOSED, "take the sockets over: %s", why);
}

void handover_ready(int fd)
{
    const struct message ready = {.type = 'R'};

    if (fd < 0)
        return;
    if (!send_one(fd, &ready, -1))
        log_event(LOG_WARN, "main", "the process before was gone when this one was ready");
    close(fd);
}
