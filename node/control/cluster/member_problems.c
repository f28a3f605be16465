#include "node/control/cluster/member_problems.h"

#include "base/log.h"
#include "base/unpack.h"
#include "node/control/cluster/finding_list.h"
#include "node/control/core/control_internal.h"
#include "node/control/core/node_status.h"

#include <stdio.h>

#define CLONES_REPORTED 4 /* in one status message */

/* The log position that a member reports. */
struct position {
    bool is_known; /* older versions do not send it */
    uint64_t last, stored, staged_pieces, lost_index;
};

static void member_problems_pack(struct control *control, struct buffer *status)
{
    static const struct member_view no_view;
    const struct member_view *view = control->view != NULL ? control->view : &no_view;
    const struct member_peer *cloned[CLONES_REPORTED];
    uint32_t count = 0;

    pack_text(status, SLICE("last"));
    pack_u64(status, view->replica.last);
    pack_text(status, SLICE("stored"));
    pack_u64(status, view->replica.stored);
    pack_text(status, SLICE("staged"));
    pack_u64(status, view->replica.staged_pieces);
    pack_text(status, SLICE("lost"));
    pack_u64(status, view->replica.lost_index);
    for (unsigned i = 0; i < view->peer_count && count < CLONES_REPORTED; i++)
        if (view->peers[i].is_cloned)
            cloned[count++] = &view->peers[i];
    pack_text(status, SLICE("clones"));
    pack_map(status, count);
    for (uint32_t i = 0; i < count; i++) {
        pack_u64(status, cloned[i]->id);
        pack_text(status, slice_from_string(cloned[i]->clone_address));
    }
}

static bool read_number(const struct control *control, uint64_t id, struct slice key,
                        uint64_t *ret_number)
{
    struct unpack_reader reader;

    return peer_status_find(control, id, key, &reader) &&
           unpack_read_u64(&reader, ret_number);
}

static struct position position_of(const struct control *control, uint64_t id)
{
    const struct replica_view *own = &control->view->replica;
    struct position position = {0};

    if (id == control->options.identity.node_id)
        return (struct position){true, own->last, own->stored, own->staged_pieces,
                                 own->lost_index};
    position.is_known =
        read_number(control, id, SLICE("last"), &position.last) &&
        read_number(control, id, SLICE("stored"), &position.stored) &&
        read_number(control, id, SLICE("staged"), &position.staged_pieces) &&
        read_number(control, id, SLICE("lost"), &position.lost_index);
    return position;
}

/* For this node, line->visible is not used, because it also counts log entries that are not
 * commands. */
static uint64_t applied_of(const struct control *control, const struct member_line *line)
{
    return line->id == control->options.identity.node_id ? control->nodes.state.applied
                                                         : line->visible;
}

static const struct member_condition *find(const struct member_problems *problems,
                                           uint64_t id)
{
    for (size_t i = 0; i < problems->count; i++)
        if (problems->items[i].id == id)
            return &problems->items[i];
    return NULL;
}

static void note_clone(struct member_problems *problems, uint64_t id, struct slice address)
{
    for (size_t i = 0; i < problems->count; i++) {
        struct member_condition *item = &problems->items[i];

        if (item->id != id)
            continue;
        item->is_cloned = true;
        snprintf(item->clone_address, sizeof item->clone_address, "%.*s",
                 SLICE_ARG(address));
    }
}

/* The original never sees its clone; only the other members do. */
static void find_clones(const struct control *control, struct member_problems *problems)
{
    const struct member_view *view = control->view;

    if (view->is_clone)
        note_clone(problems, control->options.identity.node_id,
                   slice_from_string(control->options.peer_advertise));
    for (unsigned i = 0; i < view->peer_count; i++) {
        const struct member_peer *peer = &view->peers[i];
        struct slice address;
        struct unpack_reader reader;
        size_t count;
        uint64_t id;

        if (peer->is_cloned)
            note_clone(problems, peer->id, slice_from_string(peer->clone_address));
        if (!peer->connected ||
            !peer_status_find(control, peer->id, SLICE("clones"), &reader) ||
            !unpack_read_map(&reader, &count))
            continue;
        while (count-- > 0 && unpack_read_u64(&reader, &id) &&
               unpack_read_string(&reader, &address))
            note_clone(problems, id, address);
    }
}

/* Without a leader no member can advance, and the missing quorum is the finding. An
 * indirect status is refreshed too rarely to show progress, so the voters judge that node.
 */
