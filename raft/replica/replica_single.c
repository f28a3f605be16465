/* Workaround M: a sole voter leads in a new term.
 *
 * libraft makes a sole voter the leader without an election: at startup in the stored term,
 * and at run time in the term of the leader that demoted itself. A term then has two
 * leaders, or the same one twice, and entries that were sent but not stored before a
 * restart conflict with others of the same index and term. So the sole voter starts a new,
 * durable term like any candidate: its vote is queued before anything else of that term,
 * and the outbox waits for it. This costs one disk write per start. */
#include "raft/replica/replica_internal.h"

/* The last configuration among what was loaded, committed or not, is the one in use. */
static struct slice last_conf(const struct store_boot *boot)
{
    for (size_t i = boot->entry_count; i > 0; i--) {
        const struct store_entry *entry = &boot->entries[i - 1];
        if (boot->first + i - 1 <= boot->label.conf_index)
            break;
        if (entry->type == STORE_CHANGE)
            return entry->bytes;
    }
    return boot->label.conf;
}

void single_voter_start(struct replica *replica, const struct store_boot *boot)
{
    struct raft_configuration conf;

    if (!conf_decode(last_conf(boot), &conf))
        return; /* a node without a configuration */
    bool is_alone = workaround_alone(&conf, replica->options.id);
    raft_configuration_close(&conf);
    if (!is_alone || !workaround_is_on(replica, WORKAROUND_ALONE))
        return;
    workaround_hit(replica, WORKAROUND_ALONE);
    io_vote(replica, replica->term + 1, replica->options.id);
}

/* Mirrors the condition under which timeoutFollower campaigns, and so leads at once. */
void single_voter_before_tick(struct replica *replica)
{
    struct raft *raft = &replica->raft;

    if (raft->state != RAFT_FOLLOWER || !workaround_alone(&raft->configuration, raft->id) ||
        raft->snapshot.installing || raft->last_stored < raft_last_index(raft) ||
        replica->now_ms <
            raft->election_timer_start + raft->follower_state.randomized_election_timeout ||
        !workaround_is_on(replica, WORKAROUND_ALONE))
        return;
    workaround_hit(replica, WORKAROUND_ALONE);
    raft->current_term++;
    raft->voted_for = raft->id;
    raft->follower_state.match = 0; /* of the leader of the term that ends here */
    io_vote(replica, raft->current_term, raft->id);
}

bool single_voter_may_campaign(struct replica *replica)
{
    if (!workaround_alone(&replica->raft.configuration, replica->raft.id) ||
        !workaround_is_on(replica, WORKAROUND_ALONE))
        return true;
    workaround_hit(replica, WORKAROUND_ALONE);
    return false;
}
