/* Connections served in one batch: each echoes what it reads, one loop iteration at a
 * time. */
#include "node/proxy/io/conn.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/unit/node/proxy/backend.h"

#define PAIRS (3 * CONN_BATCH + 1)

static struct pair {
    struct conn conn;
    int far; /* the other side's descriptor */
    size_t read_bytes;
    unsigned told_at, drains;
    enum conn_result result;
    int drain_error;
    void (*then)(void); /* after it has answered */
} pairs[PAIRS];

static uv_loop_t loop;
static struct buffer_pool blocks;
static struct io_batch io;
static unsigned told;
static char bytes[CONN_READ_BYTES];

static void on_read(struct conn *conn, struct slice data, int error)
{
    struct pair *pair = container_of(conn, struct pair, conn);
    uv_buf_t buf = conn_buf(data);

    pair->told_at = ++told;
    if (error != 0)
        return;
    pair->read_bytes += data.size;
    pair->result = conn_send_whole(conn, &buf, 1, NULL);
    if (pair->then != NULL)
        pair->then();
}

static void on_drained(struct conn *conn, int error)
{
    struct pair *pair = container_of(conn, struct pair, conn);

    pair->drains++;
    pair->drain_error = error;
}

static void on_closed(struct conn *conn)
{
    close(container_of(conn, struct pair, conn)->far);
}

static void turn(void)
{
    uv_run(&loop, UV_RUN_NOWAIT);
}

static int set_up(void **state)
{
    static const struct conn_events events = {
        .read = on_read, .drained = on_drained, .closed = on_closed};

    (void)state;
    uv_loop_init(&loop);
    buffer_pool_init(&blocks);
    assert_true(io_batch_init(&io, &blocks, NULL, backend_ring()));
    assert_int_equal(io_batch_open(&io, &loop), 0);
    for (unsigned i = 0; i < PAIRS; i++) {
        int fds[2];
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
        pairs[i] = (struct pair){.far = fds[1]};
        conn_init(&pairs[i].conn, &io, &events);
        conn_adopt(&pairs[i].conn, fds[0]);
        assert_true(conn_read(&pairs[i].conn));
    }
    turn(); /* from here on the kernel tells of them in the order in which bytes come */
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (unsigned i = 0; i < PAIRS; i++)
        conn_close(&pairs[i].conn);
    io_batch_close(&io);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_int_equal(blocks.used_bytes, 0);
    io_batch_deinit(&io);
    buffer_pool_deinit(&blocks);
    return 0;
}

static void say(unsigned number, size_t size)
{
    memset(bytes, (int)number, size);
    assert_int_equal(write(pairs[number].far, bytes, size), size);
}

static void assert_echo(unsigned number, size_t size)
{
    assert_int_equal(read(pairs[number].far, bytes, sizeof bytes), size);
    assert_int_equal(bytes[0], number);
    assert_memory_equal(bytes, bytes + 1, size - 1);
}

static int unread_at(int fd)
{
    int count = -1;
    ioctl(fd, FIONREAD, &count);
    return count;
}

static void see_all_read_and_nothing_sent(void)
{
    assert_int_equal(unread_at(pairs[2].conn.fd), 0);
    assert_int_equal(unread_at(pairs[0].far), 0);
}

static void all_are_read_then_told_then_sent_in_one_turn(void **state)
{
    (void)state;
    pairs[1].then = see_all_read_and_nothing_sent;
    for (unsigned i = 0; i < 3; i++)
        say(i, 100);
    turn();
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(pairs[i].result, CONN_QUEUED);
        assert_int_equal(pairs[i].drains, 1);
        assert_echo(i, 100);
    }
}

static void more_than_a_batch_holds_get_their_own_bytes(void **state)
{
    static const size_t sizes[] = {1, BLOCK_MEDIUM, BLOCK_MEDIUM + 1, 900, CONN_READ_BYTES};

    (void)state;
    for (unsigned i = 0; i < PAIRS; i++)
        say(i, sizes[i % 5]);
    turn();
    for (unsigned i = 0; i < PAIRS; i++)
        assert_echo(i, sizes[i % 5]);
}