static void sample(const struct control *control, const struct member_line *line,
                   uint64_t furthest_applied, struct member_condition *item)
{
    const uint64_t leader = control_leader(control);
    const struct position position = position_of(control, line->id);

    item->is_restored = line->is_reachable && position.lost_index != 0;
    if (leader == 0 || !line->is_reachable || line->is_halted || line->is_indirect) {
        item->log = item->applied = (struct progress_watch){0};
        return;
    }
    progress_watch_sample(&item->log, position.stored,
                          position.is_known ? position_of(control, leader).last : 0,
                          position.staged_pieces);
    progress_watch_sample(&item->applied, applied_of(control, line), furthest_applied,
                          position.staged_pieces);
}

static enum member_problem problem_of(const struct member_condition *item)
{
    if (progress_watch_is_stuck(&item->log) || progress_watch_is_stuck(&item->applied))
        return MEMBER_PROBLEM_STUCK;
    if (item->is_restored)
        return MEMBER_PROBLEM_RESTORED;
    return item->is_cloned ? MEMBER_PROBLEM_CLONED : MEMBER_PROBLEM_NONE;
}

static void log_change(const struct member_line *line, enum member_problem problem)
{
    const char *name = line->node != NULL ? line->node->name : "";

    if (problem == line->problem)
        return;
    if (problem != MEMBER_PROBLEM_NONE)
        log_event(LOG_WARN, "control", "a member has a problem", LOG_STR("name", name),
                  LOG_STR("problem", member_problem_name(problem)),
                  LOG_STR("next", "gwctl doctor"),
                  LOG_MESSAGE("a member is stuck, cloned or restored from an older copy"));
    else if (line->is_reachable)
        log_event(LOG_INFO, "control", "a member's problem has ended",
                  LOG_STR("name", name),
                  LOG_STR("problem", member_problem_name(line->problem)),
                  LOG_MESSAGE("a member works normally again"));
}

/* A catch-up is often over before the next tick, so the counter is what gets logged. */
static void log_own_restore(const struct control *control, struct member_problems *problems)
{
    const uint64_t restores = control->view->replica_counters.restores;

    if (restores > problems->restores_logged)
        log_event(LOG_WARN, "control",
                  "this node had lost log entries that it acknowledged; its data directory "
                  "was probably restored from an older copy",
                  LOG_STR("effect", "it abstains from elections until it has caught up"),
                  LOG_MESSAGE("this node lost acknowledged log entries"));
    problems->restores_logged = restores;
}

static void member_problems_tick(struct control *control)
{
    struct member_problems next = {.restores_logged =
                                       member_problems_state(control)->restores_logged};
    uint64_t furthest_applied = 0, newest_served = 0;
    struct member_list list;

    if (control->view == NULL)
        return;
    members_gather(control, &list);
    for (size_t i = 0; i < list.count; i++) {
        const struct member_line *line = &list.lines[i];

        if (!line->is_reachable)
            continue;
        if (applied_of(control, line) > furthest_applied)
            furthest_applied = applied_of(control, line);
        if (line->load.is_ready && line->served > newest_served)
            newest_served = line->served;
    }
    for (; next.count < list.count; next.count++) {
        const struct member_line *line = &list.lines[next.count];
        const struct member_condition *before =
            find(member_problems_state(control), line->id);
        struct member_condition *item = &next.items[next.count];

        item->id = line->id;
        if (before != NULL) {
            item->log = before->log;
            item->applied = before->applied;
        }
        sample(control, line, furthest_applied, item);
    }
    find_clones(control, &next);
    for (size_t i = 0; i < next.count; i++) {
        struct member_condition *item = &next.items[i];

        item->problem = problem_of(item);
        log_change(&list.lines[i], item->problem);
        if (item->id == control->options.identity.node_id)
            next.serves_old_revision = item->problem >= MEMBER_PROBLEM_RESTORED &&
                                       list.lines[i].served < newest_served;
    }
    log_own_restore(control, &next);
    *member_problems_state(control) = next;
}

void member_problems_fill(const struct control *control, struct member_line *line)
{
    const struct member_condition *item = find(member_problems_state(control), line->id);

    line->problem = item != NULL ? item->problem : MEMBER_PROBLEM_NONE;
    line->is_available =
        line->is_reachable &&
        (item == NULL || (!item->is_restored && !progress_watch_is_stuck(&item->log)));
}

const char *member_problem_name(enum member_problem problem)
{
    static const char *const names[] = {[MEMBER_PROBLEM_CLONED] = "cloned",
                                        [MEMBER_PROBLEM_RESTORED] = "restored",
                                        [MEMBER_PROBLEM_STUCK] = "stuck"};

    return names[problem];
}

