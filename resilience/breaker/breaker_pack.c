/* Encodes breaker records and actions as msgpack. Decoding validates states, steps and text
 * lengths, so later code can rely on them. */
#include "resilience/breaker/breaker.h"

#define VERSION 1

static void pack_lease(struct buffer *out, const struct breaker_lease *lease)
{
    pack_array(out, 5);
    pack_u64(out, lease->epoch);
    pack_u64(out, lease->node);
    pack_u64(out, lease->claim);
    pack_u64(out, lease->until_ms);
    pack_bool(out, lease->is_void);
}

static bool read_lease(struct unpack_reader *in, struct breaker_lease *lease)
{
    return unpack_open_array(in, 5) && unpack_read_u64(in, &lease->epoch) &&
           unpack_read_u64(in, &lease->node) && unpack_read_u64(in, &lease->claim) &&
           unpack_read_u64(in, &lease->until_ms) && unpack_read_bool(in, &lease->is_void);
}

void breaker_pack(struct buffer *out, const struct breaker *breaker)
{
    const bool is_extended = rules_are_extended(&breaker->rules);

    pack_array(out, is_extended ? 19 : 18);
    pack_u64(out, VERSION);
    pack_u64(out, breaker->state);
    pack_u64(out, breaker->reason);
    pack_u64(out, breaker->since_ms);
    pack_u64(out, breaker->index);
    pack_u64(out, breaker->level);
    pack_u64(out, breaker->next_ms);
    pack_lease(out, &breaker->lease);
    pack_u64(out, breaker->successes);
    pack_u64(out, breaker->doubted);
    pack_u64(out, breaker->step);
    pack_u64(out, breaker->stepped_ms);
    pack_u64(out, breaker->edited_ms);
    rules_pack(out, &breaker->rules);
    pack_array(out, breaker->suspect_count * 2);
    for (size_t i = 0; i < breaker->suspect_count; i++) {
        pack_u64(out, breaker->suspects[i].node);
        pack_u64(out, breaker->suspects[i].until_ms);
    }
    votes_pack(out, breaker->votes, breaker->vote_count);
    pack_text(out, slice_from_string(breaker->actor));
    pack_text(out, slice_from_string(breaker->note));
    if (is_extended)
        pack_u64(out, breaker->cause);
}

static bool read_suspects(struct unpack_reader *in, struct breaker *breaker)
{
    size_t count;

    if (!unpack_read_array(in, &count) || count % 2 != 0 || count > 2 * BREAKER_SUSPECTS)
        return false;
    breaker->suspect_count = count / 2;
    for (size_t i = 0; i < breaker->suspect_count; i++)
        if (!unpack_read_u64(in, &breaker->suspects[i].node) ||
            !unpack_read_u64(in, &breaker->suspects[i].until_ms))
            return false;
    return true;
}

static bool read_text(struct unpack_reader *in, char *out, size_t size)
{
    struct slice text;

    if (!unpack_read_string(in, &text) || text.size >= size)
        return false;
    memcpy(out, text.data, text.size);
    out[text.size] = '\0';
    return true;
}

