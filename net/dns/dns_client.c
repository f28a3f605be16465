/* Each socket of c-ares gets a uv_poll, and one timer follows its next timeout. */
#include "net/dns/dns_client.h"

#include "base/list.h"
#include "base/log.h"

/* Debian 13's c-ares calls ares_query deprecated; Debian 12's has no other. */
#define CARES_NO_DEPRECATED
#include <ares.h>
#include <stdio.h>
#include <stdlib.h>

#define TRY_MS   1000
#define TRIES    3
#define DATAGRAM 1232 /* EDNS payload bytes, from DNS Flag Day 2020 */
#define CLASS_IN 1

/* Since 1.32, c-ares shortens the first try to 250 ms for a server that has been fast.
 * Three tries would then give up on a slow recursive lookup in under 2 s. */
#define ADAPTIVE_TRIES      5
#define ADAPTIVE_TRY_MAX_MS 1500

struct dns_client {
    uv_loop_t *loop;
    ares_channel channel; /* NULL: not opened yet, or opening failed */
    const char *servers;  /* NULL: those of the file */
    const char *resolv_conf_path;
    uv_timer_t timer;
    struct list_link sockets;
    unsigned handles; /* not closed yet */
    bool is_closing, has_warned;
};

struct dns_socket {
    uv_poll_t poll;
    struct dns_client *client;
    int fd;
    int events; /* that c-ares waits for */
    struct list_link link;
};

struct dns_question {
    struct dns_client *client;
    dns_done_fn done;
    void *owner;
    enum dns_record_type type;
    char name[DNS_NAME_SIZE];
};

static void follow_timer(struct dns_client *client);

static void handle_gone(struct dns_client *client)
{
    if (--client->handles > 0 || !client->is_closing)
        return;
    free(client);
    ares_library_cleanup();
}

static void socket_closed(uv_handle_t *handle)
{
    struct dns_socket *socket = handle->data;
    struct dns_client *client = socket->client;

    free(socket);
    handle_gone(client);
}

static void timer_closed(uv_handle_t *handle)
{
    handle_gone(handle->data);
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct dns_socket *socket = poll->data;
    struct dns_client *client = socket->client;
    int fd = socket->fd;

    /* c-ares reads the error itself. libuv has stopped polling, but c-ares keeps the socket
     * if a send() has consumed the error meanwhile. */
    if (status < 0) {
        uv_poll_start(poll, socket->events, on_poll);
        events = UV_READABLE | UV_WRITABLE;
    }
    ares_process_fd(client->channel, (events & UV_READABLE) != 0 ? fd : ARES_SOCKET_BAD,
                    (events & UV_WRITABLE) != 0 ? fd : ARES_SOCKET_BAD);
    follow_timer(client);
}

static struct dns_socket *find_socket(struct dns_client *client, int fd)
{
    list_each (&client->sockets, link) {
        struct dns_socket *socket = container_of(link, struct dns_socket, link);
        if (socket->fd == fd)
            return socket;
    }
    return NULL;
}

static void on_socket(void *data, ares_socket_t fd, int readable, int writable)
{
    struct dns_client *client = data;
    struct dns_socket *socket = find_socket(client, fd);

    if (!readable && !writable) {
        if (socket != NULL) {
            list_remove(&socket->link);
            uv_close((uv_handle_t *)&socket->poll, socket_closed);
        }
        return;
    }
    if (socket == NULL) {
        socket = calloc(1, sizeof *socket);
        if (socket == NULL)
            return; /* the socket is not polled, so the query times out */
        if (uv_poll_init(client->loop, &socket->poll, fd) != 0) {
            free(socket);
            return;
        }
        socket->poll.data = socket;
        socket->client = client;
        socket->fd = fd;
        client->handles++;
        list_append(&client->sockets, &socket->link);
    }
    socket->events = (readable ? UV_READABLE : 0) | (writable ? UV_WRITABLE : 0);
    uv_poll_start(&socket->poll, socket->events, on_poll);
}

static void on_timer(uv_timer_t *timer)
{
    struct dns_client *client = timer->data;

    if (client->channel != NULL)
        ares_process_fd(client->channel, ARES_SOCKET_BAD, ARES_SOCKET_BAD);
    follow_timer(client);
}

static void follow_timer(struct dns_client *client)
{
    struct timeval timeout_storage, *next;

    if (client->is_closing || client->channel == NULL)
        return;
    next = ares_timeout(client->channel, NULL, &timeout_storage);
    if (next == NULL) {
        uv_timer_stop(&client->timer);
        return;
    }
    uint64_t ms = (uint64_t)next->tv_sec * 1000 + (uint64_t)next->tv_usec / 1000 + 1;
    uv_timer_start(&client->timer, on_timer, ms, 0);
}