static bool is_clone(const struct control *control)
{
    return control->view != NULL && control->view->is_clone;
}

/* Each reason implies that another node serves, so these never take all nodes out. */
static const char *member_problems_unready(const struct control *control)
{
    if (is_clone(control))
        return "this process is a clone of a running node";
    if (member_problems_state(control)->serves_old_revision)
        return "stuck or restored, and other nodes serve a newer revision";
    return NULL;
}

/* The clone of a cluster's only voter elects itself and could commit on its own. */
static bool member_problems_refuses(struct control *control, struct member_request *call)
{
    const struct command_detail detail = {
        .text = SLICE("this process is a clone of a running node and accepts no changes; "
                      "next: stop it, and send the change to another node")};

    if (call->type != MEMBER_PROPOSE || !is_clone(control))
        return false;
    call->result = GW_QUARANTINED;
    command_detail_pack(&call->reply, &detail);
    return mailbox_post(&control->mailbox, &call->head.mail);
}

static void report(struct findings *findings, const struct member_condition *item,
                   const char *object)
{
    const bool is_log_stuck = progress_watch_is_stuck(&item->log);
    const struct progress_watch *watch = is_log_stuck ? &item->log : &item->applied;

    if (item->is_cloned)
        findings_add(findings, SEVERITY_CRITICAL, "member_cloned", object,
                     "stop the clone; to add it as a new node, empty its data directory "
                     "and run gwctl cluster join",
                     "cloned: two processes run with this identity, from a copied data "
                     "directory; the one that advertises '%.120s' is refused and gets no "
                     "changes",
                     item->clone_address);
    if (item->problem == MEMBER_PROBLEM_STUCK)
        findings_add(
            findings, SEVERITY_CRITICAL, "member_stuck", object,
            "check its log, its disk and its link to the leader; if a restart does "
            "not help, stop it and run gwctl cluster join --replace",
            "stuck: it is connected, but its %s has stayed at index %llu for %u s "
            "while the cluster is at %llu",
            is_log_stuck ? "log" : "applied state", (unsigned long long)watch->index,
            watch->still_samples, (unsigned long long)watch->target);
    if (item->is_restored)
        findings_add(findings, SEVERITY_WARNING, "member_cloned", object,
                     "gwctl cluster wait --healthy",
                     "restored from an older copy: it lost log entries that it had "
                     "acknowledged, and abstains from elections until it has caught up");
}

bool member_problems_report_own_clone(struct findings *findings)
{
    const struct control_options *options = &findings->control->options;
    char object[80];

    if (!is_clone(findings->control))
        return false;
    snprintf(object, sizeof object, "node/%s", options->identity.name);
    findings_add(findings, SEVERITY_CRITICAL, "member_cloned", object,
                 "stop this process; to add it as a new node, empty its data directory and "
                 "run gwctl cluster join. For the cluster's state, ask another node",
                 "cloned: this process, which advertises '%.120s', runs on a copy of a "
                 "running node's data directory; the other members refuse it, so it shows "
                 "them as unreachable",
                 options->peer_advertise);
    return true;
}

void member_problems_check(struct findings *findings)
{
    for (size_t i = 0; i < findings->members.count; i++) {
        const struct member_line *line = &findings->members.lines[i];
        const struct member_condition *item =
            find(member_problems_state(findings->control), line->id);
        char object[80];

        if (item == NULL || line->node == NULL)
            continue;
        snprintf(object, sizeof object, "node/%s", line->node->name);
        report(findings, item, object);
    }
}

static void on_tick_1s(struct control *control, uint64_t now_ms)
{
    (void)now_ms;
    member_problems_tick(control);
}

static bool check_ready(const struct control *control, struct buffer *why)
{
    const char *reason = member_problems_unready(control);

    if (reason == NULL)
        return true;
    control_add_unready_reason(why, reason);
    return false;
}

static struct control_module member_problems_module = {
    .name = "member_problems",
    .order = ORDER_MEMBER_PROBLEMS,
    .state_size = sizeof(struct member_problems),
    .tick_1s = on_tick_1s,
    .rejects_call = member_problems_refuses,
    .is_ready = check_ready,
    .pack_status = member_problems_pack,
    .status_keys = 5,
};
CONTROL_MODULE(member_problems_module);

struct member_problems *member_problems_state(const struct control *control)
{
    return control_module_state(control, &member_problems_module);
}
