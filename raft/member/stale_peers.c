/* Nodes excluded by `cluster recover` are not notified, so this node contacts their old
 * addresses. The hellos mismatch, and each side rejects the other and logs what to do.
 * Otherwise two recoveries with the same epoch would never meet, because neither has the
 * other among its nodes. */
#include "raft/member/member_internal.h"

#define GREET_MS 10000

void member_stale_peers_set(struct member *member, const struct member_options *options)
{
    for (size_t i = 0; i < options->former_count && member->former_count < PEER_MAX; i++)
        member->formers[member->former_count++] = options->formers[i];
}

/* Whether a current node has that address, which means that the former one was replaced. */
static bool is_replaced(const struct member *member, const struct member_stale_peer *former)
{
    for (size_t i = 0; i < member->node_count; i++) {
        if (strcmp(member->nodes[i].address, former->address) == 0)
            return true;
    }
    return false;
}

void member_formers_tick(struct member *member, uint64_t now_ms)
{
    if (member->former_count == 0 || now_ms - member->formers_at_ms < GREET_MS)
        return;
    member->formers_at_ms = now_ms;
    for (size_t i = 0; i < member->former_count; i++) {
        const struct member_stale_peer *former = &member->formers[i];
        if (former->address[0] != '\0' && !is_replaced(member, former))
            peers_greet(&member->peers, former->id, former->address);
    }
}
