/* Each call surveys all servers, at most MEMBERSHIP_PLAN_NODES, and tries the rules in
 * order. The first rule that yields a change wins, so every change is one step towards the
 * goal, whatever happened since the last call. Because changes are made one at a time, the
 * number of voters is briefly even while one is replaced. */
#include "raft/rules/membership_plan.h"

/* What is known of a server of Raft's configuration. */
struct plan_member {
    const struct replica_server *server;
    const struct membership_plan_node *node; /* NULL: it has no record any more */
    bool is_voter, is_leader, is_here;
    bool is_leaving; /* a voter to demote: it has no record, or wants to be a standby */
    bool is_lost;    /* a voter unseen for too long */
    bool is_ready;   /* a stand-by that may be promoted */
};

struct stock {
    const struct membership_plan_options *options;
    struct plan_member members[MEMBERSHIP_PLAN_NODES];
    unsigned member_count;
    unsigned voters, here; /* all voters, and the reachable ones */
    unsigned staying;      /* voters neither leaving nor lost */
    unsigned ready;        /* stand-bys */
    unsigned target;
};

static const struct membership_plan_change nothing = {MEMBERSHIP_PLAN_NOTHING, 0,
                                                      REPLICA_STANDBY};

void membership_plan_reset(struct membership_plan *membership_plan)
{
    membership_plan->count = 0;
}

static const struct replica_server *server_of(const struct replica_view *view, uint64_t id)
{
    for (unsigned i = 0; i < view->server_count; i++) {
        if (view->servers[i].id == id)
            return &view->servers[i];
    }
    return NULL;
}

static const struct membership_plan_node *node_of(const struct membership_plan_node *nodes,
                                                  size_t count, uint64_t id)
{
    for (size_t i = 0; i < count; i++) {
        if (nodes[i].id == id)
            return &nodes[i];
    }
    return NULL;
}

/* Finds the node's entry from the previous call in the plan. */
static size_t memory_of(struct membership_plan *membership_plan, uint64_t id,
                        uint64_t now_ms)
{
    for (size_t i = 0; i < membership_plan->count; i++) {
        if (membership_plan->nodes[i].id == id)
            return i;
    }
    if (membership_plan->count == MEMBERSHIP_PLAN_NODES)
        return MEMBERSHIP_PLAN_NODES;
    membership_plan->nodes[membership_plan->count].id = id;
    membership_plan->nodes[membership_plan->count].caught_up_ms = 0;
    membership_plan->nodes[membership_plan->count].seen_ms = now_ms;
    return membership_plan->count++;
}

/* Forgets nodes that are no longer servers. Ids are never reused, so the table would
 * otherwise only grow. */
static void forget_gone(struct membership_plan *membership_plan,
                        const struct replica_view *view)
{
    for (size_t i = 0; i < membership_plan->count;) {
        if (server_of(view, membership_plan->nodes[i].id) != NULL)
            i++;
        else
            membership_plan->nodes[i] = membership_plan->nodes[--membership_plan->count];
    }
}

static bool wants_vote(const struct membership_plan_node *node)
{
    return node->wish != MEMBERSHIP_PLAN_STANDBY;
}

static bool is_named(const struct membership_plan_node *node)
{
    return node->wish == MEMBERSHIP_PLAN_VOTER || node->wish == MEMBERSHIP_PLAN_WITNESS;
}

static unsigned largest_odd(unsigned n)
{
    return n == 0 ? 0 : n - (n % 2 == 0);
}

/* ---- survey ---- */

static void look_at(struct membership_plan *membership_plan, struct stock *stock,
                    struct plan_member *member, const struct replica_view *view,
                    uint64_t now_ms)
{
    const struct membership_plan_options *options = stock->options;
    size_t at = memory_of(membership_plan, member->server->id, now_ms);
    bool is_near = member->is_here && member->server->match > 0 &&
                   member->server->match + options->lag >= view->last;

    if (at == MEMBERSHIP_PLAN_NODES)
        return;
    if (member->is_here)
        membership_plan->nodes[at].seen_ms = now_ms;
    if (!is_near)
        membership_plan->nodes[at].caught_up_ms = 0;
    else if (membership_plan->nodes[at].caught_up_ms == 0)
        membership_plan->nodes[at].caught_up_ms = now_ms;

    uint64_t since = membership_plan->nodes[at].caught_up_ms;
    uint64_t stable_ms = stock->voters < 3 ? options->grow_ms : options->stable_ms;
    member->is_ready = member->server->role == REPLICA_STANDBY && member->node != NULL &&
                       wants_vote(member->node) && since != 0 &&
                       now_ms - since >= stable_ms;
    member->is_lost = member->is_voter && !member->is_leaving && !member->is_here &&
                      now_ms - membership_plan->nodes[at].seen_ms >= options->replace_ms;
}

