/* A status message that cannot be built is logged and is not sent. */
#define log_write         count_log_line
#define member_status_set count_status
#include "node/control/core/node_status.c" /* NOLINT(bugprone-suspicious-include) */

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static unsigned log_lines, statuses;

void count_log_line(enum log_level level, const char *module, const char *event,
                    const struct log_pair *pairs)
{
    (void)level;
    (void)module;
    (void)pairs;
    log_lines += strcmp(event, "status not updated") == 0;
}

void count_status(struct member *member, struct slice status)
{
    (void)member;
    (void)status;
    statuses++;
}

static void an_oversized_status_is_logged_once_per_series(void **state)
{
    struct buffer fitting, oversized;

    (void)state;
    buffer_init(&fitting, 4);
    buffer_init(&oversized, 4);
    buffer_append_slice(&oversized, SLICE("too long"));
    send_status(NULL, &oversized);
    send_status(NULL, &oversized);
    assert_int_equal(log_lines, 1);
    assert_int_equal(statuses, 0);
    send_status(NULL, &fitting);
    send_status(NULL, &oversized);
    assert_int_equal(log_lines, 2);
    assert_int_equal(statuses, 1);
    buffer_deinit(&fitting);
    buffer_deinit(&oversized);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_oversized_status_is_logged_once_per_series),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
