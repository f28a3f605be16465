/* A connect that fails because the gateway lacks descriptors or local ports. The linker
 * wraps socket() and connect() for this program. */
#include "tests/unit/node/proxy/fixture.h"
#include "tests/unit/node/proxy/one_origin.h"

static struct gateway gateway;
static _Atomic int socket_error, connect_error;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
int __real_socket(int domain, int type, int protocol);
int __wrap_socket(int domain, int type, int protocol);
int __real_connect(int fd, const struct sockaddr *address, socklen_t size);
int __wrap_connect(int fd, const struct sockaddr *address, socklen_t size);

/* Only the gateway opens non-blocking sockets. */
int __wrap_socket(int domain, int type, int protocol)
{
    if (socket_error == 0 || (type & SOCK_NONBLOCK) == 0)
        return __real_socket(domain, type, protocol);
    errno = socket_error;
    return -1;
}

int __wrap_connect(int fd, const struct sockaddr *address, socklen_t size)
{
    if (connect_error == 0 || (fcntl(fd, F_GETFL) & O_NONBLOCK) == 0)
        return __real_connect(fd, address, size);
    errno = connect_error;
    return -1;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void hear(void *owner, const struct health_outcomes *news)
{
    *(unsigned *)owner += news->bad;
}

/* Returns whether the failed request counts against the endpoint. */
static bool counts(_Atomic int *cause, int error, int status)
{
    unsigned bad_count = 0;

    gateway_start(&gateway, plain_yaml(origin.port));
    *cause = error;
    const int got = ask_status(gateway.port, GET("/"));
    *cause = 0;
    assert_int_equal(got, status);
    health_state_collect(gateway.health_state, hear, &bad_count);
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    gateway_stop(&gateway);
    return bad_count > 0;
}

static void a_lack_of_descriptors_is_no_evidence(void **state)
{
    (void)state;
    assert_false(counts(&socket_error, EMFILE, 503));
    assert_false(counts(&socket_error, ENFILE, 503));
}

static void a_lack_of_local_ports_is_no_evidence(void **state)
{
    (void)state;
    assert_false(counts(&connect_error, EADDRNOTAVAIL, 502));
    assert_false(counts(&connect_error, ENOBUFS, 502));
}

static void an_unreachable_endpoint_is_evidence(void **state)
{
    (void)state;
    eventually(counts(&connect_error, EHOSTUNREACH, 502));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lack_of_descriptors_is_no_evidence),
        cmocka_unit_test(a_lack_of_local_ports_is_no_evidence),
        cmocka_unit_test(an_unreachable_endpoint_is_evidence),
    };
    return cmocka_run_group_tests(tests, one_origin_set_up, one_origin_tear_down);
}
