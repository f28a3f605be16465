/* The only disk call on the loop is statvfs(), which the kernel serves from memory.
 * The test write and closing the old member run on the thread pool. The new member
 * reads the log on the loop, as at a start: about 20 ms, once per recovery. */
#include "node/control/storage/disk.h"

#include "base/log.h"
#include "node/control/cluster/members.h"
#include "node/control/core/node_status.h"
#include "node/control/core/request.h"
#include "raft/fsm/command.h"

#define TRY_MS 2000 /* between two attempts to restart the member */
#define RECOVERY_MIN_BYTES \
    (16ull << 20) /* without minFree: the space that the log needs to continue */

bool disk_is_low(uint64_t free_bytes, uint64_t min_free, bool was_low)
{
    return free_bytes < min_free + (was_low ? min_free / 8 : 0);
}

/* ---- leadership ---- */

/* Returns the node that should take over leadership: the voter with the longest log
 * among those with enough space. Returns 0 if this node is not the leader, may remain
 * it, or has no successor. */
static uint64_t successor_of(const struct control *control)
{
    const struct member_line *successor = NULL;
    struct member_list list;

    if (!control->is_disk_low || !control_is_leader(control))
        return 0;
    members_gather(control, &list);
    for (size_t i = 0; i < list.count; i++) {
        const struct member_line *line = &list.lines[i];
        if (line->is_voter && line->is_reachable && line->has_status && !line->is_low &&
            !line->is_halted && !line->is_quarantined &&
            line->id != control->options.identity.node_id &&
            (successor == NULL || line->lag < successor->lag))
            successor = line;
    }
    return successor == NULL ? 0 : successor->id;
}

/* Passes the disk's state and the successor to the member, which decides on the
 * transfer. */
static void notify_member(struct control *control, uint64_t successor)
{
    disk_state(control)->successor = successor;
    if (control->member != NULL)
        member_disk_low_set(control->member, control->is_disk_low, successor);
}

/* Rejects a call to the member for lack of disk space, and returns true after it has
 * posted the call back. The result is GW_NOT_LEADER if another node is about to lead,
 * and GW_DISK_LOW if none can. */
static bool disk_refuses(struct control *control, struct member_request *call)
{
    struct command_header header;
    struct slice body;
    struct arena arena;

    if (!control->is_disk_low || call->type != MEMBER_PROPOSE ||
        !control_is_leader(control))
        return false;
    /* An event takes a few hundred bytes, and may report this very condition. */
    if (command_decode(buffer_slice(&call->payload), &header, &body) &&
        header.number == COMMAND_EVENT)
        return false;
    uint64_t successor = successor_of(control);
    call->result = successor != 0 ? GW_NOT_LEADER : GW_DISK_LOW;
    if (call->result == GW_DISK_LOW) {
        disk_state(control)->refused++;
        arena_init(&arena, 0, 0);
        const struct command_detail detail = {
            .text = arena_printf(
                &arena,
                "the disk of the leader '%s' has %llu MiB left and %llu MiB are needed "
                "(store.minFree), and no other voter has enough space and can lead; "
                "traffic is served as before; next: df -h %s",
                control->options.identity.name,
                (unsigned long long)(disk_state(control)->free_bytes >> 20),
                (unsigned long long)(control->options.min_free >> 20),
                control->options.data_dir)};
        command_detail_pack(&call->reply, &detail);
        arena_deinit(&arena);
    }
    if (successor != disk_state(control)->successor)
        notify_member(control, successor);
    return mailbox_post(&control->mailbox, &call->head.mail);
}

/* ---- recovery ---- */

static void start_again(struct control *control)
{
    struct disk *disk = disk_state(control);
    struct error err = ERROR_NONE;

    control->member_life++;
    disk->successor = 0;
    if (control_start_member(control, &err) != GW_OK) {
        struct member *half = control->member;
        control->member = NULL;
        member_close(half);
        log_event(LOG_ERROR, "disk", "the member does not come back yet",
                  LOG_STR("why", err.text),
                  LOG_MESSAGE("could not restart the halted Raft member yet"));
        return; /* disk_tick tries again */
    }
    control->is_halted = false;
    disk->returns++;
    if (control->is_draining)
        member_stopping(control->member);
    control_status_send(control);
    log_event(LOG_INFO, "disk", "the member is back",
              LOG_U64("free_bytes", disk->free_bytes),
              LOG_MESSAGE("restarted the halted Raft member"));
}

