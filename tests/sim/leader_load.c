/* Counts the messages that the leader sends once all faults have ended: first while the
 * clients write, then while the cluster is idle. */
#include "tests/sim/sim.h"

#define RECOVERY_US 3000000 /* after the last fault, for the nodes to catch up */
/* Limits for each second of an idle cluster. A standby needs two heartbeats per election
 * timeout. A voter gets libraft's heartbeats and the replica's own. */
#define STANDBY_HEARTBEATS_MAX 8
#define VOTER_HEARTBEATS_MAX   50

void leader_load_sample(struct sim *sim)
{
    struct sim_leader_load *load = &sim->leader_load;
    const struct sim_node *leader = sim_leader(sim);

    if (leader == NULL || sim->now_us < sim->schedule->seconds * 1000000 + RECOVERY_US)
        return;
    const struct sim_load_sample now = {
        sim->now_us, replica_counters(leader->replica)->messages_out, leader->view.commit};
    struct sim_load_sample *sum = sim->quiet_term != 0 ? &load->idle
                                  : !sim->is_quiet     ? &load->busy
                                                       : NULL;

    if (sum != NULL && load->term == leader->view.term) {
        sum->us += now.us - load->last.us;
        sum->messages += now.messages - load->last.messages;
        sum->entries += now.entries - load->last.entries;
    }
    load->last = now;
    load->term = leader->view.term;
}

void leader_load_check(struct sim *sim)
{
    const struct sim_leader_load *load = &sim->leader_load;
    const struct sim_node *leader = sim_leader(sim);
    unsigned voters = 0;

    if (leader == NULL || load->idle.us == 0 || load->busy.entries == 0) {
        sim_violation(sim, "no leader committed entries after the faults ended");
        return;
    }
    const unsigned members = leader->view.server_count;
    for (unsigned i = 0; i < members; i++)
        voters += leader->view.servers[i].role == REPLICA_VOTER;
    const double idle_per_us = (double)load->idle.messages / (double)load->idle.us;
    printf("members %u voters %u; the leader sends %.0f messages a second when idle, and "
           "%.0f more per change\n",
           members, voters, idle_per_us * 1e6,
           ((double)load->busy.messages - idle_per_us * (double)load->busy.us) /
               (double)load->busy.entries);
    if (members != SCHEDULE_SLOTS || voters != sim->schedule->voters)
        sim_violation(sim, "expected %d members and %u voters", SCHEDULE_SLOTS,
                      sim->schedule->voters);
    if (idle_per_us * 1e6 >
        members * STANDBY_HEARTBEATS_MAX + voters * VOTER_HEARTBEATS_MAX)
        sim_violation(sim, "the idle leader sends too many messages");
}
