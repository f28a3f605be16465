/* The fixture of the observer's tests: one observer, two Services, a clock, and hooks
 * that record their calls. */
#ifndef GW_TESTS_UNIT_RESILIENCE_OBSERVER_FIXTURE_H
#define GW_TESTS_UNIT_RESILIENCE_OBSERVER_FIXTURE_H

#include "resilience/breaker/observer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define NODE 7
#define TAGS 24

struct tag {
    char name[64];
    struct observer_decision word;
    struct observer_probe probe; /* number 0: none since it was taken */
    uint64_t asked_ms;
    unsigned refs;
};

struct cast {
    struct observer *observer;
    struct breaker_rules rules;
    struct observer_service service;
    bool is_prober;
    char gone[64]; /* no longer configured */
    struct tag tags[TAGS];
    struct observer_time time;
    struct message_item items[MESSAGE_ITEMS];
    size_t item_count;
};

static struct tag *tag_of(struct cast *c, const char *name)
{
    for (size_t i = 0; i < TAGS; i++) {
        if (strcmp(c->tags[i].name, name) == 0)
            return &c->tags[i];
        if (c->tags[i].name[0] == '\0') {
            snprintf(c->tags[i].name, sizeof c->tags[i].name, "%s", name);
            c->tags[i].word.share = GW_SHARE_ALL;
            return &c->tags[i];
        }
    }
    abort();
}

static bool hook_service(void *owner, struct slice name, struct observer_service *ret)
{
    struct cast *c = owner;
    size_t size = strlen(c->gone);
    *ret = c->service;
    return size == 0 || !slice_equal(slice_sub(name, 0, size), slice_from_string(c->gone));
}

static void *hook_open(void *owner, struct slice name)
{
    char text[64];
    snprintf(text, sizeof text, "%.*s", SLICE_ARG(name));
    struct tag *tag = tag_of(owner, text);
    tag->refs++;
    return tag;
}

static void hook_close(void *owner, void *tag)
{
    (void)owner;
    ((struct tag *)tag)->refs--;
}

static void hook_say(void *owner, void *tag, const struct observer_decision *word)
{
    (void)owner;
    ((struct tag *)tag)->word = *word;
}

static void hook_probe(void *owner, void *tag, const struct observer_probe *probe)
{
    (void)owner;
    ((struct tag *)tag)->probe = *probe;
}

static uint64_t hook_asked(void *owner, void *tag)
{
    (void)owner;
    return ((struct tag *)tag)->asked_ms;
}

static bool hook_is_prober(void *owner, void *tag)
{
    (void)tag;
    return ((struct cast *)owner)->is_prober;
}

static int cast_open(void **state)
{
    struct cast *c = calloc(1, sizeof *c);
    const struct observer_hooks hooks = {.owner = c,
                                         .service = hook_service,
                                         .open = hook_open,
                                         .close = hook_close,
                                         .say = hook_say,
                                         .probe = hook_probe,
                                         .asked_ms = hook_asked,
                                         .is_prober = hook_is_prober};

    c->rules = (struct breaker_rules){.is_enabled = true,
                                      .is_shared = true,
                                      .window_ms = 10000,
                                      .min_requests = 20,
                                      .consecutive = 5,
                                      .ratio = 5000,
                                      .open_base_ms = 5000,
                                      .open_max_ms = 300000,
                                      .decay_ms = 60000,
                                      .probes = 3,
                                      .probe_timeout_ms = 500,
                                      .step_count = 4,
                                      .steps = {1000, 2500, 5000, 10000},
                                      .step_ms = 5000,
                                      .step_requests = 20,
                                      .step_extend = 3,
                                      .endpoints = 1,
                                      .ejected_max = 5000,
                                      .evidence_ms = 10000,
                                      .confirm_ms = 2000,
                                      .local_eject_ms = 10000,
                                      .client_share = 5000};
    c->service = (struct observer_service){.rules = &c->rules,
                                           .panic_below = 5000,
                                           .request_ms = 15000,
                                           .check = OBSERVER_CHECK_CONNECT};
    c->is_prober = true;
    c->observer = observer_new(&hooks, NODE, SLICE("eu"), 1);
    c->time =
        (struct observer_time){.now_ms = 1000000, .boot_ms = 2000000, .log_ms = 500000};
    observer_led(c->observer, 1, 1, &c->time);
    *state = c;
    return 0;
}

static int cast_close(void **state)
{
    struct cast *c = *state;

    observer_free(c->observer);
    for (size_t i = 0; i < TAGS; i++)
        assert_int_equal(c->tags[i].refs, 0);
    free(c);
    return 0;
}

static inline void wait(struct cast *c, uint64_t ms)
{
    c->time.now_ms += ms;
    c->time.boot_ms += ms;
    c->time.log_ms += ms;
}

/* Runs one turn. Its reports to the leader are left in `items`. */
static inline void turn(struct cast *c)
{
    wait(c, 50);
    observer_turn(c->observer, &c->time);
    c->item_count = observer_batch(c->observer, c->items, &c->time);
}

/* Runs `count` turns without traffic. Only the last turn's reports are kept. */
static inline void turns(struct cast *c, unsigned count)
{
    while (count-- > 0)
        turn(c);
}

static inline void calls(struct cast *c, const char *name, uint32_t good, uint32_t bad,
                         uint64_t client)
{
    observer_hear(c->observer,
                  &(struct observer_outcomes){.name = slice_from_string(name),
                                              .good = good,
                                              .bad = bad,
                                              .client = client,
                                              .well = good > 0 ? client : 0},
                  &c->time);
}

/* Error responses. The failures of calls() are connection failures. */
static inline void errors(struct cast *c, const char *name, uint32_t count, uint64_t client)
{
    observer_hear(c->observer,
                  &(struct observer_outcomes){.name = slice_from_string(name),
                                              .bad = count,
                                              .client = client,
                                              .kind = FAILURE_REQUEST},
                  &c->time);
}

/* Ten failures of two clients: enough for any key. */
static inline void fails(struct cast *c, const char *name)
{
    calls(c, name, 0, 5, 11);
    calls(c, name, 0, 5, 12);
}

static inline const struct message_item *told(const struct cast *c, enum message_type type,
                                              const char *key)
{
    for (size_t i = 0; i < c->item_count; i++) {
        if (c->items[i].type == type &&
            slice_equal(c->items[i].key, slice_from_string(key)))
            return &c->items[i];
    }
    return NULL;
}

static inline void record(struct cast *c, const char *key, const struct breaker *breaker)
{
    observer_record(c->observer, slice_from_string(key), breaker, &c->time);
}

#endif
