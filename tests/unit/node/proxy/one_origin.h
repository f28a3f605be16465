/* A group fixture: one upstream, named "one", that all tests of a file share. */
#ifndef GW_TESTS_UNIT_NODE_PROXY_ONE_ORIGIN_H
#define GW_TESTS_UNIT_NODE_PROXY_ONE_ORIGIN_H

#include "tests/unit/node/proxy/origin.h"

static struct origin origin;

static int one_origin_set_up(void **state)
{
    (void)state;
    origin_start(&origin, "one");
    return 0;
}

static int one_origin_tear_down(void **state)
{
    (void)state;
    origin_stop(&origin);
    return 0;
}

#endif
