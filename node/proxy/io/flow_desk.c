/* The three steps of a batch. Messages that are put off are copied side by side, so that
 * they lie on few pages; a body of some size is sent from where it was read. */
#include "node/proxy/io/flow_desk.h"

#include "node/proxy/io/flow.h"

#include <stdlib.h>

/* Room for the reads of a batch: they are to stay in the cache. */
#define BATCH_BYTES ((size_t)192 << 10)
#define OUT_BYTES   ((size_t)128 << 10)
/* Below this a copy costs less than a second piece costs the kernel. */
#define COPY_BYTES ((size_t)4 << 10)
/* Looks in vain, after which only each so many is made. */
#define MISSES 8u

static void send_all(struct flow_desk *desk)
{
    const unsigned count = desk->put_off_count;
    struct list_link *link;

    desk->out_size = 0;
    desk->put_off_count = 0;
    for (unsigned i = 0; i < count; i++)
        desk->writes[i].fd = desk->put_off[i]->fd;
    transfer_send(desk->writes, count);
    for (unsigned i = 0; i < count; i++)
        flow_has_written(desk->put_off[i], &desk->writes[i]);
    while ((link = list_take_first(&desk->loans)) != NULL) {
        struct flow_loan *loan = container_of(link, struct flow_loan, link);
        loan->due(loan);
    }
}

/* Returns how many of them there was room for: one at least. */
static unsigned serve(struct flow_desk *desk, struct flow **flows, unsigned count)
{
    struct transfer reads[FLOW_BATCH];

    for (unsigned i = 0; i < count; i++) {
        flows[i]->is_ready = false;
        reads[i] = flow_next_read(flows[i]);
    }
    count = transfer_receive(reads, count, desk->bytes + FLOW_READ_BYTES, BATCH_BYTES);
    /* Ends first, so that no request is given to a connection that is known to be gone. */
    for (unsigned i = 0; i < count; i++)
        if (reads[i].result <= 0)
            flow_has_read(flows[i], reads[i]);
    desk->is_gathering = true;
    desk->now_us = 0;
    for (unsigned i = 0; i < count; i++)
        if (reads[i].result > 0)
            flow_has_read(flows[i], reads[i]);
    desk->is_gathering = false;
    send_all(desk);
    return count;
}

static void serve_all(struct flow_desk *desk)
{
    for (unsigned done = 0; done < desk->ready_count;)
        done += serve(desk, desk->ready + done, desk->ready_count - done);
    desk->ready_count = 0;
}

static void join_batch(struct flow_desk *desk, struct flow *flow)
{
    desk->ready[desk->ready_count++] = flow;
    if (desk->ready_count == FLOW_BATCH)
        serve_all(desk);
}

static void on_awake(uv_idle_t *idle)
{
    (void)idle;
}

static void leave_lane(struct flow_desk *desk, struct flow *flow)
{
    if (!list_is_linked(&flow->in_line))
        return;
    list_remove(&flow->in_line);
    if (--desk->lane_count == 0)
        uv_idle_stop(&desk->awake);
}

static void on_check(uv_check_t *check)
{
    struct flow_desk *desk = container_of(check, struct flow_desk, check);

    serve_all(desk);
    unsigned left = FLOW_LANE_LEAST + desk->others_count / FLOW_LANE_OTHERS +
                    desk->lane_count / FLOW_LANE_WAITING;
    desk->others_count = 0;
    for (; left > 0 && desk->lane_count > 0; left--) {
        struct flow *flow = container_of(desk->lane.next, struct flow, in_line);
        leave_lane(desk, flow);
        if (flow->is_expired)
            flow->events->read(flow, (struct slice){NULL, 0}, UV_ETIMEDOUT);
        else
            join_batch(desk, flow);
    }
    serve_all(desk);
}

bool flow_desk_go_on(struct flow_desk *desk)
{
    if (uv_backend_timeout(desk->check.loop) == 0)
        return false;
    /* A worker with little to do would look in vain, so it does only now and then. */
    desk->misses++;
    if ((desk->misses > MISSES && desk->misses % MISSES != 0) ||
        !poller_look(&desk->poller))
        return false;
    desk->misses = 0;
    serve_all(desk);
    return true;
}