static void collect_servers(struct membership_plan *membership_plan,
                            const struct membership_plan_options *options,
                            const struct replica_view *view,
                            const struct membership_plan_node *nodes, size_t node_count,
                            uint64_t now_ms, struct stock *stock)
{
    unsigned willing = 0;

    *stock = (struct stock){.options = options};
    forget_gone(membership_plan, view);
    for (size_t i = 0; i < node_count; i++)
        willing += wants_vote(&nodes[i]);
    stock->target = largest_odd(willing < options->voters ? willing : options->voters);
    for (unsigned i = 0; i < view->server_count; i++)
        stock->voters += view->servers[i].role == REPLICA_VOTER;
    for (unsigned i = 0; i < view->server_count && i < MEMBERSHIP_PLAN_NODES; i++) {
        struct plan_member *member = &stock->members[stock->member_count++];
        member->server = &view->servers[i];
        member->node = node_of(nodes, node_count, member->server->id);
        member->is_voter = member->server->role == REPLICA_VOTER;
        member->is_leader = member->server->id == view->leader;
        /* A node without a record is rejected on every link. */
        member->is_here =
            member->is_leader || (member->node != NULL && member->node->reachable);
        member->is_leaving =
            member->is_voter && (member->node == NULL || !wants_vote(member->node));
        look_at(membership_plan, stock, member, view, now_ms);
        stock->ready += member->is_ready;
        stock->here += member->is_voter && member->is_here;
        stock->staying += member->is_voter && !member->is_leaving && !member->is_lost;
    }
}

static unsigned voters_in(const struct stock *stock, uint64_t region)
{
    unsigned n = 0;

    for (unsigned i = 0; i < stock->member_count; i++) {
        const struct plan_member *member = &stock->members[i];
        n += member->is_voter && !member->is_leaving && !member->is_lost &&
             member->node->region == region;
    }
    return n;
}

/* ---- the rules ---- */

/* Adds new nodes as non-voters and removes non-voters without a record. Both are always
 * safe. */
static struct membership_plan_change settle_others(const struct stock *stock,
                                                   const struct replica_view *view,
                                                   const struct membership_plan_node *nodes,
                                                   size_t node_count)
{
    /* A replaced server leaves a full configuration before its successor is added. An older
     * program may be a member of a small cluster, and cannot decode a larger one. */
    const unsigned limit =
        node_count > CLUSTER_SMALL_MAX ? CLUSTER_MEMBERS_MAX : CLUSTER_SMALL_MAX;

    for (size_t i = 0; i < node_count; i++) {
        const struct replica_server *server = server_of(view, nodes[i].id);
        if (server == NULL && view->server_count >= limit)
            continue;
        if (server == NULL)
            return (struct membership_plan_change){MEMBERSHIP_PLAN_ADD, nodes[i].id,
                                                   REPLICA_SPARE};
        if (server->role == REPLICA_SPARE)
            return (struct membership_plan_change){MEMBERSHIP_PLAN_ASSIGN, nodes[i].id,
                                                   REPLICA_STANDBY};
    }
    for (unsigned i = 0; i < stock->member_count; i++) {
        const struct plan_member *member = &stock->members[i];
        if (!member->is_voter && member->node == NULL)
            return (struct membership_plan_change){
                MEMBERSHIP_PLAN_REMOVE, member->server->id, member->server->role};
    }
    return nothing;
}

/* The standby to promote: the role "voter" before "auto", then the region with the fewest
 * voters, then the oldest. */
static const struct plan_member *best_standby(const struct stock *stock)
{
    const struct plan_member *best = NULL;
    unsigned best_region = 0;

    for (unsigned i = 0; i < stock->member_count; i++) {
        const struct plan_member *member = &stock->members[i];
        if (!member->is_ready)
            continue;
        unsigned region = voters_in(stock, member->node->region);
        bool named = is_named(member->node);
        bool best_named = best != NULL && is_named(best->node);
        if (best == NULL || named > best_named ||
            (named == best_named && region < best_region)) {
            best = member;
            best_region = region;
        }
    }
    return best;
}

/* The healthy voter to demote: the role "auto" before "voter", then the region with the
 * most voters, then the youngest. Never the leader. */
static const struct plan_member *least_missed(const struct stock *stock)
{
    const struct plan_member *least = NULL;
    unsigned least_region = 0;

    for (unsigned i = 0; i < stock->member_count; i++) {
        const struct plan_member *member = &stock->members[i];
        if (!member->is_voter || member->is_leader || member->is_leaving || member->is_lost)
            continue;
        unsigned region = voters_in(stock, member->node->region);
        bool named = is_named(member->node);
        bool least_named = least != NULL && is_named(least->node);
        if (least == NULL || named < least_named ||
            (named == least_named &&
             (region > least_region ||
              (region == least_region && member->server->id > least->server->id)))) {
            least = member;
            least_region = region;
        }
    }
    return least;
}

/* Whether swapping a standby in would improve the set of voters. */
static bool is_swap_worthwhile(const struct stock *stock, const struct plan_member *standby)
{
    const struct plan_member *least = least_missed(stock);

    if (least == NULL || is_named(least->node))
        return false;
    return is_named(standby->node) || voters_in(stock, least->node->region) >=
                                          voters_in(stock, standby->node->region) + 2;
}

static bool may_promote(const struct stock *stock)
{
    return stock->here + 1 >= (stock->voters + 1) / 2 + 1;
}

