/* Edge-triggered events are reported once. Tests each way in which a connection could
 * miss pending bytes or a close. */
#include "node/proxy/io/conn.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/unit/node/proxy/backend.h"

static uv_loop_t loop;
static struct buffer_pool blocks;
static struct io_batch io;
static struct conn *conn;
static int far; /* the other side's descriptor */
static size_t read_bytes;
static int read_error;

static void on_read(struct conn *from, struct slice data, int error)
{
    (void)from;
    read_bytes += data.size;
    read_error = error;
}

static void on_connected(struct conn *to, int error)
{
    (void)to;
    assert_int_equal(error, 0);
}

static void on_closed(struct conn *closed)
{
    test_free(closed);
    conn = NULL;
}

/* Once all that was sent has arrived. */
static void turns(void)
{
    for (int unsent = 1; unsent > 0 && ioctl(far, TIOCOUTQ, &unsent) == 0;)
        continue;
    for (int i = 0; i < 5; i++)
        uv_run(&loop, UV_RUN_NOWAIT);
}

/* The flow reads, and does not know yet that it is connected. */
static int set_up(void **state)
{
    static const struct conn_events events = {
        .read = on_read, .connected = on_connected, .closed = on_closed};
    struct address address;
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int listen_fd = socket(AF_INET, SOCK_STREAM, 0);

    (void)state;
    read_bytes = 0;
    read_error = 0;
    uv_loop_init(&loop);
    buffer_pool_init(&blocks);
    assert_true(io_batch_init(&io, &blocks, NULL, backend_ring()));
    assert_int_equal(io_batch_open(&io, &loop), 0);
    assert_int_equal(bind(listen_fd, (struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(listen(listen_fd, 1), 0);
    getsockname(listen_fd, &address.any, &(socklen_t){sizeof at});
    conn = test_malloc(sizeof *conn);
    conn_init(conn, &io, &events);
    assert_true(conn_connect(conn, &address) && conn_read(conn));
    far = accept(listen_fd, NULL, NULL);
    setsockopt(far, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    close(listen_fd);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    io_batch_close(&io);
    if (conn != NULL)
        conn_close(conn);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_null(conn);
    assert_int_equal(uv_loop_close(&loop), 0);
    io_batch_deinit(&io);
    buffer_pool_deinit(&blocks);
    close(far);
    return 0;
}

static void say(const char *text, int flags)
{
    assert_int_equal(send(far, text, strlen(text), flags), strlen(text));
}

static void a_greeting_that_comes_with_the_connection_is_read(void **state)
{
    (void)state;
    say("hello", 0);
    turns();
    assert_int_equal(read_bytes, 5);
}

static void an_end_that_comes_with_the_last_bytes_is_told(void **state)
{
    (void)state;
    turns();
    say("bye", 0);
    shutdown(far, SHUT_WR);
    turns();
    assert_int_equal(read_bytes, 3);
    assert_int_equal(read_error, UV_EOF);
}

static void bytes_behind_an_urgent_one_are_read(void **state)
{
    (void)state;
    turns();
    say("abc!", MSG_OOB);
    say("def", 0);
    turns();
    assert_int_equal(read_bytes, 6);
}

static void what_came_in_a_pause_is_read_after_it(void **state)
{
    (void)state;
    turns();
    conn_pause(conn);
    say("abc", 0);
    turns();
    assert_int_equal(read_bytes, 0);
    assert_true(conn_read(conn));
    turns();
    assert_int_equal(read_bytes, 3);
}

static void more_than_one_turn_takes_is_read_in_the_next(void **state)
{
    static const char bytes[20 * CONN_READ_BYTES];
    const struct conn_events *events = conn->events;
    int fds[2];

    (void)state;
    conn_close(conn);
    turns();
    /* Of this kind, all lies there before the first read, and no more news follows. */
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    conn = test_malloc(sizeof *conn);
    conn_init(conn, &io, events);
    conn_adopt(conn, fds[0]);
    setsockopt(fds[1], SOL_SOCKET, SO_SNDBUF, &(int){sizeof bytes}, sizeof(int));
    setsockopt(fds[1], SOL_SOCKET, SO_SNDBUFFORCE, &(int){sizeof bytes}, sizeof(int));
    const ssize_t sent = write(fds[1], bytes, sizeof bytes);
    assert_true(conn_read(conn));
    turns();
    close(fds[1]);
    assert_int_equal(read_bytes, sent);
    if (sent != sizeof bytes)
        skip(); /* net.core.wmem_max */
}

static void nothing_follows_bytes_that_there_was_no_memory_for(void **state)
{
    static char bytes[60000];
    uv_buf_t buf = uv_buf_init(bytes, sizeof bytes);

    (void)state;
    turns();
    blocks.limit_bytes = 1;
    while (conn_send(conn, &buf, 1, NULL) == CONN_SENT)
        continue;
    blocks.limit_bytes = 0;
    assert_int_equal(conn_send(conn, &buf, 1, NULL), CONN_FAILED);
    turns();
    assert_int_equal(read_error, UV_ENOMEM);
}

static void a_closed_one_has_no_news_though_a_child_holds_its_socket(void **state)
{
    struct epoll_event news;
    const int held = dup(conn->fd);

    (void)state;
    conn_close(conn);
    assert_int_equal(epoll_wait(io.poller.fd, &news, 1, 0), 0);
    close(held);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_greeting_that_comes_with_the_connection_is_read),
        TEST(an_end_that_comes_with_the_last_bytes_is_told),
        TEST(bytes_behind_an_urgent_one_are_read),
        TEST(what_came_in_a_pause_is_read_after_it),
        TEST(more_than_one_turn_takes_is_read_in_the_next),
        TEST(nothing_follows_bytes_that_there_was_no_memory_for),
        TEST(a_closed_one_has_no_news_though_a_child_holds_its_socket),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
