/* A leading node that sends requests through fake_client.h, in simulated time. */
#ifndef GW_TESTS_UNIT_NODE_CONTROL_OUTSIDE_H
#define GW_TESTS_UNIT_NODE_CONTROL_OUTSIDE_H

/* First: its inline functions have parameters named like fake_client.h's `now_ms`. */
#include "node/control/core/control_internal.h"

#include "tests/unit/node/control/fake_client.h"
#include "tests/unit/node/object.h"

static struct control control;

static inline void outside_answers(unsigned status)
{
    fake_client_respond((struct http_outcome){.status = status});
}

/* With one object, named "one". */
static inline void outside_open(const char *kind, const char *spec)
{
    static struct member_view view = {.replica.state = REPLICA_LEADER};
    char text[1024];

    fake_client_reset();
    memset(&control, 0, sizeof control);
    control.view = &view;
    control.visible = catalog_version_new();
    snprintf(text, sizeof text, GW "kind: %s\nmetadata: {name: one}\nspec: {%s}\n", kind,
             spec);
    put_object(&control.visible->catalog, text);
}

static inline void outside_close(void)
{
    catalog_version_unref(control.visible);
}

#endif