/* Returns NULL after logging the cause. */
static ares_channel open_channel(struct dns_client *client)
{
    ares_channel channel = NULL;
    union {
        const char *in;
        char *out;
    } path = {client->resolv_conf_path}; /* c-ares copies it, but its field is not const */
    struct ares_options options = {.flags = ARES_FLAG_EDNS,
                                   .timeout = TRY_MS,
                                   .tries = TRIES,
                                   .ednspsz = DATAGRAM,
                                   .resolvconf_path = path.out,
                                   .sock_state_cb = on_socket,
                                   .sock_state_cb_data = client};
    int mask = ARES_OPT_FLAGS | ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES | ARES_OPT_EDNSPSZ |
               ARES_OPT_SOCK_STATE_CB | ARES_OPT_RESOLVCONF;
#ifdef ARES_OPT_QUERY_CACHE
    mask |= ARES_OPT_QUERY_CACHE; /* dns_cache.c does the caching */
    options.qcache_max_ttl = 0;
#endif
#if ARES_VERSION >= 0x012000
    mask |= ARES_OPT_MAXTIMEOUTMS;
    options.maxtimeout = ADAPTIVE_TRY_MAX_MS;
    options.tries = ADAPTIVE_TRIES;
#endif

    int rc = ares_init_options(&channel, &options, mask);
    if (rc == ARES_SUCCESS && client->servers != NULL) {
        rc = ares_set_servers_ports_csv(channel, client->servers);
        if (rc != ARES_SUCCESS)
            ares_destroy(channel);
    }
    if (rc == ARES_SUCCESS)
        return channel;
    if (!client->has_warned)
        log_event(LOG_WARN, "resolver", "no DNS client",
                  LOG_STR("file", client->servers != NULL ? "GW_RESOLVERS"
                                                          : client->resolv_conf_path),
                  LOG_STR("why", ares_strerror(rc)),
                  LOG_MESSAGE("the DNS client could not be initialised"));
    client->has_warned = true;
    return NULL;
}

struct dns_client *dns_client_open(uv_loop_t *loop, const char *servers,
                                   const char *resolv_conf_path)
{
    struct dns_client *client = calloc(1, sizeof *client);

    if (client == NULL || ares_library_init(ARES_LIB_INIT_ALL) != ARES_SUCCESS) {
        free(client);
        return NULL;
    }
    client->loop = loop;
    client->servers = servers != NULL && servers[0] != '\0' ? servers : NULL;
    client->resolv_conf_path = resolv_conf_path;
    list_init(&client->sockets);
    uv_timer_init(loop, &client->timer);
    client->timer.data = client;
    client->handles = 1;
    return client;
}

static enum dns_status result_of(int status)
{
    switch (status) {
    case ARES_SUCCESS:
        return DNS_OK;
    case ARES_ENODATA:
        return DNS_NO_DATA;
    case ARES_ENOTFOUND:
    case ARES_EBADNAME:
        return DNS_NO_NAME;
    case ARES_ETIMEOUT:
        return DNS_TIMEOUT;
    default:
        return DNS_FAILED;
    }
}

static void on_answer(void *argument, int status, int timeouts, unsigned char *bytes,
                      int size)
{
    struct dns_question *question = argument;
    enum dns_status result = result_of(status);
    struct slice message = {0};
    (void)timeouts;

    if (status == ARES_EDESTRUCTION && question->client->channel != NULL) {
        ares_query(question->client->channel, question->name, CLASS_IN, (int)question->type,
                   on_answer, question);
        return;
    }
    if (result == DNS_OK && (bytes == NULL || size <= 0))
        result = DNS_FAILED;
    if (result == DNS_OK)
        message = slice_of((const char *)bytes, (size_t)size);
    question->done(question->owner, result, message);
    free(question);
}

void dns_client_ask(struct dns_client *client, const char *name, enum dns_record_type type,
                    dns_done_fn done, void *owner)
{
    if (client->channel == NULL && !client->is_closing)
        client->channel = open_channel(client);
    struct dns_question *question =
        client->channel == NULL ? NULL : calloc(1, sizeof *question);

    if (question == NULL) {
        done(owner, DNS_FAILED, (struct slice){0});
        return;
    }
    *question = (struct dns_question){client, done, owner, type};
    snprintf(question->name, sizeof question->name, "%s", name);
    ares_query(client->channel, name, CLASS_IN, (int)type, on_answer, question);
    follow_timer(client);
}

/* The callbacks of the old channel's queries run here, and see the new channel. */
static void replace_channel(struct dns_client *client, ares_channel channel)
{
    ares_channel old = client->channel;

    client->channel = channel;
    if (old != NULL)
        ares_destroy(old);
}

void dns_client_reopen(struct dns_client *client)
{
    replace_channel(client, open_channel(client));
    follow_timer(client);
}

void dns_client_close(struct dns_client *client)
{
    if (client == NULL || client->is_closing)
        return;
    client->is_closing = true;
    replace_channel(client, NULL);
    uv_close((uv_handle_t *)&client->timer, timer_closed);
}
