/* The order in which waiting sockets are returned, and which ones are closed. */
#include "raft/transport/accept_queue.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <unistd.h>

#include <cmocka.h>

static int add(struct accept_queue *queue, uint64_t now_ms)
{
    const int fd = open("/dev/null", O_RDONLY);

    assert_true(fd >= 0);
    accept_queue_add(queue, fd, now_ms);
    return fd;
}

static bool is_open(int fd)
{
    return fcntl(fd, F_GETFD) >= 0;
}

static void a_socket_that_waited_too_long_is_closed(void **state)
{
    struct accept_queue queue = {0};
    const int late = add(&queue, 100), timely = add(&queue, 101);

    (void)state;
    assert_int_equal(accept_queue_take(&queue, 101 + ACCEPT_QUEUE_WAIT_MS), timely);
    assert_false(is_open(late));
    assert_int_equal(close(timely), 0);
    assert_int_equal(accept_queue_take(&queue, 101 + ACCEPT_QUEUE_WAIT_MS), -1);
}

static void a_full_queue_closes_its_oldest_socket(void **state)
{
    struct accept_queue queue = {0};
    int fds[ACCEPT_QUEUE_MAX + 1];

    (void)state;
    for (size_t i = 0; i <= ACCEPT_QUEUE_MAX; i++)
        fds[i] = add(&queue, 1);
    assert_false(is_open(fds[0]));
    assert_int_equal(accept_queue_take(&queue, 1), fds[1]);
    accept_queue_clear(&queue);
    for (size_t i = 1; i <= ACCEPT_QUEUE_MAX; i++)
        assert_int_equal(is_open(fds[i]), i == 1);
    close(fds[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_socket_that_waited_too_long_is_closed),
        cmocka_unit_test(a_full_queue_closes_its_oldest_socket),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
