/* The ring's restrictions, and what happens when the kernel rejects a submission. The tests
 * of the whole proxy also run with a ring: see backend.h. */
#include <liburing.h>

static int limited_submit(struct io_uring *queue);
#define io_uring_submit limited_submit
#include "node/proxy/io/io_ring.c"
#undef io_uring_submit
#include "node/sandbox.c"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define PAIRS 4u

static struct io_ring *ring;
static int pairs[PAIRS][2];
static struct transfer transfers[PAIRS];
static char bytes[PAIRS][8];
static int most_taken; /* by a submission; -1: no limit */

/* Imitates a kernel that runs out of memory within a submission. */
static int limited_submit(struct io_uring *queue)
{
    if (most_taken < 0)
        return io_uring_submit(queue);
    *queue->sq.ktail = queue->sq.sqe_head = queue->sq.sqe_tail;
    return most_taken == 0 ? -EAGAIN
                           : (int)syscall(SYS_io_uring_enter, queue->ring_fd, most_taken, 0,
                                          0, NULL, 0);
}

static int set_up(void **state)
{
    struct error err = ERROR_NONE;

    (void)state;
    most_taken = -1;
    ring = NULL;
    if (io_ring_probe(&err) == GW_OK)
        assert_int_equal(io_ring_open(2, &ring, &err), GW_OK);
    for (unsigned i = 0; i < PAIRS; i++) {
        assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pairs[i]), 0);
        transfers[i] = (struct transfer){.fd = pairs[i][0], .data = bytes[i], .size = 4};
        memcpy(bytes[i], "head", 5);
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    io_ring_close(ring);
    for (unsigned i = 0; i < PAIRS; i++) {
        close(pairs[i][0]);
        close(pairs[i][1]);
    }
    return 0;
}

static void need_ring(void)
{
    if (ring == NULL)
        skip();
}

static int result_of_entry(void)
{
    struct io_uring_cqe *completion;

    assert_int_equal(io_uring_submit(&ring->queue), 1);
    assert_int_equal(io_uring_wait_cqe(&ring->queue, &completion), 0);
    const int result = completion->res;
    io_uring_cqe_seen(&ring->queue, completion);
    return result;
}

static void other_operations_flags_and_registrations_are_refused(void **state)
{
    (void)state;
    need_ring();
    io_uring_prep_nop(io_uring_get_sqe(&ring->queue));
    assert_int_equal(result_of_entry(), -EACCES);
    io_uring_prep_write(io_uring_get_sqe(&ring->queue), pairs[0][0], "x", 1, 0);
    assert_int_equal(result_of_entry(), -EACCES);
    struct io_uring_sqe *entry = io_uring_get_sqe(&ring->queue);
    io_uring_prep_send(entry, pairs[0][0], "x", 1, 0);
    entry->flags = IOSQE_ASYNC;
    assert_int_equal(result_of_entry(), -EACCES);
    assert_int_equal(io_uring_register_files(&ring->queue, pairs[0], 1), -EACCES);
}

static void *use_confined(void *results)
{
    struct io_uring other;

    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    sandbox_worker_thread();
    ((int *)results)[0] = io_uring_queue_init(1, &other, 0);
    ((int *)results)[1] = io_uring_register_files(&ring->queue, pairs[0], 1);
    io_ring_send(ring, transfers, PAIRS);
    return NULL;
}

static void a_worker_thread_can_use_its_ring_but_create_none(void **state)
{
    pthread_t thread;
    int results[2];

    (void)state;
    need_ring();
    assert_int_equal(pthread_create(&thread, NULL, use_confined, results), 0);
    pthread_join(thread, NULL);
    assert_int_equal(results[0], -EPERM);
    assert_int_equal(results[1], -EPERM);
    assert_int_equal(transfers[0].result, 4);
    assert_true(io_ring_accepts(ring, PAIRS));
}

static void receive_data_eof_and_nothing(void)
{
    assert_int_equal(write(pairs[0][1], "ab", 2), 2);
    assert_int_equal(write(pairs[1][1], "ab", 2), 2);
    transfers[1].fd = -1;
    shutdown(pairs[2][1], SHUT_WR);
    io_ring_receive(ring, transfers, PAIRS);
    assert_int_equal(transfers[0].result, 2);
    assert_memory_equal(bytes[0], "ab", 2);
    assert_int_equal(transfers[1].result, -EAGAIN);
    assert_int_equal(transfers[2].result, 0);
    assert_int_equal(transfers[3].result, -EAGAIN);
}

static void a_read_never_waits(void **state)
{
    (void)state;
    need_ring();
    receive_data_eof_and_nothing();
    assert_true(io_ring_accepts(ring, 2));
    assert_false(io_ring_accepts(ring, 1));
}

static void reads_of_a_rejected_submission_use_system_calls(void **state)
{
    (void)state;
    need_ring();
    most_taken = 0;
    receive_data_eof_and_nothing();
    assert_false(io_ring_accepts(ring, PAIRS));
}

static void a_partial_submission_sends_each_message_once(void **state)
{
    static char tail[] = "tail";
    char got[32];

    (void)state;
    need_ring();
    most_taken = 2;
    transfers[1].fd = -1;
    for (unsigned i = 0; i < PAIRS; i++)
        transfers[i].tail = (struct iovec){tail, 4};
    io_ring_send(ring, transfers, PAIRS);
    for (unsigned i = 0; i < PAIRS; i++) {
        assert_int_equal(transfers[i].result, i == 1 ? -EAGAIN : 8);
        assert_int_equal(read(pairs[i][1], got, sizeof got), i == 1 ? -1 : 8);
        assert_memory_equal(got, "headtail", 8);
    }
    assert_false(io_ring_accepts(ring, PAIRS));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(other_operations_flags_and_registrations_are_refused),
        TEST(a_worker_thread_can_use_its_ring_but_create_none),
        TEST(a_read_never_waits),
        TEST(reads_of_a_rejected_submission_use_system_calls),
        TEST(a_partial_submission_sends_each_message_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
