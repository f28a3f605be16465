#include "node/control/publish/listen_sockets.h"

#include "net/socket/address.h"

#include <setjmp.h>
#include <stdarg.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

static void every_socket_is_somebodys_and_shares_are_even(void **state)
{
    (void)state;
    for (unsigned workers = 1; workers <= 9; workers++) {
        for (size_t sockets = 1; sockets <= 20; sockets++) {
            size_t of_worker[9] = {0};
            for (size_t s = 0; s < sockets; s++) {
                unsigned holders = 0;
                for (unsigned w = 0; w < workers; w++) {
                    bool is_its = listen_sockets_is_assigned(s, sockets, w, workers);
                    holders += is_its;
                    of_worker[w] += is_its;
                }
                assert_true(holders == 1 || holders == workers);
            }
            for (unsigned w = 1; w < workers; w++)
                assert_int_equal(of_worker[w], of_worker[0]);
        }
    }
}

static void one_socket_is_ready_to_have_another_beside_it(void **state)
{
    struct listen_sockets *sockets = NULL, *others = NULL;
    struct error err = ERROR_NONE;
    struct address first, second;
    (void)state;
    assert_int_equal(listen_sockets_open("127.0.0.1:0", 1, false, &sockets, &err), GW_OK);
    assert_int_equal(listen_sockets_grow(&sockets, 3, &err), GW_OK);
    assert_int_equal(sockets->count, 3);
    assert_int_equal(listen_sockets_grow(&sockets, 2, &err), GW_OK);
    assert_int_equal(sockets->count, 3);
    assert_true(address_of_socket(sockets->items[0].fd, &first));
    for (size_t i = 1; i < 3; i++) {
        assert_true(address_of_socket(sockets->items[i].fd, &second));
        assert_true(address_equal(&first, &second));
        assert_int_not_equal(sockets->items[i].id, sockets->items[0].id);
    }
    /* An address in use is refused all the same, unless it is known to be ours. */
    char text[ADDRESS_TEXT_SIZE];
    address_format(&first, text);
    assert_int_equal(listen_sockets_open(text, 1, false, &others, &err), GW_LOCKED);
    assert_int_equal(listen_sockets_open(text, 1, true, &others, &err), GW_OK);
    listen_sockets_free(others);
    listen_sockets_free(sockets);
}

static void adopted_sockets_keep_the_bind_they_came_with(void **state)
{
    struct listen_sockets *sockets = NULL;
    (void)state;
    for (int i = 0; i < 2; i++)
        assert_true(listen_sockets_adopt(&sockets, "127.0.0.1:8080",
                                         socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)));
    assert_string_equal(sockets->bind, "127.0.0.1:8080");
    assert_int_equal(sockets->count, 2);
    listen_sockets_free(sockets);
    listen_sockets_free(NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_socket_is_somebodys_and_shares_are_even),
        cmocka_unit_test(one_socket_is_ready_to_have_another_beside_it),
        cmocka_unit_test(adopted_sockets_keep_the_bind_they_came_with),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