static struct membership_plan_change promote(const struct stock *stock)
{
    const struct plan_member *best = best_standby(stock);

    if (best == NULL || !may_promote(stock))
        return nothing;
    /* Leaving an odd number needs the stand-by after this one to be ready too. */
    bool is_way_on =
        stock->voters % 2 == 0 || stock->voters + stock->ready >= stock->voters + 2;
    bool grows = stock->voters < stock->target && is_way_on;
    bool replaces = stock->staying < stock->target && stock->voters <= stock->target &&
                    stock->staying < stock->voters;
    bool swaps = stock->voters == stock->target && stock->staying == stock->voters &&
                 is_swap_worthwhile(stock, best);
    if (!grows && !replaces && !swaps)
        return nothing;
    return (struct membership_plan_change){MEMBERSHIP_PLAN_ASSIGN, best->server->id,
                                           REPLICA_VOTER};
}

/* The node to transfer leadership to before the leader's own role changes. */
static const struct plan_member *best_successor(const struct stock *stock)
{
    const struct plan_member *best = NULL;

    for (unsigned i = 0; i < stock->member_count; i++) {
        const struct plan_member *member = &stock->members[i];
        if (member->is_voter && !member->is_leader && !member->is_leaving &&
            member->is_here &&
            (best == NULL || member->server->match > best->server->match))
            best = member;
    }
    return best;
}

static struct membership_plan_change take_vote(const struct stock *stock,
                                               const struct plan_member *member)
{
    unsigned here = stock->here - member->is_here;
    unsigned left = stock->voters - 1;

    /* The last voter is never removed, and the reachable voters must remain a majority. */
    if (left == 0 || here < left / 2 + 1)
        return nothing;
    if (member->is_leader) {
        const struct plan_member *successor = best_successor(stock);
        if (successor == NULL)
            return nothing;
        return (struct membership_plan_change){MEMBERSHIP_PLAN_TRANSFER,
                                               successor->server->id, REPLICA_VOTER};
    }
    if (member->node == NULL)
        return (struct membership_plan_change){MEMBERSHIP_PLAN_REMOVE, member->server->id,
                                               REPLICA_VOTER};
    return (struct membership_plan_change){MEMBERSHIP_PLAN_ASSIGN, member->server->id,
                                           REPLICA_STANDBY};
}

static struct membership_plan_change demote(const struct stock *stock)
{
    struct membership_plan_change change = nothing;

    for (unsigned i = 0; i < stock->member_count && change.step == MEMBERSHIP_PLAN_NOTHING;
         i++) {
        if (stock->members[i].is_leaving)
            change = take_vote(stock, &stock->members[i]);
    }
    /* Three voters are never reduced to two automatically, nor two to one. An extra copy of
     * every write is worth more than a smaller quorum. */
    if (stock->voters <= 3 && stock->options->voters != 1)
        return change;
    /* A lost voter is removed once it is replaced, or if that lowers the quorum without
     * lowering the fault tolerance. */
    for (unsigned i = 0; i < stock->member_count && change.step == MEMBERSHIP_PLAN_NOTHING;
         i++) {
        if (stock->members[i].is_lost &&
            (stock->staying >= stock->target || stock->voters % 2 == 0))
            change = take_vote(stock, &stock->members[i]);
    }
    const struct plan_member *least = least_missed(stock);
    if (change.step == MEMBERSHIP_PLAN_NOTHING && stock->voters > stock->target &&
        least != NULL && stock->staying == stock->voters)
        change = take_vote(stock, least);
    return change;
}

/* The only automatic voter is the leader, and a node with the role "voter" should replace
 * it. Leadership must move first. */
static struct membership_plan_change step_aside(const struct stock *stock)
{
    const struct plan_member *best = best_standby(stock);
    const struct plan_member *successor = best_successor(stock);

    if (best == NULL || successor == NULL || !is_named(best->node) || !may_promote(stock) ||
        stock->voters != stock->target || stock->staying != stock->voters)
        return nothing;
    for (unsigned i = 0; i < stock->member_count; i++) {
        const struct plan_member *member = &stock->members[i];
        if (member->is_voter && is_named(member->node) == member->is_leader)
            return nothing;
    }
    return (struct membership_plan_change){MEMBERSHIP_PLAN_TRANSFER, successor->server->id,
                                           REPLICA_VOTER};
}

struct membership_plan_change membership_plan_next(
    struct membership_plan *membership_plan, const struct membership_plan_options *options,
    const struct replica_view *view, const struct membership_plan_node *nodes,
    size_t node_count, uint64_t now_ms)
{
    struct stock stock;

    if (view->state != REPLICA_LEADER || node_count == 0)
        return nothing;
    collect_servers(membership_plan, options, view, nodes, node_count, now_ms, &stock);
    struct membership_plan_change change = settle_others(&stock, view, nodes, node_count);
    if (change.step == MEMBERSHIP_PLAN_NOTHING)
        change = promote(&stock);
    if (change.step == MEMBERSHIP_PLAN_NOTHING)
        change = demote(&stock);
    if (change.step == MEMBERSHIP_PLAN_NOTHING)
        change = step_aside(&stock);
    return change;
}