void flow_desk_ready(struct flow_desk *desk, struct flow *flow)
{
    if (flow->is_ready) /* more came while it waits */
        return;
    flow->is_ready = true;
    if (!flow->is_suspect) {
        desk->others_count++;
        join_batch(desk, flow);
        return;
    }
    list_append(&desk->lane, &flow->in_line);
    desk->lane_total++;
    if (desk->lane_count++ == 0)
        uv_idle_start(&desk->awake, on_awake);
}

static void on_swept(uv_handle_t *sweeper)
{
    struct flow_desk *desk = sweeper->data;
    struct list_link *link;

    while ((link = list_take_first(&desk->ended)) != NULL)
        flow_has_ended(container_of(link, struct flow, in_line));
    sweeper->data = NULL;
}

void flow_desk_end(struct flow_desk *desk, struct flow *flow)
{
    leave_lane(desk, flow);
    list_append(&desk->ended, &flow->in_line);
    if (desk->sweeper.data != NULL) /* it is under way */
        return;
    uv_idle_init(desk->check.loop, &desk->sweeper);
    desk->sweeper.data = desk;
    uv_close((uv_handle_t *)&desk->sweeper, on_swept);
}

/* What is lent or put off may need a block after all, when it is too late to wait for one.
 */
static bool may_defer(const struct flow_desk *desk, size_t size)
{
    const struct blocks *blocks = desk->blocks;

    return desk->is_gathering && size <= BLOCK_MEDIUM &&
           (blocks->limit_bytes == 0 ||
            blocks->used_bytes + (desk->put_off_count + 1) * BLOCK_MEDIUM <
                blocks->limit_bytes / 8);
}

static bool stays_in_place(const struct flow_desk *desk, const char *data, size_t size)
{
    return size >= COPY_BYTES &&
           (uintptr_t)data - (uintptr_t)(desk->bytes + FLOW_READ_BYTES) < BATCH_BYTES;
}

bool flow_desk_lend(struct flow_desk *desk, struct slice bytes, struct flow_loan *loan)
{
    if (!stays_in_place(desk, bytes.data, bytes.size) || !may_defer(desk, bytes.size))
        return false;
    list_append(&desk->loans, &loan->link);
    return true;
}

bool flow_desk_put_off(struct flow_desk *desk, struct flow *flow, const uv_buf_t *bufs,
                       unsigned count, size_t size)
{
    if (!may_defer(desk, size) || desk->put_off_count == FLOW_PUT_OFF ||
        size > OUT_BYTES - desk->out_size)
        return false;
    struct transfer *write = &desk->writes[desk->put_off_count];
    *write = (struct transfer){.data = desk->bytes + FLOW_READ_BYTES + BATCH_BYTES +
                                       desk->out_size};
    for (unsigned i = 0; i < count; i++) {
        if (i + 1 == count && stays_in_place(desk, bufs[i].base, bufs[i].len)) {
            write->tail = (struct iovec){bufs[i].base, bufs[i].len};
            break;
        }
        memcpy(write->data + write->size, bufs[i].base, bufs[i].len);
        write->size += bufs[i].len;
    }
    desk->out_size += write->size;
    desk->put_off[desk->put_off_count++] = flow;
    return true;
}

bool flow_desk_init(struct flow_desk *desk, struct blocks *blocks, struct valve *valve)
{
    *desk =
        (struct flow_desk){.blocks = blocks, .valve = valve, .socket_limit = UINT64_MAX};
    list_init(&desk->loans);
    list_init(&desk->lane);
    list_init(&desk->ended);
    desk->bytes = malloc(FLOW_READ_BYTES + BATCH_BYTES + OUT_BYTES);
    return desk->bytes != NULL;
}

void flow_desk_deinit(struct flow_desk *desk)
{
    free(desk->bytes);
    desk->bytes = NULL;
}

int flow_desk_open(struct flow_desk *desk, uv_loop_t *loop)
{
    int rc = poller_open(&desk->poller, loop, flow_has_news);
    if (rc != 0)
        return rc;
    uv_idle_init(loop, &desk->awake);
    uv_check_init(loop, &desk->check);
    uv_check_start(&desk->check, on_check);
    return 0;
}

void flow_desk_close(struct flow_desk *desk)
{
    desk->ready_count = 0;
    poller_close(&desk->poller);
    uv_close((uv_handle_t *)&desk->awake, NULL);
    uv_close((uv_handle_t *)&desk->check, NULL);
}