/* As an HTTP/2 read does, sends a message on each of many other connections. */
static void fan_out(void)
{
    for (unsigned i = CONN_BATCH; i < CONN_BATCH + CONN_PUT_OFF - 2; i++) {
        uv_buf_t buf = conn_buf(SLICE("x"));
        pairs[i].result = conn_send_whole(&pairs[i].conn, &buf, 1, NULL);
    }
}

static void assert_nothing_was_sent(void)
{
    assert_int_equal(pairs[CONN_BATCH].result, CONN_QUEUED);
    assert_int_equal(unread_at(pairs[CONN_BATCH].far), 0);
}

static void deferred_messages_wait_until_all_reads_are_delivered(void **state)
{
    (void)state;
    pairs[0].then = fan_out;
    pairs[1].then = assert_nothing_was_sent;
    say(0, 100);
    say(1, 100);
    turn();
    assert_int_equal(unread_at(pairs[CONN_BATCH].far), 1);
    assert_echo(0, 100);
    assert_echo(1, 100);
}

static void close_the_neighbours(void)
{
    conn_close(&pairs[0].conn);
    conn_close(&pairs[2].conn);
}

static void a_connection_closed_within_a_batch_gets_no_more_callbacks(void **state)
{
    (void)state;
    pairs[1].then = close_the_neighbours;
    for (unsigned i = 0; i < 3; i++)
        say(i, 100);
    turn();
    assert_int_equal(pairs[0].drains, 0);
    assert_int_equal(pairs[2].read_bytes, 0);
    assert_echo(1, 100);
}

static void ends_are_told_before_requests(void **state)
{
    (void)state;
    say(0, 100);
    shutdown(pairs[1].far, SHUT_WR);
    turn();
    assert_int_not_equal(pairs[1].told_at, 0);
    assert_true(pairs[1].told_at < pairs[0].told_at);
}

static void send_more(void)
{
    uv_buf_t buf = conn_buf(SLICE("more"));
    assert_int_equal(conn_send(&pairs[0].conn, &buf, 1, NULL), CONN_QUEUED);
}

static void nothing_overtakes_what_is_put_off(void **state)
{
    (void)state;
    pairs[0].then = send_more;
    say(0, 1);
    turn();
    assert_int_equal(read(pairs[0].far, bytes, sizeof bytes), 5);
    assert_memory_equal(bytes, "\0more", 5);
    assert_int_equal(pairs[0].drains, 1);
}

static void what_the_kernel_has_no_room_for_goes_later(void **state)
{
    (void)state;
    while (write(pairs[0].conn.fd, bytes, sizeof bytes) > 0)
        continue;
    say(0, 100);
    turn();
    assert_int_equal(pairs[0].drains, 0);
    while (read(pairs[0].far, bytes, sizeof bytes) > 0)
        continue;
    turn();
    assert_int_equal(pairs[0].drains, 1);
    assert_false(pairs[0].conn.is_unsent);
    assert_echo(0, 100);
}

/* The desk is read into again before the kernel takes the rest. */
static void the_rest_of_a_body_in_place_is_kept_and_goes_first(void **state)
{
    size_t size = 0;

    (void)state;
    setsockopt(pairs[0].conn.fd, SOL_SOCKET, SO_SNDBUF, &(int){1}, sizeof(int));
    pairs[0].then = send_more;
    say(0, BLOCK_MEDIUM);
    turn();
    assert_in_range(unread_at(pairs[0].far), 1, BLOCK_MEDIUM - 1);
    say(1, BLOCK_MEDIUM);
    turn();
    for (ssize_t got; (got = read(pairs[0].far, bytes + size, sizeof bytes - size)) > 0;
         turn())
        size += (size_t)got;
    assert_int_equal(size, BLOCK_MEDIUM + 4);
    assert_memory_equal(bytes, bytes + 1, BLOCK_MEDIUM - 1);
    assert_memory_equal(bytes + BLOCK_MEDIUM - 1, "\0more", 5);
    assert_int_equal(pairs[0].drains, 1);
}

