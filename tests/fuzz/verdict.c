/* Fuzzes reports to the leader's arbiter, breaker records, and an entry's actions:
 * decoded values round-trip, and no action corrupts a record. */
#include "resilience/breaker/breaker.h"
#include "resilience/breaker/message.h"

#include "fuzz.h"

static void try_message(struct slice bytes)
{
    struct message_item items[MESSAGE_ITEMS], back[MESSAGE_ITEMS];
    struct buffer again;
    size_t count, same;

    if (!message_unpack(bytes, 7, items, &count))
        return;
    buffer_init(&again, 0);
    message_pack(&again, items, count);
    CHECK(message_unpack(buffer_slice(&again), 7, back, &same));
    CHECK(same == count);
    for (size_t i = 0; i < count; i++)
        CHECK(back[i].vote.node == 7 && slice_equal(back[i].key, items[i].key));
    buffer_deinit(&again);
}

/* What the state machine would write must be readable by every node. */
static void check_record(const struct breaker *breaker)
{
    struct buffer packed;
    struct breaker back;

    buffer_init(&packed, 0);
    breaker_pack(&packed, breaker);
    CHECK(breaker_unpack(buffer_slice(&packed), &back));
    CHECK(breaker_share(&back) <= GW_SHARE_ALL);
    buffer_deinit(&packed);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *bytes = exact_copy(data, size);
    struct breaker breaker = {.state = BREAKER_CLOSED};
    struct breaker_input input = {.now_ms = 1000, .index = 5, .region_nodes = 3};
    struct breaker_act act;
    struct breaker_rules rules;
    struct node_vote votes[VOTES_MAX];
    struct unpack_reader in;

    try_message(slice_of(bytes, size));
    if (breaker_unpack(slice_of(bytes, size), &breaker))
        check_record(&breaker);
    breaker = (struct breaker){.state = BREAKER_CLOSED};
    unpack_reader_init(&in, slice_of(bytes, size));
    while (in.rest.size > 0 && breaker_act_unpack(&in, &act, &rules, votes)) {
        input.key = act.key;
        if (breaker_apply(&breaker, &act, &input) == BREAKER_CHANGED)
            check_record(&breaker);
        input.now_ms += 100000;
        input.index++;
    }
    free(bytes);
    return 0;
}
