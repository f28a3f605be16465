/* The responder thread's lifecycle and mailbox. */
#include "node/steer/responder_internal.h"

#include "base/log.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#define TICK_MS 500
/* Next to a busy worker it gets a fifth of a core, enough for tens of thousands of
 * responses a second. */
#define NICENESS 6

struct responder_mail {
    struct mail mail;
    enum { MAIL_STEER_CONFIG, MAIL_NODE_TABLE, MAIL_STOP } type;
    struct steer_config *steer_config; /* owned */
    char line[RESPONDER_LINE + 1];
    struct node_table node_table; /* last: only the part in use is initialized */
};

/* ---- its thread ---- */

size_t responder_answer(struct responder *responder, const struct zone_call *call)
{
    enum zone_result result;
    size_t size = zone_answer(responder->steer_config, &responder->node_table, call,
                              &responder->rng, responder->reply + 2, &result);

    responder_count(&responder->counts.answers[call->is_tcp][result]);
    return size;
}

static void on_tick(uv_timer_t *timer)
{
    struct responder *responder = timer->data;
    uint64_t now_ms = uv_now(&responder->loop);

    tcp_server_tick(&responder->dns, now_ms);
    tcp_server_tick(&responder->agents, now_ms);
}

static void stop(struct responder *responder)
{
    udp_server_close(responder);
    tcp_server_close(&responder->dns);
    tcp_server_close(&responder->agents);
    uv_close((uv_handle_t *)&responder->timer, NULL);
    mailbox_close(&responder->inbox, NULL);
}

static void deliver(struct mail *mail, void *owner)
{
    struct responder *responder = owner;
    struct responder_mail *message = container_of(mail, struct responder_mail, mail);

    switch (message->type) {
    case MAIL_STEER_CONFIG:
        steer_config_free(responder->steer_config);
        responder->steer_config = message->steer_config;
        break;
    case MAIL_NODE_TABLE:
        memcpy(&responder->node_table, &message->node_table,
               node_table_size(&message->node_table));
        memcpy(responder->line, message->line, sizeof responder->line);
        break;
    case MAIL_STOP:
        stop(responder);
        break;
    }
    free(message);
}

static void run(void *argument)
{
    struct responder *responder = argument;
    sigset_t pipe;

    sigemptyset(&pipe);
    sigaddset(&pipe, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &pipe, NULL);
    setpriority(PRIO_PROCESS, 0,
                NICENESS); /* on Linux this affects only the calling thread */
    uv_run(&responder->loop, UV_RUN_DEFAULT);
}

/* ---- start and stop ---- */

static bool is_given(const char *listen)
{
    return listen != NULL && listen[0] != '\0';
}

static enum result open_socket(const struct responder_options *options,
                               enum responder_socket socket, int *ret_fd, struct error *err)
{
    if (options->open_socket != NULL)
        return options->open_socket(options->owner, socket, ret_fd, err);
    if (socket == RESPONDER_DNS_UDP)
        return listener_open_datagrams(slice_from_string(options->dns_listen), ret_fd, err);
    return listener_open_fd(slice_from_string(socket == RESPONDER_AGENT
                                                  ? options->agent_listen
                                                  : options->dns_listen),
                            ret_fd, err);
}

static enum result open_ports(struct responder *responder,
                              const struct responder_options *options, struct error *err)
{
    int fd;

    if (is_given(options->dns_listen)) {
        if (open_socket(options, RESPONDER_DNS_UDP, &fd, err) != GW_OK ||
            udp_server_open(responder, fd, err) != GW_OK ||
            open_socket(options, RESPONDER_DNS_TCP, &fd, err) != GW_OK ||
            tcp_server_open(&responder->dns, responder, fd, err) != GW_OK)
            return error_wrap(err, "open the DNS port '%s'", options->dns_listen);
    }
    if (is_given(options->agent_listen) &&
        (open_socket(options, RESPONDER_AGENT, &fd, err) != GW_OK ||
         tcp_server_open(&responder->agents, responder, fd, err) != GW_OK))
        return error_wrap(err, "open the agentCheck port '%s'", options->agent_listen);
    return GW_OK;
}

static void responder_free(struct responder *responder)
{
    uv_loop_close(&responder->loop);
    rrl_deinit(&responder->rrl);
    steer_config_free(responder->steer_config);
    free(responder);
}

enum result responder_open(const struct responder_options *options,
                           struct responder **ret_responder, struct error *err)
{
    struct responder *responder = calloc(1, sizeof *responder);

    if (responder == NULL || !rrl_init(&responder->rrl) ||
        uv_loop_init(&responder->loop) != 0) {
        if (responder != NULL)
            rrl_deinit(&responder->rrl);
        free(responder);
        steer_config_free(options->steer_config);
        return error_set(err, GW_NO_MEMORY, "start the DNS and agent-check server");
    }
    rng_init_random(&responder->rng);
    responder->udp_server_fd = -1;
    responder->agents.is_agent = true;
    list_init(&responder->dns.all);
    list_init(&responder->agents.all);
    responder->steer_config = options->steer_config;
    if (options->node_table != NULL)
        memcpy(&responder->node_table, options->node_table,
               node_table_size(options->node_table));
    snprintf(responder->line, sizeof responder->line, "%.*s\n", RESPONDER_LINE - 1,
             is_given(options->line) ? options->line : "down");
    uv_timer_init(&responder->loop, &responder->timer);
    responder->timer.data = responder;
    uv_timer_start(&responder->timer, on_tick, TICK_MS, TICK_MS);
    if (mailbox_open(&responder->inbox, &responder->loop, deliver, responder, err) ==
            GW_OK &&
        open_ports(responder, options, err) == GW_OK &&
        uv_thread_create(&responder->thread, run, responder) == 0) {
        *ret_responder = responder;
        return GW_OK;
    }
    if (err->code == GW_OK)
        error_set(err, GW_NO_MEMORY, "start the thread of the DNS and agent-check server");
    stop(responder);
    uv_run(&responder->loop, UV_RUN_DEFAULT);
    responder_free(responder);
    return err->code;
}

static bool post(struct responder *responder, struct responder_mail *message)
{
    if (mailbox_post(&responder->inbox, &message->mail))
        return true;
    steer_config_free(message->steer_config);
    free(message);
    return false;
}

void responder_close(struct responder *responder)
{
    if (responder == NULL)
        return;
    struct responder_mail *message = calloc(1, sizeof *message);
    while (message == NULL) { /* it must stop before its memory is freed */
        usleep(1000);
        message = calloc(1, sizeof *message);
    }
    message->type = MAIL_STOP;
    post(responder, message);
    uv_thread_join(&responder->thread);
    responder_free(responder);
}

bool responder_set_steer_config(struct responder *responder,
                                struct steer_config *steer_config)
{
    struct responder_mail *message = calloc(1, sizeof *message);

    if (message == NULL) {
        steer_config_free(steer_config);
        return false;
    }
    message->type = MAIL_STEER_CONFIG;
    message->steer_config = steer_config;
    return post(responder, message);
}

bool responder_set_node_table(struct responder *responder,
                              const struct node_table *node_table, const char *line)
{
    struct responder_mail *message = malloc(sizeof *message);

    if (message == NULL)
        return false;
    memset(message, 0, offsetof(struct responder_mail, node_table));
    message->type = MAIL_NODE_TABLE;
    memcpy(&message->node_table, node_table, node_table_size(node_table));
    snprintf(message->line, sizeof message->line, "%.*s\n", RESPONDER_LINE - 1, line);
    return post(responder, message);
}

const struct responder_counts *responder_counts(const struct responder *responder)
{
    return &responder->counts;
}