static void a_message_that_could_not_leave_is_known_as_unsent(void **state)
{
    (void)state;
    say(0, 100);
    shutdown(pairs[0].far, SHUT_RD);
    turn();
    assert_int_equal(pairs[0].drain_error, -EPIPE);
    assert_true(pairs[0].conn.is_unsent);
}

static void nothing_is_put_off_where_memory_is_short(void **state)
{
    (void)state;
    blocks.limit_bytes = 4 * BLOCK_SMALL;
    say(0, BLOCK_SMALL);
    turn();
    assert_int_equal(pairs[0].result, CONN_SENT);
    assert_int_equal(blocks.allocated, 0);
}

static void suspect_connections_wait_behind_later_ones_and_all_are_served(void **state)
{
    (void)state;
    for (unsigned i = 2; i < PAIRS; i++) {
        pairs[i].conn.is_suspect = true;
        say(i, 100);
    }
    say(0, 100);
    turn();
    say(1, 100);
    for (unsigned i = 0; i < PAIRS / CONN_LANE_LEAST; i++)
        turn();
    assert_int_equal(io.lane_total, PAIRS - 2);
    assert_true(pairs[0].told_at < pairs[2].told_at);
    assert_true(pairs[1].told_at < pairs[3 * CONN_LANE_LEAST].told_at);
    for (unsigned i = 0; i < PAIRS; i++) {
        assert_echo(i, 100);
        assert_true(i < 3 || pairs[i].told_at > pairs[i - 1].told_at);
    }
}

static void expired_connections_are_notified_in_batches_without_a_sleep(void **state)
{
    (void)state;
    for (unsigned i = 0; i < PAIRS; i++)
        conn_expire(&pairs[i].conn);
    conn_close(&pairs[0].conn);
    say(1, 100);
    turn();
    assert_int_equal(pairs[PAIRS / 2].told_at, 0);
    while (pairs[PAIRS - 1].told_at == 0) {
        assert_int_equal(uv_backend_timeout(&loop), 0);
        turn();
    }
    assert_int_equal(uv_backend_timeout(&loop), -1);
    assert_int_equal(pairs[0].told_at, 0);
    assert_int_equal(pairs[1].read_bytes, 0);
}

static void a_busy_turn_serves_more_of_the_lane(void **state)
{
    const unsigned others = 10 * CONN_LANE_OTHERS;

    (void)state;
    for (unsigned i = 0; i < PAIRS; i++) {
        pairs[i].conn.is_suspect = i >= others;
        conn_set_bulk(&pairs[i].conn, i < others / 2);
        say(i, 100);
    }
    turn();
    assert_int_equal(io.lane_count, PAIRS - others - 10 - CONN_LANE_LEAST);
}

static void a_busy_state_goes_on_unless_the_loop_has_work(void **state)
{
    (void)state;
    assert_false(io_batch_poll(&io));
    say(0, 100);
    assert_true(io_batch_poll(&io));
    assert_echo(0, 100);
    say(0, 100);
    conn_close(&pairs[1].conn);
    assert_false(io_batch_poll(&io));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(all_are_read_then_told_then_sent_in_one_turn),
        TEST(more_than_a_batch_holds_get_their_own_bytes),
        TEST(deferred_messages_wait_until_all_reads_are_delivered),
        TEST(a_connection_closed_within_a_batch_gets_no_more_callbacks),
        TEST(ends_are_told_before_requests),
        TEST(nothing_overtakes_what_is_put_off),
        TEST(what_the_kernel_has_no_room_for_goes_later),
        TEST(the_rest_of_a_body_in_place_is_kept_and_goes_first),
        TEST(a_message_that_could_not_leave_is_known_as_unsent),
        TEST(nothing_is_put_off_where_memory_is_short),
        TEST(suspect_connections_wait_behind_later_ones_and_all_are_served),
        TEST(a_busy_turn_serves_more_of_the_lane),
        TEST(a_busy_state_goes_on_unless_the_loop_has_work),
        TEST(expired_connections_are_notified_in_batches_without_a_sleep),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
