/* Region names contain no '@' and Service names no '/' or ':', so a key parses
 * unambiguously. */
#include "resilience/breaker/vote.h"

#include <stdio.h>

void vote_pack(struct buffer *out, const struct node_vote *vote)
{
    pack_array(out, vote->is_unreachable ? 9 : 8);
    pack_u64(out, vote->node);
    pack_u64(out, vote->vote);
    pack_u64(out, vote->check);
    pack_u64(out, vote->at_ms);
    pack_u64(out, vote->requests);
    pack_u64(out, vote->failures);
    pack_u64(out, vote->clients);
    pack_u64(out, vote->decays);
    if (vote->is_unreachable)
        pack_bool(out, true);
}

bool vote_unpack(struct unpack_reader *in, struct node_vote *ret_vote)
{
    struct node_vote vote = {0};
    uint32_t word = 0, check = 0;
    size_t count = 0;

    if (!unpack_read_array(in, &count) || (count != 8 && count != 9) ||
        !unpack_read_u64(in, &vote.node) || !unpack_read_u32(in, &word) ||
        word > VOTE_BAD || !unpack_read_u32(in, &check) || check > CHECK_FAILS ||
        !unpack_read_u64(in, &vote.at_ms) || !unpack_read_u32(in, &vote.requests) ||
        !unpack_read_u32(in, &vote.failures) || !unpack_read_u32(in, &vote.clients) ||
        !unpack_read_u32(in, &vote.decays))
        return false;
    if (count == 9 && (!unpack_read_bool(in, &vote.is_unreachable) || !vote.is_unreachable))
        return false;
    vote.vote = (enum vote)word;
    vote.check = (enum vote_check)check;
    *ret_vote = vote;
    return true;
}

void votes_pack(struct buffer *out, const struct node_vote *votes, size_t count)
{
    pack_array(out, count);
    for (size_t i = 0; i < count; i++)
        vote_pack(out, &votes[i]);
}

bool votes_unpack(struct unpack_reader *in, struct node_vote votes[VOTES_MAX],
                  size_t *ret_count)
{
    size_t count = 0;

    if (!unpack_read_array(in, &count) || count > VOTES_MAX)
        return false;
    for (size_t i = 0; i < count; i++)
        if (!vote_unpack(in, &votes[i]) || (i > 0 && votes[i].node <= votes[i - 1].node))
            return false;
    *ret_count = count;
    return true;
}

bool verdict_name_is_route(struct slice name)
{
    const size_t colon = slice_find_byte(name, ':');

    return colon != SIZE_MAX && colon > 0 && colon + 1 < name.size &&
           slice_find_byte(name, '/') == SIZE_MAX;
}

struct slice verdict_name_service(struct slice name)
{
    const size_t end = slice_find_byte(name, verdict_name_is_route(name) ? ':' : '/');

    return end == SIZE_MAX ? name : slice_sub(name, 0, end);
}

bool verdict_key_parse(struct slice key, struct verdict_key *ret_parts)
{
    struct verdict_key parts = {.endpoint = {"", 0}, .route = {"", 0}};
    size_t at = slice_find_byte(key, '@');

    if (key.size >= VERDICT_KEY_MAX || at == SIZE_MAX)
        return false;
    parts.region = slice_from(key, at + 1);
    parts.service = slice_sub(key, 0, at);
    size_t slash = slice_find_byte(parts.service, '/');
    if (slash != SIZE_MAX) {
        parts.endpoint = slice_from(parts.service, slash + 1);
        parts.service.size = slash;
        if (parts.endpoint.size == 0)
            return false;
    } else if (verdict_name_is_route(parts.service)) {
        const size_t colon = slice_find_byte(parts.service, ':');
        parts.route = slice_from(parts.service, colon + 1);
        parts.service.size = colon;
    }
    if (parts.service.size == 0 || parts.region.size == 0 ||
        slice_find_byte(parts.region, '@') != SIZE_MAX)
        return false;
    *ret_parts = parts;
    return true;
}

struct slice verdict_key_make(struct slice service, struct slice endpoint,
                              struct slice region, char out[VERDICT_KEY_MAX])
{
    int size =
        snprintf(out, VERDICT_KEY_MAX, "%.*s%s%.*s@%.*s", SLICE_ARG(service),
                 endpoint.size > 0 ? "/" : "", SLICE_ARG(endpoint), SLICE_ARG(region));

    return size < VERDICT_KEY_MAX ? slice_of(out, (size_t)size) : (struct slice){"", 0};
}
