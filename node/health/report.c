/* Messages between this node and the leader's arbiter, which may run on this node.
 *
 * A lost message only costs time: when a call fails, all current votes are resent half a
 * second later. Each response carries the log time, so a node that has just started learns
 * it from the first one. */
#include "node/health/health_internal.h"

#include "base/time.h"
#include "base/unpack.h"

#include <stdlib.h>

#define CALLS_MAX  4
#define AGAIN_MS   500
#define TIMEOUT_MS 2000

static void post(struct health *health, int type, uint64_t to,
                 const struct message_item *items, size_t count)
{
    struct health_call *call = calloc(1, sizeof *call);

    if (call == NULL)
        return;
    member_request_init(&call->member, MEMBER_FORWARD, &health->mailbox);
    call->type = type;
    call->member.to = to;
    call->member.timeout_ms = TIMEOUT_MS;
    message_pack(&call->member.payload, items, count);
    if (health_call_post(health, call) && type == CALL_TELL)
        health->calls_out++;
}

void report_ask(struct health *health, uint64_t node, struct slice key)
{
    const struct message_item item = {.type = MESSAGE_ASK, .key = key};
    struct observer_time time = health_time(health);

    if (node != health->options.node)
        post(health, CALL_ASK, node, &item, 1);
    else if (health->observer != NULL)
        observer_asked(health->observer, key, &time);
}

/* The leader's response holds its log time, which is slightly old on arrival. */
static bool take_log_time(struct health *health, struct slice reply)
{
    struct unpack_reader reader;
    uint64_t log_ms, now_ms = time_monotonic_ms();

    unpack_reader_init(&reader, reply);
    if (reply.size == 0 || !unpack_read_u64(&reader, &log_ms))
        return false;
    uint64_t guess_ms = health->log_ms + now_ms - health->log_at_ms;
    if (log_ms > guess_ms + 1000) /* the votes sent so far looked older than they were */
        health->again_ms = now_ms;
    cluster_view_log_time(health, log_ms, now_ms);
    return true;
}

void report_returned(struct health *health, struct health_call *call)
{
    if (call->type != CALL_TELL)
        return;
    health->calls_out--;
    if (call->member.result != GW_OK ||
        !take_log_time(health, buffer_slice(&call->member.reply)))
        health->again_ms = time_monotonic_ms() + AGAIN_MS;
}

void report_respond(struct health *health, struct member_forwarded *forwarded,
                    struct slice reply)
{
    pthread_mutex_lock(&health->member_lock);
    if (health->member != NULL && forwarded->life == health->life) {
        member_reply(health->member, forwarded, reply);
        forwarded = NULL;
    }
    pthread_mutex_unlock(&health->member_lock);
    if (forwarded != NULL) {
        buffer_deinit(&forwarded->payload);
        free(forwarded);
    }
}

static void answer(struct health *health, struct member_forwarded *forwarded)
{
    struct buffer reply;

    buffer_init(&reply, 16);
    if (health->is_leading)
        pack_u64(&reply, health_time(health).log_ms);
    report_respond(health, forwarded, buffer_slice(&reply));
    buffer_deinit(&reply);
}

void report_heard(struct health *health, struct member_forwarded *forwarded)
{
    struct message_item items[MESSAGE_ITEMS];
    struct observer_time time = health_time(health);
    size_t count = 0;

    if (!health->is_closing)
        message_unpack(buffer_slice(&forwarded->payload), forwarded->from, items, &count);
    for (size_t i = 0; i < count; i++) {
        if (items[i].type == MESSAGE_ASK && health->observer != NULL)
            observer_asked(health->observer, items[i].key, &time);
        else if (items[i].type != MESSAGE_ASK && health->led_term != 0)
            arbiter_receive(health->arbiter, &items[i], time.log_ms);
    }
    answer(health, forwarded);
}

void report_turn(struct health *health)
{
    struct message_item items[MESSAGE_ITEMS];
    struct observer_time time = health_time(health);
    size_t count;

    if (health->observer == NULL || health->leader == 0)
        return;
    bool is_here = health->leader == health->options.node;
    if (is_here && health->led_term == 0)
        return; /* elected, and not ready yet */
    if (health->again_ms != 0 && time.now_ms >= health->again_ms) {
        health->again_ms = 0;
        observer_report_again(health->observer);
    }
    while (health->calls_out < CALLS_MAX &&
           (count = observer_batch(health->observer, items, &time)) > 0) {
        for (size_t i = 0; is_here && i < count; i++)
            arbiter_receive(health->arbiter, &items[i], time.log_ms);
        if (!is_here)
            post(health, CALL_TELL, 0, items, count);
    }
    /* A new leader gets a report even if it is empty, for the log time in its response. */
    if (!is_here && health->greeted_term != health->term && health->calls_out == 0)
        post(health, CALL_TELL, 0, NULL, 0);
    health->greeted_term = health->term;
}
