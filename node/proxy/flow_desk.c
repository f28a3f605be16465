/* The three steps of a batch. The price: a message that is put off is copied once more,
 * which is why large ones are not. */
#include "node/proxy/flow_desk.h"

#include "node/proxy/flow.h"

#include <stdlib.h>

/* Room for the reads of a batch: they are to stay in the cache. */
#define BATCH_BYTES ((size_t)192 << 10)

static void send_all(struct flow_desk *desk)
{
    const unsigned count = desk->put_off_count;
    struct transfer writes[FLOW_PUT_OFF];

    if (count == 0)
        return;
    desk->put_off_count = 0;
    for (unsigned i = 0; i < count; i++)
        writes[i] = flow_next_write(desk->put_off[i]);
    transfer_send(writes, count);
    for (unsigned i = 0; i < count; i++)
        flow_has_written(desk->put_off[i], writes[i].result);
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

static void on_check(uv_check_t *check)
{
    serve_all(container_of(check, struct flow_desk, check));
}

void flow_desk_ready(struct flow_desk *desk, struct flow *flow)
{
    if (flow->is_ready) /* libuv asks the kernel again where it has much to tell */
        return;
    flow->is_ready = true;
    desk->ready[desk->ready_count++] = flow;
    if (desk->ready_count == FLOW_BATCH)
        serve_all(desk);
}

bool flow_desk_has_room(const struct flow_desk *desk, size_t size)
{
    const struct blocks *blocks = desk->blocks;

    /* Memory that is getting short is for who cannot do without. */
    return desk->is_gathering && size <= BLOCK_MEDIUM &&
           desk->put_off_count < FLOW_PUT_OFF &&
           (blocks->limit_bytes == 0 ||
            blocks->used_bytes + size < blocks->limit_bytes / 8);
}

bool flow_desk_init(struct flow_desk *desk, struct blocks *blocks, struct valve *valve)
{
    *desk = (struct flow_desk){.blocks = blocks, .valve = valve};
    desk->bytes = malloc(FLOW_READ_BYTES + BATCH_BYTES);
    return desk->bytes != NULL;
}

void flow_desk_deinit(struct flow_desk *desk)
{
    free(desk->bytes);
    desk->bytes = NULL;
}

void flow_desk_open(struct flow_desk *desk, uv_loop_t *loop)
{
    uv_check_init(loop, &desk->check);
    uv_check_start(&desk->check, on_check);
    uv_unref((uv_handle_t *)&desk->check);
}

void flow_desk_close(struct flow_desk *desk)
{
    desk->ready_count = 0;
    uv_close((uv_handle_t *)&desk->check, NULL);
}
