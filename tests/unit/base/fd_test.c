/* Writes to a file descriptor. */
#include "base/fd.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <unistd.h>

#include <cmocka.h>

struct reader {
    int fd;
    size_t total;
};

static void *drain(void *argument)
{
    struct reader *reader = argument;
    char chunk[512];

    for (ssize_t size; (size = read(reader->fd, chunk, sizeof chunk)) > 0;)
        reader->total += (size_t)size;
    return NULL;
}

static void a_full_non_blocking_pipe_gets_every_byte(void **state)
{
    static char bytes[1 << 20];
    pthread_t thread;
    int fds[2];

    (void)state;
    assert_int_equal(pipe(fds), 0);
    assert_int_equal(fcntl(fds[1], F_SETFL, O_NONBLOCK), 0);
    struct reader reader = {.fd = fds[0]};
    assert_int_equal(pthread_create(&thread, NULL, drain, &reader), 0);
    const bool is_written = fd_write_all(fds[1], slice_of(bytes, sizeof bytes));
    close(fds[1]);
    pthread_join(thread, NULL);
    close(fds[0]);
    assert_true(is_written);
    assert_int_equal(reader.total, sizeof bytes);
}

static void a_failed_write_sets_errno(void **state)
{
    (void)state;
    assert_false(fd_write_all(-1, SLICE("a")));
    assert_int_equal(errno, EBADF);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_non_blocking_pipe_gets_every_byte),
        cmocka_unit_test(a_failed_write_sets_errno),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