bool breaker_unpack(struct slice bytes, struct breaker *ret_breaker)
{
    struct breaker breaker;
    uint32_t version, state, reason, cause = CAUSE_REQUESTS;
    size_t count;
    struct unpack_reader in;

    memset(&breaker, 0, offsetof(struct breaker, votes));
    unpack_reader_init(&in, bytes);
    if (!unpack_read_array(&in, &count) || count < 18 || !unpack_read_u32(&in, &version) ||
        version != VERSION || !unpack_read_u32(&in, &state) ||
        state > BREAKER_FORCED_CLOSED || !unpack_read_u32(&in, &reason) ||
        reason > BREAKER_BY_DRAIN || !unpack_read_u64(&in, &breaker.since_ms) ||
        !unpack_read_u64(&in, &breaker.index) || !unpack_read_u32(&in, &breaker.level) ||
        !unpack_read_u64(&in, &breaker.next_ms) || !read_lease(&in, &breaker.lease) ||
        !unpack_read_u32(&in, &breaker.successes) ||
        !unpack_read_u64(&in, &breaker.doubted) || !unpack_read_u32(&in, &breaker.step) ||
        !unpack_read_u64(&in, &breaker.stepped_ms) ||
        !unpack_read_u64(&in, &breaker.edited_ms) || !rules_unpack(&in, &breaker.rules) ||
        !read_suspects(&in, &breaker) ||
        !votes_unpack(&in, breaker.votes, &breaker.vote_count) ||
        !read_text(&in, breaker.actor, sizeof breaker.actor) ||
        !read_text(&in, breaker.note, sizeof breaker.note) ||
        count != (rules_are_extended(&breaker.rules) ? 19 : 18) ||
        (count == 19 && !unpack_read_u32(&in, &cause)) || cause > CAUSE_UNHEALTHY ||
        in.rest.size > 0)
        return false;
    breaker.cause = (enum breaker_cause)cause;
    breaker.state = (enum breaker_state)state;
    breaker.reason = (enum breaker_reason)reason;
    if (breaker.state == BREAKER_RECOVERING && breaker.step >= breaker.rules.step_count)
        return false;
    breaker_copy(ret_breaker, &breaker);
    return true;
}

/* --- acts --- */

bool breaker_act_is_extended(const struct breaker_act *act)
{
    for (size_t i = 0; i < act->vote_count; i++)
        if (act->votes[i].is_unreachable)
            return true;
    return act->rules != NULL && rules_are_extended(act->rules);
}

void breaker_act_pack(struct buffer *out, const struct breaker_act *act)
{
    pack_array(out, 15);
    pack_u64(out, act->type);
    pack_text(out, act->key);
    pack_u64(out, act->basis);
    pack_u64(out, act->node);
    pack_u64(out, act->epoch);
    pack_u64(out, act->number);
    pack_u64(out, act->timeout_ms);
    pack_u64(out, act->for_ms);
    pack_u64(out, act->step);
    pack_bool(out, act->is_good);
    pack_bool(out, act->is_alone);
    if (act->rules != NULL)
        rules_pack(out, act->rules);
    else
        pack_nil(out);
    votes_pack(out, act->votes, act->vote_count);
    pack_text(out, act->actor);
    pack_text(out, act->note);
}

/* Actions that depend on rules must carry them. */
static bool is_whole(const struct breaker_act *act)
{
    switch (act->type) {
    case ACT_TRIP:
    case ACT_SUSPECT:
    case ACT_FORCE:
    case ACT_DRAIN:
    case ACT_RULES:
        return act->rules != NULL && act->rules->step_count > 0;
    default:
        return true;
    }
}

bool breaker_act_unpack(struct unpack_reader *in, struct breaker_act *ret_act,
                        struct breaker_rules *rules, struct node_vote *votes)
{
    struct breaker_act act = {.votes = votes};
    struct verdict_key parts;
    uint32_t type;

    if (!unpack_open_array(in, 15) || !unpack_read_u32(in, &type) || type < ACT_TRIP ||
        type > ACT_DRAIN || !unpack_read_string(in, &act.key) ||
        !verdict_key_parse(act.key, &parts) || !unpack_read_u64(in, &act.basis) ||
        !unpack_read_u64(in, &act.node) || !unpack_read_u64(in, &act.epoch) ||
        !unpack_read_u64(in, &act.number) || !unpack_read_u64(in, &act.timeout_ms) ||
        !unpack_read_u64(in, &act.for_ms) || !unpack_read_u32(in, &act.step) ||
        !unpack_read_bool(in, &act.is_good) || !unpack_read_bool(in, &act.is_alone))
        return false;
    act.type = (enum breaker_act_type)type;
    if (!unpack_take_nil(in)) {
        if (!rules_unpack(in, rules))
            return false;
        act.rules = rules;
    }
    if (!votes_unpack(in, votes, &act.vote_count) || !unpack_read_string(in, &act.actor) ||
        act.actor.size >= BREAKER_ACTOR_SIZE || !unpack_read_string(in, &act.note) ||
        act.note.size >= BREAKER_NOTE_SIZE || !is_whole(&act))
        return false;
    *ret_act = act;
    return true;
}
