/* A node that leads, and posts to somebody outside of the cluster: in simulated time and
 * without a socket. The linker puts this in place of the clock and of post.c (--wrap). */
#ifndef GW_TESTS_CONTROL_OUTSIDE_H
#define GW_TESTS_CONTROL_OUTSIDE_H

#include "node/control/post.h"
#include "node/control/room.h"
#include "tests/unit/node/object.h"

static struct control control;
static uint64_t now_ms;

/* The last post. */
static struct {
    unsigned count; /* of all */
    char to[128], request[8192];
    post_done_fn done; /* NULL: it is answered, or given up */
    void *owner;
} posted;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's */
uint64_t __wrap_instant_monotonic_ms(void);
__typeof__(post_start) __wrap_post_start;
__typeof__(post_cancel) __wrap_post_cancel;
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

uint64_t __wrap_instant_monotonic_ms(void)
{
    return now_ms;
}

struct post *__wrap_post_start(uv_loop_t *loop, const struct post_place *place,
                               struct tls_context *tls, struct slice request,
                               uint64_t timeout_ms, post_done_fn done, void *owner,
                               struct error *err)
{
    (void)loop, (void)tls, (void)timeout_ms, (void)err;
    assert_null(posted.done); /* one at a time */
    posted.count++;
    posted.done = done;
    posted.owner = owner;
    snprintf(posted.to, sizeof posted.to, "%.*s:%u", SLICE_ARG(place->host), place->port);
    snprintf(posted.request, sizeof posted.request, "%.*s", SLICE_ARG(request));
    return (struct post *)&posted;
}

void __wrap_post_cancel(struct post *post)
{
    if (post != NULL)
        posted.done = NULL;
}

static inline void outside_answers(unsigned status)
{
    const post_done_fn done = posted.done;

    assert_non_null(done);
    posted.done = NULL;
    done(posted.owner, status, "");
}

/* With one object, named "one". */
static inline void outside_open(const char *kind, const char *spec)
{
    static struct member_view view = {.replica.state = REPLICA_LEADER};
    char text[1024];

    memset(&posted, 0, sizeof posted);
    memset(&control, 0, sizeof control);
    now_ms = 1000;
    control.view = &view;
    control.visible = edition_new();
    snprintf(text, sizeof text, GW "kind: %s\nmetadata: {name: one}\nspec: {%s}\n", kind,
             spec);
    put_object(&control.visible->catalog, text);
}

static inline void outside_close(void)
{
    edition_unref(control.visible);
}

#endif