static void old_closed(struct job *job)
{
    struct control *control = job->owner;

    disk_state(control)->old = NULL;
    disk_state(control)->is_recovering = false;
    if (!control->is_ending)
        start_again(control);
}

/* Runs on the thread pool. */
static void close_old(struct job *job)
{
    struct control *control = job->owner;

    member_close(disk_state(control)->old);
}

/* Runs on the thread pool. The old member's store no longer writes. */
static void probe_write(struct job *job)
{
    struct control *control = job->owner;

    disk_state(control)->probe_result = env_probe_write(control->env);
}

static void proved(struct job *job)
{
    struct control *control = job->owner;
    struct disk *disk = disk_state(control);

    if (disk->probe_result == GW_OK && !control->is_ending) {
        if (control->is_health_up)
            control->health.member(control->health.owner, NULL, 0);
        disk->old = control->member;
        control->member = NULL;
        job_start(&disk->job, control->loop, close_old, old_closed, control);
        return;
    }
    disk->is_recovering = false;
    if (disk->probe_result == GW_OK || disk->probe_result == GW_DISK_LOW)
        return; /* retried later */
    disk->is_broken = true;
    log_event(LOG_ERROR, "disk", "the disk has room again and takes no write",
              LOG_STR("why", result_text(disk->probe_result)),
              LOG_STR("next", "repair the disk, then restart this node"),
              LOG_MESSAGE("the disk has free space again, but a test write failed"));
}

static void recover_member(struct control *control, uint64_t now_ms)
{
    struct disk *disk = disk_state(control);

    if (!control->is_halted || disk->is_recovering || disk->is_broken ||
        control->is_ending || (disk->tried_ms != 0 && now_ms - disk->tried_ms < TRY_MS))
        return;
    if (control->member != NULL &&
        (control->view == NULL || control->view->halt_cause != GW_DISK_LOW ||
         control->is_disk_low || disk->free_bytes < RECOVERY_MIN_BYTES))
        return;
    disk->tried_ms = now_ms;
    if (control->member == NULL) { /* the old member is already closed */
        start_again(control);
        return;
    }
    disk->is_recovering = true;
    job_start(&disk->job, control->loop, probe_write, proved, control);
}

static void disk_tick(struct control *control, uint64_t now_ms)
{
    struct disk *disk = disk_state(control);
    struct env_usage usage = {0};

    env_usage(control->env, &usage);
    disk->free_bytes = usage.free_disk_bytes;
    bool is_low =
        disk_is_low(disk->free_bytes, control->options.min_free, control->is_disk_low);
    if (is_low != control->is_disk_low) {
        control->is_disk_low = is_low;
        log_event(is_low ? LOG_WARN : LOG_INFO, "disk",
                  is_low ? "the disk is low" : "the disk has room again",
                  LOG_U64("free_bytes", disk->free_bytes),
                  LOG_U64("min_free_bytes", control->options.min_free),
                  LOG_STR("effect", is_low
                                        ? "this node does not lead; it follows and serves"
                                        : "this node may lead"),
                  LOG_MESSAGE(is_low ? "free disk space is below store.minFree"
                                     : "the disk has enough free space again"));
        notify_member(control, successor_of(control));
        control_status_send(control);
    } else if (is_low) {
        uint64_t successor = successor_of(control);
        if (successor != disk->successor)
            notify_member(control, successor);
    }
    recover_member(control, now_ms);
}

/* Waits until no job is in progress. Call it before the loop ends. */
static void disk_settle(struct control *control)
{
    while (disk_state(control)->is_recovering)
        uv_run(control->loop, UV_RUN_ONCE);
}

static enum result on_start(struct control *control, struct error *err)
{
    (void)err;
    disk_tick(control, control_now_ms(control));
    return GW_OK;
}

static struct control_module disk_module = {
    .name = "disk",
    .order = ORDER_DISK,
    .state_size = sizeof(struct disk),
    .start = on_start,
    .tick_1s = disk_tick,
    .rejects_call = disk_refuses,
    .stop = disk_settle,
};
CONTROL_MODULE(disk_module);

struct disk *disk_state(const struct control *control)
{
    return control_module_state(control, &disk_module);
}
